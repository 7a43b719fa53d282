package postgres

import (
	"context"
	"os"
	"path/filepath"
	"time"
)

const (
	// copiesMax is the number of duplicates of a WAL segment at which they are trimmed.
	copiesMax = 4
	// trimDelay precedes the first attempt after a promotion, and trimInterval each further one. trimTries limits them, because a replica
	// that is down may need the segments.
	trimDelay, trimInterval, trimTries = 2 * time.Second, 10 * time.Second, 3
)

// walTrimmer is the controller's state for trimWAL.
type walTrimmer struct {
	primary string // the primary for which tries counts
	tries   int
	next    time.Time
}

// trimWAL makes the server remove the WAL segments of former primaries. Each timeline begins with a 16 MiB copy of the segment in which it
// forked, and PostgreSQL removes those only after enough new WAL. On an idle database, failovers alone would fill the disk.
func (c *controller) trimWAL(ctx context.Context) {
	t := &c.trimmer
	if t.primary != c.record.Primary {
		*t = walTrimmer{primary: c.record.Primary, next: time.Now().Add(trimDelay)}
	}
	if t.tries == trimTries || time.Now().Before(t.next) {
		return
	}
	t.next = time.Now().Add(trimInterval)
	if copiesOfSegments(c.s.datadir) < copiesMax {
		return
	}
	t.tries++
	statements := []string{"checkpoint"}
	if c.record.Primary == c.self {
		statements = []string{"select pg_switch_wal()", "checkpoint"}
	}
	go c.s.execute(ctx, c.log, "cannot remove the WAL segments of former primaries", statements...) // it may take long, and nothing waits for it
}

// copiesOfSegments returns the largest number of duplicates of one WAL segment across timelines.
func copiesOfSegments(datadir string) int {
	entries, err := os.ReadDir(filepath.Join(datadir, "pg_wal"))
	if err != nil {
		return 0
	}
	most, copies := 0, map[string]int{}
	for _, e := range entries {
		if n := e.Name(); len(n) == 24 { // eight digits of the timeline, sixteen of the segment
			copies[n[8:]]++
			most = max(most, copies[n[8:]]-1)
		}
	}
	return most
}
