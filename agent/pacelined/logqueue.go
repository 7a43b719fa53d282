package main

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	// logQueueBytes bounds the lines that wait for the reader of the log.
	logQueueBytes = 1 << 20
	// logFlushMax bounds how long an exiting daemon waits for that reader. It counts against the time that a reload is given.
	logFlushMax = 300 * time.Millisecond
)

// logQueue is a writer that never blocks: a stalled journald must not stall the cluster. Each Write is one line. Lines that do not fit
// into the queue are dropped, and their number is reported at the position of the gap.
type logQueue struct {
	out    io.Writer
	report func(dropped int) // writes directly to out

	mu      sync.Mutex
	lines   [][]byte
	size    int           // of lines, and of those being written
	dropped int           // after lines
	drained chan struct{} // closed when drain ends; nil while it does not run
}

func (q *logQueue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.dropped > 0 || q.size > 0 && q.size+len(line) > logQueueBytes {
		q.dropped++
		return len(line), nil
	}
	q.lines, q.size = append(q.lines, bytes.Clone(line)), q.size+len(line)
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	return len(line), nil
}

func (q *logQueue) drain() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 || q.dropped > 0 {
		lines, size, dropped := q.lines, q.size, q.dropped
		q.lines, q.dropped = nil, 0
		q.mu.Unlock()
		for _, line := range lines {
			_, _ = q.out.Write(line) // there is nowhere to report a failure
		}
		if dropped > 0 {
			q.report(dropped)
		}
		q.mu.Lock()
		q.size -= size
	}
	close(q.drained)
	q.drained = nil
}

// flush waits until the queue is empty, for at most logFlushMax.
func (q *logQueue) flush() {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return
	}
	select {
	case <-drained:
	case <-time.After(logFlushMax):
	}
}
