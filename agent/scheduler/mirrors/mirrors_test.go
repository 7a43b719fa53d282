package mirrors

import (
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
)

// configured is a cluster that mirrors r0.
func configured(nodes ...string) *cib.Configuration {
	c := &cib.Configuration{Resources: []*cib.Resource{{ID: "ms", Kind: cib.KindClone, Children: []*cib.Resource{{
		ID: "disk", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "linbit", Type: "drbd"},
		Params: []cib.NVSet{{ID: "p", Pairs: []cib.NVPair{{Name: "drbd_resource", Value: "r0"}}}},
	}}}}}
	for _, n := range nodes {
		c.Nodes = append(c.Nodes, &cib.Node{ID: n, Uname: n})
	}
	return c
}

// marked adds marks: "ab" is a writing without b; "ab-" rests.
func marked(c *cib.Configuration, pairs ...string) *cib.Configuration {
	for _, p := range pairs {
		score := barring
		if len(p) > 2 {
			score = resting
		}
		k := mirror{"r0", "ms"}.mark(pair{p[:1], p[1:2]}, score, "").PutConstraint.Constraint
		c.Constraints = append(c.Constraints, &k)
	}
	return c
}

func TestFence(t *testing.T) {
	abc := func() *cib.Configuration { return configured("a", "b", "c") }
	for _, c := range []struct {
		name string
		loss Loss
		want string // outdated, refused, commit, wait
		says string
	}{
		{"a primary loses a replica", Loss{Conf: abc(), Primary: true, Promoted: []string{"a"}}, "commit", "being marked"},
		{"the mark is committed", Loss{Conf: marked(abc(), "ab"), Primary: true, Promoted: []string{"a"}, Marked: true}, "outdated", "b is marked"},
		{"a mark of before", Loss{Conf: marked(abc(), "ab"), Primary: true, Promoted: []string{"a"}}, "commit", ""},
		{"it loses the other, too", Loss{Conf: marked(abc(), "ac"), Primary: true, Promoted: []string{"a"}}, "commit", ""},
		{"the peer was quicker", Loss{Conf: marked(abc(), "ba"), Primary: true, Promoted: []string{"a"}}, "refused", "itself outdated"},
		{"the outdated one boots first", Loss{Conf: marked(abc(), "ba")}, "refused", "itself outdated"},
		{"a replica is promoted after its primary was fenced", Loss{Conf: abc()}, "commit", ""},
		{"a replica is promoted while the primary lives", Loss{Conf: abc(), Promoted: []string{"b"}}, "wait", "promoted on b"},
		{"two primaries", Loss{Conf: abc(), Primary: true, Promoted: []string{"a", "b"}}, "commit", ""},
		{"two primaries, and this one was quicker", Loss{Conf: marked(abc(), "ab"), Primary: true, Promoted: []string{"a", "b"}, Marked: true}, "wait", "still promoted on b"},
		{"a mark that rests", Loss{Conf: marked(abc(), "ba-"), Primary: true, Promoted: []string{"a"}}, "commit", ""},
		{"a peer that is no member", Loss{Conf: configured("a", "c"), Primary: true}, "refused", "not a cluster node"},
		{"a resource that nobody manages", Loss{Conf: &cib.Configuration{Nodes: abc().Nodes}, Primary: true}, "refused", "no promotable clone"},
	} {
		c.loss.Resource, c.loss.Node, c.loss.Peer = "r0", "a", "b"
		v := Fence(c.loss)
		got := "wait"
		switch {
		case v.Outdated:
			got = "outdated"
		case v.Refused:
			got = "refused"
		case v.Commit != nil:
			got = "commit"
		}
		if got != c.want || !strings.Contains(v.Why, c.says) {
			t.Errorf("%s: %s (%s), want %s", c.name, got, v.Why, c.want)
		}
	}
}

func TestUnfence(t *testing.T) {
	for _, c := range []struct {
		name, node  string
		marks       []string
		peers, left []string
	}{
		{"a replica is in sync", "a", []string{"ab", "ac"}, []string{"b"}, []string{"ac"}},
		{"both are", "a", []string{"ab", "ac"}, []string{"b", "c"}, nil},
		{"the replica itself looks: it may have missed that it was lost again", "b", []string{"ab"}, []string{"a"}, []string{"ab"}},
		{"two outdated ones find each other", "b", []string{"ab", "ac"}, []string{"c"}, []string{"ab", "ac"}},
		{"nobody is there", "a", []string{"ab"}, nil, []string{"ab"}},
		{"the writer died, and its successor has synced the replica", "c", []string{"ab", "ca"}, []string{"b"}, []string{"ab-", "ca"}},
		{"the writer is back, without the replica", "c", []string{"ab-", "ca"}, []string{"a", "b"}, []string{"ab"}},
		{"it has the replica, too", "a", []string{"ab", "ca"}, []string{"b", "c"}, []string{"ca"}},
	} {
		conf := marked(configured("a", "b", "c"), c.marks...)
		state := &cib.CIB{Configuration: *conf}
		if change := Unfence(conf, "r0", c.node, c.peers); change != nil {
			var err error
			if state, err = cib.Apply(state, *change); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for p, bars := range (mirror{"r0", "ms"}).marks(&state.Configuration) {
			text := p.writer + p.misses
			if !bars {
				text += "-"
			}
			got = append(got, text)
		}
		slices.Sort(got)
		if !slices.Equal(got, c.left) {
			t.Errorf("%s: %q is left, want %q", c.name, got, c.left)
		}
	}
}

func TestOutdated(t *testing.T) {
	got := Outdated(marked(configured("a", "b", "c"), "ab", "ac-"))
	if want := []Copy{{"r0", "ms", "b", "a", "drbd-fence-by-handler-r0-ms-b-a"}}; !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

const events = `exists resource name:r0 role:Primary suspended:no
exists connection name:r0 peer-node-id:1 conn-name:b connection:Connected role:Secondary
exists connection name:r0 peer-node-id:2 conn-name:c connection:Connecting role:Unknown
exists device name:r0 volume:0 minor:10 disk:UpToDate
exists device name:r0 volume:1 minor:11 disk:UpToDate
exists peer-device name:r0 peer-node-id:1 conn-name:b volume:0 replication:Established peer-disk:UpToDate resync-suspended:no
exists peer-device name:r0 peer-node-id:1 conn-name:b volume:1 replication:Established peer-disk:UpToDate resync-suspended:no
exists peer-device name:r0 peer-node-id:2 conn-name:c volume:0 replication:Off peer-disk:Outdated resync-suspended:no
exists peer-device name:r0 peer-node-id:2 conn-name:c volume:1 replication:Off peer-disk:Outdated resync-suspended:no
exists -
`

func TestEqualCopies(t *testing.T) {
	l := ReadEvents(events)
	if !l.Primary || !l.Connected("1") || l.Connected("2") || l.Connected("3") {
		t.Errorf("read %+v", l)
	}
	for from, to := range map[string]string{
		"": "",
		"volume:1 replication:Established peer-disk:UpToDate":  "volume:1 replication:SyncSource peer-disk:Inconsistent", // one volume is left
		"volume:1 minor:11 disk:UpToDate":                      "volume:1 minor:11 disk:Outdated",
		"conn-name:b connection:Connected":                     "conn-name:b connection:Connecting",
		"volume:0 replication:Established peer-disk:UpToDate ": "volume:0 replication:Established peer-disk:Diskless peer-client:yes ",
	} {
		want := from == "" || strings.Contains(to, "client")
		if got := ReadEvents(strings.Replace(events, from, to, 1)).Equal(); slices.Contains(got, "1") != want || slices.Contains(got, "2") {
			t.Errorf("with %q equal are %q", to, got)
		}
	}
}

// What is not said to be equal is not taken for it, whatever DRBD prints.
func FuzzReadEvents(f *testing.F) {
	f.Add(events)
	f.Add("exists device volume:0 disk:UpToDate\nexists peer-device peer-node-id:1 volume:0")
	f.Fuzz(func(t *testing.T, text string) {
		if l := ReadEvents(text); len(l.Equal()) > 0 && !strings.Contains(text, "UpToDate") {
			t.Errorf("equal %q", l.Equal())
		}
	})
}
