package exec

import (
	"testing"

	"paceline/fencing"
)

func TestAgentsGetTheOperatorsVariables(t *testing.T) {
	a := newAgents(t)
	a.write("fence_x", "plug", "monitor", `[ "$SITE" = north ]`)
	for site, works := range map[string]bool{"north": true, "south": false} {
		d := New(Config{Path: []string{a.dir}, Variables: func() map[string]string { return map[string]string{"SITE": site} }})
		if err := d.Do(t.Context(), dev("fence_x"), fencing.Monitor, ""); (err == nil) != works {
			t.Errorf("SITE=%s: %v", site, err)
		}
	}
}
