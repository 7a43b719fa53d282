package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"strings"
	"sync"

	"paceline/integration/lab"
	"paceline/integration/lab/ipmisim"
)

const (
	// BMCPrefix and the number of a node are the address of its simulated BMC.
	BMCPrefix = "10.77.0.15"
	// BMCPasswordFile has the password of the simulated BMCs, on the nodes.
	BMCPasswordFile = "/etc/paceline/ipmi-password"

	bmcPassword = "s3cret"
)

// BMCAddress returns the address of a node's simulated BMC.
func BMCAddress(node string) string { return BMCPrefix + strings.TrimPrefix(node, "node") }

// BMCsUsable says why BMCs cannot be simulated here.
func BMCsUsable() error {
	for _, program := range []string{"ipmi_sim", "ipmitool", "/usr/sbin/fence_ipmilan"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("needs Debian's openipmi, ipmitool and fence-agents: %w", err)
		}
	}
	return nil
}

// BMCs are the simulated BMCs of a cluster.
type BMCs struct {
	// Stop has to be called, also after an error. It fails if a simulator has exited by itself.
	Stop func() error

	powered sync.Map // names of nodes
}

// KeepOn has a node's BMC report the power as on until it is told to cut it. A node that is killed then looks like one that has crashed.
func (b *BMCs) KeepOn(node string) { b.powered.Store(node, true) }

// SimulateBMCs gives each node a BMC that switches its power: openipmi's simulator, on the lab's client machine.
func (c *Cluster) SimulateBMCs(ctx context.Context, user string, nodes ...string) (*BMCs, error) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	exits := make([]error, len(nodes))
	b := &BMCs{}
	b.Stop = func() error {
		cancel()
		wg.Wait()
		return errors.Join(exits...)
	}
	for i, node := range nodes {
		if _, err := c.Node(node).Exec(ctx, "sh", "-ec", "mkdir -p /etc/paceline; umask 077; echo "+bmcPassword+" >"+BMCPasswordFile); err != nil {
			return b, err
		}
		dir := "/var/bmc-" + node
		args, end, err := ipmisim.BMC{
			Address: netip.MustParseAddrPort(BMCAddress(node) + ":623"), User: user, Password: bmcPassword,
			Power: func(action string) bool {
				if action == "off" {
					b.powered.Delete(node)
				}
				reply := c.Switch().Do(ctx, lab.PowerRequest{Action: action, Plug: node}, "bmc")
				_, kept := b.powered.Load(node)
				return kept || reply.Status != "off"
			},
		}.Prepare(c.Client().Disk(dir), dir)
		if err != nil {
			return b, err
		}
		wg.Go(func() { <-ctx.Done(); end() })
		if err := c.ConnectBMC(node, true); err != nil {
			return b, err
		}
		wg.Go(func() {
			if _, err := c.Client().Exec(ctx, args...); ctx.Err() == nil {
				exits[i] = errors.Join(fmt.Errorf("the BMC of %s has exited", node), err)
			}
		})
		// ipmitool retries until the simulator listens.
		if _, err := c.Node(node).Exec(ctx, "ipmitool", "-I", "lanplus", "-C", "3", "-H", BMCAddress(node), "-U", user, "-P", bmcPassword, "power", "status"); err != nil {
			return b, err
		}
	}
	return b, nil
}

// ConnectBMC puts a node's BMC on the network, or takes it off as the loss of the node's power supply does.
func (c *Cluster) ConnectBMC(node string, connected bool) error {
	return c.Client().SetAddress("lo", BMCAddress(node)+"/32", connected)
}
