package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/resources/host/clock"
)

const (
	// recoverySlack is one probe interval of gossip: the median of a few recoveries varies by that much with the moments of the power cuts.
	recoverySlack = 150 * time.Millisecond
	// crowdMax bounds the measurement of one cluster.
	crowdMax = 20 * time.Minute
	// quietFor lets the daemons return their garbage, and gossip calm down.
	quietFor = 5 * time.Second
)

var (
	nodeCount = flag.Int("nodes", 100, "nodes, failover: the number of nodes")
	services  = flag.Int("services", 1000, "processes, nodes, failover: the number of resources")
	crowdRuns = flag.Int("runs", 3, "nodes: how many clusters are started with each build; the median counts")
	powerCuts = flag.Int("cuts", 7, "failover: how often a worker and the coordinator lose power; the median counts")
)

// both returns the builds to measure; earlier may be nil.
func both(current build, earlier *build) []build {
	if earlier == nil {
		return []build{current}
	}
	return []build{current, *earlier}
}

var labs int // how many were named

func labOf(size int) lab.Options {
	labs++
	return lab.Options{Name: fmt.Sprintf("g%d-%d", os.Getpid()%1_000_000, labs), Nodes: size, Keep: os.Getenv("PACELINE_KEEP") != ""}
}

// crowd is a new cluster in which all services run, with the profile lan and their output collected.
type crowd struct {
	cluster.Crowd
	running   time.Duration // from the commit until everything runs
	elections int           // while the coordinator had power
}

// withCrowd starts a crowd, lets it calm down, and calls measure.
func withCrowd(ctx context.Context, b build, size int, measure func(context.Context, *crowd) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, crowdMax)
	defer cancel()
	booted, err := cluster.Boot(ctx, cluster.Options{Bin: b.bin, Lab: labOf(size)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, booted.Down()) }()
	c := &crowd{}
	c.Crowd = cluster.Crowd{Cluster: booted, Members: size, Services: *services, Elections: &c.elections}
	if err := c.Form(ctx); err != nil {
		return err
	}
	begin := time.Now()
	if err := c.Fill(ctx); err != nil {
		return err
	}
	c.running = time.Since(begin)
	clock.Sleep(ctx, quietFor)
	if err := c.Settle(ctx); err != nil { // it notices a late election
		return err
	}
	return measure(ctx, c)
}

// nodes starts a large cluster with each build in turn. The current one must need no election, and must have everything running no later.
func nodes(ctx context.Context, current build, earlier *build) error {
	fmt.Printf("%d nodes with %d processes. Memory is that of the coordinator's node.\n\n", *nodeCount, *services)
	fmt.Println("| Build | All running, s | Unnecessary elections | MiB at rest |\n| --- | ---: | ---: | ---: |")
	defer fmt.Println()
	var errs []error
	running := map[build][]time.Duration{}
	for range *crowdRuns {
		for _, b := range both(current, earlier) {
			err := withCrowd(ctx, b, *nodeCount, func(_ context.Context, c *crowd) error {
				running[b] = append(running[b], c.running)
				used, err := memoryOf(c.Node(c.Coordinator()))
				fmt.Printf("| %s | %.1f | %d | %d |\n", b.name, c.running.Seconds(), c.elections, used.total>>10)
				if b == current && c.elections > 0 {
					err = errors.Join(err, fmt.Errorf("%d unnecessary elections", c.elections))
				}
				return err
			})
			if err != nil && b == current {
				errs = append(errs, err)
			} else if err != nil {
				fmt.Printf("| %s | failed: %q | | |\n", b.name, err)
			}
		}
	}
	switch now := median(running[current]); {
	case earlier == nil:
	case len(running[*earlier]) == 0:
		errs = append(errs, fmt.Errorf("no run of %s succeeded, so the times cannot be compared", earlier.name))
	case now > median(running[*earlier]):
		errs = append(errs, fmt.Errorf("everything runs %v later than with %s", (now-median(running[*earlier])).Round(time.Millisecond), earlier.name))
	}
	return errors.Join(errs...)
}

// failover cuts the power of a worker and of the coordinator of a large cluster. The current build must recover no later.
func failover(ctx context.Context, current build, earlier *build) error {
	fmt.Printf("%d nodes with %d processes. Recovery from a power cut, median of %d.\n\n", *nodeCount, *services, *powerCuts)
	fmt.Println("| Build | Worker, ms | Coordinator, ms | Unnecessary elections |\n| --- | ---: | ---: | ---: |")
	defer fmt.Println()
	var took []map[string]time.Duration
	for _, b := range both(current, earlier) {
		err := withCrowd(ctx, b, *nodeCount, func(ctx context.Context, c *crowd) error {
			worker, err := recovery(ctx, &c.Crowd, c.Worker, *powerCuts)
			if err != nil {
				return err
			}
			coordinator, err := recovery(ctx, &c.Crowd, c.Coordinator, *powerCuts)
			fmt.Printf("| %s | %d | %d | %d |\n", b.name, worker.Milliseconds(), coordinator.Milliseconds(), c.elections)
			took = append(took, map[string]time.Duration{"a worker": worker, "the coordinator": coordinator})
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", b.name, err)
		}
	}
	var errs []error
	for victim, before := range took[len(took)-1] {
		if later := took[0][victim] - before; later > recoverySlack {
			errs = append(errs, fmt.Errorf("the power cut of %s is recovered %v later", victim, later.Round(time.Millisecond)))
		}
	}
	return errors.Join(errs...)
}

// recovery cuts the power of a node several times, and returns the median time until its resources run elsewhere.
func recovery(ctx context.Context, c *cluster.Crowd, pick func() string, cuts int) (time.Duration, error) {
	var took []time.Duration
	for range cuts {
		clock.Sleep(ctx, quietFor/2)
		victim := pick()
		d, err := c.Lose(ctx, victim)
		if err != nil {
			return 0, fmt.Errorf("power cut of %s: %w", victim, err)
		}
		took = append(took, d)
	}
	return median(took), nil
}

// median returns 0 for no times.
func median(times []time.Duration) time.Duration {
	if len(times) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(times))[len(times)/2]
}
