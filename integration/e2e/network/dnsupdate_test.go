package network

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
)

// zoneServer is a DNS server that takes updates. It runs on node1.
type zoneServer struct {
	program, port string
	files         map[string]string // in /srv; SECRET is the key's
	start         string
}

const updatedZone = "$TTL 3600\n@ IN SOA ns hostmaster 1 3600 600 86400 3600\n@ IN NS ns\nns IN A 127.0.0.1\n"

var zoneServers = []zoneServer{
	{"named", "5300", map[string]string{"named.conf": `options { directory "/srv"; pid-file none; session-keyfile none; listen-on port 5300 { any; }; listen-on-v6 { none; };
	recursion no; dnssec-validation no; };
controls { };
`}, "named -c /srv/named.conf"},
	{"knotd", "5301", map[string]string{"knot.conf": `server:
    listen: 0.0.0.0@5301
    rundir: /srv
database:
    storage: /srv
key:
  - id: paceline
    algorithm: hmac-sha256
    secret: SECRET
acl:
  - id: updates
    key: paceline
    action: update
zone:
  - domain: example.com
    storage: /srv
    file: knot.zone
    acl: updates
`, "knot.zone": updatedZone}, "knotd -d -c /srv/knot.conf"},
	{"pdns_server", "5302", map[string]string{"pdns.conf": `launch=gsqlite3
gsqlite3-database=/srv/pdns.sqlite
local-address=0.0.0.0
local-port=5302
socket-dir=/srv
dnsupdate=yes
allow-dnsupdate-from=0.0.0.0/0
security-poll-suffix=
setuid=
setgid=
`, "pdns.zone": updatedZone}, `sqlite3 /srv/pdns.sqlite < /usr/share/doc/pdns-backend-sqlite3/schema.sqlite3.sql &&
pdnsutil --config-dir=/srv load-zone example.com /srv/pdns.zone && pdnsutil --config-dir=/srv import-tsig-key paceline hmac-sha256 SECRET &&
pdnsutil --config-dir=/srv set-meta example.com TSIG-ALLOW-DNSUPDATE paceline && pdns_server --config-dir=/srv --daemon=yes --guardian=no`},
}

// startZones makes a key that all nodes have, and starts the servers that are installed. BIND is set up as docs/how-to/dns.md says.
func startZones(t *testing.T, c *cluster.Cluster) (servers []zoneServer) {
	t.Helper()
	key, err := c.Node("node1").Exec(t.Context(), "tsig-keygen", "paceline")
	must(t, err)
	_, secret, _ := strings.Cut(key, `secret "`)
	secret, _, _ = strings.Cut(secret, `"`)
	_, err = c.RunInput(t.Context(), "node1", key, "secret", "set", "tsig")
	must(t, err)
	node := c.Node("node1")
	for _, dir := range []string{"/srv", "/etc/bind", "/var/lib/bind"} {
		must(t, os.MkdirAll(node.Disk(dir), 0o755))
	}
	must(t, os.WriteFile(node.Disk("/etc/bind/paceline.key"), []byte(key+"\n"), 0o600))
	form := strings.NewReplacer("192.0.2.11", c.Node("node1").LinkAddr(0).String(), "192.0.2.12", c.Node("node2").LinkAddr(0).String()).Replace(dnsPage(t, "form")[0])
	must(t, os.WriteFile(node.Disk("/var/lib/bind/example.com.zone"), []byte(updatedZone+form), 0o644))
	for _, s := range zoneServers {
		if _, err := exec.LookPath(s.program); err != nil {
			t.Logf("%s is not installed: it is not updated", s.program)
			continue
		}
		for name, text := range s.files {
			if name == "named.conf" {
				text += dnsPage(t, "named")[0]
			}
			must(t, os.WriteFile(node.Disk("/srv/"+name), []byte(strings.ReplaceAll(text, "SECRET", secret)), 0o644))
		}
		if said, err := node.Exec(t.Context(), "sh", "-c", strings.ReplaceAll(s.start, "SECRET", secret)); err != nil {
			t.Fatalf("%s: %v\n%s", s.program, err, said)
		}
		servers = append(servers, s)
	}
	return servers
}

// resolvesByForm looks whether a resolver finds the cluster's zone by the records that docs/how-to/dns.md has for the web forms of providers.
func resolvesByForm(t *testing.T, c *cluster.Cluster, want string) {
	t.Helper()
	if _, err := exec.LookPath("unbound"); err != nil {
		t.Log("unbound is not installed: nobody follows the delegation")
		return
	}
	node := c.Node("node1")
	address := node.LinkAddr(0).String()
	must(t, os.WriteFile(node.Disk("/srv/unbound.conf"), []byte(strings.ReplaceAll(`server:
	interface: ADDRESS@5310
	access-control: 0.0.0.0/0 allow
	module-config: "iterator"
	chroot: ""
	username: ""
	directory: "/srv"
	pidfile: ""
	use-syslog: no
remote-control:
	control-enable: no
stub-zone:
	name: "example.com"
	stub-addr: ADDRESS@5300
`, "ADDRESS", address)), 0o644))
	if said, err := node.Exec(t.Context(), "unbound", "-c", "/srv/unbound.conf"); err != nil {
		t.Fatalf("unbound: %v\n%s", err, said)
	}
	awaitNames(t, c, net.JoinHostPort(address, "5310"), "www.ha.example.com.", true, want)
}

// pushBlock is the resource that docs/how-to/dns.md shows.
func pushBlock(t *testing.T) string {
	t.Helper()
	blocks := dnsPage(t, "")
	i := slices.IndexFunc(blocks, func(b string) bool { return strings.Contains(b, "ocf:paceline:dns-update") })
	if i < 0 {
		t.Fatal("docs/how-to/dns.md shows no ocf:paceline:dns-update")
	}
	return blocks[i]
}

// Names in servers that are there already follow the cluster. What somebody else writes is told, and stays; whoever goes on after the node that
// kept the names was lost knows them for the cluster's; a resource that gets another server, or is deleted, takes them along.
func TestNamesInExistingServers(t *testing.T) {
	if _, err := exec.LookPath("tsig-keygen"); err != nil {
		t.Skip("needs BIND (Debian: apt-get install bind9)")
	}
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	servers := startZones(t, c)
	text := `property stonith-enabled=true stonith-action=off
primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3" op monitor interval=30s
primitive nginx ocf:paceline:process params command=sleep args=1000000 op monitor interval=10s
clone web nginx
primitive db-ip ocf:paceline:vip params ip=` + vip + ` op monitor interval=10s
location servers-live-here db-ip inf: node1
primitive names ocf:paceline:dns params zone=ha.example.com records="www=web db=db-ip" op monitor interval=10s
clone names-everywhere names
`
	at := func(s zoneServer) string { return net.JoinHostPort(c.Node("node1").LinkAddr(0).String(), s.port) }
	for _, s := range servers {
		text += strings.NewReplacer("primitive push", "primitive push-"+s.program, "10.0.0.53", at(s), "interval=10s", "interval=2s").Replace(pushBlock(t)) +
			fmt.Sprintf("location away-%s push-%s inf: node3\n", s.program, s.program)
	}
	must(t, c.Load(t.Context(), text))
	const www = "www.example.com."
	everywhere := func(what, want string) {
		t.Helper()
		began := time.Now()
		for _, s := range servers {
			awaitNames(t, c, at(s), www, false, want)
			t.Logf("%s: %s after %v", what, s.program, time.Since(began).Round(time.Millisecond))
		}
	}
	everywhere("three nodes serve", addressesOf(c, "node1", "node2", "node3"))
	for _, s := range servers {
		awaitNames(t, c, at(s), "db.example.com.", false, vip)
	}
	await(t, c, "rest", cluster.Quiet)
	says(t, c, "node1", []string{"node", "standby", "node2"}, "")
	everywhere("one is in standby", addressesOf(c, "node1", "node3"))
	// An address leaves the records before its service stops, and each node learns of that by itself.
	await(t, c, "node2 to have stopped its resources", func(s *api.Status) bool {
		web, names := cluster.Find(s.Resources, "web"), cluster.Find(s.Resources, "names")
		return cluster.Quiet(s) && web != nil && len(web.Nodes) == 2 && names != nil && len(names.Nodes) == 2
	})
	for _, n := range []string{"node1", "node3"} {
		awaitNames(t, c, nameServer(c.Node(n)), "www.ha.example.com.", false, addressesOf(c, "node1", "node3"))
	}

	address := func(node string) string { return c.Node(node).LinkAddr(0).String() }
	says(t, c, "node3", []string{"dns", "query", "www.ha.example.com", "--from", "192.0.2.7"}, address("node1"), address("node3"),
		"Answered by node3 ("+address("node3")+":53) for a client at 192.0.2.7.", address("node2")+" node2: web is not active there")
	says(t, c, "node2", []string{"dns", "query", "db.ha.example.com", "A", "--json"}, `"data": "`+vip+`"`, `"node": "node`)
	says(t, c, "node1", []string{"status"}, "Zone ha.example.com: served by 2 of 3 nodes; www: 2 addresses; db: 1 address")
	says(t, c, "node1", []string{"explain", "web"}, "www.ha.example.com is "+address("node1")+" and "+address("node3"))

	resolvesByForm(t, c, addressesOf(c, "node1", "node3"))

	write := func(s zoneServer, line string) {
		t.Helper()
		script := fmt.Sprintf("server %s %s\nzone example.com\nupdate delete %s A\n%ssend\n", c.Node("node1").LinkAddr(0), s.port, www, line)
		said, err := c.Node("node1").ExecInput(t.Context(), strings.NewReader(script), "nsupdate", "-k", "/etc/bind/paceline.key")
		if err != nil {
			t.Fatalf("nsupdate: %v\n%s", err, said)
		}
	}
	for _, s := range servers {
		write(s, "update add "+www+" 60 A 10.9.9.9\n")
	}
	told := func(s *api.Status, address string) int {
		n := 0
		for _, p := range s.Problems {
			if p.Name == "degraded" && strings.Contains(p.What, "www.example.com was set to "+address+" outside the cluster") {
				n++
			}
		}
		return n
	}
	await(t, c, "the records of others to be told", func(s *api.Status) bool { return told(s, "10.9.9.9") == len(servers) })
	says(t, c, "node1", []string{"node", "online", "node2"}, "")
	await(t, c, "rest", func(s *api.Status) bool { return cluster.Quiet(s) && len(cluster.Find(s.Resources, "web").Nodes) == 3 })
	everywhere("somebody else's is kept", "10.9.9.9")
	for _, s := range servers {
		write(s, "")
	}
	everywhere("the place is free again", addressesOf(c, "node1", "node2", "node3"))
	await(t, c, "nothing to be told", func(s *api.Status) bool { return told(s, "10.9.9.9") == 0 })

	// An address of the cluster may be somebody else's word, too. Who goes on with the names knows that from the other nodes.
	for _, s := range servers {
		write(s, "update add "+www+" 5 A "+address("node1")+"\n")
	}
	await(t, c, "the addresses that somebody took out to be told", func(s *api.Status) bool { return told(s, address("node1")) == len(servers) })
	says(t, c, "node1", []string{"node", "standby", "node3", "--wait"}, "")
	await(t, c, "the same by the next node", func(s *api.Status) bool {
		push := cluster.Find(s.Resources, "push-"+servers[0].program)
		return push != nil && len(push.Nodes) == 1 && push.Nodes[0] != "node3" && told(s, address("node1")) == len(servers)
	})
	everywhere("an address that somebody took out stays out", address("node1"))
	says(t, c, "node1", []string{"node", "online", "node3", "--wait"}, "")
	for _, s := range servers {
		write(s, "")
	}
	everywhere("all are free again", addressesOf(c, "node1", "node2", "node3"))

	must(t, c.Node("node3").Kill())
	everywhere("the node that kept the names lost its power", addressesOf(c, "node1", "node2"))
	await(t, c, "rest", cluster.Quiet)
	first, last := servers[0], servers[len(servers)-1]
	for _, s := range servers[1:] {
		says(t, c, "node1", []string{"configure", "delete", "--yes", "push-" + s.program}, "")
		awaitNames(t, c, at(s), www, false, "NXDOMAIN")
	}
	if first.program != last.program {
		says(t, c, "node1", []string{"resource", "param", "push-" + first.program, "set", "server", at(last)}, "")
		awaitNames(t, c, at(last), www, false, addressesOf(c, "node1", "node2"))
		awaitNames(t, c, at(first), www, false, "NXDOMAIN")
	}
	says(t, c, "node1", []string{"configure", "delete", "--yes", "push-" + first.program}, "")
	awaitNames(t, c, at(last), www, false, "NXDOMAIN")
	audit(t, c)
}
