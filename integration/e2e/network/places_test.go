package network

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

const (
	cdnName  = "cdn.ha.example.com."
	shopName = "shop.ha.example.com."

	threePlaces = "10.1.0.0/16 east west north\n10.2.0.0/16 west north east\n* north east west\n"

	// placeConf is an edge, with a service that hangs on a ticket.
	placeConf = `property stonith-enabled=false
primitive purges ocf:paceline:cache params path=/var/cache/edge op monitor interval=10s
primitive web ocf:paceline:process params command=nginx args="-c /etc/edge.conf" ready_tcp=127.0.0.1:80 op monitor interval=10s
group edge purges web
clone edges edge
primitive till ocf:paceline:process params command=sleep args=100000 op monitor interval=10s
clone tills till
rsc_ticket tills-here shop: tills loss-policy=stop
`

	// subnetUnbound is one resolver for the clients of all places. A client that asks it at an address of its own machine comes from that address.
	subnetUnbound = `server:
	interface: 10.1.0.7
	interface: 10.2.0.7
	interface: 10.3.0.7
	access-control: 10.0.0.0/8 allow
	module-config: "subnetcache iterator"
	send-client-subnet: 10.77.0.0/24
	chroot: ""
	username: ""
	directory: "/tmp"
	pidfile: ""
	use-syslog: no
remote-control:
	control-enable: no
stub-zone:
	name: "ha.example.com"
`
)

// place is a site, and a client near to it.
type place struct {
	name, client string
	nodes        []string
}

func (p place) resolver() string { return net.JoinHostPort(p.client, "53") }

// placesStory is three edges that are sites. The origin and the resolver are on the clients' machine.
type placesStory struct {
	*edgeStory
	t        *testing.T
	places   []place // each is the next for the clients of the one before
	pages    int     // that were made
	measured bool    // no time is allowed for a busy machine
}

func newPlacesStory(t *testing.T, measured bool) *placesStory {
	for program, from := range map[string]string{"unbound": "unbound", "nginx": "nginx-light"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("needs %s (Debian: apt-get install %s)", program, from)
		}
	}
	nodes := 4
	if measured {
		nodes = 6
	}
	c, err := cluster.Boot(t.Context(), cluster.Options{Bin: binaries(t), Lab: storyLab(t, nodes)})
	must(t, err)
	cleanUp(t, c)
	s := &placesStory{edgeStory: &edgeStory{Cluster: c}, t: t, measured: measured, places: []place{
		{name: "east", client: "10.1.0.7"}, {name: "west", client: "10.2.0.7"}, {name: "north", client: "10.3.0.7"},
	}}
	s.http.Transport = &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		return c.Client().Dial(ctx, network, address)
	}}
	for i, n := range c.Nodes() {
		s.places[i%3].nodes = append(s.places[i%3].nodes, n.Name)
	}
	s.writeFiles()
	for _, p := range s.places {
		s.found(p)
	}
	for _, p := range s.places {
		_, err := c.RunInput(t.Context(), p.nodes[0], placeConf+dnsPage(t, "crm")[0], "configure", "load", "update", "-")
		must(t, err)
	}
	for _, n := range c.Nodes() {
		awaitNames(t, c, nameServer(n), cdnName, false, addressesOf(c, s.places[2].nodes...))
	}
	if said, err := c.Client().Exec(t.Context(), "sh", "-ec",
		"for i in 1 2 3; do ip address add 10.$i.0.7/32 dev lo; done; unbound -c /etc/unbound.test; nginx -c /etc/origin.conf"); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	return s
}

// writeFiles gives the nodes the nginx of docs/how-to/edge-caches.md, with node1 as the shield of all places.
func (s *placesStory) writeFiles() {
	t, client := s.t, s.Client()
	text, err := os.ReadFile("../../../docs/how-to/edge-caches.md")
	must(t, err)
	origin := client.LinkAddr(0).String()
	edge := strings.NewReplacer("10.0.0.100", s.Node("node1").Addr.String(), "10.1.0.1", origin, "10.1.0.2", origin).
		Replace(string(regexp.MustCompile("(?s)```nginx\n(.*?)```").FindSubmatch(text)[1]))
	write := func(disk func(string) string, files map[string]string) {
		for _, folder := range []string{"/var/log/nginx", "/var/lib/nginx", "/var/cache", "/etc/paceline"} {
			must(t, os.MkdirAll(disk(folder), 0o755))
		}
		for path, text := range files {
			must(t, os.WriteFile(disk(path), []byte(text), 0o644))
		}
	}
	for _, n := range s.Nodes() {
		write(n.Disk, map[string]string{"/etc/paceline/places": threePlaces, "/etc/edge.conf": "daemon off; user root; pid /run/edge.pid; events {} http {\n" + edge + "}\n"})
	}
	unbound := subnetUnbound
	for _, p := range s.places {
		unbound += "\tstub-addr: " + addressesOf(s.Cluster, p.nodes[0]) + "\n"
	}
	write(client.Disk, map[string]string{"/etc/unbound.test": unbound, "/etc/origin.conf": "user root;\n" + originConf})

	must(t, os.MkdirAll(s.Dir()+"/shared/pages/news", 0o755))
}

// found makes the nodes of a place a cluster, and that a site.
func (s *placesStory) found(p place) {
	first := p.nodes[0]
	s.says(first, "cluster init --name "+p.name+" "+strings.Join(s.Node(first).AddressArgs(), " "))
	for _, n := range p.nodes[1:] {
		s.says(n, "cluster join "+strings.Join(s.Node(n).AddressArgs(), " ")+" "+s.says(first, "cluster token"))
	}
	if first == "node1" {
		s.says(first, "site init "+p.name)
	} else {
		s.says(first, "site join "+p.name+" "+s.says("node1", "site token"))
	}
}

func (s *placesStory) says(node, line string, words ...string) string {
	s.t.Helper()
	return says(s.t, s.Cluster, node, strings.Fields(line), words...)
}

// shows waits until a command prints all of some words, however it ends.
func (s *placesStory) shows(node, line string, words ...string) {
	s.t.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) { // what other sites tell is no commit to wait for
		out, err := s.Run(s.t.Context(), node, strings.Fields(line)...)
		if !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(out, w) }) {
			return
		}
		if time.Since(began) > storyMax {
			s.t.Fatalf("%s: paceline %s: %v, and it does not say %q:\n%s", node, line, err, words, out)
		}
	}
}

func (s *placesStory) within(what string, began time.Time, target time.Duration) {
	s.t.Helper()
	took := time.Since(began).Round(10 * time.Millisecond)
	if s.t.Logf("%s after %v", what, took); s.measured && took > target {
		s.t.Errorf("%s: the target is %v", what, target)
	}
}

// eachItsOwn waits until every node, and the resolver, give each client its own edge. When measured they have to stay with that for two TTLs.
func (s *placesStory) eachItsOwn() {
	s.t.Helper()
	for _, p := range s.places {
		var records []string
		for _, n := range p.nodes {
			records = append(records, "A  "+addressesOf(s.Cluster, n))
		}
		for _, n := range s.Nodes() {
			s.shows(n.Name, "dns query cdn --from "+p.client, append(records, "Answered by "+n.Name, "another site is closer")...)
		}
	}
	for _, p := range s.places {
		awaitNames(s.t, s.Cluster, p.resolver(), cdnName, true, addressesOf(s.Cluster, p.nodes...))
	}
	if !s.measured {
		return
	}
	for i := range 300 {
		p := s.places[(i+i/7)%3]
		if got, err := exchange(s.t.Context(), s.Cluster, p.resolver(), cdnName, true); err != nil || strings.Join(got, " ") != addressesOf(s.Cluster, p.nodes...) {
			s.t.Fatalf("the client in %s gets %v, %v", p.name, got, err)
		}
		time.Sleep(25 * time.Millisecond) // as clients come
	}
}

// fetch returns what a node has of a page, as soon as it serves.
func (s *placesStory) fetch(node, page string) string {
	s.t.Helper()
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) { // as a client tries
		text, err := s.get(s.t.Context(), node, page)
		if err == nil {
			return text
		}
		if time.Since(began) > 4*storyMax {
			s.t.Fatalf("%s does not serve %s: %v", node, page, err)
		}
	}
}

// outdated returns a page that is "old" in all caches and "new" at the origin. No earlier order, which nodes repeat for a while, means it.
func (s *placesStory) outdated() string {
	s.t.Helper()
	s.pages++
	page := fmt.Sprint("/news/", s.pages)
	for _, text := range []string{"old", "new"} {
		must(s.t, os.WriteFile(s.Dir()+"/shared/pages"+page, []byte(text), 0o644))
		for _, n := range s.Nodes() {
			if got := s.fetch(n.Name, page); got != "old" {
				s.t.Fatalf("%s has not kept %s: %q", n.Name, page, got)
			}
		}
	}
	return page
}

// purge has a page replaced on all nodes, by a command at one place.
func (s *placesStory) purge(at place) {
	s.t.Helper()
	page := s.outdated()
	began := time.Now()
	s.says(at.nodes[0], "site purge edges "+page, "caches of the same name at")
	for _, n := range s.Nodes() {
		for s.fetch(n.Name, page) != "new" {
			if time.Since(began) > storyMax {
				s.t.Fatalf("a purge at %s does not reach %s", at.name, n.Name)
			}
			time.Sleep(20 * time.Millisecond) // nobody tells a client of a page that it is new
		}
	}
	s.within("a purge at "+at.name+" has reached all nodes", began, 2*time.Second)
}

// cut takes the power from an edge that has an old page, purges that meanwhile, and brings the edge back.
func (s *placesStory) cut(lost, next place) {
	t := s.t
	t.Helper()
	page, other := s.outdated(), s.outdated()
	began := time.Now()
	for _, n := range lost.nodes {
		must(t, s.Node(n).Kill())
	}
	awaitNames(t, s.Cluster, lost.resolver(), cdnName, true, addressesOf(s.Cluster, next.nodes...))
	s.within(lost.name+" lost its power; its client has "+next.name, began, 7*time.Second)
	at := next.nodes[0]
	s.says(at, "site purge edges "+page)
	s.shows(at, "status", lost.name+": not reporting its active resources; pending purges")
	s.shows(at, "explain names", "site "+lost.name+" is unreachable")
	s.shows(at, "status --metrics", fmt.Sprintf("paceline_site_weight{cluster=%q,site=%q} 0", next.name, lost.name))
	for _, n := range lost.nodes {
		must(t, s.Node(n).Boot(t.Context()))
	}
	for _, n := range lost.nodes {
		if got := s.fetch(n, page); got != "new" {
			t.Errorf("%s was off, and serves a page that was purged meanwhile: %q", n, got)
		}
		if s.measured && s.fetch(n, other) != "old" { // on a busy machine it may have heard no site in time
			t.Errorf("%s has lost a page that nobody purged", n)
		}
	}
}

// Three edges are sites: each client gets its own, the next when that is loaded or lost; a name follows a ticket; a purge reaches all nodes, and
// an edge that was off before it serves again. The suite edges says how often an edge loses its power, with the targets for the times.
func TestEdgesInThreePlaces(t *testing.T) {
	rounds := suite.Count(t, "edges", 0)
	s := newPlacesStory(t, rounds > 0)
	east, west, north := s.places[0], s.places[1], s.places[2]
	told := func(name string, p place) { // the clients' machine itself is near to north
		t.Helper()
		awaitNames(t, s.Cluster, nameServer(s.Node(west.nodes[0])), name, false, addressesOf(s.Cluster, p.nodes...))
	}
	s.shows(east.nodes[0], "ticket grant shop --auto", "held by east")
	told(shopName, east)
	s.says(east.nodes[0], "ticket move shop north")
	told(shopName, north)

	for _, n := range north.nodes {
		s.says(n, "node attribute "+n+" set site-weight 0")
	}
	told(cdnName, east)
	s.shows(west.nodes[0], "status", "north: weight 0", "west: weight 100, this site")
	for _, n := range north.nodes {
		s.says(n, "node attribute "+n+" delete site-weight")
	}

	for round := range max(rounds, 1) {
		lost, next := s.places[round%3], s.places[(round+1)%3]
		s.eachItsOwn()
		s.purge(next)
		s.cut(lost, next)
	}
	s.eachItsOwn()
	audit(t, s.Cluster)
}
