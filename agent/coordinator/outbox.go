package coordinator

import (
	"time"

	"paceline/agent/coordinator/lifecycle"
	"paceline/fencing"
)

// outbox collects the effects of one step.
type outbox struct {
	effects []Effect
	wake    time.Time
}

func (o *outbox) emit(e Effect) { o.effects = append(o.effects, e) }

func (o *outbox) say(level, text string, attrs ...any) {
	o.emit(Say{Level: level, Text: text, Attrs: attrs})
}

func (o *outbox) sendFence(_ time.Time, a fencing.Ask) { o.emit(SendFence(a)) }

// wakeAt asks for a Tick at t at the latest. The zero time asks for none.
func (o *outbox) wakeAt(t time.Time) { o.wake = lifecycle.Earliest(o.wake, t) }

// before reports whether a time is still ahead, and asks for a Tick then.
func (o *outbox) before(now, at time.Time) bool {
	if now.Before(at) {
		o.wakeAt(at)
	}
	return now.Before(at)
}

// flush ends the step.
func (o *outbox) flush() []Effect {
	effects := append(o.effects, Wake{At: o.wake})
	*o = outbox{}
	return effects
}
