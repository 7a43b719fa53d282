package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

const watchdogTimeout = 5 // seconds

var fencedNames = []string{"node1", "node2", "node3"}

// fencedConfiguration has the group of configuration, and the default fencing action, reboot.
const fencedConfiguration = `property stonith-enabled=true
rsc_defaults resource-stickiness=100 failure-backoff=0
primitive ip ocf:paceline:vip params ip=` + vip + ` cidr_netmask=24 op monitor interval=10s
primitive web ` + process + ` op monitor interval=10s
group shop ip web
`

// slowAgent takes 60 s to start or to stop, or until the file hold is removed.
const slowAgent = `#!/bin/sh
state=/run/$OCF_RESOURCE_INSTANCE
hold() { i=0; while [ -e /lab/shared/hold ] && [ $i -lt 120 ]; do sleep 0.5; i=$((i+1)); done; }
case $1 in
start) hold; touch "$state";;
stop) hold; rm -f "$state";;
monitor) test -e "$state" || exit 7;;
meta-data) echo '<resource-agent name="slow"><parameters/><actions><action name="start" timeout="90s"/><action name="stop" timeout="90s"/>
<action name="monitor" timeout="20s"/><action name="meta-data" timeout="5s"/></actions></resource-agent>';;
*) exit 3;;
esac
`

// slowResources takes the target roles of the two, and their node.
const slowResources = `primitive starting ocf:lab:slow meta target-role=%s op start timeout=90s op stop timeout=90s
primitive stopping ocf:lab:slow meta target-role=%s op start timeout=90s op stop timeout=90s
location starting-on starting inf: %[3]s
location stopping-on stopping inf: %[3]s
`

// fencedNodes are three nodes with paceline, each with a simulated BMC.
type fencedNodes struct {
	testbed
	*cluster.Cluster
	scenario
	bmcs *cluster.BMCs
	seen int // events of the switch, when the cluster was last found to be whole
}

func (b *bench) fenced(ctx context.Context, s scenario) (*fencedNodes, error) {
	if err := cluster.BMCsUsable(); err != nil {
		return nil, err
	}
	o := cluster.Options{Bin: b.bin, Profile: s.detection.profile, Lab: b.labOptions()}
	if s.fault == supplyLost {
		o.Watchdog = watchdogTimeout
	}
	if s.busy {
		o.Prepare = func(l *lab.Lab) error { return l.PutAgent("slow", slowAgent) }
	}
	started, err := cluster.Start(ctx, o)
	if err != nil {
		return nil, err
	}
	c := &fencedNodes{Cluster: started, scenario: s}
	if c.bmcs, err = c.SimulateBMCs(ctx, "ha", fencedNames...); err == nil {
		err = c.Load(ctx, s.configuration())
	}
	if err == nil {
		err = c.watch(ctx, c.Lab)
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

func (s scenario) configuration() string {
	text := fencedConfiguration
	if s.detection.timeout != "" {
		text += "property node-timeout=" + s.detection.timeout + "\n"
	}
	options := ""
	if s.agent == ipmilan {
		options = "lanplus=1 cipher=3" // the simulator does not answer ipmitool's request for its cipher suites
	}
	for _, n := range fencedNames {
		text += fmt.Sprintf("primitive fence-%s stonith:%s params ip=%s username=ha password=secret:file:%s %s pcmk_host_list=%[1]s op monitor interval=60s\n",
			n, s.agent, cluster.BMCAddress(n), cluster.BMCPasswordFile, options)
	}
	if s.fault == supplyLost {
		text += "property stonith-watchdog-timeout=-1\n"
	}
	return text
}

// settled waits until all nodes are online and protected, and the group runs.
func (c *fencedNodes) settled(ctx context.Context) (*api.Status, error) {
	ctx, cancel := step(ctx)
	defer cancel()
	return c.Await(ctx, "a whole and protected cluster", func(s *api.Status) bool {
		return cluster.Online(s, fencedNames...) && s.Quorum.Total == len(fencedNames) && cluster.Quiet(s) && s.Protected.Yes &&
			cluster.Together(s, "ip", "web") != "" && !slices.ContainsFunc(c.Nodes(), func(n *lab.Node) bool { return !n.On() })
	})
}

func (c *fencedNodes) prepare(ctx context.Context, coordinator bool) (string, error) {
	s, err := c.settled(ctx)
	if err != nil {
		return "", err
	}
	if c.cuts(c.seen) > 0 {
		c.disturbed = time.Now()
	}
	c.seen = len(c.Switch().Events())
	victim, others := cluster.Together(s, "ip", "web"), slices.DeleteFunc(slices.Clone(fencedNames), func(n string) bool { return n == s.Coordinator })
	if (victim == s.Coordinator) != coordinator {
		if victim = others[0]; coordinator {
			victim = s.Coordinator
		}
		if err := c.Place(ctx, "shop", victim); err != nil {
			return "", err
		}
		if _, err := c.Await(ctx, "the group on "+victim, func(s *api.Status) bool { return cluster.Quiet(s) && cluster.Together(s, "ip", "web") == victim }); err != nil {
			return "", err
		}
	}
	if c.busy {
		err = c.occupy(ctx, slices.DeleteFunc(others, func(n string) bool { return n == victim })[0])
	}
	return victim, err
}

func (c *fencedNodes) hold() string { return filepath.Join(c.Dir(), "shared", "hold") }

// occupy begins the slow start and the slow stop on a node that will survive.
func (c *fencedNodes) occupy(ctx context.Context, node string) error {
	load := func(starting, stopping string) error {
		_, err := c.RunInput(ctx, node, fmt.Sprintf(slowResources, starting, stopping, node), "configure", "load", "--yes", "update", "-")
		return err
	}
	if err := load("Stopped", "Started"); err != nil {
		return err
	}
	if _, err := c.Await(ctx, "the resource that is to stop", func(s *api.Status) bool {
		return cluster.Quiet(s) && cluster.Where(s, "stopping") == node && cluster.Where(s, "starting") == ""
	}); err != nil {
		return err
	}
	if err := os.WriteFile(c.hold(), nil, 0o644); err != nil {
		return err
	}
	if err := load("Started", "Stopped"); err != nil {
		return err
	}
	_, err := c.Await(ctx, "a start and a stop in flight", func(s *api.Status) bool {
		return !slices.ContainsFunc([]string{"starting", "stopping"}, func(id string) bool {
			r := cluster.Find(s.Resources, id)
			return r == nil || r.Pending == ""
		})
	})
	return err
}

func (c *fencedNodes) arm(ctx context.Context, victim string) error {
	switch c.fault {
	case crash:
		c.bmcs.KeepOn(victim)
	case supplyLost:
		return c.ConnectBMC(victim, false)
	}
	return nil
}

func (c *fencedNodes) terms(victim string, began, answered time.Time) ([]cluster.Term, error) {
	f, err := c.Failover(victim, began)
	f.Answered = answered
	return f.Terms(), err
}

// restore lets the slow operations end, and waits until the victim has power again: its BMC switches it on, if it has one.
func (c *fencedNodes) restore(ctx context.Context, victim string) error {
	if c.busy {
		if err := os.Remove(c.hold()); err != nil {
			return err
		}
	}
	if c.fault == supplyLost {
		if err := c.Node(victim).Boot(ctx); err != nil {
			return err
		}
		if err := c.ConnectBMC(victim, true); err != nil {
			return err
		}
	}
	if _, err := c.Switch().Await(ctx, c.seen, func(e lab.PowerEvent) bool { return e.Node == victim && e.What == "on" }); err != nil {
		return err
	}
	return c.AwaitSocket(ctx, victim)
}

func (c *fencedNodes) close() error {
	c.unwatch()
	_, err := c.Audit()
	return errors.Join(err, c.bmcs.Stop(), c.Down())
}
