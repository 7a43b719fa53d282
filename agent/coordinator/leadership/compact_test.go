package leadership

import (
	"testing"

	"paceline/agent/network/membership"
)

func TestAFormatWaitsForEveryHolderOfTheLog(t *testing.T) {
	for name, c := range map[string]struct {
		other membership.Member
		votes bool
		want  bool
	}{
		"an upgraded voter":        {membership.Member{Status: membership.Alive, LogFormat: 4}, true, true},
		"an older voter":           {membership.Member{Status: membership.Alive, LogFormat: 3}, true, false},
		"a failed voter":           {membership.Member{Status: membership.Failed, LogFormat: 4}, true, false},
		"a failed upgraded member": {membership.Member{Status: membership.Failed, LogFormat: 4}, false, true},
	} {
		c.other.ID = "b"
		view, holders := membership.View{Members: []membership.Member{{ID: "a", Status: membership.Alive, LogFormat: 4}, c.other}}, []string{"a"}
		if c.votes {
			holders = append(holders, "b")
		}
		if got := readsFormat(view, holders, 4); got != c.want {
			t.Errorf("with %s: %v", name, got)
		}
	}
}
