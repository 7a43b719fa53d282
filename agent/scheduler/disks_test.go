package scheduler

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/ctl/crm"
)

// diskUser is a VM or a mount in a drawn configuration.
type diskUser struct {
	agent, disk string
	mode        string // users with the same mode may have a disk at the same time; "" is a writer without locks
	nodes       string
}

var diskUsers = []diskUser{
	{agent: "vm params disk="},
	{agent: "mount params directory=/ID device="},
	{agent: "mount params directory=/ID options=ro,rw device="},
	{agent: "mount params directory=/ID fstype=gfs2 options=lockproto=lock_nolock device="},
	{agent: "mount params directory=/ID options=ro device=", mode: "reader"},
	{agent: "mount params directory=/ID options=noatime,ro device=", mode: "reader"},
	{agent: "mount params directory=/ID fstype=gfs2 device=", mode: "locking"},
	{agent: "mount params directory=/ID fstype=gfs2 options=ro device=", mode: "locking"},
}

func (u diskUser) conflictsWith(o diskUser) bool {
	return u.disk == o.disk && (u.mode != o.mode || u.mode == "")
}

// drawDiskUsers returns up to three users that may all run at the same time. Each may be kept from the previous configuration.
func drawDiskUsers(r *rand.Rand, previous map[string]diskUser) map[string]diskUser {
	users := map[string]diskUser{}
	for _, id := range []string{"x", "y", "z"} {
		u, kept := previous[id]
		if !kept || r.IntN(3) > 0 {
			u = diskUsers[r.IntN(len(diskUsers))]
			u.disk, u.nodes = []string{"/dev/a", "/dev/b"}[r.IntN(2)], []string{"n1", "n2"}[r.IntN(2)]
			if u.mode != "" && r.IntN(2) == 0 {
				u.nodes = "n1 n2"
			}
		}
		if r.IntN(4) > 0 && !slices.ContainsFunc(slices.Collect(maps.Values(users)), u.conflictsWith) {
			users[id] = u
		}
	}
	return users
}

func diskUsersText(users map[string]diskUser) (text string) {
	for _, id := range slices.Sorted(maps.Keys(users)) {
		u := users[id]
		text += fmt.Sprintf("primitive %s ocf:paceline:%s%s\n", id, strings.Replace(u.agent, "ID", id, 1), u.disk)
		if u.nodes == "n1 n2" {
			text += fmt.Sprintf("clone all-%s %[1]s\n", id)
		} else {
			text += fmt.Sprintf("location at-%s %[1]s inf: %s\n", id, u.nodes)
		}
	}
	return text
}

// openDisks is what really runs, by "resource@node".
type openDisks map[string]diskUser

func instanceKey(a *transition.Action) string { return cib.BaseID(a.Resource) + "@" + a.Node }

// run plays a graph, and returns an error if a start may happen while a conflicting user still has its disk.
func (open openDisks) run(g *transition.Graph, users map[string]diskUser) error {
	var follows func(a *transition.Action, key string) bool
	follows = func(a *transition.Action, key string) bool {
		return a.Operation == taskStop && instanceKey(a) == key || slices.ContainsFunc(g.RealBefore(a), func(b *transition.Action) bool { return follows(b, key) })
	}
	started := openDisks{}
	for _, a := range g.Actions {
		if u, ok := users[cib.BaseID(a.Resource)]; ok && a.Operation == taskStart && a.Node != "" {
			started[instanceKey(a)] = u
			for key, holder := range open {
				if u.conflictsWith(holder) && !follows(a, key) {
					return fmt.Errorf("%s starts while %s has %s", instanceKey(a), key, u.disk)
				}
			}
		}
	}
	for _, a := range g.Actions {
		if a.Operation == taskStop {
			delete(open, instanceKey(a))
		}
	}
	maps.Copy(open, started)
	return nil
}

// VMs and mounts appear, disappear, move, are cloned, and change their disks and how they open them, also while they cannot be stopped.
// No start may open a disk beside a conflicting user, and everything must run in the end.
func TestNoStartOpensADiskThatAnotherStillHas(t *testing.T) {
	const free = n1Online + "node n2: n2\n"
	clusters := []string{
		free, free, n1Maintenance + "node n2: n2\n", n1Online + "node n2: n2 attributes maintenance=true\n",
		free + "property stop-removed-resources=false\n",
	}
	now := time.Unix(1900000000, 0)
	for seed := range uint64(500) {
		r, state, open, story := rand.New(rand.NewPCG(seed, 0)), &cib.CIB{}, openDisks{}, ""
		reconfigured(t, state)
		var users map[string]diskUser
		for step := range 5 {
			cluster := free
			if step < 4 {
				cluster, users = clusters[r.IntN(len(clusters))], drawDiskUsers(r, users)
			}
			text := cluster + diskUsersText(users)
			story += "\n" + text
			conf, err := crm.Parse("property stonith-enabled=false\n" + text)
			if err != nil {
				t.Fatal(err)
			}
			state.Configuration = *conf
			for range 3 {
				p := Plan(state, now)
				if err := open.run(p.Graph, users); err != nil {
					t.Fatalf("seed %d: %v, after:%s", seed, err, story)
				}
				applyAll(state, p, now)
			}
		}
		want := openDisks{}
		for id, u := range users {
			for node := range strings.FieldsSeq(u.nodes) {
				want[id+"@"+node] = u
			}
		}
		if !maps.EqualFunc(open, want, func(a, b diskUser) bool { return a.agent == b.agent && a.disk == b.disk }) {
			t.Fatalf("seed %d: active in the end are %v, after:%s", seed, open, story)
		}
	}
}

// A node that leaves or is lost in maintenance may keep its disks open.
func TestADiskStaysInUseOnANodeThatIsAway(t *testing.T) {
	const writer, readers = "primitive x ocf:paceline:mount params directory=/x device=/dev/a", "primitive y ocf:paceline:mount params directory=/y device=/dev/a options=ro\nclone c y"
	for _, expected := range []string{"member", "down"} {
		for _, cluster := range []string{n1Maintenance, n1Online} {
			state := &cib.CIB{}
			reconfigured(t, state, n1Online+writer+xOnN1, n1Maintenance+writer)
			(&story{c: state}).transient("n1", cib.LeftAloneAttribute, settings.Everything)
			n1 := state.NodeState("n1")
			n1.InCCM, n1.CRMD, n1.Join, n1.Expected, n1.Boot = "false", "offline", "down", expected, "boot"
			if got := activeText(reconfigured(t, state, cluster+readers)); strings.Contains(got, "y@") {
				t.Errorf("%s is expected to be %s: active are %s", cluster, expected, got)
			}
		}
	}
}

// An operator may have mounted the disk writable where a reader is expected. Its probe then fails.
func TestReadersWaitForAMountThatMayBeWritable(t *testing.T) {
	const x, y = "primitive x ocf:paceline:mount params directory=/x device=/dev/a options=ro\n", "primitive y ocf:paceline:mount params directory=/y device=/dev/a options=ro\n"
	now := time.Unix(1900000000, 0)
	for _, text := range []string{x + "clone c x", x + y + "location at-x x inf: n1\nlocation at-y y inf: n2"} {
		conf, err := crm.Parse("property stonith-enabled=false\nnode n2: n2\n" + n1Online + text)
		if err != nil {
			t.Fatal(err)
		}
		state := &cib.CIB{}
		reconfigured(t, state)
		state.Configuration = *conf
		onN1 := func(a *transition.Action) bool { return instanceKey(a) == "x@n1" }
		g := Plan(state, now).Graph
		for _, a := range g.Actions {
			if a.Operation == taskStart && a.Node == "n2" && !slices.ContainsFunc(g.RealBefore(a), onN1) {
				t.Errorf("%s does not wait for the probe on n1, with\n%s", a.Label(), text)
			}
		}
		state, _, err = outcome.Execute(state, g, now, func(a *transition.Action) outcome.Verdict { return outcome.Verdict{Failed: onN1(a)} })
		if err != nil {
			t.Fatal(err)
		}
		open, reader := openDisks{"x@n1": {disk: "/dev/a"}}, diskUser{disk: "/dev/a", mode: "reader"}
		for range 3 {
			p := Plan(state, now)
			if err := open.run(p.Graph, map[string]diskUser{"x": reader, "y": reader}); err != nil {
				t.Fatalf("%v, with\n%s", err, text)
			}
			applyAll(state, p, now)
		}
		if len(open) != 2 {
			t.Errorf("active in the end are %v, with\n%s", open, text)
		}
	}
}
