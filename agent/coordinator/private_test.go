package coordinator

import "testing"

func TestPrivateAttributesArePlannedForAfterTheTransition(t *testing.T) {
	for private, sent := range map[bool]int{true: 2, false: 1} {
		w := newWorld(t, "a", "b")
		w.next(op(1, "start", "db", "a"), op(2, "promote", "db", "a", 1))
		w.snap.Revision++
		w.step(Changed{Snapshot: w.snap, Why: "attributes set", Private: private})
		w.answer("db", 1, 0, 0)
		if len(w.sent) != sent {
			t.Errorf("private=%v: %d orders were sent, want %d", private, len(w.sent), sent)
		}
	}
	w := newWorld(t, "a", "b")
	w.snap.Revision++
	w.step(Changed{Snapshot: w.snap, Why: "attributes set", Private: true})
	if p := w.core.Progress(); p.Planned != w.snap.Revision {
		t.Errorf("revision %d was planned for, so a wait for %d would not end", p.Planned, w.snap.Revision)
	}
}
