package network

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"paceline/ctl/keepalived"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

// labFile is a published file with the lab's interfaces, addresses and scripts. Its timers, weights and priorities are unchanged.
type labFile struct {
	text      string
	addresses []string // the first is vip
}

func replace(text, pattern, with string) string {
	return regexp.MustCompile(`(?m)`+pattern).ReplaceAllString(text, with)
}

// adaptToLab returns false for a file that the scenario does not suit: it needs a tracked script that runs often, and no IPVS.
func adaptToLab(t *testing.T, file keepalived.Source) (labFile, bool) {
	r := importFile(t, file)
	f := labFile{text: replace(strings.ToValidUTF8(string(file.Text), ""), `[#!].*|\r|lvs_sync_daemon.*`, "")}
	if r.Count(keepalived.Lost) > 0 || !strings.Contains(r.Text, "kind=command") || strings.Contains(r.Text, ":balancer") || f.longest("interval", 1) > 15 {
		return f, false
	}
	f.text = replace(f.text, `^\s*script\s.*`, "script "+checkScript)
	f.text = replace(f.text, `^\s*(notify\w*)\s.*`, `$1 "`+notifyScript+` $1"`)
	f.text = replace(f.text, `(interface|\sdev|\slabel)[ \t]+[\w.-]+`, "$1 eth0")
	f.text = replace(f.text, `(cast_src_ip)\s.*`, "$1 SELF")
	var virtual []string
	for _, m := range regexp.MustCompile(`(?m)^primitive vip-(\S+)`).FindAllStringSubmatch(r.Text, -1) {
		virtual, f.addresses = append(virtual, m[1]), append(f.addresses, fmt.Sprint("10.77.0.", 200+len(virtual)))
	}
	f.text = regexp.MustCompile(`\d+(\.\d+){3}`).ReplaceAllStringFunc(f.text, func(ip string) string {
		if i := slices.Index(virtual, ip); i >= 0 {
			return f.addresses[i]
		}
		return "PEER"
	})
	return f, true
}

// longest returns the highest value of a setting.
func (f labFile) longest(keyword string, least float64) float64 {
	for _, m := range regexp.MustCompile(`(?m)^\s*`+keyword+`\s+([\d.]+)`).FindAllStringSubmatch(f.text, -1) {
		if value, err := strconv.ParseFloat(m[1], 64); err == nil {
			least = max(least, value)
		}
	}
	return least
}

// window returns the time within which keepalived reacts to an event that takes some runs of the script to notice.
func (f labFile) window(runs float64) time.Duration {
	return time.Duration((runs*f.longest("interval", 1) + 4*f.longest("advert_int", 1) + 2) * float64(time.Second))
}

// install writes the file of each node. node1's priorities are higher by 1, and node2 starts as a backup.
func (f labFile) install(t *testing.T, l *lab.Lab) (texts []string) {
	for i, n := range l.Nodes() {
		text := strings.NewReplacer("SELF", n.Addr.String(), "PEER", l.Nodes()[1-i].Addr.String()).Replace(f.text)
		if i == 0 {
			text = regexp.MustCompile(`\spriority\s+\d+`).ReplaceAllStringFunc(text, func(s string) string {
				priority, err := strconv.Atoi(strings.Fields(s)[1])
				must(t, err)
				return fmt.Sprint("\npriority ", priority+1)
			})
		} else {
			text = replace(text, `state\s+MASTER`, "state BACKUP")
		}
		installKeepalivedFiles(t, n, text)
		texts = append(texts, text)
	}
	return texts
}

// pair is two nodes under keepalived or paceline, and a client that pings their first address.
type pair struct {
	*lab.Lab
	ping   *lab.Pinger
	manual string // a service to start after a boot
}

func (p *pair) startPinging(t *testing.T) {
	var err error
	p.ping, err = p.Client().Ping(t.Context(), netip.MustParseAddr(vip), 20*time.Millisecond)
	must(t, err)
	t.Cleanup(func() { p.ping.Stop() })
}

func keepalivedLab(t *testing.T, o lab.Options) *lab.Lab {
	o.Name, o.Bin = o.Name+"k", binaries(t)
	o.Services = []lab.Service{{Name: "keepalived", Manual: true, Favored: true, Args: []string{keepalivedProgram, "--dont-fork", "--log-console", "--no-syslog", "--vrrp"}}}
	l, err := lab.New(o)
	must(t, err)
	t.Cleanup(func() { must(t, l.Down()) })
	return l
}

// Both pairs begin with node1 alone, which decides the first holder with nopreempt.
func keepalivedPair(t *testing.T, o lab.Options, f labFile) *pair {
	l := keepalivedLab(t, o)
	f.install(t, l)
	must(t, l.Up(t.Context()))
	must(t, l.Node("node1").Start(t.Context(), "keepalived"))
	awaitHolder(t, l, storyMax+f.window(1), "node1")
	must(t, l.Node("node2").Start(t.Context(), "keepalived"))
	return &pair{Lab: l, manual: "keepalived"}
}

func pacelinePair(t *testing.T, o lab.Options, f labFile) *pair {
	c := start(t, cluster.Options{Lab: o})
	must(t, os.WriteFile(c.Node("node1").Disk("/root/node2.conf"), []byte(f.install(t, c.Lab)[1]), 0o644))
	text, err := c.Node("node1").Output(t.Context(), "paceline", "configure", "import", "node1="+keepalivedFile, "node2=/root/node2.conf")
	must(t, err)
	says(t, c, "node1", []string{"node", "standby", "node2"})
	must(t, c.Load(t.Context(), string(text)))
	awaitHolder(t, c.Lab, storyMax, "node1")
	says(t, c, "node1", []string{"node", "online", "node2"})
	return &pair{Lab: c.Lab}
}

// state describes where the addresses are, and the last calls of notify and of notify_STATE on each powered node.
func (p *pair) state(t *testing.T, f labFile) string {
	var parts []string
	for _, address := range f.addresses {
		parts = append(parts, address+" on "+holders(t, p.Lab, address))
	}
	for _, n := range p.Nodes() {
		log, err := os.ReadFile(n.Disk(notifyLog))
		if !n.On() || os.IsNotExist(err) {
			continue
		}
		must(t, err)
		for _, pattern := range []string{`(?m)^notify .*`, `(?m)^notify_.*`} {
			if calls := regexp.MustCompile(pattern).FindAllString(string(log), -1); len(calls) > 0 {
				parts = append(parts, n.Name+": "+calls[len(calls)-1])
			}
		}
	}
	return strings.Join(parts, ", ")
}

// failover returns the time from a fault of a node to the first reply of the other. The failure of a script counts from its first
// failed run, so that the phase of its timer does not decide the comparison.
func (p *pair) failover(t *testing.T, victim string, fault time.Time) time.Duration {
	if info, err := os.Stat(p.Node(victim).Disk(checkFailed)); err == nil {
		fault = info.ModTime()
	}
	for _, r := range p.ping.Report().Replies {
		if r.At.After(fault) && r.From != victim {
			return r.At.Sub(fault).Round(10 * time.Millisecond)
		}
	}
	t.Fatalf("the peer of %s never answered", victim)
	return 0
}

// keepalived and paceline go through the same faults with each suitable published file. After every step the addresses are on the same
// node and the notify scripts have reported the same states, and paceline fails over no slower.
func TestKeepalivedComparison(t *testing.T) {
	suitable := 0
	for _, file := range publishedFiles(t) {
		if f, ok := adaptToLab(t, file); ok {
			suitable++
			t.Run(file.File, func(t *testing.T) {
				t.Parallel()
				compareWithKeepalived(t, f)
			})
		}
	}
	if suitable < 5 {
		t.Errorf("%d files suit the scenario, want at least 5", suitable)
	}
}

func compareWithKeepalived(t *testing.T, f labFile) {
	o := storyLab(t, 2)
	theirs, ours := keepalivedPair(t, o, f), pacelinePair(t, o, f)
	theirs.startPinging(t)
	ours.startPinging(t)
	rise, fall := f.longest("rise", 1), f.longest("fall", 1)
	var victim string
	for _, step := range []struct {
		name  string
		fault bool    // hits the node that has the address; the next step repairs it
		runs  float64 // of the script
		act   func(p *pair, n *lab.Node) error
	}{
		{"start", false, 1, func(*pair, *lab.Node) error { return nil }},
		{"script fails", true, fall, func(_ *pair, n *lab.Node) error { return os.WriteFile(n.Disk(checkFails), nil, 0o644) }},
		{"script passes", false, rise, func(_ *pair, n *lab.Node) error {
			return errors.Join(os.Remove(n.Disk(checkFails)), os.Remove(n.Disk(checkFailed)))
		}},
		{"power cut", true, 0, func(_ *pair, n *lab.Node) error { return n.Kill() }},
		{"return", false, 1, func(p *pair, n *lab.Node) error {
			if err := n.Boot(t.Context()); err != nil || p.manual == "" {
				return err
			}
			return n.Start(t.Context(), p.manual)
		}},
		{"link down", true, 0, func(_ *pair, n *lab.Node) error { return n.LinkDown() }},
		{"link up", false, 0, func(_ *pair, n *lab.Node) error { return n.LinkUp() }},
	} {
		if step.fault || victim == "" {
			victim = holders(t, theirs.Lab, vip)
		}
		var began [2]time.Time
		for i, p := range []*pair{theirs, ours} {
			began[i] = time.Now()
			must(t, step.act(p, p.Node(victim)))
		}
		// keepalived has no signal for having settled, and that an address stays can only be observed over time.
		time.Sleep(f.window(step.runs))
		want := theirs.state(t, f)
		retry(t, storyMax, func() error {
			if got := ours.state(t, f); got != want {
				status, _ := ours.Node("node2").Exec(t.Context(), "paceline", "status") // only for the message
				return fmt.Errorf("%s:\nkeepalived: %s\npaceline:   %s\n%s", step.name, want, got, status)
			}
			return nil
		})
		t.Logf("%s: %s", step.name, want)
		if step.fault && holders(t, theirs.Lab, vip) != victim {
			limit, took := theirs.failover(t, victim, began[0]), ours.failover(t, victim, began[1])
			t.Logf("%s: failover with keepalived %v, with paceline %v", step.name, limit, took)
			if took > limit {
				t.Errorf("%s: paceline is slower", step.name)
			}
		}
	}
}
