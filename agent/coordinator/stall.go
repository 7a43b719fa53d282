package coordinator

import (
	"context"
	"sync"
	"time"
)

// stepDownPause spaces the attempts of a stalled coordinator to step down.
const stepDownPause = time.Second

// StepTimes remembers the longest step that a node's coordinator has finished, across terms. The zero value is ready.
type StepTimes struct {
	mu      sync.Mutex
	longest time.Duration
}

// limit returns how long a step may take in a cluster of any size; see watchStep. It is one lease, or more on a node that has been seen to
// finish such steps: if planning takes longer than a lease on every voter, stepping down each time would prevent all progress.
func (s *StepTimes) limit(lease time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(lease, min(2*s.longest, 12*lease))
}

func (s *StepTimes) finished(took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.longest = max(s.longest, took)
}

// Supervision is what a Runner needs to give up the leadership when its loop stalls. Heartbeats and lease renewals do not depend on
// the loop, so no other node would notice.
type Supervision struct {
	// StepDown hands the leadership to another voter.
	StepDown func(ctx context.Context) error
	Times    *StepTimes
}

// watchStep calls the supervisor if the step that begins now is not finished in time.
func (r *Runner) watchStep() (finished func()) {
	began, resumed := time.Now(), make(chan struct{})
	// A large cluster's first plan may take longer than a lease on a busy machine, and would on the next coordinator too.
	size, _ := r.core.cfg.Timing.Pace(r.core.snap.CIB)
	timer := time.AfterFunc(max(r.supervision.Times.limit(r.lease), time.Duration(size)*r.lease), func() {
		select {
		case r.stalled <- resumed:
		case <-resumed:
		}
	})
	return func() {
		timer.Stop()
		close(resumed)
		r.supervision.Times.finished(time.Since(began))
	}
}

// supervise returns when the loop has ended, or when the term is over and the loop is stalled. A loop that is left behind can do no harm
// if it resumes: its sessions are closed, and the store refuses commits of its term.
func (r *Runner) supervise(ctx context.Context, ended <-chan struct{}) {
	for {
		select {
		case <-ended:
			return
		case resumed := <-r.stalled:
			if !r.stepDown(ctx, resumed) {
				r.closeSessions()
				return
			}
		}
	}
}

// stepDown tries to give up the leadership until the term is over or the loop resumes. It reports whether the loop resumed.
func (r *Runner) stepDown(ctx context.Context, resumed <-chan struct{}) bool {
	for first := true; ctx.Err() == nil; first = false {
		if err := r.supervision.StepDown(ctx); first && (err == nil || ctx.Err() != nil) {
			r.log.Error("the coordinator's loop is stalled; this node has stepped down")
		} else if first {
			r.log.Error("the coordinator's loop is stalled, and no other voter has taken over yet", "err", err)
		}
		select {
		case <-resumed:
			return true
		case <-ctx.Done():
		case <-time.After(stepDownPause):
		}
	}
	return false
}
