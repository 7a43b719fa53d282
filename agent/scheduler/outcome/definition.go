package outcome

import (
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// Define stores an instance's definition in the record of a one-time operation that may leave it active. An instance gets the configured
// definition, which may be nil, when it starts or is found running. Each later record inherits it, also on the target of a migration.
func Define(c *cib.CIB, st *cib.NodeState, resource string, agent cib.Agent, configured *transition.Definition, rec *cib.OpRecord) {
	if rec.IntervalMS != "0" || isStopped(rec) {
		return
	}
	last := instance.On(st, resource).Latest()
	if rec.Operation == resources.MigrateFrom && (last == nil || last.Operation != resources.MigrateFrom || !isPending(last)) {
		last = instance.On(c.NodeState(rec.MigrateSource), resource).Latest()
	}
	if rec.Operation == resources.Stop || rec.Operation == resources.Monitor && isFailure(rec) {
		last = Defining(c, st, resource)
	}
	d := transition.DefinitionOf(rec)
	switch {
	case last != nil && !isStopped(last) && (rec.Operation != resources.Start || isPending(last)):
		if d = transition.DefinitionOf(last); rec.Operation == resources.Stop || rec.Operation == resources.Demote { // ordered without parameters if it was removed
			rec.OpDigest, rec.RestartDigest, rec.ForceRestart = last.OpDigest, last.RestartDigest, last.ForceRestart
		}
	case configured != nil:
		d = *configured
	}
	found := instance.StateAfter(rec) != instance.Failed || rec.RC == "9" // no other failure shows that the service is there
	if rec.Operation == resources.Monitor && found && (isStopped(last) || NewestCall(st, resource) == 0) {
		d.Origins = origins(c, st, resource, agent, rec)
	}
	if rec.Operation != resources.MigrateTo && !isPending(rec) && !isFailure(rec) {
		d.MigratedAt = 0
	}
	if settings.DiskParameters[agent] != "" && len(d.Disks) == 0 {
		if r := c.Configuration.Resource(cib.BaseID(resource)); r != nil {
			d.Disks = settings.Of(&c.Configuration).DiskDigests(r, agent)
		}
	}
	d.Store(rec)
}

// origins returns the resources that may have started a service which a probe has discovered: those that are active on the node with its agent and
// parameters. A removed one may differ in reloadable parameters, or in the agent if there are parameters. If none matches and the resource is new
// to the node, it may be any removed one of its agent, renamed and given other parameters.
func origins(c *cib.CIB, st *cib.NodeState, resource string, agent cib.Agent, probe *cib.OpRecord) []transition.Ref {
	var same, possible []transition.Ref
	base, configured := cib.BaseID(resource), c.Configuration.ResourcesByID()
	equal := func(op *cib.OpRecord) bool { return op.OpDigest == probe.OpDigest }
	distinctive := probe.OpDigest != "" && probe.OpDigest != cib.ParametersDigest(nil)
	for _, h := range st.Resources {
		old, alike := cib.BaseID(h.ID), h.Agent == agent
		removed := configured[old] == nil || configured[old].Kind != cib.KindPrimitive
		if old == base || h.ID[len(old):] != resource[len(base):] || !removed && (!alike || !distinctive || !slices.ContainsFunc(h.Ops, equal)) {
			continue
		}
		op := Defining(c, st, h.ID)
		switch names := append(transition.DefinitionOf(op).Origins, transition.RefOf(h.ID)); {
		case op == nil || isStopped(op):
		case equal(op) && (alike || distinctive), removed && alike && op.ForceRestart != "" && op.RestartDigest == probe.RestartDigest:
			same = append(same, names...)
		case removed && alike:
			possible = append(possible, names...)
		}
	}
	if same == nil && NewestCall(st, resource) == 0 {
		same = possible
	}
	return lists.SortUnique(same)
}

// reprobeOrigins marks the former names of a service as stale when the service stops, because an undo may bring one back.
func reprobeOrigins(st *cib.NodeState, last *cib.OpRecord) (out []cib.Change) {
	names := transition.DefinitionOf(last).Origins
	for _, h := range st.Resources {
		if len(names) > 0 && slices.Contains(names, transition.RefOf(h.ID)) {
			out = append(out, Reprobe(st, h))
		}
	}
	return out
}

// ReprobeFound returns the changes that follow the stop of a removed resource: what only a probe has found running on its node is probed again,
// because it may have been the same service.
func ReprobeFound(c *cib.CIB, st *cib.NodeState, r transition.Result) (out []cib.Change) {
	if r.Operation != resources.Stop || c.Configuration.Resource(cib.BaseID(r.Resource)) != nil {
		return nil
	}
	for _, h := range st.Resources {
		if f := instance.Of(h); IsConfigured(c, h) && f.MayBeActive() && f.Last != nil && f.Last.Operation == resources.Monitor && len(f.Monitors) == 0 && h.Agent != settings.RemoteAgent {
			out = append(out, Reprobe(st, h))
		}
	}
	return out
}

func isPending(op *cib.OpRecord) bool { return op.OpStatus == strconv.Itoa(cib.OpPending) }

func isStopped(op *cib.OpRecord) bool {
	return op != nil && instance.StateAfter(op) == instance.Stopped
}
