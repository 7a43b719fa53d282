package postgres

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	_ "paceline/integration/drawn"

	"pgregory.net/rapid"
)

// The selection of synchronous replicas, step by step.
func TestNextStep(t *testing.T) {
	good := func(name string) Peer { return Peer{Name: name, Near: true, Complete: true} }
	lost := func(name string) Peer { return Peer{Name: name, Lost: true} }
	for name, c := range map[string]struct {
		s    SyncState
		want string
	}{
		"a replica came: it acknowledges first":   {SyncState{Copies: []string{"a"}, Current: true, Peers: []Peer{good("b")}}, "list [b]"},
		"and is committed when it has all":        {SyncState{Copies: []string{"a"}, Listed: []string{"b"}, Current: true, Peers: []Peer{good("b")}}, "commit [a b]"},
		"not while somebody goes by another list": {SyncState{Copies: []string{"a"}, Listed: []string{"b"}, Peers: []Peer{good("b")}}, ""},
		"nor before it has all":                   {SyncState{Copies: []string{"a"}, Listed: []string{"b"}, Current: true, Peers: []Peer{{Name: "b", Near: true}}}, ""},
		"a lost one leaves the committed set first": {
			SyncState{Copies: []string{"a", "b", "c"}, Listed: []string{"b", "c"}, Current: true, Peers: []Peer{good("b"), lost("c")}}, "commit [a b]",
		},
		"and the list second": {
			SyncState{Copies: []string{"a", "b"}, Settled: true, Listed: []string{"b", "c"}, Current: true, Peers: []Peer{good("b"), lost("c")}}, "list [b]",
		},
		"not while an earlier change may still come": {
			SyncState{Copies: []string{"a", "b"}, Listed: []string{"b", "c"}, Current: true, Peers: []Peer{good("b"), lost("c")}}, "commit [a b]",
		},
		"the last one is lost: writes wait": {
			SyncState{Copies: []string{"a", "b"}, Settled: true, Listed: []string{"b"}, Current: true, Peers: []Peer{lost("b")}}, "",
		},
		"or go on": {
			SyncState{Durability: Available, Copies: []string{"a", "b"}, Settled: true, Listed: []string{"b"}, Current: true, Peers: []Peer{lost("b")}}, "commit [a]",
		},
		"alone": {
			SyncState{Durability: Available, Copies: []string{"a"}, Settled: true, Listed: []string{"b"}, Current: true, Peers: []Peer{lost("b")}}, "list [] alone",
		},
		"another one takes its place": {
			SyncState{Copies: []string{"a", "b"}, Settled: true, Listed: []string{"c", "b"}, Current: true, Peers: []Peer{lost("b"), good("c")}}, "commit [a c]",
		},
		"who is committed is in the list, whoever changed that": {SyncState{Copies: []string{"a", "b"}, Settled: true, Alone: true, Peers: []Peer{good("b")}}, "list [b]"},
	} {
		c.s.Self = "a"
		if c.s.Durability == "" {
			c.s.Durability = TwoNodes
		}
		if got := text(NextStep(c.s)); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func text(s Step) string {
	switch {
	case s.Commit != nil:
		return fmt.Sprint("commit ", s.Commit)
	case s.Relist:
		return strings.TrimSpace(fmt.Sprint("list ", s.List, map[bool]string{true: " alone"}[s.Alone]))
	}
	return ""
}

// world is a database on some nodes, as far as it matters who has which write. Writes are numbered, and everybody has all up to some number.
type world struct {
	primary    string
	durability Durability
	has        map[string]int
	connected  map[string]bool
	list       setting
	then       *setting           // the list that comes when every connection goes by the one that names nobody
	goesBy     map[string]setting // of each connection: it takes a new list some time later
	waits      bool               // the primary waits for replicas at all; it takes that some time later, too
	acked      int
	version    int
	copies     []string
	flying     *commit // a change whose answer was lost, and that may still come
	settled    bool
	mark       int
	marked     string

	wantQuorum, quorum bool
}

type setting struct {
	names  []string
	alone  bool
	quorum bool
}

type commit struct {
	version int
	copies  []string
	quorum  bool
}

var nodes = []string{"a", "b", "c", "d"}

func newWorld(d Durability) *world {
	return &world{primary: "a", durability: d, has: map[string]int{}, connected: map[string]bool{}, goesBy: map[string]setting{}, waits: true, copies: []string{"a"}}
}

// acknowledge tells clients of what may be told, as PostgreSQL does it: the connection of each replica decides by the list that it has, and by
// the places in their lists that the others say they have (SyncRepGetCandidateStandbys).
func (w *world) acknowledge() {
	if !w.waits {
		w.acked = w.has[w.primary]
		return
	}
	type candidate struct {
		name  string
		place int
	}
	var all []candidate
	for _, n := range nodes {
		if place := slices.Index(w.goesBy[n].names, n); w.connected[n] && place >= 0 {
			all = append(all, candidate{n, place})
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return a.place - b.place })
	for _, c := range all {
		want := len(w.goesBy[c.name].names)
		if w.goesBy[c.name].quorum {
			var have []int
			for _, other := range all {
				have = append(have, w.has[other.name])
			}
			if slices.Sort(have); len(have) >= want-1 {
				w.acked = max(w.acked, have[len(have)-(want-1)])
			}
			continue
		}
		if len(all) < want || !slices.Contains(all[:want], c) {
			continue
		}
		least := w.has[w.primary]
		for _, other := range all[:want] {
			least = min(least, w.has[other.name])
		}
		w.acked = max(w.acked, least)
	}
}

// situation is what the controller would see.
func (w *world) situation() SyncState {
	s := SyncState{Self: w.primary, Durability: w.durability, Copies: w.copies, Settled: w.settled, Listed: w.list.names, Alone: w.list.alone, Current: true}
	s.WantQuorum, s.Quorum, s.Any = w.wantQuorum, w.quorum, w.list.quorum
	for _, n := range nodes {
		if w.connected[n] && slices.Index(w.goesBy[n].names, n) != slices.Index(w.list.names, n) {
			s.Current = false
		}
	}
	if now := fmt.Sprint(w.list); !s.Current || w.marked != now {
		w.mark, w.marked = -1, now
	}
	if s.Current && !s.Any && w.mark < 0 {
		w.mark = w.has[w.primary]
	}
	for _, n := range nodes {
		if n != w.primary {
			up := w.connected[n]
			level := up && w.mark >= 0 && w.has[n] >= w.mark
			s.Peers = append(s.Peers, Peer{Name: n, Lost: !up, Near: up && w.has[n]+3 >= w.has[w.primary], Complete: level, Flushed: level})
		}
	}
	return s
}

// step applies NextStep. fate is what becomes of a commit: 0 is done, 1 is done and the answer is lost, 2 may come later, 3 is lost.
func (w *world) step(fate int) {
	if w.then != nil {
		for _, n := range nodes {
			if w.connected[n] && len(w.goesBy[n].names) > 0 || !w.waits {
				return
			}
		}
		w.list, w.then = *w.then, nil
		return
	}
	s := NextStep(w.situation())
	switch {
	case s.Commit != nil:
		c := commit{w.version, s.Commit, s.Quorum}
		w.settled = false
		switch fate {
		case 0:
			w.commit(c)
			w.settled = true
		case 1:
			w.commit(c)
		case 2:
			w.flying = &c
		}
	case s.Relist:
		w.list, w.then = setting{}, &setting{s.List, s.Alone, s.Quorum}
	}
}

func (w *world) commit(c commit) {
	if c.version == w.version {
		w.version++
		w.copies, w.quorum = slices.Sorted(slices.Values(c.copies)), c.quorum
	}
}

// fail has the primary die, and one of the committed set take its place.
func (w *world) fail(next string) {
	if next == w.primary || !slices.Contains(w.copies, next) {
		return
	}
	if w.quorum { // it compares with one other replica
		r, trails := Record{Primary: w.primary, Copies: w.copies}, map[string]trail{}
		for _, n := range []string{next, without(w.copies, []string{next, w.primary})[0]} {
			trails[n] = trail{point: point{1, LSN(w.has[n])}}
		}
		next = quorumHolder(r, marks{}, trails)
		w.copies, w.quorum = closeQuorum(r, next, trails).Copies, false
	}
	w.primary, w.settled = next, false
	w.version++
	w.list, w.then = setting{names: others(w.copies, next)}, nil
	w.waits, w.connected, w.goesBy = true, map[string]bool{}, map[string]setting{}
	for n := range w.has { // what only they had is taken back
		w.has[n] = min(w.has[n], w.has[next])
	}
}

// Whatever is lost between any two steps, in whatever order: every node of the committed set has every acknowledged write. Under
// quorum commit, one replica may lack some.
func TestWhoMayBePromotedHasEveryAcknowledgedWrite(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(rapid.SampledFrom([]Durability{TwoNodes, Available}).Draw(t, "durability"))
		w.wantQuorum = rapid.Bool().Draw(t, "quorum")
		var story []string
		for range rapid.IntRange(100, 800).Draw(t, "length") {
			n := rapid.SampledFrom(nodes).Draw(t, "node")
			what := rapid.SampledFrom([]string{"write", "write", "send", "send", "reload", "settle", "settle", "settle", "connect", "lose", "step", "step", "step", "late", "restart", "fail", "peace", "reconfigure"}).Draw(t, "what")
			other := n != w.primary
			switch {
			case what == "write":
				w.has[w.primary]++
			case what == "send" && other && w.connected[n]:
				w.has[n] = w.has[w.primary]
			case what == "reload":
				w.goesBy[n] = w.list
				if n == w.primary {
					w.waits = !w.list.alone
				}
			case what == "settle": // a while in which nothing else happens
				for _, n := range nodes {
					w.goesBy[n] = w.list
				}
				w.waits = !w.list.alone
				w.step(rapid.IntRange(0, 3).Draw(t, "fate"))
			case what == "connect" && other && !w.connected[n]:
				w.connected[n], w.goesBy[n] = true, w.list
			case what == "lose" && other:
				w.connected[n] = false
			case what == "step":
				w.step(rapid.IntRange(0, 3).Draw(t, "fate"))
			case what == "late" && w.flying != nil:
				w.commit(*w.flying)
				w.flying = nil
			case what == "restart":
				w.settled, w.marked, w.then = false, "", nil
			case what == "peace" && !other:
				w.peace()
			case what == "reconfigure" && !other:
				w.wantQuorum = !w.wantQuorum
			case what == "fail":
				w.fail(n)
			}
			w.acknowledge()
			story = append(story, fmt.Sprintf("%s %s: %s has %v, %d acknowledged, committed %v, list %v", what, n, w.primary, w.has, w.acked, w.copies, w.list))
			spare := w.quorum
			for _, c := range w.copies {
				if w.has[c] < w.acked && spare && c != w.primary {
					spare = false
				} else if w.has[c] < w.acked {
					t.Fatalf("%s may be promoted, and lacks writes:\n%s", c, strings.Join(story[max(0, len(story)-15):], "\n"))
				}
			}
		}
	})
}

// Left in peace, a primary with replicas ends with all of them in the committed set.
func TestAllReplicasAreCommittedInTheEnd(t *testing.T) {
	for _, d := range []Durability{TwoNodes, Available} {
		w := newWorld(d)
		w.has["a"] = 5
		for _, w.wantQuorum = range []bool{false, true, false} {
			w.peace()
			if fmt.Sprint(w.copies) != "[a b c d]" || len(w.list.names) != 3 || w.list.quorum != w.wantQuorum || w.quorum != w.wantQuorum {
				t.Errorf("%s: committed %v, list %v", d, w.copies, w.list)
			}
		}
	}
}

// peace is a while in which all replicas keep up.
func (w *world) peace() {
	for range 30 {
		for _, n := range others(nodes, w.primary) {
			w.connected[n], w.goesBy[n], w.has[n] = true, w.list, w.has[w.primary]
		}
		w.waits = !w.list.alone
		w.step(0)
	}
}
