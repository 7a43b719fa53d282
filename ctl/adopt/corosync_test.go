package adopt

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

const corosyncText = `# comment {
totem {
	cluster_name: shop
	token: 30000
	interface {
		token: 1
	}
}
quorum {
	wait_for_all: 1
	device {
		model: net
		net {
			host: arbiter
		}
	}
}
nodelist {
	node {
		ring1_addr: fd00::2
		ring0_addr: 10.0.0.2
		name: b
		nodeid: 7
	}
	node {
		ring0_addr: a
	}
	node {
		ring0_addr: 10.0.0.3
		nodeid: 3
		quorum_votes: 2
	}
}
`

func TestParseCorosync(t *testing.T) {
	got, err := ParseCorosync(strings.ReplaceAll(corosyncText, "\n", "\r\n"))
	want := &Corosync{
		Cluster: "shop", Stall: (30650 + 36780) * time.Millisecond, Ignored: []string{"totem.interface.token"},
		Quorum: map[string]string{"wait_for_all": "1"}, QDevice: "arbiter",
		Members: []Member{{"b", 7, []string{"10.0.0.2", "fd00::2"}, 1}, {"", 0, []string{"a"}, 1}, {"", 3, []string{"10.0.0.3"}, 2}},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if got, err := ParseCorosync("totem {\nconsensus: 500\n}"); err != nil || got.Stall != 3500*time.Millisecond {
		t.Errorf("with a consensus timeout: got %+v, %v", got, err)
	}
	for text, want := range map[string]string{
		"totem {\n": "line 1: the section is not closed", "\n}": "line 2: expected", "totem { token: 1 }": "line 1: expected",
		"totem {\ntoken: 3s\n}": `invalid token "3s"`, "nodelist {\nnode {\n}\n}": "no ring0_addr", strings.Repeat("a {\n", 99): "nested",
	} {
		if _, err := ParseCorosync(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func FuzzCorosync(f *testing.F) {
	f.Add(corosyncText)
	f.Add("totem {\ntoken: 4294967295\ntoken_coefficient: 4294967295\n}")
	state := decode(f, pacemakerText)
	f.Fuzz(func(t *testing.T, text string) {
		c, err := ParseCorosync(text)
		if err != nil {
			return
		}
		if c.Stall < 0 {
			t.Errorf("the token timeout is %v", c.Stall)
		}
		s, err := NewSource(c, state)
		if err != nil {
			return
		}
		seen := map[uint32]bool{}
		for _, m := range s.Members {
			if m.Name == "" || len(m.Addresses) == 0 || seen[m.Number] {
				t.Errorf("member %+v is incomplete or repeated", m)
			}
			seen[m.Number] = true
		}
		Assess(s, facts)
	})
}
