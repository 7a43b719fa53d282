package operator

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/pacelined/install"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/prometheus"
)

// hasty are the shipped rules with their waiting times alone cut down to what a story can wait for: how long something has to last before people are
// told, how long the last figures of a lost coordinator stand, and for how long people are told of a fencing. What the rules watch is as shipped.
func hasty() string {
	text := regexp.MustCompile(`\bfor: \w+`).ReplaceAllString(install.Rules, "for: 2s")
	return strings.NewReplacer("[1m]", "[5s]", "time() - 3600", "time() - 20").Replace(text)
}

// breakage is damage to a cluster, and whom it wakes.
type breakage struct {
	what     string
	alerts   []string // that fire while it lasts
	do, mend func(ctx context.Context) error
}

// alarmed is a cluster with a balancer for the port of the figures, which every node serves.
const alarmed = `property stonith-enabled=true stonith-action=off
rsc_defaults resource-stickiness=100
primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3" op monitor interval=30s
primitive member ocf:paceline:member params balancer=front op monitor interval=10s
clone farm member
primitive front ocf:paceline:balancer params ip=` + vip + ` ports=7948 op monitor interval=10s
`

// Nobody takes what deaf is told. Of troubles one does not run and is left so, one is never done, and the balancer has no members.
const (
	deaf     = "alert people webhook to http://client:9/\n"
	troubles = `primitive broken ocf:paceline:process params command=/bin/false op monitor interval=10s on-fail=block
primitive late ocf:paceline:job params schedule="*:*:0/2" max-age=1s command=false
clone farm member meta target-role=Stopped
`
)

// breaker breaks a cluster and mends it. On a busy machine a coordinator may be lost at any time: what fails is done again until ctx ends.
type breaker struct {
	*cluster.Cluster
	newer string    // daemon, as node2 sees it
	full  *lab.Node // whose disk is full
}

func insist(ctx context.Context, do func() error) error {
	for {
		err := do()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w; the last error: %w", context.Cause(ctx), err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// load makes a text the whole configuration.
func (b *breaker) load(ctx context.Context, text string) error {
	return insist(ctx, func() error {
		_, err := b.RunInput(ctx, "node1", text, "configure", "load", "replace", "-", "--yes")
		return err
	})
}

// upgrade has node2 run another daemon, as a package does.
func (b *breaker) upgrade(ctx context.Context, program string) error {
	n := b.Node("node2")
	err := errors.Join(cluster.Install(n, program), n.Signal(ctx, lab.Daemon().Name, syscall.SIGHUP))
	if err == nil {
		_, err = n.AwaitExit(ctx, lab.Daemon().Name)
	}
	if err != nil {
		return err
	}
	return b.StartDaemon(ctx, n.Name)
}

// cut parts nodes that cannot be fenced meanwhile; heal ends that.
func (b *breaker) cut(dirs ...lab.Direction) error {
	for _, n := range b.Nodes() {
		b.Switch().SetRefuse(n.Name, "the outlet is locked")
	}
	return b.Cut(dirs...)
}

func (b *breaker) heal(ctx context.Context) error {
	if err := b.Heal(); err != nil {
		return err
	}
	_, err := b.Await(ctx, "all nodes to be back", func(s *api.Status) bool { return cluster.Online(s, "node1", "node2", "node3") && cluster.Quiet(s) })
	b.Switch().Mend()
	return err
}

// fill leaves no room on the disk of a node that does not coordinate, and returns when its daemon has noticed.
func (b *breaker) fill(ctx context.Context) error {
	s, err := b.Await(ctx, "a coordinator", cluster.Quiet)
	if err != nil {
		return err
	}
	if b.full = b.Node("node3"); s.Coordinator == b.full.Name {
		b.full = b.Node("node2")
	}
	const fill = "dd if=/dev/zero of=/var/lib/paceline/filler bs=1M; dd if=/dev/zero of=/var/lib/paceline/filler2 bs=512; df /var/lib/paceline"
	if _, err := b.full.Exec(ctx, "sh", "-c", fill); err != nil {
		return err
	}
	written := 0
	return insist(ctx, func() error {
		written++
		if err := commit(ctx, b.Cluster, fmt.Sprintf("full-%d=%s", written, strings.Repeat("x", 16_000))); err != nil {
			return err
		}
		if !strings.Contains(b.LogTail(b.full.Name, 300), "the disk failed") {
			return errors.New("there is room left")
		}
		return nil
	})
}

// breakages are what happens to the cluster, in turn. Each leaves it as it was.
func (b *breaker) breakages() []breakage {
	maintenance := func(ctx context.Context, word string) error {
		return insist(ctx, func() error { _, err := b.Run(ctx, "node1", "maintenance", word); return err })
	}
	return []breakage{
		{"services fail, nobody hears of it, and an upgrade is not finished",
			[]string{"PacelineOutage", "PacelineResourceFailed", "PacelineResourceBlocked", "PacelineProblem", "PacelineBalancerEmpty", "PacelineAlertsUndelivered", "PacelineLinkDown", "PacelineVersionsDiffer"},
			func(ctx context.Context) error {
				return errors.Join(b.upgrade(ctx, b.newer), b.load(ctx, alarmed+deaf), b.load(ctx, strings.Replace(alarmed, "clone farm member\n", "", 1)+deaf+troubles),
					b.Cut(lab.Between([]string{"node1@1"}, []string{"node2@1"})...))
			},
			func(ctx context.Context) error {
				return errors.Join(b.heal(ctx), b.load(ctx, alarmed), b.upgrade(ctx, newest))
			}},
		{"a node is cut off, and cannot be fenced",
			[]string{"PacelineNodeLost", "PacelineNodeAlone", "PacelineRecoveryBlocked", "PacelineNotProtected", "PacelineQuorumAtRisk"},
			func(context.Context) error {
				return b.cut(lab.Between([]string{"node1", "node2"}, []string{"node3"})...)
			},
			b.heal},
		{"a node is fenced",
			[]string{"PacelineNodeFenced"},
			func(ctx context.Context) error {
				return insist(ctx, func() error { _, err := b.Run(ctx, "node1", "node", "fence", "node3", "--yes"); return err })
			},
			func(ctx context.Context) error { return errors.Join(b.Node("node3").Boot(ctx), b.heal(ctx)) }},
		{"every node is alone",
			[]string{"PacelineNoCoordinator"},
			func(context.Context) error {
				return b.cut(append(lab.Between([]string{"node1"}, []string{"node2", "node3"}), lab.Between([]string{"node2"}, []string{"node3"})...)...)
			},
			b.heal},
		{"the cluster is left in maintenance, and a disk is full",
			[]string{"PacelineMaintenanceForgotten", "PacelineStoreBroken"},
			func(ctx context.Context) error { return errors.Join(b.cut(), maintenance(ctx, "on"), b.fill(ctx)) },
			func(ctx context.Context) error {
				_, err := b.full.Exec(ctx, "rm", "/var/lib/paceline/filler", "/var/lib/paceline/filler2")
				return errors.Join(err, maintenance(ctx, "off"), b.heal(ctx))
			}},
		{"Prometheus reaches no node",
			[]string{"PacelineUnheard"},
			func(context.Context) error { return b.Isolate("client") },
			func(context.Context) error { return b.Heal() }},
	}
}

const newest = "/lab/bin/pacelined"

// buildNewer builds the daemon as a later version onto the disk of a node, and returns where the node has it.
func buildNewer(t *testing.T, n *lab.Node) string {
	t.Helper()
	const program = "/etc/paceline-newer/pacelined"
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags", "-s -w -X main.version=99.0", "-o", n.Disk(program), "paceline/agent/pacelined")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build a newer daemon: %v\n%s", err, out)
	}
	return program
}

// Each alert rule that is shipped fires when what it watches breaks, in a cluster of real daemons under a real Prometheus; no other does, and all are silent
// again when the damage is mended.
func TestAlertsFire(t *testing.T) {
	if err := prometheus.Missing(); err != nil {
		t.Skip(err)
	}
	o := storyLab(t, 3)
	o.Links, o.Disk = 2, "24m"
	c := start(t, cluster.Options{Lab: o, Args: []string{"--metrics", fmt.Sprintf(":%d", prometheus.Port)}, Daemon: cluster.DaemonLink, Prepare: func(l *lab.Lab) error {
		var errs []error
		for _, n := range l.Nodes() {
			errs = append(errs, cluster.Install(n, newest))
		}
		return errors.Join(errs...)
	}})
	b := &breaker{Cluster: c, newer: buildNewer(t, c.Node("node2"))}
	must(t, b.load(t.Context(), alarmed))
	await(t, c, "all to run", func(s *api.Status) bool { return cluster.Quiet(s) && s.Counts.Active == 5 && s.Quorum.Total == 3 })
	p, err := prometheus.Start(t.Context(), c.Lab, hasty(), time.Second)
	must(t, err)
	// This cluster has no database. These rules are tested with promtool only (metrics_test.go).
	broken := []string{"PacelineWritesWait", "PacelineSingleCopy", "PacelineReplicaLag", "PacelineReplicaStopped", "PacelineArchiveIncomplete"}
	for _, x := range b.breakages() {
		broken = append(broken, x.alerts...)
	}
	for _, m := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(install.Rules, -1) {
		if !slices.Contains(broken, m[1]) {
			t.Errorf("nothing breaks what %s watches", m[1])
		}
	}
	for _, x := range b.breakages() {
		fire(t, p, 0, x)
		began := time.Now()
		within(t, x.do)
		for _, a := range fire(t, p, len(x.alerts), x) {
			t.Logf("%s\n%s\n%s", a.Labels["alertname"], a.Annotations.Summary, a.Annotations.Description)
		}
		fired := time.Now()
		within(t, x.mend)
		fire(t, p, 0, x)
		t.Logf("%s: told after %v, over after %v", x.what, fired.Sub(began).Round(time.Second), time.Since(fired).Round(time.Second))
	}
}

// alertsMax bounds each damage, its mending, and the wait for alerts of it.
const alertsMax = time.Minute

func within(t *testing.T, do func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), alertsMax)
	defer cancel()
	must(t, do(ctx))
}

// fire waits until so many of the alerts of a breakage fire at once, all or none, and returns them.
func fire(t *testing.T, p *prometheus.Server, want int, b breakage) []prometheus.Alert {
	t.Helper()
	var all []prometheus.Alert
	for until := time.Now().Add(alertsMax); time.Now().Before(until); time.Sleep(200 * time.Millisecond) { // Prometheus tells an Alertmanager alone when alerts change
		var err error
		all, err = p.Alerts(t.Context())
		must(t, err)
		names := map[string]bool{}
		firing := slices.DeleteFunc(slices.Clone(all), func(a prometheus.Alert) bool {
			name := a.Labels["alertname"]
			return a.State != prometheus.Firing || !slices.Contains(b.alerts, name)
		})
		for _, a := range firing {
			names[a.Labels["alertname"]] = true
		}
		if len(names) == want {
			return firing
		}
	}
	t.Fatalf("%s: %d of these alerts are to fire: %s\nthere are %+v", b.what, want, strings.Join(b.alerts, ", "), all)
	return nil
}
