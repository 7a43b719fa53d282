package coordinator

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler"
)

func TestRestOfUnsafePlanRunsAndIsReported(t *testing.T) {
	w := newWorld(t, "a", "b")
	unsafe := []string{"start web on b: web may still be active on a"}
	w.core.cfg.Plan = func(c *cib.CIB, now time.Time) *scheduler.Result {
		r := w.plan(c, now)
		r.Unsafe, w.core.cfg.Plan = unsafe, w.plan
		return r
	}
	w.next(op(1, "stop", "web", "a"))
	if len(w.sent) != 1 || !slices.ContainsFunc(w.said, func(s string) bool { return strings.Contains(s, "held back") }) {
		t.Fatalf("sent %v, logged %q", w.sent, w.said)
	}
	numbers := w.sent[0].Order.Numbers
	w.answer("web", 1, 0, cib.OpDone)
	p := w.core.Progress()
	if !p.Idle || !slices.Equal(p.Unsafe.Actions, unsafe) || p.Unsafe.Transition != fmt.Sprintf("%d.%d", numbers.Term, numbers.Graph) {
		t.Fatalf("after a sound plan: %+v", p)
	}
}
