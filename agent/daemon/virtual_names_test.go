package daemon

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/services/config"
	"paceline/agent/sys/durable"
)

// rename gives a machine another name while its daemon is off. What runs on it runs on.
func (n *wholeNode) rename(name string) {
	w, old := n.w, n.name
	n.name = name
	w.mu.Lock()
	for _, on := range w.active {
		if on[old] {
			delete(on, old)
			on[name] = true
		}
	}
	if w.leads[old] {
		delete(w.leads, old)
		w.leads[name] = true
	}
	w.mu.Unlock()
	n.write(false)
}

// swap exchanges the names of two machines whose daemons are off.
func (n *wholeNode) swap(o *wholeNode) {
	a, b := n.name, o.name
	n.rename("between")
	o.rename(a)
	n.rename(b)
}

// placesAs is places by other names of the nodes: pairs of an old one and a new one.
func (w *whole) placesAs(before string, names ...string) string {
	before = strings.NewReplacer(names...).Replace(before)
	return regexp.MustCompile(`\[[^]]*\]`).ReplaceAllStringFunc(before, func(list string) string {
		nodes := strings.Fields(strings.Trim(list, "[]"))
		slices.Sort(nodes)
		return fmt.Sprint(nodes)
	})
}

// names demands that these nodes, and no others, are configured and known.
func (w *whole) names(want ...string) {
	snap, err := member{w.coordinator().current()}.Snapshot(context.Background())
	if err != nil {
		w.violate("the configuration: %v", err)
		return
	}
	var configured, known []string
	for _, n := range snap.CIB.Configuration.Nodes {
		configured = append(configured, n.Uname)
	}
	for _, st := range snap.CIB.Status.Nodes {
		known = append(known, st.Uname)
	}
	slices.Sort(want)
	for _, got := range [][]string{configured, known} {
		if slices.Sort(got); !slices.Equal(got, want) {
			w.violate("the nodes are %q by the configuration and %q by the status, want %q", configured, known, want)
			return
		}
	}
}

// prefer configures that r1 runs best on a node.
func (w *whole) prefer(node string) {
	w.apply("r1 prefers "+node, cib.Change{PutConstraint: &cib.PutConstraint{Constraint: cib.Constraint{
		Location: &cib.Location{ID: "best", Resource: "r1", Node: node, Score: "50"},
	}}})
}

func (w *whole) preferred() string {
	snap, err := member{w.coordinator().current()}.Snapshot(context.Background())
	if err != nil {
		return err.Error()
	}
	for _, k := range snap.CIB.Configuration.Constraints {
		if k.ID() == "best" {
			return k.Location.Node
		}
	}
	return "the constraint is gone"
}

// A node that left gracefully comes back under another name: it is the same node, what was configured for it follows, and the
// others keep their coordinator.
func TestANodeComesBackUnderAnotherName(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		for _, name := range []string{"db", "a", "N2"} { // behind the old name in the order of names, before it, and in another case
			t.Run(fmt.Sprint(nodes, " nodes, ", name), func(t *testing.T) {
				tell(t, nodes, 1, func(w *whole) {
					w.prefer("n2")
					n := w.nodes[1]
					n.leave()
					time.Sleep(3 * time.Second)
					who, term := w.term()
					n.rename(name)
					n.on()
					if !w.settle(30*time.Second, false, "take the node in under its new name") {
						return
					}
					if now, at := w.term(); now != who || at != term {
						w.violate("%s coordinates in term %d, it was %s in term %d", now, at, who, term)
					}
					if got := w.preferred(); got != name {
						w.violate("r1 prefers %s, not %s", got, name)
					}
					all := []string{"n1", name, "n3"}
					w.names(all[:nodes]...)
				})
			})
		}
	}
}

// A daemon restarts under another name, as it announced, and its services run on: nothing is started or moved. The coordinator's, too.
func TestARestartUnderAnotherName(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			tell(t, nodes, 1, func(w *whole) {
				before := w.places()
				for i, n := range w.nodes {
					old := n.name
					n.hangUp()
					time.Sleep(200 * time.Millisecond)
					n.rename(fmt.Sprint("db", i))
					before = w.placesAs(before, old, n.name)
					n.on()
					if !w.unmoved(before, "a restart of "+old+" as "+n.name) {
						return
					}
				}
				w.names([]string{"db0", "db1", "db2"}[:nodes]...)
			})
		})
	}
}

// Without an announcement, too, if it is back before it is missed.
func TestAKilledDaemonComesBackUnderAnotherName(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		before := w.places()
		n := w.nodes[2]
		stopped := n.stopped
		n.off(false, "killed")
		<-stopped
		n.rename("db")
		n.on()
		w.unmoved(w.placesAs(before, "n3", "db"), "a restart")
	})
}

// Two nodes exchange their names: while they are away gracefully, by a power cut of all, and while their services run on.
func TestTwoNodesExchangeTheirNames(t *testing.T) {
	for _, how := range []string{"left", "left, one after the other", "power cut", "services run on"} {
		t.Run(how, func(t *testing.T) {
			tell(t, 4, 1, func(w *whole) {
				if how != "services run on" {
					w.prefer("n3")
				}
				a, b := w.nodes[2], w.nodes[3]
				before := w.places()
				switch how {
				case "left", "left, one after the other":
					a.leave()
					b.leave()
				case "power cut":
					for _, n := range w.nodes {
						n.off(true, how)
					}
				default:
					a.hangUp()
					b.hangUp()
				}
				if how != "services run on" {
					time.Sleep(2 * time.Second)
				}
				a.swap(b)
				for _, n := range w.nodes {
					n.on()
					if how == "left, one after the other" && n == a {
						time.Sleep(10 * time.Second)
					}
				}
				if !w.settle(time.Minute, false, "come to rest") {
					return
				}
				w.names("n1", "n2", "n3", "n4")
				if how == "services run on" {
					w.unmoved(w.placesAs(before, "n3", "n4", "n4", "n3"), "an exchange of names")
				} else if got := w.preferred(); got != "n4" {
					w.violate("r1 prefers %s", got)
				}
			})
		})
	}
}

// A node takes the name of one that is away. That one is refused while it says to be called so, and is welcome under another name.
func TestANodeTakesTheNameOfOneThatIsAway(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		a, b := w.nodes[2], w.nodes[3]
		a.leave()
		b.leave()
		time.Sleep(2 * time.Second)
		b.rename("spare")
		a.rename("n4")
		a.on()
		w.must(20*time.Second, "take the node in", func() string {
			if state, cause := w.stateOf(w.nodes[0], "n4"); state != "online" {
				return "n4 is " + string(state) + ": " + cause
			}
			return ""
		})
		b.on()
		if w.settle(30*time.Second, false, "take the other in under a third name") {
			w.names("n1", "n2", "n4", "spare")
		}
	})
}

// A new machine has the name of one that is cut off, and runs its services still: it is kept out until the old one is fenced, and nothing
// is started a second time.
func TestANewMachineWithTheNameOfOneThatRuns(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		w.prefer("n4")
		if !w.settle(time.Minute, false, "move r1") {
			return
		}
		w.expectFencing()
		w.mu.Lock()
		w.device, w.dark = "refuses", true
		w.mu.Unlock()
		old := w.nodes[3]
		for _, n := range w.nodes[:3] {
			w.wires.set(n.ip, old.ip, true)
			w.wires.set(old.ip, n.ip, true)
		}
		w.must(20*time.Second, "miss the old machine", func() string { // until then, the new one would withdraw as a copy
			if slices.ContainsFunc(w.nodes[:3], func(n *wholeNode) bool { return len(n.daemon().current().othersAlive()) > 2 }) {
				return "gossip still reports it as alive"
			}
			return ""
		})
		fresh := w.successor(old)
		fresh.on()
		time.Sleep(15 * time.Second)
		if why := fresh.daemon().current().notMember(context.Background()); !strings.Contains(why, "its name n4 belongs to another machine") {
			w.violate("the new machine waits, and says: %q", why)
		}
		w.mu.Lock()
		w.device = ""
		w.mu.Unlock()
		w.must(2*time.Minute, "fence the old machine", func() string { // the device knows them by their name: it cuts both
			if old.daemon() != nil || fresh.daemon() != nil {
				return "they run"
			}
			return ""
		})
		w.nodes = slices.Delete(w.nodes, 3, 4)
		fresh.on()
		if w.settle(time.Minute, false, "take the new machine in") {
			w.names("n1", "n2", "n3", "n4")
		}
	})
}

// A node comes back at another address, under its name or another one.
func TestANodeComesBackAtAnotherAddress(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		for _, name := range []string{"n2", "db"} {
			t.Run(fmt.Sprint(nodes, " nodes, ", name), func(t *testing.T) {
				tell(t, nodes, 1, func(w *whole) {
					n := w.nodes[1]
					n.leave()
					n.off(true, "it moves")
					time.Sleep(2 * time.Second)
					n.ip = "10.0.0.77"
					n.rename(name)
					n.on()
					w.settle(time.Minute, false, "take the node in at its new address")
				})
			})
		}
	}
}

// A daemon that starts under the name of an online node does not get that name while the owner is away.
func TestADuplicateNeverInheritsAName(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		owner, duplicate := w.nodes[2], w.nodes[3]
		duplicate.leave()
		duplicate.name = "n3"
		duplicate.write(false)
		duplicate.name = "n4"
		_ = os.Remove(filepath.Join(duplicate.options().DataDir, "node-name")) // or it would not even start
		duplicate.on()
		time.Sleep(5 * time.Second)
		id := owner.daemon().current().id.ID
		owner.leave()
		time.Sleep(time.Minute)
		if got := w.coordinator().current().State().NodeByName("n3"); got.ID != id {
			w.violate("the name n3 has passed from %s to %s", id, got.ID)
		}
		duplicate.off(true, "its name is corrected")
		time.Sleep(time.Second)
		duplicate.write(false)
		duplicate.on()
		owner.on()
		w.settle(time.Minute, false, "admit both under their own names")
	})
}

func TestADuplicateDoesNotStartWhileTheOwnerReloads(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		owner, duplicate := w.nodes[2], w.nodes[3]
		duplicate.leave()
		duplicate.name, duplicate.refusal = "n3", "n3 is the name of another node"
		duplicate.write(false)
		duplicate.name = "n4"
		owner.hangUp()
		if duplicate.on(); duplicate.daemon() != nil {
			w.violate("the duplicate has started")
		}
		duplicate.write(false)
		duplicate.on()
		owner.on()
		w.settle(time.Minute, false, "admit both under their own names")
	})
}

// The checks of a node's files are part of the state that a non-voter serves, so they must not ask for that state.
func TestANameIsEditedBeforeTheRestart(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		for _, n := range w.nodes {
			name := n.name
			n.name = "db"
			n.write(false)
			n.name = name
			if problems := n.daemon().current().fileProblems(); len(problems) > 0 {
				w.violate("%s reports %v", name, problems)
			}
		}
	})
}

func TestAMemberReturnsAsAWitness(t *testing.T) {
	for _, crashes := range []bool{false, true} {
		tell(t, 4, 1, func(w *whole) {
			n := w.nodes[3]
			if crashes {
				n.off(true, "a power cut")
			} else {
				n.leave()
			}
			opt := n.options()
			if err := durable.WriteJSON(opt.filePath(), 0o644, config.File{Cluster: "whole", Node: n.name, Address: n.ip, Witness: true}); err != nil {
				w.violate("%v", err)
			}
			n.on()
			time.Sleep(time.Minute)
			w.names("n1", "n2", "n3")
		})
	}
}

// A device keeps its plug when a node is renamed, so its failed test still applies, also if two nodes exchange their names.
func TestAFailedFenceTestFollowsARenamedNode(t *testing.T) {
	for _, c := range []struct{ failed, renamed, want string }{{"n3", "db", "db"}, {"n3", "n4", "n4"}, {"n4", "n4", "n3"}} {
		tell(t, 4, 1, func(w *whole) {
			w.apply("a failed test", cib.Change{RecordFence: &cib.RecordFence{Event: cib.FenceEvent{
				Target: c.failed, Action: "test", State: "failed", Detail: "power on n1: no response",
			}}})
			a, b := w.nodes[2], w.nodes[3]
			a.leave()
			b.leave()
			time.Sleep(2 * time.Second)
			if c.renamed == b.name {
				a.swap(b)
			} else {
				a.rename(c.renamed)
			}
			a.on()
			time.Sleep(10 * time.Second)
			b.on()
			w.settle(time.Minute, false, "rejoin")
			st, err := w.coordinator().server.Status(context.Background())
			if err != nil || !slices.ContainsFunc(st.Fencing.Tested, func(x api.FenceTest) bool { return x.Node == c.want && !x.OK }) {
				w.violate("%s has no failed test: %+v, %v", c.want, st.Fencing.Tested, err)
			}
		})
	}
}
