package scheduler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/ctl/crm"
)

func TestVMIsNotRebootedWhenItsPlacementChangesDuringAMigration(t *testing.T) {
	const (
		vm      = n1Online + "primitive x ocf:paceline:vm params disk=/a meta allow-migrate=true"
		storage = "\nprimitive fs ocf:test:fs\nclone all fs meta interleave=true\norder after Mandatory: all x"
		onN2    = "\nlocation home x 100: n2"
		live    = "migrate_from@n2 stop@n1 migrate_to@n2 migrate_from@n1 stop@n2"
	)
	now := time.Unix(1900000000, 0)
	for name, c := range map[string]struct{ with, target, then, want string }{
		"moved back":           {"", "", xOnN1, live},
		"banned, with storage": {storage, "", "\nlocation away x -inf: n2", live},
		"standby":              {"", " attributes standby=on", onN2, live},
		"its storage stops":    {storage, " attributes standby=on", onN2, "stop@n2 stop@n1 start@n1"},
		"banned everywhere":    {"", "", "\nlocation away x rule -inf: defined #uname", "stop@n2 stop@n1"},
	} {
		state := &cib.CIB{}
		configure := func(target, text string) {
			conf, err := crm.Parse("property stonith-enabled=false\nnode n2: n2" + target + "\n" + vm + c.with + text)
			if err != nil {
				t.Fatal(err)
			}
			state.Configuration = *conf
		}
		reconfigured(t, state, vm+c.with+xOnN1)
		configure("", onN2)
		actions := Plan(state, now).Graph.Actions
		a := actions[slices.IndexFunc(actions, func(a *transition.Action) bool { return a.Operation == taskMigrateTo })]
		next, _, err := outcome.Execute(state, &transition.Graph{Actions: []*transition.Action{{
			ID: 1, Kind: a.Kind, Resource: a.Resource, Node: a.Node, Operation: a.Operation, Agent: a.Agent, Digest: a.Digest, Meta: a.Meta,
		}}}, now.Add(time.Minute), nil)
		if err != nil {
			t.Fatal(err)
		}
		*state = *owned(next)
		configure(c.target, c.then)
		var got []string
		for i := range 3 {
			at := now.Add(time.Duration(2+i) * time.Minute)
			next, done, err := outcome.Execute(state, Plan(state, at).Graph, at, nil)
			if err != nil {
				t.Fatal(err)
			}
			*state = *owned(next)
			for _, d := range done {
				if a := d.Action; a.Kind == transition.KindResource && a.Resource == "x" && a.Operation != taskMonitor {
					got = append(got, a.Operation+"@"+a.Node)
				}
			}
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestVMMigratesToAHostOnWhichItsStorageIsStarting(t *testing.T) {
	const (
		vm      = "primitive x ocf:paceline:vm params disk=/a meta allow-migrate=true\nlocation home x 100: n1\n"
		fs      = "primitive fs ocf:test:fs\n"
		after   = "order after Mandatory: all x\ncolocation with inf: x all\n"
		storage = fs + "clone all fs meta interleave=true\n"
		stack   = fs + "primitive dlm ocf:test:dlm\ngroup base dlm fs\nclone all base meta interleave=true\n"
		live    = "fs:start@n1 x:migrate_to@n2 x:migrate_from@n1 x:stop@n2"
	)
	now := time.Unix(1900000000, 0)
	for name, c := range map[string]struct {
		with, then string
		mountFails bool
		want       string
	}{
		"clone":             {with: storage + after, want: live},
		"cloned group":      {with: stack + after, want: live},
		"resource set":      {with: storage + "primitive y ocf:test:y\norder after Mandatory: all ( x y )", want: live},
		"the storage fails": {with: storage + after, mountFails: true, want: "fs:start@n1"},
		"the storage restarts on the source": {with: storage + after, then: "primitive p ocf:test:p\norder first Mandatory: p all",
			want: "x:stop@n2 fs:stop@n2 fs:start@n2 fs:start@n1 x:start@n1"},
		"the storage stops on the source": {with: storage + after, then: "location off all -inf: n2",
			want: "fs:start@n1"}, // the next transition migrates it
	} {
		state := &cib.CIB{}
		reconfigured(t, state, "node n1: n1 attributes standby=on\n"+vm+c.with)
		conf, err := crm.Parse("property stonith-enabled=false\nnode n2: n2\n" + n1Online + vm + c.with + c.then)
		if err != nil {
			t.Fatal(err)
		}
		state.Configuration = *conf
		plan := Plan(state, now)
		_, done, err := outcome.Execute(state, plan.Graph, now, func(a *transition.Action) outcome.Verdict {
			return outcome.Verdict{Failed: c.mountFails && cib.BaseID(a.Resource) == "fs" && a.Operation == taskStart}
		})
		if err != nil || len(plan.Problems) > 0 {
			t.Fatal(name, err, plan.Problems)
		}
		var got []string
		for _, d := range done {
			if a, id := d.Action, cib.BaseID(d.Action.Resource); !d.Skipped && (id == "x" || id == "fs") && a.Operation != taskMonitor {
				got = append(got, id+":"+a.Operation+"@"+a.Node)
			}
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
