package settings_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
)

// said is what a level says: nothing, true or false.
var said = []string{"", "true", "false"}

func set(name, value string) []cib.NVSet {
	if value == "" {
		return nil
	}
	return []cib.NVSet{{ID: "s", Pairs: []cib.NVPair{{ID: "p", Name: name, Value: value}}}}
}

// levels are what the levels of a configuration say, from the resource up.
type levels struct {
	own, template, group, clone, defaults []cib.NVSet
	cluster, node, transient              []cib.NVSet
}

// running is a cluster of one node on which r, a member of a group in a clone, is active and is to be stopped: only what is managed is.
func running(l levels) *cib.CIB {
	r := &cib.Resource{ID: "r", Kind: cib.KindPrimitive, Template: "t", Meta: append(set("target-role", "Stopped"), l.own...)}
	group := &cib.Resource{ID: "g", Kind: cib.KindGroup, Meta: l.group, Children: []*cib.Resource{r}}
	agent := cib.Agent{Class: "ocf", Provider: "test", Type: "Dummy"}
	return &cib.CIB{
		Header: cib.Header{HaveQuorum: "true"},
		Configuration: cib.Configuration{
			Options:     l.cluster,
			Nodes:       []*cib.Node{{ID: "1", Uname: "a", Attributes: l.node}},
			Resources:   []*cib.Resource{{ID: "c", Kind: cib.KindClone, Meta: l.clone, Children: []*cib.Resource{group}}},
			Templates:   []*cib.Resource{{ID: "t", Kind: cib.KindTemplate, Agent: agent, Meta: l.template}},
			RscDefaults: l.defaults,
		},
		Status: cib.Status{Nodes: []*cib.NodeState{{
			ID: "1", Uname: "a", InCCM: "true", CRMD: "online", Join: "member", Expected: "member", HasHistory: true, Attributes: l.transient,
			Resources: []*cib.ResourceHistory{{ID: "r", Agent: agent, Ops: []*cib.OpRecord{{
				ID: "r_last_0", Key: "r_start_0", Operation: "start", IntervalMS: "0", CallID: "2", RC: "0", OpStatus: "0",
				TransitionKey: "1:1:0:x", TransitionMagic: "0:0;1:1:0:x",
			}}}},
		}}},
	}
}

// sameAsScheduler holds what settings say to what the scheduler does.
func sameAsScheduler(t *testing.T, name string, c *cib.CIB) {
	t.Helper()
	stops := false
	for _, a := range scheduler.Plan(c, time.Unix(1e9, 0)).Graph.Actions {
		stops = stops || strings.HasPrefix(a.Resource, "r") && a.Operation == "stop"
	}
	if alone := slices.Contains(settings.Unmanaged(c, "a"), "r"); alone == stops {
		t.Errorf("%s: settings say that it is left alone: %v; the scheduler stops it: %v", name, alone, stops)
	}
}

// Whether the cluster may touch a resource has one answer, whichever levels say something of it.
func TestManagedIsWhatTheSchedulerTakesForManaged(t *testing.T) {
	for _, name := range []string{"maintenance", "is-managed"} {
		for i := range 3 * 3 * 3 * 3 * 3 {
			v := []string{said[i%3], said[i/3%3], said[i/9%3], said[i/27%3], said[i/81%3]}
			sameAsScheduler(t, fmt.Sprintf("%s of resource, template, group, clone, defaults %q", name, v), running(levels{
				own: set(name, v[0]), template: set(name, v[1]), group: set(name, v[2]), clone: set(name, v[3]), defaults: set(name, v[4]),
			}))
		}
	}
	for _, mode := range said {
		for _, node := range said {
			for _, transient := range said {
				for _, own := range said {
					for _, managed := range said {
						sameAsScheduler(t, fmt.Sprintf("maintenance of cluster, node, node until reboot, resource %q, is-managed of the group %q",
							[]string{mode, node, transient, own}, managed), running(levels{
							cluster: set("maintenance-mode", mode), node: set("maintenance", node), transient: set("maintenance", transient),
							own: set("maintenance", own), group: set("is-managed", managed),
						}))
					}
				}
			}
		}
	}
}

// Words that are no booleans, references, sets of several scores and the spellings of true and false are read alike, too.
func TestValuesAreReadAsTheSchedulerReadsThem(t *testing.T) {
	for _, v := range []string{"on", "Yes", "1", "TRUE", " true", "off", "N", "0", "maybe", "", "#default"} {
		c := running(levels{own: []cib.NVSet{{ID: "s", Pairs: []cib.NVPair{{ID: "p", Name: "maintenance", Value: v}}}}, group: set("maintenance", "true")})
		sameAsScheduler(t, fmt.Sprintf("maintenance=%q in maintenance of the group", v), c)
		sameAsScheduler(t, fmt.Sprintf("maintenance-mode=%q", v), running(levels{cluster: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "maintenance-mode", Value: v}}}}}))
	}
	low, high := set("maintenance", "true")[0], set("maintenance", "false")[0]
	low.ID, low.Score, high.ID, high.Score = "low", "1", "high", "2"
	sameAsScheduler(t, "two sets", running(levels{group: []cib.NVSet{low, high}}))
	sameAsScheduler(t, "two sets, of the defaults", running(levels{defaults: []cib.NVSet{high, low}}))
	sameAsScheduler(t, "a reference to a set", running(levels{own: []cib.NVSet{{IDRef: "low"}}, defaults: []cib.NVSet{high, low}}))
	low.Pairs[0].ID = "yes"
	sameAsScheduler(t, "a reference to a pair", running(levels{own: []cib.NVSet{{ID: "o", Pairs: []cib.NVPair{{IDRef: "yes"}}}}, defaults: []cib.NVSet{high, low}}))
	sameAsScheduler(t, "a missing value", running(levels{
		own: []cib.NVSet{{ID: "o", Pairs: []cib.NVPair{{ID: "q", Name: "is-managed", NoValue: true}}}}, group: set("is-managed", "false"),
	}))
}

// What is in a bundle inherits from it.
func TestWhatIsInABundleInheritsFromIt(t *testing.T) {
	for _, name := range []string{"maintenance", "is-managed"} {
		for _, own := range said {
			for _, bundle := range said {
				c := running(levels{})
				r := c.Configuration.Resources[0].Children[0].Children[0]
				r.Meta = set(name, own)
				c.Configuration.Resources = []*cib.Resource{{ID: "b", Kind: cib.KindBundle, Meta: set(name, bundle), Children: []*cib.Resource{r}}}
				ancestors := []*cib.Resource{c.Configuration.Resources[0]}
				want := own == "" && bundle != "" && (bundle == "true") == (name == "maintenance") || own != "" && (own == "true") == (name == "maintenance")
				if got := settings.Of(&c.Configuration).Managed(r, ancestors); got == want {
					t.Errorf("%s=%q in a bundle with %q: managed is %v", name, own, bundle, got)
				}
			}
		}
	}
}

// The scheduler and settings read an option by any of its names, the newest first.
func TestOptionsByTheirOlderNames(t *testing.T) {
	pair := func(name, value string) cib.NVPair { return cib.NVPair{ID: name, Name: name, Value: value} }
	for _, x := range []struct {
		pairs []cib.NVPair
		want  bool
	}{
		{nil, true}, {[]cib.NVPair{pair("stonith-enabled", "false")}, false}, {[]cib.NVPair{pair("fencing-enabled", "off")}, false},
		{[]cib.NVPair{pair("stonith-enabled", "false"), pair("fencing-enabled", "true")}, true}, {[]cib.NVPair{pair("stonith-enabled", "perhaps")}, true},
	} {
		c := running(levels{cluster: []cib.NVSet{{ID: "o", Pairs: x.pairs}}})
		if got := settings.FencingEnabled(c); got != x.want {
			t.Errorf("%v: fencing is enabled: %v", x.pairs, got)
		}
		c.Status.Nodes[0].InCCM, c.Status.Nodes[0].CRMD = "false", "offline"
		fences := false
		for _, a := range scheduler.Plan(c, time.Unix(1e9, 0)).Graph.Actions {
			fences = fences || a.Operation == "reboot"
		}
		if fences != x.want {
			t.Errorf("%v: the scheduler fences: %v", x.pairs, fences)
		}
	}
}

// In maintenance, a renamed resource keeps running under its former name. Its node must neither stop it nor self-fence for it.
func TestUnmanagedListsFormerNamesInMaintenance(t *testing.T) {
	for maintenance, want := range map[string]bool{"true": true, "false": false} {
		c := running(levels{node: set("maintenance", maintenance)})
		c.Status.Nodes[0].Resources[0].ID = "former:0"
		if got := settings.Unmanaged(c, "a"); slices.Contains(got, "former") != want {
			t.Errorf("maintenance=%s: unmanaged are %q", maintenance, got)
		}
	}
}
