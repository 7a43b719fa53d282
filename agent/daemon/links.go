package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"paceline/agent/api"
	"paceline/agent/network/links"
	"paceline/agent/network/membership"
	"paceline/agent/network/peer"
	"paceline/agent/timeline"
)

// linked makes the links of this node, and its gossip's transport over them. With late the machine may have none of the node's addresses yet.
func (n *node) linked(late bool) (memberlist.Transport, error) {
	f := n.file
	c := links.Config{
		Own: f.Addresses(), Late: late, Times: links.Profile(f.Profile), Keys: n.keys.Gossip, Dial: links.OnlyWith(f.Addresses(), peer.DialTCP), Listen: peer.ListenTCP,
		Changed: n.linkChanged, Logger: n.log,
	}
	open := links.Kernel(f.GossipPort)
	if net := n.d.opt.network; net != nil {
		c.Dial, c.Listen = net.Dial, net.Listen
		open = func(ip string) (memberlist.Transport, error) { return net.Gossip(ip, f.GossipPort) }
	}
	var err error
	if n.links, err = links.New(c); err != nil {
		return nil, err
	}
	n.parts.onStop("links", n.links.Close)
	var t memberlist.Transport
	if len(f.Links) == 0 && n.d.opt.network == nil && (!late || !links.Absent(f.Address)) {
		t, err = open(f.Address)
	} else {
		t, err = n.links.Gossip(open)
	}
	if err != nil {
		return nil, fmt.Errorf("listen for gossip: %w", err)
	}
	n.parts.onStop("gossip links", func() {
		if n.members == nil { // else it was theirs to close
			_ = t.Shutdown()
		}
	})
	return t, nil
}

// addressProblems lists the node's addresses that its machine does not have.
func (n *node) addressProblems() []api.Problem {
	var out []api.Problem
	for _, ip := range n.file.Addresses() {
		if n.d.opt.network == nil && links.Absent(ip) {
			out = append(out, n.problem("address-missing", api.SeverityError,
				fmt.Sprintf("%s does not have its address %s, so the other nodes cannot reach it there", n.file.Node, ip),
				"check its network with `ip address`; the node recovers automatically once the address is back"))
		}
	}
	return out
}

// joinGossip calls gossip addresses; it fails if none answers.
func (n *node) joinGossip(ctx context.Context, addresses []string) error {
	_, err := n.members.Join(ctx, addresses)
	return err
}

// plainDial connects over one link alone, to see whether a port is open.
func (n *node) plainDial() peer.DialFunc {
	if net := n.d.opt.network; net != nil {
		return net.Dial
	}
	return peer.DialTCP
}

// learn notes the addresses of a member before the gossip calls it.
func (n *node) learn(m membership.Member) {
	n.links.Learn(m.Name, m.Addresses(), m.Port, m.PeerPort)
}

// followLinks keeps the addresses of those who are in the view.
func (n *node) followLinks(v membership.View) {
	var names []string
	for _, m := range v.Members {
		if m.Name != n.file.Node && m.Status != membership.Left {
			names = append(names, m.Name)
			n.learn(m)
		}
	}
	n.links.Keep(names)
}

// linkChanged tells of a link that went down or came back.
func (n *node) linkChanged(c links.Change) {
	text := fmt.Sprintf("link %d to %s (%s) is %s, as seen from %s", c.Link, c.Node, c.Address, c.State, n.file.Node)
	if c.State == links.Down {
		n.log.Warn("link is down; using the other links", "peer", c.Node, "link", c.Link, "addr", c.Address)
	} else {
		n.log.Info("link is up again", "peer", c.Node, "link", c.Link, "addr", c.Address)
	}
	member{n}.Note(timeline.Event{Time: time.Now(), Kind: timeline.Link, Node: c.Node, Text: text})
	n.d.notify.Notify()
}

// linkProblems lists the links that are down, seen from here.
func (n *node) linkProblems() []api.Problem {
	var out []api.Problem
	for node, list := range n.links.States() {
		for _, s := range list {
			if s.State != links.Down {
				continue
			}
			out = append(out, api.Problem{
				Name: "link-down", Severity: api.SeverityWarning, Object: node, Since: s.Since,
				What: fmt.Sprintf("%s cannot reach %s over link %d (%s); traffic uses another link", n.file.Node, node, s.Link, s.Address),
				Hint: "check the link's cable and switch, and its address on both nodes",
			})
		}
	}
	slices.SortFunc(out, func(a, b api.Problem) int { return strings.Compare(a.What, b.What) })
	return out
}

// linkStates lists the links to the others as the API shows them.
func (n *node) linkStates() []api.Link {
	var out []api.Link
	states := n.links.States()
	for _, m := range n.View().Members {
		for _, s := range states[m.Name] {
			own := n.file.Addresses()[s.Link]
			out = append(out, api.Link{
				Node: m.Name, Link: s.Link, Address: s.Address, From: own, State: string(s.State), Since: s.Since,
				RoundTrip: api.Duration(s.Round),
			})
		}
	}
	return out
}

// raftAddresses returns where a voter's peer port is, the best link first; nothing where gossip does not know.
func (n *node) raftAddresses(id string) []string {
	for _, m := range n.gossipView().Members {
		if m.ID == id && m.Alive() {
			return n.links.Ways(m.PeerAddress())
		}
	}
	return nil
}
