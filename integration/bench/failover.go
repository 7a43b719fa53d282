package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

const vip = "10.77.0.200"

// configuration is what is measured: an address first, then a process. %s names the service.
const configuration = `property stonith-enabled=true stonith-action=off
rsc_defaults resource-stickiness=100 failure-backoff=0
primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3" op monitor interval=30s
primitive ip ocf:paceline:vip params ip=` + vip + ` cidr_netmask=24 op monitor interval=10s
primitive web %s op monitor interval=10s
group shop ip web
`

const process = "ocf:paceline:process params command=sleep args=1000000"

func isOpen(s *api.Status) bool {
	return cluster.Together(s, "ip", "web") != "" && cluster.Where(s, "power") != "" && cluster.Quiet(s)
}

// cutKind is what a row of the table measures.
type cutKind struct {
	nodes       int
	profile     string
	coordinator bool // the active node also coordinates
	blind       bool // the device does not see that the power is gone
}

func (k cutKind) String() string {
	word := "no"
	switch {
	case k.blind:
		word = "yes; device reports *on*"
	case k.coordinator:
		word = "yes"
	}
	return fmt.Sprintf("%d | %s | %s", k.nodes, k.profile, word)
}

// failover measures power cuts of the active node, for clusters of two and three and two profiles.
func (b *bench) failover(ctx context.Context) error {
	b.text("failover")
	var errs []error
	for _, nodes := range []int{3, 2} {
		for _, profile := range []string{"lan", "fast"} {
			kinds := []cutKind{{nodes, profile, false, false}, {nodes, profile, true, false}}
			if nodes == 2 {
				kinds = append(kinds, cutKind{nodes, profile, true, true})
			}
			for _, k := range kinds {
				if err := b.failoverRow(ctx, k); err != nil {
					errs = append(errs, fmt.Errorf("%v: %w", k, err))
				}
			}
		}
	}
	b.text("failover terms")
	return errors.Join(errs...)
}

// failoverRow measures one kind of cut. That of another build follows at once, while the machine is as fast as it was, and is no part of the document.
func (b *bench) failoverRow(ctx context.Context, k cutKind) error {
	cells, err := b.failoverOf(ctx, k)
	if err != nil {
		return err
	}
	b.printf("| %v | %s |\n", k, cells)
	if b.beside == "" || k.nodes == 2 {
		return nil
	}
	other := *b
	other.bin = b.beside
	if cells, err = other.failoverOf(ctx, k); err == nil {
		fmt.Printf("| %v | %s | %s\n", k, cells, b.beside)
	}
	return err
}

// failoverOf returns the figures of a row.
func (b *bench) failoverOf(ctx context.Context, k cutKind) (cells string, err error) {
	c, err := b.cluster(ctx, k.nodes, k.profile, false, nil)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, c.Down()) }()
	c.Switch().SetBlind("", k.blind)
	if err := c.Load(ctx, fmt.Sprintf(configuration, process)); err != nil {
		return "", err
	}
	// A node remembers whom it shared a quorum with from a second on (takeover of two); clusters are older than that.
	select {
	case <-time.After(2 * time.Second):
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
	ping, err := c.Client().Ping(ctx, netip.MustParseAddr(vip), 10*time.Millisecond)
	if err != nil {
		return "", err
	}
	defer ping.Stop()
	var total sample
	terms := map[string]sample{}
	for i := range b.runs {
		f, err := cutOnce(ctx, c, ping, k.coordinator, cycle*time.Duration(i)/time.Duration(b.runs))
		if err != nil {
			return "", fmt.Errorf("cut %d: %w", i+1, err)
		}
		total = append(total, f.Total())
		for _, t := range f.Terms() {
			terms[t.Name] = append(terms[t.Name], t.Took)
		}
	}
	cells = total.row()
	for _, name := range []string{"detect", "elect", "fence", "plan", "start"} {
		cells += " | " + ms(terms[name].at(0.5))
	}
	_, err = c.Audit()
	return cells, err
}

// calmTime is how long a cluster is left alone before a cut: a member that just missed another takes its own slowness into
// account and probes more slowly, up to four times, until some probes have been answered. Machines die further apart.
const calmTime = 2500 * time.Millisecond

func calm(ctx context.Context) error { return pause(ctx, calmTime) }

// cycle is a whole number of the probe intervals of lan and fast. Cuts are spread evenly over it: what precedes a cut happens on the nodes' beat,
// and all would fall on the same lucky or unlucky moment.
const cycle = 300 * time.Millisecond

// cutOnce cuts the active node's power once, so far into a cycle, and brings the cluster back to where it was.
func cutOnce(ctx context.Context, c *cluster.Cluster, ping *lab.Pinger, coordinator bool, phase time.Duration) (cluster.Failover, error) {
	ctx, cancel := step(ctx)
	defer cancel()
	var f cluster.Failover
	s, err := c.Await(ctx, "the group to run", isOpen)
	if err != nil {
		return f, err
	}
	victim := cluster.Together(s, "ip", "web")
	if (victim == s.Coordinator) != coordinator {
		if victim, err = replace(ctx, c, s, coordinator); err != nil {
			return f, err
		}
	}
	if err := calm(ctx); err != nil {
		return f, err
	}
	if s, err = c.Await(ctx, "the group to run", isOpen); err != nil {
		return f, err
	}
	if (victim == s.Coordinator) != coordinator {
		return f, fmt.Errorf("%s was elected without a fault, so the cut would measure another case", s.Coordinator)
	}
	time.Sleep((cycle + phase - time.Duration(time.Now().UnixNano())%cycle) % cycle)
	events := len(c.Switch().Events())
	if err := c.Node(victim).Kill(); err != nil {
		return f, err
	}
	cut, err := c.Switch().Await(ctx, events, func(e lab.PowerEvent) bool { return e.Node == victim && e.What == "cut" })
	if err != nil {
		return f, err
	}
	reply, err := ping.Await(ctx, cut.Time, func(r lab.Reply) bool { return r.From != "" && r.From != victim })
	if err != nil {
		return f, err
	}
	if _, err := c.Await(ctx, "the group to run again", func(s *api.Status) bool {
		w := cluster.Together(s, "ip", "web")
		return w != "" && w != victim && cluster.Quiet(s)
	}); err != nil {
		return f, err
	}
	if f, err = c.Failover(victim, cut.Time); err != nil {
		return f, err
	}
	f.Answered = reply.At
	if err := c.Node(victim).Boot(ctx); err != nil {
		return f, err
	}
	_, err = c.Await(ctx, "the node to be back", func(s *api.Status) bool {
		for _, n := range c.Nodes() {
			if !cluster.Online(s, n.Name) {
				return false
			}
		}
		return s.Quorum.Total == len(c.Nodes()) && isOpen(s)
	})
	return f, err
}

// replace moves the group to the node that coordinates, or away from it, and returns where it runs.
func replace(ctx context.Context, c *cluster.Cluster, s *api.Status, coordinator bool) (string, error) {
	to := s.Coordinator
	if !coordinator {
		for _, n := range c.Nodes() {
			if n.Name != s.Coordinator {
				to = n.Name
			}
		}
	}
	if err := c.Place(ctx, "shop", to); err != nil {
		return "", err
	}
	_, err := c.Await(ctx, "the group to run on "+to, func(s *api.Status) bool { return isOpen(s) && cluster.Where(s, "ip") == to })
	return to, err
}
