package scheduler

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/ctl/crm"
)

// settledCluster runs a configuration of the primitives a to d on three nodes. Everything has started on n2, and n1 and n3 have joined since.
func settledCluster(t *testing.T, text string) *cib.CIB {
	t.Helper()
	for _, id := range []string{"a", "b", "c", "d"} {
		text = "primitive " + id + " ocf:test:svc\n" + text
	}
	conf, err := crm.Parse(text + "\nproperty fencing-enabled=false\nrsc_defaults resource-stickiness=100")
	if err != nil {
		t.Fatal(err)
	}
	s := &story{c: &cib.CIB{Header: cib.Header{HaveQuorum: "1"}, Configuration: *conf}, now: propertyTime}
	for i, node := range []string{"n2", "n1", "n3"} {
		addMember(s.c, node)
		s.transient(node, "master-a", fmt.Sprint(30-i))
		if err := s.run(); err != nil {
			t.Fatal(err)
		}
	}
	return s.c
}

// refresh returns the changes of a refresh of one instance on one node.
func refresh(c *cib.CIB, name, node string) []cib.Change {
	st := c.NodeState(node)
	if h := instance.History(st, name); h != nil {
		return outcome.Release(c, st, h)
	}
	return nil
}

// refreshed refreshes some primitives on one node, or on all if node is empty. It also returns where they are active.
func refreshed(t *testing.T, c *cib.CIB, ids []string, node string) (_ *cib.CIB, active map[[2]string]bool) {
	t.Helper()
	var batch []cib.Change
	active = map[[2]string]bool{}
	for _, st := range c.Status.Nodes {
		for _, h := range st.Resources {
			if slices.Contains(ids, cib.BaseID(h.ID)) && (node == "" || node == st.Uname) {
				batch = append(batch, outcome.Release(c, st, h)...)
				active[[2]string{st.Uname, h.ID}] = slices.Contains(outcome.StillActive(st), h.ID)
			}
		}
	}
	if len(batch) == 0 {
		return c, active
	}
	next, err := cib.Apply(c, cib.Change{Batch: batch})
	if err != nil {
		t.Fatal(err)
	}
	return next, active
}

// beforeFound lists the operations that change something before any probe has found its resource, which ends the transition.
func beforeFound(g *transition.Graph, active map[[2]string]bool) (early []string) {
	waits := map[int]bool{}
	for _, a := range inOrder(g) {
		waits[a.ID] = a.IsProbe() && active[[2]string{a.Node, outcome.HistoryName(a)}] || slices.ContainsFunc(a.After, func(id int) bool { return waits[id] })
		if !waits[a.ID] && a.Kind == transition.KindResource && a.Operation != taskMonitor && a.Operation != taskCancel {
			early = append(early, showAction(a))
		}
	}
	return early
}

func TestARefreshChangesNothing(t *testing.T) {
	const promoted = "clone ms a meta promotable=true\n"
	const onPromoted = "group g b c\ncolocation k inf: g ms:Promoted\norder o Mandatory: ms:promote g:start"
	for name, conf := range map[string]string{
		"group":                     "group g a b c",
		"order":                     "order o Mandatory: a b c",
		"colocation":                "colocation k inf: b a",
		"colocation and location":   "colocation k inf: b a\nlocation l a 150: n1",
		"optional colocation":       "colocation k 500: b a\nlocation l a 150: n1",
		"shared prerequisite":       "colocation k inf: b a\ncolocation m inf: c a\norder o Mandatory: a c\nlocation l a 250: n1",
		"colocated groups":          "group g a b\ngroup h c d\ncolocation k inf: h g\nlocation l g 300: n1",
		"group with a location":     "group g a b c\nlocation l g 250: n1",
		"group on a clone":          "clone k a\ngroup g b c\ncolocation with inf: g k\norder o Mandatory: k g",
		"interleaved clones":        "clone k a meta interleave=true\nclone l b meta interleave=true\ncolocation with inf: l k\norder o Mandatory: k l",
		"cloned group":              "group g a b\nclone k g\norder o Mandatory: k c",
		"group on a primary":        promoted + onPromoted,
		"with notifications":        "clone ms a meta promotable=true notify=true\n" + onPromoted,
		"address on a primary":      promoted + "colocation k inf: b ms:Promoted\norder o Mandatory: ms:promote b:start symmetrical=false\norder p Mandatory: ms:demote b:stop symmetrical=false",
		"promotion after a start":   promoted + "order o Mandatory: b:start ms:promote",
		"promotion after a clone":   "clone ms a meta promotable=true notify=true\nclone k b\norder o Mandatory: k:start ms:promote",
		"primary with an address":   promoted + "colocation k inf: ms:Promoted b\nlocation l b 50: n1",
		"primary with a preference": promoted + "location l ms role=Promoted rule 1: #uname eq n2\n" + onPromoted,
	} {
		c := settledCluster(t, conf)
		for _, ids := range []string{"a", "b", "c", "a b", "b c", "a b c d"} {
			for _, node := range []string{"", "n1", "n2", "n3"} {
				state, active := refreshed(t, c, strings.Fields(ids), node)
				if early := beforeFound(Plan(state, propertyTime).Graph, active); len(early) > 0 {
					t.Errorf("%s: a refresh of %s on %q causes: %s", name, ids, node, strings.Join(early, ", "))
				}
			}
		}
	}
}

// A coordinator of an earlier release reads a stale mark as an operation, and never removes it.
func TestAStaleMarkIsHarmlessAsAnOperation(t *testing.T) {
	c, _ := refreshed(t, settledCluster(t, "clone ms a meta promotable=true\ngroup g b c"), []string{"a", "b", "c", "d"}, "")
	for _, st := range c.Status.Nodes {
		for _, h := range st.Resources {
			h.Ops[slices.IndexFunc(h.Ops, instance.IsStaleMark)].ID = h.ID + "_unknown"
		}
	}
	if g := Plan(c, propertyTime).Graph; g.Real() > 0 {
		t.Errorf("the plan has %d actions: %v", g.Real(), beforeFound(g, nil))
	}
}

func TestAFailedProbeOnAPassiveNodeSparesTheHealthyCopy(t *testing.T) {
	for i, rc := range slices.Repeat([]int{rcUnknownError, rcInsufficient, rcNotConfigured}, 2) {
		c, _ := refreshed(t, settledCluster(t, "group g a b\norder o Mandatory: g c\norder p Mandatory: d g"), []string{"a"}, "n3")
		if st := c.NodeState("n3"); i%2 == 0 { // as after a reboot
			st.Resources = slices.DeleteFunc(slices.Clone(st.Resources), func(h *cib.ResourceHistory) bool { return h.ID == "a" })
		}
		var changes []string
		for range 3 {
			g := Plan(c, propertyTime).Graph
			changes = append(changes, beforeFound(g, nil)...)
			var err error
			if c, _, err = outcome.Execute(c, g, propertyTime, func(a *transition.Action) outcome.Verdict { return outcome.Verdict{Failed: a.IsProbe(), RC: rc} }); err != nil {
				t.Fatal(err)
			}
		}
		if !slices.Equal(changes, []string{"stop a on n3"}) {
			t.Errorf("exit code %d causes: %v", rc, changes)
		}
	}
}

// The probe after maintenance stands in for the monitor. The one after a cleanup or refresh recovers in any case.
func TestOnFailOfAProbe(t *testing.T) {
	for _, onFail := range []string{"ignore", "block", "restart"} {
		for _, resumed := range []bool{true, false} {
			c := settledCluster(t, "primitive e ocf:test:svc op monitor interval=10s on-fail="+onFail)
			marks := refresh(c, "e", "n2")
			if resumed {
				marks = outcome.Resumed(c, c.NodeState("n2"), map[string]bool{"e": true})
			}
			c, err := cib.Apply(c, cib.Change{Batch: marks})
			if err != nil {
				t.Fatal(err)
			}
			c, _, err = outcome.Execute(c, Plan(c, propertyTime).Graph, propertyTime, func(*transition.Action) outcome.Verdict { return outcome.Verdict{Failed: true} })
			if g := Plan(c, propertyTime).Graph; err != nil || (g.Real() > 0) != (!resumed || onFail == "restart") {
				t.Errorf("on-fail=%s, resumed %v: %v: %v", onFail, resumed, beforeFound(g, nil), err)
			}
		}
	}
}

func TestAnUninstalledResourceIsDeletedWithoutFencing(t *testing.T) {
	for rc, fences := range map[int]bool{rcNotInstalled: false, rcUnknownError: true} {
		c := settledCluster(t, "")
		c.Configuration.Resources = slices.DeleteFunc(c.Configuration.Resources, func(r *cib.Resource) bool { return r.ID == "a" })
		c.Configuration.Options = nil // enables fencing
		c, _, err := outcome.Execute(c, Plan(c, propertyTime).Graph, propertyTime, func(*transition.Action) outcome.Verdict { return outcome.Verdict{Failed: true, RC: rc} })
		if got := slices.ContainsFunc(Plan(c, propertyTime).Graph.Actions, func(a *transition.Action) bool { return a.Kind == transition.KindFence }); err != nil || got != fences {
			t.Errorf("exit code %d: fencing %v, %v", rc, got, err)
		}
	}
}

func TestARefreshDelaysNoUnrelatedStop(t *testing.T) {
	c := settledCluster(t, "clone k a\norder o Mandatory: k b\norder p Mandatory: k c")
	setMeta(c.Resource("c"), []string{"target-role=Stopped"})
	state, active := refreshed(t, c, []string{"b"}, "")
	if early := beforeFound(Plan(state, propertyTime).Graph, active); !slices.Equal(early, []string{"stop c on n2"}) {
		t.Errorf("beside the probe: %v", early)
	}
}

// An operator may have started anything on a node in maintenance. Without fencing, nothing ends that when the node is lost.
func TestANodeThatIsLostInMaintenanceHoldsStarts(t *testing.T) {
	for leftAlone, want := range map[string]int{"": 4, "a b": 2, "*": 0} {
		s := &story{c: owned(settledCluster(t, "property stop-all-resources=true")), now: propertyTime}
		s.c.Configuration = settledCluster(t, "").Configuration
		s.transient("n3", cib.LeftAloneAttribute, leftAlone)
		s.transient("n3", "maintenance", strconv.FormatBool(leftAlone == "*"))
		st := s.c.NodeState("n3")
		st.InCCM, st.CRMD, st.Join, st.Boot = "false", "offline", "down", "1"
		starts := slices.DeleteFunc(Plan(s.c, propertyTime).Graph.Actions, func(a *transition.Action) bool { return a.Operation != taskStart })
		if len(starts) != want {
			t.Errorf("with %q left alone, %d resources start, want %d", leftAlone, len(starts), want)
		}
		s.c.Configuration.Resource("a").ID = "renamed"
		if starts := slices.ContainsFunc(Plan(s.c, propertyTime).Graph.Actions, func(a *transition.Action) bool {
			return a.Operation == taskStart && a.Resource == "renamed"
		}); starts != (leftAlone == "") {
			t.Errorf("with %q left alone, a starts under another name: %v", leftAlone, starts)
		}
	}
}

// A replica that has vanished in maintenance may have been promoted by hand, so only a primary that is seen to be one can be replaced.
func TestAVanishedReplicaHoldsThePromotion(t *testing.T) {
	faults := map[string]func(s *story){
		"its host is lost": func(s *story) {
			st := s.c.NodeState(settings.ActiveOn(s.c, "box-0")[0])
			st.InCCM, st.CRMD = "false", "offline"
		},
		"its probe fails": func(s *story) {
			h := s.historyOf("a", "box-0")
			probe := *instance.Of(h).Last
			probe.Operation, probe.RC = taskMonitor, "1"
			instance.Of(h).Carry(&probe)
			h.Ops = []*cib.OpRecord{&probe}
			s.transient("box-0", "master-a", "1")
		},
	}
	for name, fault := range faults {
		for _, vanished := range []bool{false, true} {
			s := &story{c: owned(settledCluster(t, "bundle box podman image=i replicas=3 promoted-max=1 network control-port=3123 primitive a\nprimitive power stonith:test")), now: propertyTime}
			for i, score := range []string{"30", "20", "10"} {
				s.transient(fmt.Sprint("box-", i), "master-a", score)
			}
			if err := s.run(); err != nil {
				t.Fatal(err)
			}
			s.c = owned(s.c)
			s.c.Configuration.Options = nil // enables fencing
			host := settings.ActiveOn(s.c, "box-2")[0]
			s.transient(host, "maintenance", "true")
			s.c.NodeState("box-2").Boot = "1"
			if s.fail("box-2", host, taskMonitor, "1"); vanished {
				s.transient("box-2", cib.LeftAloneAttribute, settings.Everything)
			}
			fault(s)
			promotes := slices.ContainsFunc(Plan(s.c, propertyTime).Graph.Actions, func(a *transition.Action) bool {
				return a.Kind == transition.KindResource && a.Operation == taskPromote
			})
			if promotes == vanished {
				t.Errorf("%s, a replica has vanished in maintenance: %v, promotion: %v", name, vanished, promotes)
			}
		}
	}
}

func TestTheProbeOfAPrimaryHasTheLongestMonitorTimeout(t *testing.T) {
	c := settledCluster(t, `primitive db ocf:test:svc op monitor interval=6s role=Promoted timeout=30s op monitor interval=3s role=Unpromoted timeout=3s
clone db-clone db meta promotable=true`)
	c, _ = refreshed(t, c, []string{"db"}, "n2")
	actions := Plan(c, propertyTime).Graph.Actions
	i := slices.IndexFunc(actions, (*transition.Action).IsProbe)
	if i < 0 || actions[i].TimeoutMS != 30_000 {
		t.Errorf("there is no probe with a timeout of 30 s: %+v", actions[max(i, 0)])
	}
}
