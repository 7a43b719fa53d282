package daemon

import (
	"strings"
	"sync"
	"testing"

	"paceline/agent/api"
)

func TestAllVotersLeaveTogether(t *testing.T) {
	canListen(t)
	s := newSite(t, "a", "b", "c", "d")
	s.form("a", "b", "c", "d")
	s.load("a")
	s.await("a", "web to run", func(st *api.Status) bool { return online(st) == 4 && where(st, "web") != "" })
	var leaving sync.WaitGroup
	for _, name := range []string{"a", "b", "c"} {
		leaving.Go(func() {
			if _, err := s.nodes[name].client.Leave(s.ctx(), api.LeaveRequest{Yes: true}); err != nil {
				t.Errorf("%s cannot leave: %v", name, err)
			}
		})
	}
	leaving.Wait()
	s.await("d", "d to continue alone", func(st *api.Status) bool {
		return len(st.Nodes) == 1 && st.Quorum.Total == 1 && where(st, "web") == "d"
	})
	if len(s.fenced) != 0 {
		t.Errorf("fenced: %v", s.fenced)
	}
}

func TestTheOnlyVoterDoesNotLeaveAStoppedMemberBehind(t *testing.T) {
	canListen(t)
	s := newSite(t, "a", "b")
	s.form("a", "b")
	s.load("a")
	s.await("a", "two voters", func(st *api.Status) bool { return online(st) == 2 && st.Quorum.Total == 2 })
	s.cut("b")
	s.await("a", "a to continue alone", func(st *api.Status) bool { return st.Quorum.Total == 1 && where(st, "web") == "a" })
	if _, err := s.nodes["a"].client.Leave(s.ctx(), api.LeaveRequest{Yes: true}); err == nil || !strings.Contains(err.Error(), "b is offline") {
		t.Fatalf("got %v, want a refusal", err)
	}
	for _, name := range []string{"b", "a"} {
		if _, err := s.nodes["a"].client.Leave(s.ctx(), api.LeaveRequest{Node: name, Yes: true}); err != nil {
			t.Errorf("cannot remove %s: %v", name, err)
		}
	}
}
