package network

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// vrrpFile describes a keepalived.conf. Each node's priority is 10 below that of the one before.
type vrrpFile struct {
	nodes, links, advert int
	script, instance     string // further lines, separated by commas
}

var vrrpFiles = []vrrpFile{
	{2, 1, 1, "", ""},
	{2, 2, 1, "weight 15", ""},
	{2, 2, 2, "weight -30", ""},
	{2, 1, 1, "weight -5", "virtual_ipaddress_excluded {,10.77.0.201/24,fd77::200/64,}"},
	{2, 2, 1, "fall 2,rise 2", "nopreempt"},
	{2, 1, 1, "weight -30", "preempt_delay 2"},
	{2, 2, 1, "fall 2", "notify " + notifyScript},
	{3, 1, 1, "", ""},
	{3, 2, 1, "weight -15", ""},
	{3, 2, 2, "weight 25,fall 2", "notify_master " + notifyScript},
}

func (f vrrpFile) text(node int) string {
	return strings.ReplaceAll(fmt.Sprintf("vrrp_script c {,script %s,interval 1,%s,},vrrp_instance V {,interface eth0,virtual_router_id 7,priority %d,"+
		"advert_int %d,virtual_ipaddress {,%s/24,},track_script {,c,},%s,},", checkScript, f.script, 120-10*node, f.advert, vip, f.instance), ",", "\n")
}

// side is the nodes of one program, and the kernel's record of where the address has been.
type side struct {
	*lab.Lab
	mu       sync.Mutex
	have     []string // the nodes with the address, the latest last
	disabled string   // a node that cannot serve
	serving  string   // the last node that has served
	moves    int
	moved    time.Time
}

func (s *side) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	if able := s.able(); len(able) > 0 && able[len(able)-1] != s.serving {
		s.serving, s.moves, s.moved = able[len(able)-1], s.moves+1, time.Now()
	}
}

func (s *side) able() []string {
	return slices.DeleteFunc(slices.Clone(s.have), func(n string) bool { return n == s.disabled })
}

// watchSide makes the client the gateway, and begins to record.
func watchSide(t *testing.T, l *lab.Lab) *side {
	s := &side{Lab: l}
	for _, n := range l.Nodes() {
		_, err := n.Exec(t.Context(), "ip", "route", "add", "default", "via", l.Lookup("client").Addr.String())
		must(t, err)
		ns, err := netns.GetFromPid(n.PID())
		must(t, err)
		events := make(chan netlink.AddrUpdate, 64)
		must(t, errors.Join(netlink.AddrSubscribeAt(ns, events, t.Context().Done()), ns.Close()))
		go func() {
			for e := range events {
				if e.LinkAddress.IP.String() == vip {
					s.update(func() {
						if s.have = slices.DeleteFunc(s.have, func(name string) bool { return name == n.Name }); e.NewAddr {
							s.have = append(s.have, n.Name)
						}
					})
				}
			}
		}()
	}
	return s
}

// vrrpFault is a fault of one node.
type vrrpFault struct {
	name       string
	brief      bool // it is repaired at once
	splits     bool // keepalived has two masters afterwards; the import reports how that differs
	begin, end func(*side, *lab.Node) error
}

// failCheck returns when the script has failed once, so that the phase of its timer does not decide the comparison.
func failCheck(_ *side, n *lab.Node) error {
	err := os.WriteFile(n.Disk(checkFails), nil, 0o644)
	for end := time.Now().Add(storyMax); err == nil && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if _, err := os.Stat(n.Disk(checkFailed)); err == nil {
			return nil
		}
	}
	return errors.Join(err, errors.New("the script has not run"))
}

func passCheck(_ *side, n *lab.Node) error {
	return errors.Join(os.Remove(n.Disk(checkFails)), os.Remove(n.Disk(checkFailed)))
}

func linkDown(_ *side, n *lab.Node) error { return n.LinkDown() }
func linkUp(_ *side, n *lab.Node) error   { return n.LinkUp() }

var vrrpFaults = []vrrpFault{
	{"check fails once", true, false, failCheck, passCheck},
	{"check fails", false, false, failCheck, passCheck},
	{"link flaps", true, false, linkDown, linkUp},
	{"link down", false, false, linkDown, linkUp},
	{"hangs", false, true, func(_ *side, n *lab.Node) error { return n.Pause() }, func(_ *side, n *lab.Node) error { return n.Resume() }},
	{"service network cut", false, true, func(s *side, n *lab.Node) error { return s.Isolate(n.Name + "@0") }, func(s *side, _ *lab.Node) error { return s.Heal() }},
}

// outcome is what a side has done in a scenario.
type outcome struct {
	During, After      string // the nodes that serve
	Moves              int
	Failover, Failback time.Duration // 0 if nothing has moved
}

// suffer applies a fault and repairs it. That an address stays can only be observed over time.
func (s *side) suffer(f vrrpFault, victim string, window time.Duration) (o outcome, err error) {
	observe := func(d time.Duration, began time.Time) (nodes string, took time.Duration) {
		time.Sleep(d)
		s.update(func() {
			nodes, took, o.Moves = strings.Join(s.able(), "+"), max(s.moved.Sub(began), 0).Round(time.Millisecond), s.moves
		})
		return nodes, took
	}
	s.update(func() {
		if s.moves = 0; f.splits {
			s.disabled = victim
		}
	})
	err = f.begin(s, s.Node(victim))
	if f.brief {
		time.Sleep(600 * time.Millisecond)
	} else {
		o.During, o.Failover = observe(window, time.Now())
	}
	err = errors.Join(err, f.end(s, s.Node(victim)))
	s.update(func() {
		if s.disabled = ""; slices.Contains(s.have, victim) { // clients still use the other holder
			s.have = slices.Insert(slices.DeleteFunc(s.have, func(n string) bool { return n == victim }), 0, victim)
		}
	})
	o.After, o.Failback = observe(window+3*time.Second, time.Now())
	return o, err
}

// keepalived and paceline suffer the same random faults. The address ends on the same node, with no more moves, and fails over no later.
func TestRandomFaultsBesideKeepalived(t *testing.T) {
	suite.Need(t, "vrrp")
	needKeepalived(t)
	seed, scenarios, o := suite.Seed(t, 1), suite.Count(t, "vrrp", 10), storyLab(t, 2)
	var forming sync.Mutex
	var ready, done sync.WaitGroup
	ready.Add(len(vrrpFiles))
	for i, f := range vrrpFiles {
		done.Go(func() {
			formed := sync.OnceFunc(func() { forming.Unlock(); ready.Done() })
			forming.Lock()
			defer formed()
			t.Run(fmt.Sprint("file", i), func(t *testing.T) {
				o := o
				o.Name, o.Nodes, o.Links = fmt.Sprint(o.Name, "f", i), f.nodes, f.links
				theirs, ours, c := f.start(t, o)
				formed()
				ready.Wait()
				f.compare(t, theirs, ours, c, rand.New(rand.NewPCG(seed, uint64(i))), scenarios)
			})
		})
	}
	done.Wait()
}

func (f vrrpFile) start(t *testing.T, o lab.Options) (theirs, ours *side, c *cluster.Cluster) {
	c = start(t, cluster.Options{Lab: o})
	l := keepalivedLab(t, o)
	args := []string{"paceline", "configure", "import"}
	for i, n := range c.Nodes() {
		installKeepalivedFiles(t, n, f.text(i))
		installKeepalivedFiles(t, l.Node(n.Name), f.text(i))
		must(t, os.WriteFile(c.Node("node1").Disk("/root/"+n.Name), []byte(f.text(i)), 0o644))
		args = append(args, n.Name+"=/root/"+n.Name)
	}
	must(t, l.Up(t.Context()))
	theirs, ours = watchSide(t, l), watchSide(t, c.Lab)
	for _, n := range l.Nodes() {
		must(t, n.Start(t.Context(), "keepalived"))
	}
	text, err := c.Node("node1").Output(t.Context(), args...)
	must(t, err)
	must(t, c.Load(t.Context(), string(text)))
	return theirs, ours, c
}

func (f vrrpFile) compare(t *testing.T, theirs, ours *side, c *cluster.Cluster, rng *rand.Rand, scenarios int) {
	window, nopreempt := time.Duration(4*f.advert+4)*time.Second, f.instance == "nopreempt"
	time.Sleep(window)
	ours.update(func() {
		if ours.moves != 1 || ours.serving != "node1" {
			t.Errorf("the first start took %d moves, and ended on %s", ours.moves, ours.serving)
		}
	})
	for range scenarios {
		fault, victim := vrrpFaults[rng.IntN(len(vrrpFaults))], ""
		theirs.update(func() { victim = theirs.serving })
		if nopreempt {
			must(t, c.Place(t.Context(), "vip-"+vip, victim))
		}
		if other := rng.IntN(3 * f.nodes); other < f.nodes {
			victim = c.Nodes()[other].Name
		}
		time.Sleep(time.Duration(rng.IntN(1000)) * time.Millisecond)
		var want outcome
		failed := make(chan error)
		go func() {
			var err error
			want, err = theirs.suffer(fault, victim, window)
			failed <- err
		}()
		began := time.Now().Format(time.TimeOnly)
		got, err := ours.suffer(fault, victim, window)
		must(t, errors.Join(err, <-failed))
		report, verdict := t.Logf, "same"
		stays := nopreempt && (fault.splits || fault.name == "link flaps") && got.Moves < want.Moves && got.After != "" && !strings.Contains(got.After, "+")
		switch {
		case got.During != want.During || got.After != want.After && !stays || got.Moves > want.Moves || got.Failover > want.Failover:
			report, verdict = t.Errorf, "WORSE"
		case got.After != want.After:
			verdict = "stays, as the import reports"
		case got.Failback > want.Failback:
			verdict = "returns later, as the import reports"
		}
		report("%s %s %s: %s: keepalived %v, paceline %v", began, victim, fault.name, verdict, want, got)
	}
}
