package settings

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
)

// RemoteNode is a machine that runs resources without being a cluster member.
type RemoteNode struct {
	ID, Name string
	Address  string // host:port of its daemon
	// Previous is the address at which it last joined, if that is a different one. It may belong to another machine.
	Previous string
	// Via lists the members on which its connection resource is active in the committed state.
	Via []string
	// Lost says that the connection has failed since it was made.
	Lost bool
	// Former says that it is no longer configured. It stays connected, so that its resources can be stopped.
	Former bool
	// Guest is set for a node inside a resource: a virtual machine, or a container of a bundle.
	Guest *Guest
}

// remotePort is the default port of remote nodes, as in Pacemaker.
const remotePort = "3121"

// ForeignRemote is part of the exit reason of a connection to a machine that is a remote node of another cluster.
const ForeignRemote = "does not trust this cluster's key"

// RemoteAgent is the agent of connection resources.
var RemoteAgent = cib.Agent{Class: "ocf", Provider: "pacemaker", Type: "remote"}

// RemoteNodes lists the remote and guest nodes with the state of their connections.
func RemoteNodes(c *cib.CIB) []RemoteNode {
	s := Of(&c.Configuration)
	var out []RemoteNode
	at := map[string]int{}
	add := func(r RemoteNode) {
		r.ID = r.Name
		if n := c.NodeByName(r.Name); n != nil {
			if n.Type != cib.NodeRemote {
				return // a member takes precedence over a resource of the same name
			}
			r.ID = n.ID
		}
		if joined := facts.Address.Of(c.NodeState(r.ID)); joined != r.Address {
			r.Previous = joined
		}
		if _, twice := at[r.Name]; !twice {
			at[r.Name], out = len(out), append(out, r)
		}
	}
	s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		if s.Agent(r) == RemoteAgent {
			p := s.Params(r)
			add(RemoteNode{Name: r.ID, Address: hostPort(cmp.Or(p["server"], p["addr"], r.ID), cmp.Or(p["port"], remotePort))})
			return
		}
		for _, g := range s.guests(r, ancestors) {
			if g.Guest.Container != r.ID || !InFormerContainer(c, g.Name, r.ID) { // a bundle's containers cannot be renamed
				add(g)
			}
		}
	})
	for _, st := range c.Status.Nodes {
		if _, configured := at[st.Uname]; configured {
			continue
		}
		if r, was := formerRemote(st); was {
			add(r)
		}
	}
	fillContainerStates(c, out)
	fillConnectionStates(c, out, at, true)
	fillConnectionStates(c, out, at, false)
	return out
}

// RemoteNodeByName returns one of RemoteNodes. c may be nil.
func RemoteNodeByName(c *cib.CIB, name string) (RemoteNode, bool) {
	if c != nil {
		for _, r := range RemoteNodes(c) {
			if r.Name == name {
				return r, true
			}
		}
	}
	return RemoteNode{}, false
}

// formerRemote recovers a remote node from its transient attributes.
func formerRemote(st *cib.NodeState) (RemoteNode, bool) {
	r := RemoteNode{Name: st.Uname, Former: true, Address: facts.Address.Of(st)}
	if facts.Readdressed.Of(st) {
		r.Previous = r.Address
	}
	if id := facts.Container.Of(st); id != "" {
		r.Guest = &Guest{Container: id}
	}
	return r, r.Address != "" || r.Guest != nil
}

// fillConnectionStates sets Via and Lost from the present members, or else from the absent ones. at maps node names to indexes in out.
func fillConnectionStates(c *cib.CIB, out []RemoteNode, at map[string]int, present bool) {
	if len(out) == 0 {
		return
	}
	for _, st := range c.Status.Nodes {
		if _, far := at[st.Uname]; far || st.RemoteNode != "" || InMembership(st) != present {
			continue // remote nodes hold no connections
		}
		for _, h := range st.Resources {
			if i, ok := at[h.ID]; ok && h.Agent == RemoteAgent && !isObsolete(c, st, h) && !isHandedOver(c, h) {
				far := c.NodeState(out[i].ID) // once fenced, it does not join through a lost member, or it would be fenced again
				if active, lost := connected(h); active && (present || out[i].Via == nil && (far == nil || far.Fenced == "")) {
					out[i].Via, out[i].Lost = append(out[i].Via, st.Uname), out[i].Lost || lost && !instance.Of(h).Recovered
				}
			}
		}
	}
}

// isObsolete reports whether a history is that of a lost member which counts as stopped. Without fencing, it is kept until the member returns.
func isObsolete(c *cib.CIB, st *cib.NodeState, h *cib.ResourceHistory) bool {
	return !InMembership(st) && !FencingEnabled(c) && !IsLeftAlone(facts.LeftAlone.Of(st), h.ID)
}

// isHandedOver reports whether a connection has migrated away, and the target holds it, has stopped it, or has rebooted. A source in maintenance
// keeps its record.
func isHandedOver(c *cib.CIB, h *cib.ResourceHistory) bool {
	f := instance.Of(h)
	if !f.MigratedAway() {
		return false
	}
	target := c.NodeState(f.Last.MigrateTarget)
	last := instance.On(target, h.ID).Last
	if last == nil {
		return instance.JoinedAfter(target, f.Last)
	}
	order := slices.Compare(instance.Transition(last), instance.Transition(f.Last))
	return last.Operation == "stop" && order > 0 || last.Operation == "migrate_from" && last.RC == "0" && order >= 0 && InMembership(target)
}

// hostPort is net.JoinHostPort, without importing net.
func hostPort(host, port string) string {
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return host + ":" + port
}

// connected reads the history of a connection, or of a container, on a node.
func connected(h *cib.ResourceHistory) (active, lost bool) {
	var made, failed int64
	for _, op := range h.Ops {
		call, err := strconv.ParseInt(op.CallID, 10, 64)
		if err != nil || op.OpStatus == strconv.Itoa(cib.OpPending) {
			continue
		}
		switch {
		case op.ID == h.ID+"_last_failure_0":
			if op.Operation == "monitor" {
				failed = call
			}
		case op.ID != h.ID+"_last_0":
		case op.Operation == "stop":
			active = op.RC != "0"
		case op.Operation == "monitor":
			made, active = call, instance.StateAfter(op) != instance.Stopped
		case op.Operation == "migrate_to":
			made, active = call, true // until the stop that follows
		default:
			made, active = call, op.RC == "0"
		}
	}
	return active, failed > 0 && failed >= made
}

// NotReconnected begins the exit reason of a connection's monitor that has failed to reconnect after a daemon restart.
const NotReconnected = "not reconnected after a daemon restart"
