package daemon

import (
	"context"
	"log/slog"
	"time"

	"paceline/resources/host/watch"
)

// stack stops components in reverse start order, at shutdown or when a later one fails to start. The zero value is ready to use.
type stack struct {
	parts []started
}

type started struct {
	name string
	stop func()
}

func (s *stack) onStop(name string, stop func()) {
	s.parts = append(s.parts, started{name, stop})
}

// logEnd logs the error that has ended a server, unless the daemon is stopping.
func logEnd(ctx context.Context, log *slog.Logger, server string, err error) {
	if watch.Failed(ctx, err) {
		log.Error(server+" has stopped", "err", err)
	}
}

// slowStop is how long a component may take to stop before that is logged.
const slowStop = time.Second

// stop stops every component, once.
func (s *stack) stop(log *slog.Logger) {
	for len(s.parts) > 0 {
		last := s.parts[len(s.parts)-1]
		s.parts = s.parts[:len(s.parts)-1]
		began := time.Now()
		last.stop()
		if took := time.Since(began); took > slowStop {
			log.Info("a daemon component was slow to stop", "part", last.name, "took", took)
		}
	}
}
