package daemon

import (
	"context"
	"net"
	"net/netip"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/network/peer"
	"paceline/agent/store"
	"paceline/resources/builtin"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

// serveCoordinated runs the native agent that has a part on the coordinator.
func (n *node) serveCoordinated() {
	for _, c := range builtin.Runners[extension.Coordinated](n.registry) {
		l := n.peer.Listener(peer.ALPNAgent)
		n.wg.Go(func() { c.Coordinate(n.ctx, l) })
	}
}

// refuseLockHolder refuses to remove a node that may have a lockspace: the others would resume it without that node. The history of its
// resources is no proof, because an operator can release them.
func refuseLockHolder(st *cib.NodeState) error {
	if st == nil || st.Expected == "down" && st.Fenced != "" || !builtin.RunsLockManager(func(name string) string { return extension.Transient(st, name) }) {
		return nil
	}
	return api.Errorf(api.CodeRefused, "remove node "+st.Uname, "its lock manager (DLM) is still running, so it may be writing to shared storage").
		WithHint("have the cluster stop its DLM resource, or fence it first: paceline node fence %s", st.Uname)
}

func (h agentHost) NodeName() string { return h.n.file.Node }

func (h agentHost) DialCoordinator(ctx context.Context) (net.Conn, error) {
	name, err := h.n.Coordinator()
	if err != nil {
		return nil, err
	}
	return h.n.dialWatched(ctx, name, peer.ALPNAgent, func() bool { return h.n.coordinates(name) })
}

func (h agentHost) Coordinating(attribute string) (cluster.Term, <-chan struct{}) {
	changed, term := h.n.d.notify.Next(), h.n.leadership.Term()
	if _, here := h.n.leadership.Coordinator(); !here {
		return cluster.Term{}, changed
	}
	snap := h.n.Snapshot()
	if snap.Term > term || h.n.leadership.Term() != term {
		return cluster.Term{}, changed
	}
	return cluster.Term{Number: term, Fencing: settings.FencingEnabled(snap.CIB), Members: membersOf(snap.CIB, h.n.View(), attribute)}, changed
}

// blockedPath is the value of the attribute terminate that tells the DLM's request from an operator's. Every release takes a number for true.
const blockedPath = "21064"

func (h agentHost) RequestFencing(ctx context.Context, term uint64, id string, due bool) error {
	node, _ := h.n.View().ByID(id)
	why, change := "its path for the DLM works again, or the proof that it is blocked has expired and must be renewed", cib.TransientChange(id, "terminate", nil)
	if due {
		why, change.SetTransient.Value = "its path for the DLM (TCP port 21064) has been blocked for a minute", new(blockedPath)
	}
	h.n.log.Error("a node's need for fencing has changed", "target", node.Name, "due", due, "cause", why)
	_, err := h.n.Commit(ctx, store.Command{Change: change, Term: term, User: "pacelined", Message: why})
	return err
}

func membersOf(c *cib.CIB, view membership.View, attribute string) (members []cluster.Member) {
	s, attempts := settings.Of(&c.Configuration), map[string]int64{}
	for _, e := range c.Status.Fencing {
		attempts[e.Target] = max(attempts[e.Target], e.Started)
	}
	for _, st := range c.Status.Nodes {
		number, ok := c.Configuration.NodeNumber(st.ID)
		if !ok {
			continue
		}
		seen, _ := view.ByID(st.ID)
		address, _ := netip.ParseAddr(seen.Addr) // invalid if it has none
		down, terminate := st.Expected == "down", extension.Transient(st, "terminate")
		doomed := terminate == blockedPath
		members = append(members, cluster.Member{
			ID: st.ID, Number: number.Number, Address: address, Boot: st.Boot, Attribute: extension.Transient(st, attribute),
			Fenced: down && st.Fenced != "", Left: down && st.Fenced == "", Doomed: doomed, LastAttempt: attempts[st.Uname],
			Lost:        !seen.Alive() || !down && (doomed || settings.True(terminate, false) || !settings.InMembership(st)),
			Coordinator: st.ID == c.Header.DCUUID, Maintenance: s.Maintenance() || s.NodeTrue(c.NodeByID(st.ID), st, "maintenance"),
		})
	}
	return members
}
