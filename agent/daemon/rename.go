package daemon

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"paceline/agent/coordinator"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
)

// askName returns why the caller cannot take a name, or "".
var askName = nodeapi.Call[string, string]{Method: "POST", Path: "/node/v1/name"}

func (n *node) handleName(_ context.Context, from peer.Identity, name string) (string, error) {
	if !n.Leads() {
		return "", errNotCoordinator
	}
	c := n.State()
	// Two members that restart together may exchange their names.
	if owner := c.NodeByName(name); owner != nil && owner.ID != from.ID && lifecycle.IsMember(c.NodeState(owner.ID)) && !lifecycle.IsMember(c.NodeState(from.ID)) {
		return name + " is the name of another node: choose another name, or stop that node first", nil
	}
	return coordinator.NameTaken(c, from.ID, name), nil
}

// claimName has the coordinator approve a name that has changed since the last start. This precedes gossip, where the name would displace an
// owner that is only restarting. Without a coordinator, withdrawIfTwin remains.
func (n *node) claimName() error {
	path := filepath.Join(n.d.opt.DataDir, "node-name")
	if last, err := os.ReadFile(path); string(last) == n.file.Node {
		return nil
	} else if err == nil {
		if why, _ := n.nameRefusal(); why != "" {
			return fmt.Errorf("%s: %s", n.d.opt.filePath(), why)
		}
	}
	_ = os.WriteFile(path, []byte(n.file.Node), 0o600) // a full disk must not prevent the start
	return nil
}

// nameRefusal returns why the coordinator denies this node its name, or "", and whether one has answered within a second.
func (n *node) nameRefusal() (why string, answered bool) {
	ctx, cancel := context.WithTimeout(n.ctx, time.Second)
	defer cancel()
	known := n.contact.Known()
	answers := make(chan string, len(known))
	for _, address := range known {
		n.wg.Go(func() {
			host, _, _ := net.SplitHostPort(address)
			if why, err := askName.Over(ctx, n.PeerPort(), net.JoinHostPort(host, strconv.Itoa(n.file.PeerPort)), n.file.Node); err == nil {
				answers <- why
			}
		})
	}
	select {
	case why := <-answers:
		return why, true
	case <-ctx.Done():
		return "", false
	}
}
