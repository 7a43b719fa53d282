package dlm

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"paceline/resources/agents/dlm/controller"
	"paceline/resources/agents/dlm/lockspace"
	"paceline/resources/cluster"
	"paceline/resources/host/watch"
)

type stream = controller.Stream[lockspace.Down, lockspace.Up]

// server runs a lockspace.Coordinator while this node coordinates. It does nothing while no controller is connected.
type server struct {
	host     cluster.Host
	log      *slog.Logger
	interval time.Duration // between surveys

	mu      sync.Mutex
	term    uint64
	core    *lockspace.Coordinator // of term; it is kept so that no generation is used twice
	streams map[lockspace.Conn]*stream
	last    lockspace.Conn
	arrived chan struct{}
}

func (s *server) run(ctx context.Context, l net.Listener) {
	s.streams, s.arrived = map[lockspace.Conn]*stream{}, make(chan struct{}, 1)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.follow(ctx) })
	watch.CloseWhenDone(ctx, l)
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		wg.Go(func() { s.serve(ctx, conn) })
	}
}

// follow keeps the core's facts current, and has it survey the kernels' paths.
func (s *server) follow(ctx context.Context) {
	var surveyDue <-chan time.Time // nil: now
	for {
		var changed <-chan struct{}
		var coordinating bool
		var victim string
		var due bool
		s.mu.Lock()
		if len(s.streams) > 0 {
			coordinating, changed = s.refresh()
		}
		if coordinating && surveyDue == nil {
			victim, due = s.core.Survey(time.Now())
			surveyDue = time.After(s.interval)
			s.flush()
		}
		term := s.term
		s.mu.Unlock()
		if victim != "" {
			if err := s.host.RequestFencing(ctx, term, victim, due); err != nil {
				s.log.Warn("cannot request or withdraw the fencing of a node whose path for the DLM is blocked", "cause", err)
			}
		}
		select {
		case <-surveyDue:
			surveyDue = nil
		case <-changed:
		case <-s.arrived:
		case <-ctx.Done():
			return
		}
	}
}

// refresh gives the core the cluster's state, and ends the connections of a term that is over; s.mu is held.
func (s *server) refresh() (coordinating bool, changed <-chan struct{}) {
	term, changed := s.host.Coordinating(lockspace.Attribute)
	if term.Number != s.term {
		for conn, st := range s.streams {
			st.Close()
			delete(s.streams, conn)
			s.core.Closed(conn)
		}
	}
	if term.Number == 0 {
		return false, changed
	}
	if term.Number != s.term {
		s.term, s.core = term.Number, lockspace.NewCoordinator(term.Number)
	}
	facts := map[string]lockspace.Facts{}
	for _, m := range term.Members {
		facts[m.ID] = m
	}
	s.core.SetFacts(facts, term.Fencing)
	s.flush()
	return true, changed
}

func (s *server) flush() {
	for _, o := range s.core.Drain() {
		switch st := s.streams[o.Conn]; {
		case st == nil:
		case o.Close:
			st.Close()
			delete(s.streams, o.Conn)
		default:
			st.Send(o.Message)
		}
	}
}

func (s *server) serve(ctx context.Context, c net.Conn) {
	st := controller.NewStream[lockspace.Down, lockspace.Up](c, c)
	defer st.Close()
	defer context.AfterFunc(ctx, st.Close)()
	conn, open := s.admit(st)
	for open {
		m, err := st.Receive()
		open = s.receive(conn, m, err)
	}
}

func (s *server) admit(st *stream) (lockspace.Conn, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if coordinating, _ := s.refresh(); !coordinating {
		return 0, false
	}
	s.last++
	s.streams[s.last] = st
	watch.Wake(s.arrived)
	return s.last, true
}

// receive passes on a message or the end of a connection, and reports whether that is still open.
func (s *server) receive(conn lockspace.Conn, m lockspace.Up, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.streams[conn] == nil:
		return false
	case err != nil:
		delete(s.streams, conn)
		s.core.Closed(conn)
	default:
		s.core.Receive(conn, m)
	}
	s.flush()
	return err == nil
}
