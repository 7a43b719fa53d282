package main

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

type stalledReader struct {
	resume chan struct{}
	got    strings.Builder
}

func (r *stalledReader) Write(line []byte) (int, error) {
	<-r.resume
	return r.got.Write(line)
}

func TestBlockedLogDropsAndCountsLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader := &stalledReader{resume: make(chan struct{})}
		q := &logQueue{out: reader, report: func(dropped int) { fmt.Fprintf(&reader.got, "dropped %d\n", dropped) }}
		write := func(line string) {
			if _, err := q.Write([]byte(line)); err != nil {
				t.Fatal(err)
			}
		}
		const fit = logQueueBytes / 1024
		line := strings.Repeat("x", 1023) + "\n"
		for range fit + 7 {
			write(line)
			synctest.Wait() // the reader stalls on the first line, so there is only one gap
		}
		began := time.Now()
		q.flush()
		if took := time.Since(began); took != logFlushMax {
			t.Errorf("the exit waited for %v", took)
		}
		close(reader.resume)
		q.flush()
		write("last\n")
		q.flush()
		if got := reader.got.String(); got != strings.Repeat(line, fit)+"dropped 7\nlast\n" {
			t.Errorf("%d lines, ending in %q", strings.Count(got, "\n"), got[max(len(got)-40, 0):])
		}
	})
}
