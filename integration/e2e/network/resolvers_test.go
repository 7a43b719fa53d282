package network

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// resolver is a program that looks names up for clients. It runs on the client's machine, at a port of its own.
type resolver struct {
	name, port string // the name begins with the program's
	config     string // ADDRESS is where it listens, FIRST and SECOND are the zone's name servers, ADVICE is what docs/how-to/dns.md has for it
	start      string // a line of the shell; CONFIG is the file
}

const (
	// tuned is Knot Resolver as docs/how-to/dns.md advises; else it keeps every answer for at least 5 s, also that there is no address.
	tuned = "kresd with cache.min_ttl"
	kresd = `net.listen('ADDRESS', PORT)
trust_anchors.remove('.')
policy.add(policy.suffix(policy.STUB({'FIRST', 'SECOND'}), {todname('ha.example.com.')}))
cache.size = 10 * MB
`
	startKresd = "mkdir -p /tmp/kres-PORT && kresd -n -c CONFIG /tmp/kres-PORT >/tmp/kres-PORT.log 2>&1 &"
)

var resolvers = []resolver{
	{"named", "5300", `options {
	directory "/tmp"; pid-file none; session-keyfile none;
	listen-on port 5300 { any; }; listen-on-v6 { none; };
	recursion yes; allow-recursion { any; }; dnssec-validation no;
};
controls { };
zone "example.com" { type primary; file "/etc/example.zone"; };
`, "named -c CONFIG"},
	{"unbound", "5301", `server:
	interface: ADDRESS@5301
	access-control: 0.0.0.0/0 allow
	module-config: "iterator"
	chroot: ""
	username: ""
	directory: "/tmp"
	pidfile: ""
	use-syslog: no
remote-control:
	control-enable: no
stub-zone:
	name: "ha.example.com"
	stub-addr: FIRST
	stub-addr: SECOND
`, "unbound -c CONFIG"},
	{"dnsmasq", "5302", `port=5302
listen-address=ADDRESS
bind-interfaces
no-resolv
no-hosts
user=root
pid-file
server=/ha.example.com/FIRST
server=/ha.example.com/SECOND
`, "dnsmasq -C CONFIG"},
	{"pdns_recursor", "5303", "", "pdns_recursor --config-dir=/tmp --daemon=no --write-pid=no --socket-dir=/tmp --local-address=ADDRESS --local-port=5303 " +
		"--allow-from=0.0.0.0/0 --dnssec=off --security-poll-suffix= --forward-zones='ha.example.com=FIRST;SECOND' >/tmp/pdns.log 2>&1 &"},
	{"kresd", "5304", kresd, startKresd},
	{tuned, "5305", kresd + "ADVICE", startKresd},
}

// startResolvers starts those that are installed and returns where they answer, by name.
func startResolvers(t *testing.T, c *cluster.Cluster) map[string]string {
	t.Helper()
	zone := "$TTL 300\n@ IN SOA ns hostmaster 1 3600 600 86400 60\n@ IN NS ns\nns IN A 127.0.0.1\n" + dnsPage(t, "zone")[0]
	for i, n := range c.Nodes() {
		zone = strings.ReplaceAll(zone, fmt.Sprintf("10.0.0.1%d", i+1), n.LinkAddr(0).String())
	}
	node := c.Client()
	must(t, os.WriteFile(node.Disk("/etc/example.zone"), []byte(zone), 0o644))
	address := node.LinkAddr(0).String()
	out := map[string]string{}
	for _, r := range resolvers {
		program, _, _ := strings.Cut(r.name, " ")
		if _, err := exec.LookPath(program); err != nil {
			t.Logf("%s is not installed: nobody asks it", program)
			continue
		}
		file := "/etc/" + program + r.port + ".test"
		text := strings.NewReplacer("ADDRESS", address, "PORT", r.port, "ADVICE", dnsPage(t, "lua")[0], "FIRST", c.Node("node1").LinkAddr(0).String(), "SECOND", c.Node("node2").LinkAddr(0).String(), "CONFIG", file)
		must(t, os.WriteFile(node.Disk(file), []byte(text.Replace(r.config)), 0o644))
		if said, err := node.Exec(t.Context(), "sh", "-c", text.Replace(r.start)); err != nil {
			t.Fatalf("%s: %v\n%s", r.name, err, said)
		}
		out[r.name] = net.JoinHostPort(address, r.port)
	}
	return out
}

// The delegation of docs/how-to/dns.md works in BIND, and other resolvers that are sent to the zone follow it, too: clients that ask them are rid of a
// node without power, and find a service again that was nowhere. The suite names says how often both happen, to be measured: then the service is
// gone for long, and no time is allowed for a busy machine.
func TestResolvers(t *testing.T) {
	if _, err := exec.LookPath("named"); err != nil {
		t.Skip("needs BIND (Debian: apt-get install bind9)")
	}
	c := startNames(t)
	at := startResolvers(t, c)
	const www = "www.ha.example.com."
	three, two := addressesOf(c, "node1", "node2", "node3"), addressesOf(c, "node1", "node2")
	everybody := func(what, want string) {
		t.Helper()
		var all sync.WaitGroup
		for name, server := range at {
			all.Go(func() {
				if _, err := untilNames(t.Context(), c, server, www, true, want); err != nil {
					t.Errorf("%s: %s: %v", what, name, err)
				}
			})
		}
		all.Wait()
	}
	rounds := suite.Count(t, "names", 0)
	times := map[string][]time.Duration{} // of Knot Resolver as it is shipped, by what happened
	in := func(what, want string, within time.Duration, happens func()) {
		t.Helper()
		for name, late := range lateness(t, c, at, www, want, happens) {
			within := within
			if name == "kresd" {
				within, times[what] = max(within, resolversKeep), append(times[what], late)
			}
			if rounds == 0 {
				within *= 2
			}
			t.Logf("%s: %s after %v", what, name, late.Round(time.Millisecond))
			if late > within {
				t.Errorf("%s: %s knows it %v after the name servers, want %v", what, name, late, within)
			}
		}
	}
	everybody("three nodes serve", three)
	awaitNames(t, c, at["named"], "db.ha.example.com.", true, vip)
	for round := range max(rounds, 1) {
		says(t, c, "node1", []string{"resource", "stop", "web"}, "")
		everybody("none serves", "")
		if rounds > 0 { // clients go on asking, and resolvers are at another point of their time in each round
			askInVain(t, c, at, www, 15*time.Second+time.Duration(round)*6*time.Second/time.Duration(rounds))
		}
		in("somebody serves again", someAddress, 4*time.Second, func() { says(t, c, "node1", []string{"resource", "start", "web"}, "") })
		everybody("all serve again", three)
	}
	// When its five seconds end is chance, so the median is what can be held to the time of the others.
	if list := slices.Sorted(slices.Values(times["somebody serves again"])); len(list) >= 20 && list[len(list)/2] > 4*time.Second {
		t.Errorf("Knot Resolver has addresses again after %v, want a median of 4s at most", list)
	}
	lastResort(t, c, at, www, max(rounds, 1))
	everybody("and again", three)
	for round := range max(rounds, 1) {
		in("a node lost its power", two, resolversKeep, func() { must(t, c.Node("node3").Kill()) })
		if round+1 < rounds {
			must(t, c.Node("node3").Boot(t.Context()))
			everybody("it is back", three)
		}
	}
	audit(t, c)
}

// Where a zone is told to (empty=all), its names have addresses also while their service lives nowhere: no resolver, whatever it keeps and for how
// long, tells clients that there is none, and they find the service as soon as it is back.
func lastResort(t *testing.T, c *cluster.Cluster, at map[string]string, name string, rounds int) {
	t.Helper()
	says(t, c, "node1", []string{"resource", "param", "names", "set", "empty", "all", "--wait"}, "") // every name server has it before web stops
	for range rounds {
		for _, server := range at {
			awaitNames(t, c, server, name, true, someAddress)
		}
		says(t, c, "node1", []string{"resource", "stop", "web"}, "")
		asked, stop := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for program, server := range at {
			all.Go(func() {
				n := 0
				for ; asked.Err() == nil; time.Sleep(30 * time.Millisecond) {
					if got, err := exchange(t.Context(), c, server, name, true); err != nil || len(got) == 0 {
						t.Errorf("%s answers for %s with %v, %v", program, name, got, err)
					}
					n++
				}
				t.Logf("%s: %d questions, each with addresses", program, n)
			})
		}
		time.Sleep(resolversKeep) // longer than any of them keeps an answer from before
		says(t, c, "node1", []string{"resource", "start", "web"}, "")
		time.Sleep(time.Second)
		stop()
		all.Wait()
	}
	says(t, c, "node1", []string{"resource", "param", "names", "delete", "empty"}, "")
}

// resolversKeep is how long resolvers give an address that has left the zone: for its TTL of 5 s, and some of them for a second more.
const resolversKeep = 6200 * time.Millisecond

// lateness has something happen that changes the answer for a name, and returns how much later than a name server each resolver gives the new one.
func lateness(t *testing.T, c *cluster.Cluster, at map[string]string, name, want string, happens func()) map[string]time.Duration {
	t.Helper()
	const first = "the name server"
	asked := maps.Clone(at)
	asked[first] = nameServer(c.Node("node1"))
	var mu sync.Mutex
	when := map[string]time.Time{}
	var all sync.WaitGroup
	defer all.Wait()
	for program, server := range asked {
		all.Go(func() {
			_, err := untilNames(t.Context(), c, server, name, true, want)
			mu.Lock()
			defer mu.Unlock()
			if when[program] = time.Now(); err != nil {
				t.Error(err)
			}
		})
	}
	began := time.Now()
	happens()
	all.Wait()
	t.Logf("the name server knows it after %v", when[first].Sub(began).Round(time.Millisecond))
	late := map[string]time.Duration{}
	for program := range at {
		late[program] = when[program].Sub(when[first])
	}
	return late
}

// askInVain has clients ask all resolvers for a name that has no address, for some time. Each is told so at once.
func askInVain(t *testing.T, c *cluster.Cluster, at map[string]string, name string, long time.Duration) {
	t.Helper()
	var all sync.WaitGroup
	for program, server := range at {
		all.Go(func() {
			for began := time.Now(); time.Since(began) < long; time.Sleep(50 * time.Millisecond) {
				if got, err := exchange(t.Context(), c, server, name, true); err != nil || len(got) > 0 {
					t.Errorf("%s answers for %s with %v, %v while nothing serves", program, name, got, err)
					return
				}
			}
		})
	}
	all.Wait()
}

// One of a zone's two name servers is cut off from its cluster: it closes its port, and no question that resolvers are asked is lost, neither
// then nor meanwhile.
func TestANameServerIsCutOff(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	const asked = 60
	records := ""
	for i := range 2 * asked { // each is asked once: no resolver has the answer
		records += fmt.Sprintf("www%d=web ", i)
	}
	must(t, c.Load(t.Context(), `property stonith-enabled=false
primitive server ocf:paceline:process params command=sleep args=1000000 op monitor interval=10s
clone web server
primitive names ocf:paceline:dns params zone=ha.example.com records="`+records+`" op monitor interval=10s
clone names-everywhere names
`))
	await(t, c, "names to be answered everywhere", func(s *api.Status) bool {
		names := cluster.Find(s.Resources, "names")
		return cluster.Quiet(s) && names != nil && len(names.Nodes) == 3
	})
	at := startResolvers(t, c)
	name := func(i int) string { return fmt.Sprintf("www%d.ha.example.com.", i) }
	for _, server := range at {
		awaitNames(t, c, server, "node1.nodes.ha.example.com.", true, addressesOf(c, "node1"))
	}
	lost := func(when string, from int) {
		var all sync.WaitGroup
		for program, server := range at {
			all.Go(func() {
				lost, worst := 0, time.Duration(0)
				for i := range asked {
					began := time.Now()
					got, err := exchange(t.Context(), c, server, name(from+i), true)
					if worst = max(worst, time.Since(began)); err != nil || len(got) == 0 {
						lost++
						t.Errorf("%s: %s answers for %s with %v, %v", when, program, name(from+i), got, err)
					}
					time.Sleep(30 * time.Millisecond) // as clients come
				}
				t.Logf("%s: %s lost %d of %d questions; the slowest took %v", when, program, lost, asked, worst.Round(time.Millisecond))
			})
		}
		all.Wait()
	}
	must(t, c.Split([]string{"node2"}, []string{"node1", "node3"}))
	lost("while node2 is cut off", 0)
	awaitNames(t, c, nameServer(c.Node("node2")), name(0), false, "connection refused")
	lost("when its port is closed", asked)
	must(t, c.Heal())
}
