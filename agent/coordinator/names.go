package coordinator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/fencing"
)

// A node's identity is its ID. Its name is used by operators and the configuration, and may change between daemon starts. A node that
// appears under a new name is renamed in the commit by which it joins.

func nameIn(st *cib.NodeState) string {
	if st == nil {
		return ""
	}
	return st.Uname
}

// namesake returns another machine that has the member's name, is unreachable, and may still run resources; nil if there is none. Its name
// is not reassigned until it is confirmed fenced, because only the name distinguishes its resources from the member's.
func namesake(c *cib.CIB, v membership.View, m membership.Member) *cib.NodeState {
	for _, st := range c.Status.Nodes {
		if st.Uname != m.Name || st.ID == m.ID || st.RemoteNode != "" {
			continue
		}
		if o, _ := v.ByID(st.ID); o.Alive() {
			continue // it has been renamed too, and keeps its state
		}
		if isPresent(st) || facts.Awaited.Has(st) || mayHaveLeftRunning(c, st) {
			return st
		}
	}
	return nil
}

// mayHaveLeftRunning reports whether resources may run on a node that is gone. Without fencing, a lost member is assumed to have stopped them,
// except those that it was told to leave alone, and those that a migration may have brought there without its knowledge.
func mayHaveLeftRunning(c *cib.CIB, gone *cib.NodeState) bool {
	active, alone := outcome.StillActive(gone), facts.LeftAlone.Of(gone)
	if gone.Expected != "member" {
		return len(active) > 0
	}
	for st, h := range c.Status.Histories() {
		if op := instance.Of(h).Latest(); op != nil && transition.DefinitionOf(op).MigratedAt > 0 && (st == gone || op.MigrateTarget == gone.Uname) {
			return true
		}
	}
	return settings.FencingEnabled(c) || alone == settings.Everything ||
		slices.ContainsFunc(active, func(name string) bool { return settings.IsLeftAlone(alone, cib.BaseID(name)) })
}

// NameTaken returns why the member with an ID cannot have a name even if all other members are stopped, or "".
func NameTaken(c *cib.CIB, id, name string) string {
	for _, n := range c.Configuration.Nodes {
		if n.ID != id && strings.EqualFold(n.Uname, name) && c.NodeByName(name) == nil {
			return name + " differs from the node " + n.Uname + " only in case, which fence devices ignore: choose another name"
		}
	}
	if slices.ContainsFunc(settings.RemoteNodes(c), func(r settings.RemoteNode) bool { return strings.EqualFold(r.Name, name) }) {
		return name + " is the name of a remote or guest node: choose another name, or delete that node's resource and then run `paceline cluster leave " + name + "`"
	}
	return ""
}

// KeptOut returns why a name conflict keeps a reachable node from being admitted, or "".
func KeptOut(c *cib.CIB, v membership.View, id string) string {
	m, ok := v.ByID(id)
	if !ok || c == nil {
		return ""
	}
	taken := NameTaken(c, id, m.Name)
	if other := namesake(c, v, m); other != nil && taken == "" {
		return fmt.Sprintf("its name %s belongs to another machine (node ID %s) that may still be running resources: fence that machine first, or confirm that it is "+
			"off (paceline node fence --confirmed %s)", m.Name, other.ID, m.Name)
	}
	return taken
}

// releaseName drops the fencing and session under a member's former name, unless another node now has that name.
func (c *Core) releaseName(now time.Time, m membership.Member, old string) {
	if o, _ := c.view.Member(old); o.Alive() && o.ID != m.ID {
		return
	}
	c.fencer.Admit(old, "it rejoined as "+m.Name)
	c.dropSession(now, old, "it was renamed to "+m.Name)
}

// namingChanges returns the changes that give a member its name in the configuration and the status, and a message for the operator. base,
// unless it is 0, is the only revision of the configuration for which they are valid.
func (c *Core) namingChanges(m membership.Member, st *cib.NodeState) (batch []cib.Change, message string, base uint64) {
	conf := &c.snap.CIB.Configuration
	known, holder := conf.NodeByID(m.ID), conf.NodeByName(m.Name)
	if known == nil || known.Uname == m.Name {
		if !c.configured(m) {
			batch = append(batch, cib.Change{PutNode: &cib.PutNode{ID: m.ID, Uname: m.Name, Type: cib.NodeMember, Replace: true}})
		}
		return batch, "", 0
	}
	next := settings.WithNodeRenamed(conf, m.ID, m.Name)
	message = fmt.Sprintf("%s was renamed to %s: constraints, rules, fencing levels and fence device host lists were updated; the devices keep their plugs",
		known.Uname, m.Name)
	batch = carryFailedTest(c.snap.CIB, known.Uname, m.Name)
	if holder != nil {
		batch = append(batch, carryFailedTest(c.snap.CIB, m.Name, known.Uname)...)
		message += "; the machine that had this name is now " + known.Uname
		if other := c.snap.CIB.NodeState(holder.ID); other != nil {
			batch = append(batch, cib.Change{NodeStatus: &cib.NodeStatus{ID: other.ID, Uname: known.Uname}})
		}
	}
	batch = append(batch, cib.Change{Configure: &cib.Configure{Configuration: *next}})
	if st != nil {
		batch = append(batch, renameInMigrations(c.snap.CIB, known.Uname, m.Name)...)
	}
	return batch, message, c.snap.ConfigRevision
}

// carryFailedTest repeats a node's failed fence test under its new name, because the history knows nodes only by name. A success is not
// repeated: a device may select the machine by that name.
func carryFailedTest(c *cib.CIB, old, name string) []cib.Change {
	last := settings.LastFenceTest(c, old)
	if last == nil || last.State == fencing.StateOK {
		return nil
	}
	test := *last
	test.Target, test.Action = name, fencing.Test
	return []cib.Change{fencer.Record(test)}
}

// retirePredecessor marks the node as removed whose name a new member takes, so that it cannot take the name back. If both are known to be the
// same machine, the earlier state directory may only be unmounted.
func (c *Core) retirePredecessor(m membership.Member, machine string) []cib.Change {
	old := c.stateByName(m.Name)
	if old == nil || old.ID == m.ID || old.Boot == "" || c.snap.CIB.NodeByID(m.ID) != nil || machine != "" && facts.Machine.Of(old) == machine {
		return nil
	}
	if _, renamed := c.view.ByID(old.ID); renamed {
		return nil
	}
	return c.snap.CIB.MarkRemoved(old.ID)
}

// renameInMigrations renames a node in the migration records, which the scheduler uses to locate a migrated resource.
func renameInMigrations(c *cib.CIB, old, name string) []cib.Change {
	var out []cib.Change
	for st, h := range c.Status.Histories() {
		for _, op := range h.Ops {
			if op.MigrateSource != old && op.MigrateTarget != old {
				continue
			}
			next := *op
			for _, p := range []*string{&next.MigrateSource, &next.MigrateTarget, &next.OnNode} {
				if *p == old {
					*p = name
				}
			}
			out = append(out, cib.Change{RecordOp: &cib.RecordOp{NodeID: st.ID, Resource: h.ID, Agent: h.Agent, Record: next}})
		}
	}
	return out
}
