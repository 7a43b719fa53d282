package daemon

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"paceline/agent/services/config"
	"paceline/agent/sys/durable"
	"paceline/integration/lab/virtualtime"
)

// A node without a vote that reaches everyone but the coordinator keeps its resources, and is not fenced.
func TestSessionOfANonvoterIsRelayed(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		leads := w.nodes[slices.IndexFunc(w.nodes, func(n *wholeNode) bool { return n.daemon() == w.coordinator() })]
		at := slices.IndexFunc(w.nodes, func(n *wholeNode) bool { return !n.daemon().current().Voter() })
		if at < 0 {
			w.violate("all four nodes vote")
			return
		}
		far, before := w.nodes[at], w.places()
		stops := w.stopsOn(far.name)
		for _, cut := range []bool{true, false} {
			w.wires.set(leads.ip, far.ip, cut)
			w.wires.set(far.ip, leads.ip, cut)
			for range 60 {
				time.Sleep(time.Second)
				if d := far.daemon(); d == nil || d.current().CutOff() {
					w.violate("%s has lost its lease", far.name)
					return
				}
			}
		}
		if w.unmoved(before, "a broken path to the coordinator") && w.stopsOn(far.name) != stops {
			w.violate("%s has stopped resources", far.name)
		}
	})
}

// A fenced node returns while its path to the coordinator is still broken, so its session is relayed. It then becomes a voter again. When
// the relay loses power, the node gets a new session before its lease ends.
func TestVoterSurvivesTheRelayOfItsSession(t *testing.T) {
	tellWithWitness(t, func(w *whole) {
		leads, far, witness := w.nodes[0], w.nodes[1], w.nodes[2]
		if far.daemon() == w.coordinator() {
			leads, far = far, leads
		}
		cut := func(on bool) {
			w.wires.set(leads.ip, far.ip, on)
			w.wires.set(far.ip, leads.ip, on)
		}
		w.expectFencing()
		w.kill(far)
		if !w.votersBecome(leads.name) {
			return
		}
		cut(true)
		far.on()
		if !w.must(time.Minute, "relay the session", func() string {
			if !far.daemon().current().exec.Status().Connected {
				return "there is none"
			}
			return ""
		}) {
			return
		}
		cut(false)
		if !w.votersBecome("n1", "n2", "n3") {
			return
		}
		time.Sleep(30 * time.Second)
		stops := w.stopsOn(far.name)
		w.kill(witness)
		for range 3000 {
			time.Sleep(10 * time.Millisecond)
			if d := far.daemon(); d == nil || d.current().CutOff() || w.stopsOn(far.name) != stops {
				w.violate("%s has lost its lease", far.name)
				return
			}
		}
	})
}

// misjudgesVote describes a running node that disagrees with the coordinator about its own vote.
func (w *whole) misjudgesVote(n *wholeNode) string {
	d := n.daemon()
	if d == nil || d.current() == nil {
		return ""
	}
	if voters := w.votersOf(); d.current().Voter() != slices.Contains(voters, n.name) {
		return fmt.Sprintf("%s is wrong about its vote; the voters are %v", n.name, voters)
	}
	return ""
}

// Raft sends the entry that removes a voter only once. A node that misses it learns the change from its session, or it would wait for an
// election forever and refuse all commands.
func TestAVoterThatMissesItsRemovalFindsTheCoordinator(t *testing.T) {
	tellWithWitnesses(t, 4, 0, func(w *whole) {
		leads, far := w.nodes[0], w.nodes[1]
		w.blockStreams(leads.ip, far.ip, true)
		if !w.votersBecome("n1", "n3", "n4") {
			return
		}
		w.must(10*time.Second, "learn that the vote is gone", func() string {
			if _, err := far.daemon().current().Coordinator(); err != nil {
				return err.Error()
			}
			return w.misjudgesVote(far)
		})
	})
}

// brokenPath cuts the link between the coordinator and one other node, voter or not. That node's agents must still set attributes, or their
// stop operations would fail, and the node must know what was committed since.
func (w *whole) brokenPath(far *wholeNode) {
	w.count("broken path")
	token := w.accessToken("early")
	time.Sleep(time.Second)
	_, coordinator := w.followers()
	w.partition([]*wholeNode{coordinator}, []*wholeNode{far}, true)
	defer w.partition([]*wholeNode{coordinator}, []*wholeNode{far}, false)
	if err := far.setScore("1"); err != nil {
		w.violate("%s cannot set an attribute over a relay: %v", far.name, err)
	}
	w.expectCurrentAnswers(token)
}

func TestAgentsOnARelayedVoterSetAttributes(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		others, _ := w.followers()
		w.brokenPath(others[0])
	})
}

// Each of the possible relays may be the only one that works, in any profile. The session and the node's requests must both find it.
func TestEveryRelayCarriesTheSessionAndRequests(t *testing.T) {
	skipIfShort(t)
	for _, c := range []struct {
		profile      string
		nodes, relay int
	}{{"lan", 6, 1}, {"lan", 6, 4}, {"wan", 3, 1}, {"wan", 4, 2}, {"fast", 3, 1}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				w := newStory(t, c.nodes, 1)
				defer w.end()
				w.startWithProfile(c.profile)
				if w.load() && w.settle(2*time.Minute, false, "start what is configured") {
					far := w.nodes[c.nodes-1]
					stops := w.stopsOn(far.name)
					w.partition([]*wholeNode{far}, slices.Delete(slices.Clone(w.nodes), c.relay, c.relay+1), true)
					time.Sleep(time.Minute)
					if far.daemon() == nil || w.stopsOn(far.name) != stops {
						w.violate("%s has stopped its resources", far.name)
					} else if err := far.setScore("1"); err != nil {
						w.violate("%s cannot set an attribute: %v", far.name, err)
					}
				}
				if w.bad != "" {
					t.Errorf("%s\n%s", w.bad, w.said())
				}
			})
		})
	}
}

// startWithProfile forms the cluster with a time profile.
func (w *whole) startWithProfile(profile string) {
	for _, n := range w.nodes {
		opt := n.options()
		file, err := config.Load(opt.filePath())
		file.Profile = profile
		if err := errors.Join(err, durable.WriteJSON(opt.filePath(), 0o644, file)); err != nil {
			w.t.Fatal(err)
		}
		n.on()
	}
	if !w.settle(2*time.Minute, true, "form a cluster") {
		w.t.Fatal(w.bad)
	}
}
