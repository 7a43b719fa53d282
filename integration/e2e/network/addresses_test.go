package network

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

func runShell(t *testing.T, n *lab.Node, commands string) {
	t.Helper()
	_, err := n.Exec(t.Context(), "sh", "-exc", "cd /root\n"+commands)
	must(t, err)
}

func awaitOutput(t *testing.T, n *lab.Node, command, want string) {
	t.Helper()
	retry(t, storyMax, func() error {
		if out, err := n.Exec(t.Context(), "sh", "-c", command+" 2>&1 || true"); !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			return fmt.Errorf("%s on %s does not print %q: %v\n%s", command, n.Name, want, err, out)
		}
		return nil
	})
}

// With fencing, an address leaves a node that has lost its network, and no node is fenced.
func TestAddressFollowsTheNetwork(t *testing.T) {
	suite.Need(t, "addresses")
	o := storyLab(t, 2)
	o.Links = 2
	c := start(t, cluster.Options{Lab: o})
	for _, n := range c.Nodes() {
		runShell(t, n, "ip route add default via "+c.Lookup("client").Addr.String())
	}
	must(t, c.Load(t.Context(), `primitive power stonith:fence_lab params pcmk_host_list="node1 node2"
primitive db ocf:paceline:postgres params datadir=/srv/db ip=10.77.0.201
clone dbs db meta promotable=true notify=true target-role=Stopped
location first ip 100: node1
primitive ip ocf:paceline:vip params ip=`+vip))
	awaitHolder(t, c.Lab, storyMax, "node1")
	must(t, c.Isolate("node1@0"))
	awaitHolder(t, c.Lab, storyMax, "node2")
	await(t, c, "the loss of protection", func(s *api.Status) bool {
		return strings.Contains(fmt.Sprint(s.Protected.Because), "node1 may be unable to serve db and ip") && len(s.Fencing.Last) == 0
	})
	must(t, c.Heal())
	awaitHolder(t, c.Lab, storyMax, "node1")
	audit(t, c)
}

// A backup leaves the addresses to a holder that defends them, and replaces one that hangs. It omits only the address that a stranger has.
func TestAddressesWithoutACoordinator(t *testing.T) {
	suite.Need(t, "addresses")
	c := start(t, cluster.Options{Lab: storyLab(t, 2)})
	holder, backup := c.Node("node1"), c.Node("node2")
	runShell(t, backup, "ip route add default via 10.77.0.99; echo nonsense >/etc/nftables.conf")
	for _, n := range c.Nodes() {
		runShell(t, n, "mkdir -p /srv/cache/web")
	}
	must(t, c.Load(t.Context(), `property stonith-enabled=false node-timeout=1500ms
rsc_defaults safe-to-duplicate=true
primitive contested ocf:paceline:vip params ip=10.77.0.201
primitive ip ocf:paceline:vip params ip=`+vip+`
primitive ip6 ocf:paceline:vip params ip="fd77::200" nic=eth0 cidr_netmask=64
primitive dns ocf:paceline:dns params zone=example.com records="www=ip" listen=`+vip+`
primitive cache ocf:paceline:cache params path=/srv/cache/web
primitive front ocf:paceline:balancer params ip=`+vip+` manage_ip=no ports=80 servers=10.77.0.100 check_interval=500ms
group g contested ip cache dns front
location first g 100: node1
location first6 ip6 100: node1`))
	await(t, c, "the start", func(s *api.Status) bool { return cluster.Quiet(s) && cluster.Together(s, "front", "ip6") == "node1" })
	awaitOutput(t, backup, "paceline doctor", "gateway 10.77.0.99 does not respond")
	awaitOutput(t, backup, "paceline doctor", "/etc/nftables.conf does not load")
	runShell(t, backup, "ip route del default; nft 'table ip wall { chain in { type filter hook input priority 0; ip saddr "+holder.Addr.String()+" drop; }; }'")
	awaitOutput(t, backup, "paceline status", "does not take over ip6")
	time.Sleep(5 * time.Second) // that nothing happens can only be observed over time
	if got := holders(t, c.Lab, vip) + " " + holders(t, c.Lab, "fd77::200"); got != "node1 node1" {
		t.Fatalf("during a partition of the cluster's own traffic, the addresses are on %s", got)
	}
	must(t, holder.Pause())
	awaitOutput(t, backup, "ip address", "fd77::200")
	awaitOutput(t, backup, "ip address", vip)
	must(t, holder.Resume())
	awaitHolder(t, c.Lab, storyMax, "node1")
	must(t, c.Lookup("client").SetAddress("eth0", "10.77.0.201/24", true))
	must(t, holder.Kill())
	awaitOutput(t, backup, "dig +short +time=1 +tries=1 www.example.com @"+vip+" | sed s/^/=/", "="+vip)
	awaitOutput(t, backup, "paceline status", "responds for 10.77.0.201")
	awaitOutput(t, backup, "paceline status", "fails its check")
	if got := holders(t, c.Lab, "10.77.0.201"); got != "" {
		t.Errorf("%s has taken a stranger's address", got)
	}
}

const preferredAddress = `property stonith-enabled=false node-timeout=3s
primitive ip ocf:paceline:vip params dad=no ip=` + vip + `
group g ip meta safe-to-duplicate=true move-delay=5s resource-stickiness=1
location first g 100: node1`

// Clients that have followed a minority return to the holder, although that has never lost its coordinator.
func TestAddressIsAnnouncedAfterAPartition(t *testing.T) {
	suite.Need(t, "addresses")
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	must(t, c.Load(t.Context(), preferredAddress))
	awaitHolder(t, c.Lab, storyMax, "node1")
	mac, err := c.Node("node1").Exec(t.Context(), "ip", "-brief", "link", "show", "eth0")
	must(t, err)
	client := c.Lookup("client")
	must(t, c.Split([]string{"node1", "node2"}, []string{"node3", "client"}))
	awaitHolder(t, c.Lab, storyMax, "node1+node3")
	runShell(t, client, "ip neighbor replace "+vip+" dev eth0 lladdr 02:00:00:00:00:01 nud stale") // only an announcement corrects an unused entry
	must(t, c.Node("node3").Kill())                                                                // so that the holder receives none of its announcements
	must(t, c.Heal())
	must(t, c.Node("node3").Boot(t.Context()))
	awaitOutput(t, client, "ip neighbor show "+vip, strings.Fields(mac)[2])
}

func TestAddressMoveOutlastsTheDelay(t *testing.T) {
	suite.Need(t, "addresses")
	c := start(t, cluster.Options{Lab: storyLab(t, 2)})
	must(t, c.Load(t.Context(), preferredAddress))
	awaitHolder(t, c.Lab, storyMax, "node1")
	says(t, c, "node1", []string{"resource", "move", "g", "node2"}, "would otherwise move back to node1")
}

// After a restart of both nodes, the holder no longer knows the MAC address of the one that left first.
func TestAddressIsDefendedAgainstAForgottenPeer(t *testing.T) {
	suite.Need(t, "addresses")
	c := start(t, cluster.Options{Lab: storyLab(t, 2)})
	must(t, c.Load(t.Context(), preferredAddress))
	awaitHolder(t, c.Lab, storyMax, "node1")
	for _, n := range c.Nodes() {
		must(t, n.Shutdown(t.Context(), lab.Daemon().Name))
	}
	holder, backup := c.Node("node2"), c.Node("node1")
	must(t, holder.Boot(t.Context()))
	awaitHolder(t, c.Lab, storyMax, "node2")
	runShell(t, holder, "nft 'table ip wall { chain in { type filter hook input priority 0; ip saddr "+backup.Addr.String()+" drop; }; }'")
	must(t, backup.Boot(t.Context()))
	awaitOutput(t, backup, "paceline status", "responds for "+vip)
	awaitHolder(t, c.Lab, storyMax, "node2")
}

// The blocks of docs/how-to/haproxy.md serve TLS, renew the certificate, survive a broken one, and fail over down to the last node.
func TestAddressWithHAProxy(t *testing.T) {
	suite.Need(t, "addresses")
	if _, err := exec.LookPath("haproxy"); err != nil {
		t.Skip("needs Debian's haproxy")
	}
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	page, err := os.ReadFile("../../../docs/how-to/haproxy.md")
	must(t, err)
	blocks := regexp.MustCompile("(?s)```\\w*\n(.*?)```").FindAllStringSubmatch(strings.NewReplacer("10.0.0.100", vip, "10.0.0.", "127.0.0.").Replace(string(page)), -1)
	if len(blocks) != 5 {
		t.Fatalf("the page has %d blocks, want 5", len(blocks))
	}
	proxy, disable, store, resources, load := blocks[0][1], blocks[1][1], blocks[2][1], blocks[3][1], blocks[4][1]
	o := storyLab(t, 3)
	o.Systemd = true
	c := start(t, cluster.Options{Lab: o})
	first := c.Node("node1")
	for _, n := range c.Nodes() {
		runShell(t, n, "mkdir -p /etc/haproxy; cat >/etc/haproxy/haproxy.cfg <<END\n"+proxy+"END\n"+disable)
	}
	issue := func(name string) {
		runShell(t, first, "openssl req -x509 -newkey ed25519 -nodes -keyout privkey.pem -out fullchain.pem -subj /CN="+name+"\n"+store)
	}
	serves := func(node, name string) {
		t.Helper()
		awaitHolder(t, c.Lab, storyMax, node)
		retry(t, storyMax, func() error {
			raw, err := c.Client().Dial(t.Context(), "tcp", vip+":443")
			if err != nil {
				return err
			}
			defer func() { _ = raw.Close() }()
			conn := tls.Client(raw, &tls.Config{InsecureSkipVerify: true})
			if err := conn.HandshakeContext(t.Context()); err != nil {
				return err
			}
			if got := conn.ConnectionState().PeerCertificates[0].Subject.CommonName; got != name {
				return fmt.Errorf("%s serves the certificate %s, want %s", node, got, name)
			}
			return nil
		})
	}
	issue("old")
	must(t, os.WriteFile(first.Disk("/root/proxy.crm"), []byte(resources), 0o644))
	runShell(t, first, load)
	serves("node1", "old")
	runShell(t, first, "echo broken >privkey.pem\n"+store)
	awaitOutput(t, first, "paceline status", "previous value")
	serves("node1", "old")
	issue("new")
	serves("node1", "new")
	says(t, c, "node1", []string{"configure", "location", "second", "address", "50:", "node2"})
	must(t, first.Kill())
	serves("node2", "new")
	must(t, c.Node("node2").Kill())
	serves("node3", "new")
}
