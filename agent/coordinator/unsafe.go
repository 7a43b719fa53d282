package coordinator

import (
	"fmt"
	"time"
)

// UnsafePlan is the newest plan of this term of which the verifier held back actions. The next plan is often sound, so it is remembered.
type UnsafePlan struct {
	At         time.Time
	Actions    []string // each with the reason
	Transition string   // under which its input is saved; empty if nothing was left to run
}

// noteUnsafe reports what the verifier has held back of the newest plan. starts says whether the rest becomes the next transition.
func (c *Core) noteUnsafe(now time.Time, starts bool) {
	if c.plan.Unsafe == nil {
		return
	}
	c.unsafe = UnsafePlan{At: now, Actions: c.plan.Unsafe}
	if starts {
		c.unsafe.Transition = fmt.Sprintf("%d.%d", c.term, c.graphs+1)
	}
	c.say("error", "the plan has unsafe actions, which are held back; this is a bug in paceline", "revision", c.snap.Revision, "actions", c.plan.Unsafe)
}
