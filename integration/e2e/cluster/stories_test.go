package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib/facts"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// The power of the node that runs everything is cut, again and again: every time it is fenced first, the resources come
// back on another node, the address answers, a change committed while it was dark is there afterwards, and the node comes back. The suite cuts
// says how often (make cuts).
func TestPowerCuts(t *testing.T) {
	rounds := suite.Count(t, "cuts", 3)
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	must(t, c.Load(t.Context(), shop))
	await(t, c, "the shop to open", open)
	ping, err := c.Client().Ping(t.Context(), netip.MustParseAddr(vip), 10*time.Millisecond)
	must(t, err)
	defer ping.Stop()
	for round := range rounds {
		if err := powerCut(t, c, ping, round); err != nil {
			t.Fatalf("power cut %d of %d: %v", round+1, rounds, err)
		}
	}
	a := audit(t, c)
	for _, rule := range []string{"S1 single activity", "S3 fencing before recovery", "S6 rightful fencing", "S9 one commander per term", "S20 one operation at a time"} {
		if a.Judged[rule] == 0 {
			t.Errorf("%s was never put to the test", rule)
		}
	}
	t.Logf("%d power cuts, %d facts, %d starts", rounds, a.Facts, a.Starts)
}

func powerCut(t *testing.T, c *cluster.Cluster, ping *lab.Pinger, round int) error {
	ctx, cancel := context.WithTimeout(t.Context(), storyMax)
	defer cancel()
	s, err := c.Await(ctx, "the shop to be open", open)
	if err != nil {
		return err
	}
	victim := cluster.Together(s, "ip", "web")
	if round%2 == 1 && victim != s.Coordinator {
		// Every other time the node that coordinates is the one to die.
		victim = s.Coordinator
		if err := c.Place(ctx, "shop", victim); err != nil {
			return err
		}
		if s, err = c.Await(ctx, "the shop to be on "+victim, func(s *api.Status) bool { return open(s) && cluster.Where(s, "ip") == victim }); err != nil {
			return err
		}
	}
	if err := commit(ctx, c, fmt.Sprintf("before-%d", round)); err != nil {
		return err
	}
	cut := time.Now()
	if err := c.Node(victim).Kill(); err != nil {
		return err
	}
	reply, err := ping.Await(ctx, cut, func(r lab.Reply) bool { return r.From != victim })
	if err != nil {
		return err
	}
	if _, err := c.Await(ctx, "the shop to open again", func(s *api.Status) bool {
		w := cluster.Together(s, "ip", "web")
		return w != "" && w != victim && cluster.Quiet(s)
	}); err != nil {
		return err
	}
	if err := commit(ctx, c, fmt.Sprintf("dark-%d", round)); err != nil {
		return err
	}
	f, err := c.Failover(victim, cut)
	if err != nil {
		return err
	}
	f.Answered = reply.At
	if f.FenceEnded.IsZero() || f.StartBegan.IsZero() || f.StartBegan.Before(f.FenceEnded) {
		return fmt.Errorf("%s was not fenced first: %+v", victim, f)
	}
	t.Logf("%s (coordinator %s): address answers after %v: %s", victim, s.Coordinator, f.Total().Round(time.Millisecond), f)
	if err := c.Node(victim).Boot(ctx); err != nil {
		return err
	}
	if _, err := c.Await(ctx, victim+" to be back", func(s *api.Status) bool {
		return cluster.Online(s, "node1", "node2", "node3") && cluster.Quiet(s)
	}); err != nil {
		return err
	}
	return committed(ctx, c, victim, fmt.Sprintf("before-%d", round), fmt.Sprintf("dark-%d", round))
}

// The node that coordinates and runs everything is cut off from the others, but not from power: it is fenced before its
// resources start elsewhere, and nothing is active twice.
func TestPartition(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	must(t, c.Load(t.Context(), shop))
	s := await(t, c, "the shop to open", open)
	node := s.Coordinator
	must(t, c.Place(t.Context(), "shop", node))
	await(t, c, "the shop to be where the coordinator is", func(s *api.Status) bool { return open(s) && cluster.Where(s, "ip") == node })
	begin := len(c.Switch().Events())
	if err := c.Isolate(node); err != nil {
		t.Skip(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), storyMax)
	defer cancel()
	off, err := c.Switch().Await(ctx, begin, func(e lab.PowerEvent) bool { return e.Node == node && e.What == "off" })
	must(t, err)
	if off.By == node || off.By == "operator" {
		t.Errorf("%s was turned off by %s", node, off.By)
	}
	await(t, c, "the shop to open elsewhere", func(s *api.Status) bool {
		w := cluster.Together(s, "ip", "web")
		return w != "" && w != node && cluster.Quiet(s)
	})
	must(t, c.Heal())
	must(t, c.Node(node).Boot(t.Context()))
	await(t, c, "the node to be back", func(s *api.Status) bool { return cluster.Online(s, "node1", "node2", "node3") })
	audit(t, c)
}

// A machine that stands still for longer than anybody waits, and goes on, is fenced meanwhile: nothing is active twice.
func TestPause(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	must(t, c.Load(t.Context(), shop))
	s := await(t, c, "the shop to open", open)
	node := cluster.Together(s, "ip", "web")
	must(t, c.Node(node).Pause())
	await(t, c, "the shop to open elsewhere", func(s *api.Status) bool {
		w := cluster.Together(s, "ip", "web")
		return w != "" && w != node && cluster.Quiet(s)
	})
	if c.Node(node).On() {
		t.Errorf("%s was paused, not fenced, and its resources run elsewhere", node)
	}
	audit(t, c)
}

// Under the unit that is shipped: a reload of the daemon touches nothing, and a stop of it moves its resources away first.
// Nobody is fenced for either.
func TestUnit(t *testing.T) {
	o := storyLab(t, 3)
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	o.Systemd = true
	o.Units = map[string]string{"web.service": "[Service]\nType=exec\nExecStart=sleep 1000000\n"}
	c := start(t, cluster.Options{Lab: o})
	must(t, c.Load(t.Context(), strings.Replace(shop, "ocf:paceline:process params command=sleep args=1000000", "systemd:web", 1)))
	s := await(t, c, "the shop to open", open)
	node := cluster.Together(s, "ip", "web")
	before := incarnation(s, node)
	starts := audit(t, c).Starts
	ping, err := c.Client().Ping(t.Context(), netip.MustParseAddr(vip), 10*time.Millisecond)
	must(t, err)
	defer ping.Stop()
	file := c.Node(node).Disk("/etc/paceline/paceline.json")
	valid, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, []byte("{,"), 0o644))
	if _, err := c.Node(node).Exec(t.Context(), "systemctl", "reload", "pacelined.service"); err == nil {
		t.Error("systemctl reload succeeds with an invalid paceline.json")
	}
	must(t, os.WriteFile(file, valid, 0o644))
	if _, err := c.Node(node).Exec(t.Context(), "systemctl", "reload", "pacelined.service"); err != nil {
		t.Fatal(err)
	}
	await(t, c, "the new daemon to be online", func(s *api.Status) bool {
		return cluster.Online(s, "node1", "node2", "node3") && open(s) && incarnation(s, node) != before
	})
	if after := audit(t, c).Starts; after != starts {
		t.Errorf("a reload touched resources: %d starts before, %d after", starts, after)
	}
	if out := ping.Report().LongestLoss(); out > 200*time.Millisecond {
		t.Errorf("a reload silenced the address for %v", out)
	}
	if _, err := c.Node(node).Exec(t.Context(), "systemctl", "stop", "pacelined.service"); err != nil {
		t.Fatal(err)
	}
	await(t, c, "the shop to open elsewhere", func(s *api.Status) bool {
		w := cluster.Together(s, "ip", "web")
		return w != "" && w != node && cluster.Quiet(s)
	})
	notFenced(t, c)
	audit(t, c)
}

// Where the switch refuses, recovery waits and status says so in words; a person's confirmation lets it go on.
func TestFencingBlocked(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	must(t, c.Load(t.Context(), shop))
	s := await(t, c, "the shop to open", open)
	node := cluster.Together(s, "ip", "web")
	c.Switch().SetRefuse("", "the outlet is locked")
	must(t, c.Node(node).Kill())
	s = await(t, c, "the refusal to be told", func(s *api.Status) bool {
		return strings.Contains(fencingWords(s), "the outlet is locked")
	})
	if w := cluster.Where(s, "ip"); w != "" && w != node {
		t.Errorf("the address runs on %s although %s is not fenced", w, node)
	}
	other := "node1"
	if node == other {
		other = "node2"
	}
	if _, err := c.Run(t.Context(), other, "node", "fence", "--confirmed", "--yes", node); err != nil {
		t.Fatal(err)
	}
	await(t, c, "the shop to open after the confirmation", func(s *api.Status) bool {
		w := cluster.Together(s, "ip", "web")
		return w != "" && w != node
	})
	audit(t, c)
}

// A switch that lies is beyond what software can prevent: the resources run twice until the node that was not turned off
// stops them by itself (safety rule 6). The audit sees it, so it can go red; and once the node is heard again people are told
// (safety rule 9).
func TestLyingSwitch(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	must(t, c.Load(t.Context(), shop))
	s := await(t, c, "the shop to open", open)
	node := cluster.Together(s, "ip", "web")
	c.Switch().SetLie(node, true)
	if err := c.Isolate(node); err != nil {
		t.Skip(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), storyMax)
	defer cancel()
	other := "node1"
	if node == other {
		other = "node2"
	}
	_, err := c.AwaitOn(ctx, other, "the shop to open elsewhere", func(s *api.Status) bool {
		w := cluster.Together(s, "ip", "web")
		return w != "" && w != node
	})
	must(t, err)
	if _, err := c.Audit(); err == nil || !strings.Contains(err.Error(), "S1 single activity") {
		t.Errorf("the audit does not see what is active twice: %v", err)
	}
	must(t, c.Heal())
	_, err = c.AwaitOn(ctx, other, "people to be told", func(s *api.Status) bool {
		return strings.Contains(fencingWords(s), node) && (strings.Contains(fencingWords(s), "reachable") || strings.Contains(fencingWords(s), "still"))
	})
	must(t, err)
}

// Two nodes: either loses its power, the other fences it and goes on alone, and takes it back (safety rule 5).
func TestTwoNodes(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 2)})
	must(t, c.Load(t.Context(), strings.ReplaceAll(shop, " node3", "")))
	for range 2 {
		s := await(t, c, "the shop to open", open)
		node := cluster.Together(s, "ip", "web")
		must(t, c.Node(node).Kill())
		await(t, c, "the shop to open on the other", func(s *api.Status) bool {
			w := cluster.Together(s, "ip", "web")
			return w != "" && w != node && cluster.Quiet(s)
		})
		must(t, c.Node(node).Boot(t.Context()))
		await(t, c, "the node to be back", func(s *api.Status) bool {
			return cluster.Online(s, "node1", "node2") && s.Quorum.Total == 2 && cluster.Quiet(s)
		})
	}
	audit(t, c)
}

// The coordinator of two loses its power. A device that sees this ends the survivor's wait for the other side; one that does not, fences after it.
func TestCoordinatorOfTwoLosesItsPower(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 2)})
	c.Switch().SetDelay("", 400*time.Millisecond) // the wait grows with the device's time, and outlasts a question on a busy machine
	must(t, c.Load(t.Context(), strings.ReplaceAll(shop, " node3", "")))
	for _, blind := range []bool{false, true} {
		c.Switch().SetBlind("", blind)
		victim := await(t, c, "a pair", func(s *api.Status) bool {
			return cluster.Online(s, "node1", "node2") && s.Quorum.Total == 2 && open(s)
		}).Coordinator
		survivor := map[string]string{"node1": "node2", "node2": "node1"}[victim]
		if !blind {
			awaitTrust(t, c, survivor, victim)
		}
		must(t, commit(t.Context(), c, "trusted-"+victim)) // the survivor now knows that the trust is committed
		before, err := os.ReadFile(c.Node(survivor).Log("pacelined"))
		must(t, err)
		must(t, c.Node(victim).Kill())
		await(t, c, "the shop to open on the other", func(s *api.Status) bool {
			return s.Coordinator == survivor && cluster.Together(s, "ip", "web") == survivor && cluster.Quiet(s)
		})
		log, err := os.ReadFile(c.Node(survivor).Log("pacelined"))
		must(t, err)
		if said := string(log[len(before):]); strings.Contains(said, "fencing it without delay") == blind {
			t.Errorf("the device is blind: %v; the survivor says:\n%s", blind, said)
		}
		must(t, c.Node(victim).Boot(t.Context()))
	}
	await(t, c, "the node to be back", func(s *api.Status) bool { return cluster.Online(s, "node1", "node2") && cluster.Quiet(s) })
	audit(t, c)
}

var errSilent = errors.New("the command said nothing")

// fails runs the command line, which is to fail within a time and to say words.
func fails(t *testing.T, c *cluster.Cluster, node, input string, within time.Duration, args []string, words ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), storyMax)
	defer cancel()
	begin := time.Now()
	out, err := c.RunInput(ctx, node, input, args...)
	took := time.Since(begin)
	if err == nil {
		t.Errorf("paceline %v was taken:\n%s", args, out)
		return
	}
	if out == "" {
		t.Errorf("paceline %v: %v", args, errSilent)
	}
	if took > within {
		t.Errorf("paceline %v took %v to fail: %s", args, took, out)
	}
	for _, w := range words {
		if !strings.Contains(out, w) {
			t.Errorf("paceline %v does not say %q:\n%s", args, w, out)
		}
	}
}

// awaitTrust returns when the fence device has reported a node on. Only then does its "off" end a wait.
func awaitTrust(t *testing.T, c *cluster.Cluster, observer, victim string) {
	t.Helper()
	client, err := c.API(observer)
	must(t, err)
	await(t, c, "the device to be trusted", func(*api.Status) bool {
		state, err := client.CIB(t.Context())
		return err == nil && facts.Trusted.Has(state.CIB.NodeState(victim))
	})
}
