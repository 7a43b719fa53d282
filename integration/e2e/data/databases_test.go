package data

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
)

// server is a replicated database as an agent of Debian runs it: three nodes, a promotable clone "dbs", and an address "ip" that
// follows the primary.
type server struct {
	provider, agent, pkg string
	program              string // path of a program without which there is no such server
	config               string // in the crm language, without fencing
	primaries            int    // how many are promoted when all is well
	rejoins              bool   // the agent takes an old primary back as a replica by itself after a power cut
	rated                int    // instances, the primary among them, that its agent rates fit for the promoted role at rest; 0 if any may have it at any time
	readmit              string // for the shell: what a person does by hand before an old primary may start as a replica after a planned move
	prepare              func(ctx context.Context, c *cluster.Cluster) error
	write                func(n int) string // for the shell: ends with 0 when the number is in the database for good
	read                 string             // for the shell: prints all numbers
	logs                 string             // pattern of the database's log files on a node
}

// databaseOps are the time-outs that databases need on a busy machine.
const databaseOps = `    op start timeout=120s interval=0 op stop timeout=120s interval=0 op promote timeout=120s interval=0 op demote timeout=120s interval=0 \
    op notify timeout=90s interval=0 \
`

// databaseFencing leaves a node dark after its fencing: machines of the lab boot in less time than a promotion takes.
const databaseFencing = `property stonith-enabled=true stonith-action=off
rsc_defaults resource-stickiness=100
primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3" op monitor interval=30s
`

// Databases by the agents that people have for them: through a planned restart, a standby and a power cut of the primary there is one
// primary afterwards, and every write that was acknowledged.
func TestDatabasesOfDebian(t *testing.T) {
	t.Parallel()
	for name, s := range map[string]server{"PostgreSQL by pgsql": postgres(), "PostgreSQL by PAF": postgresPAF(), "MariaDB": mariadb(), "Galera": galera(), "Redis": redis()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // most of the time agents sleep
			s.survives(t)
		})
	}
}

// databaseWait bounds each step: agents wait for their databases in steps of seconds.
const databaseWait = 3 * time.Minute

func (s server) survives(t *testing.T) {
	needAgent(t, s.provider, s.agent, s.pkg)
	if _, err := os.Stat(s.program); err != nil {
		t.Skip("needs ", s.program)
	}
	o := labtest.AgentLab(t)
	c, err := cluster.Boot(t.Context(), cluster.Options{Bin: binaries(t), Lab: o})
	must(t, err)
	cleanUp(t, c)
	step := func(what string, do func(ctx context.Context) error) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), databaseWait)
		defer cancel()
		began := time.Now()
		if err := do(ctx); err != nil {
			t.Fatalf("%s: %v\n%s\n%s", what, err, notes(c), s.logTails(c))
		}
		t.Logf("%s: %v", what, time.Since(began).Round(time.Millisecond))
	}
	step("prepare", func(ctx context.Context) error { return s.prepare(ctx, c) })
	step("form the cluster", c.Form)
	step("start", func(ctx context.Context) error {
		return errors.Join(c.Load(ctx, regexp.MustCompile(`node(\d)`).ReplaceAllString(databaseFencing+s.config, "Node$1-ha")), s.whole(ctx, c, 3))
	})

	w := &sqlWriter{server: s, client: c.Client().Node}
	ctx, stop := context.WithCancel(t.Context())
	defer w.wait()
	defer stop()
	w.start(ctx)
	check := func(ctx context.Context, nodes int) error {
		if err := s.whole(ctx, c, nodes); err != nil {
			return err
		}
		return w.nothingLost(ctx)
	}
	step("write", func(ctx context.Context) error { return check(ctx, 3) })
	step("a planned restart", func(ctx context.Context) error {
		if _, err := c.Run(ctx, c.Nodes()[0].Name, "resource", "restart", "dbs"); err != nil {
			return err
		}
		return check(ctx, 3)
	})
	step("standby of the primary", func(ctx context.Context) error {
		was := s.primary(ctx, c)
		if _, err := c.Run(ctx, was, "node", "standby", was, "--yes"); err != nil {
			return err
		}
		if err := check(ctx, 2); err != nil {
			return err
		}
		if s.readmit != "" {
			if _, err := c.Node(was).Exec(ctx, "sh", "-ec", s.readmit); err != nil {
				return err
			}
		}
		_, err := c.Run(ctx, was, "node", "online", was)
		return errors.Join(err, check(ctx, 3))
	})
	step("a power cut of the primary", func(ctx context.Context) error {
		was := s.primary(ctx, c)
		if err := c.Node(was).Kill(); err != nil {
			return err
		}
		if !s.rejoins {
			// The last replica may have got what the new primary had not yet, and nobody was told of: its agent leaves it to a person then.
			return errors.Join(s.serves(ctx, c, 2), w.nothingLost(ctx))
		}
		return errors.Join(check(ctx, 2), c.Node(was).Boot(ctx), check(ctx, 3))
	})
	audit(t, c)
	t.Logf("%d writes acknowledged, none lost", len(w.acknowledged()))
}

// notes are what the agents have written down: by these they choose a primary.
func notes(c *cluster.Cluster) string {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	for _, n := range c.Nodes() {
		if out, err := n.Exec(ctx, "/run/paceline/tools/crm_mon", "-1", "-A"); err == nil {
			return out
		}
	}
	return "no node tells what the agents have written down"
}

// logTails returns the end of the database's log on each node. PostgreSQL begins a new file at each start, so it reads the last two.
func (s server) logTails(c *cluster.Cluster) string {
	var out strings.Builder
	for _, n := range c.Nodes() {
		files, _ := filepath.Glob(n.Disk(s.logs)) // the pattern is well-formed
		for _, file := range files[max(0, len(files)-2):] {
			text, err := os.ReadFile(file)
			if err != nil {
				text = []byte(err.Error())
			}
			lines := strings.Split(strings.TrimSpace(string(text)), "\n")
			fmt.Fprintf(&out, "end of %s on %s:\n%s\n", filepath.Base(file), n.Name, strings.Join(lines[max(0, len(lines)-25):], "\n"))
		}
	}
	return out.String()
}

// primary is the node that has the address.
func (s server) primary(ctx context.Context, c *cluster.Cluster) string {
	st, err := c.Await(ctx, "an address", func(s *api.Status) bool { return cluster.Where(s, "ip") != "" })
	if err != nil {
		return c.Nodes()[0].Name
	}
	return cluster.Where(st, "ip")
}

// whole waits until so many instances run, and as many as there may be are fit to be promoted.
func (s server) whole(ctx context.Context, c *cluster.Cluster, nodes int) error {
	if err := s.serves(ctx, c, nodes); err != nil || s.rated == 0 {
		return err
	}
	return s.awaitRatings(ctx, c, min(s.rated, nodes))
}

// serves waits until so many instances run, with their primary and its address, and nothing is to be done.
func (s server) serves(ctx context.Context, c *cluster.Cluster, nodes int) error {
	_, err := c.Await(ctx, fmt.Sprintf("the database to run on %d nodes, with a primary", nodes), func(st *api.Status) bool {
		p, r := promoted(st, "dbs"), cluster.Find(st.Resources, "dbs")
		return len(p) == min(s.primaries, nodes) && r != nil && len(r.Nodes) == nodes && slices.Contains(p, cluster.Where(st, "ip")) && cluster.Quiet(st)
	})
	return err
}

// fit is how the configuration or the status has a node that an agent has rated fit to be promoted.
var fit = regexp.MustCompile(`name="master-db" value="[1-9][0-9]*"`)

// awaitRatings waits until so many instances are fit for the promoted role: from then on the primary may go.
func (s server) awaitRatings(ctx context.Context, c *cluster.Cluster, nodes int) error {
	for {
		out, err := c.Node(s.primary(ctx, c)).Exec(ctx, "/run/paceline/tools/cibadmin", "-Q")
		if err == nil && len(fit.FindAllString(out, -1)) >= nodes {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %d fit instances: %w; last seen: %q", nodes, context.Cause(ctx), fit.FindAllString(out, -1))
		case <-time.After(500 * time.Millisecond):
		}
	}
}

// sqlWriter writes one number after the other from the client's machine, and notes which were acknowledged.
type sqlWriter struct {
	server server
	client interface {
		Exec(ctx context.Context, args ...string) (string, error)
	}
	wg   sync.WaitGroup
	mu   sync.Mutex
	have []int
}

func (w *sqlWriter) wait() { w.wg.Wait() }

// start writes until ctx ends. Each attempt has a limit: a server that lost power never answers.
func (w *sqlWriter) start(ctx context.Context) {
	w.wg.Go(func() {
		for n := 1; ctx.Err() == nil; n++ {
			began := time.Now()
			if _, err := w.client.Exec(ctx, "timeout", "5", "sh", "-c", w.server.write(n)); err == nil {
				w.mu.Lock()
				w.have = append(w.have, n)
				w.mu.Unlock()
			}
			select {
			case <-ctx.Done():
			case <-time.After(time.Until(began.Add(100 * time.Millisecond))): // the rate of the writes
			}
		}
	})
}

func (w *sqlWriter) acknowledged() []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.have)
}

// nothingLost waits until new writes are taken, and demands that all of before are there.
func (w *sqlWriter) nothingLost(ctx context.Context) error {
	before := w.acknowledged()
	for len(w.acknowledged()) < len(before)+5 {
		select {
		case <-ctx.Done():
			return fmt.Errorf("no further write is acknowledged after %d: %w", len(before), context.Cause(ctx))
		case <-time.After(50 * time.Millisecond):
		}
	}
	text, err := w.client.Exec(ctx, "timeout", "20", "sh", "-c", w.server.read)
	if err != nil {
		return err
	}
	have := map[string]bool{}
	for _, line := range strings.Fields(text) {
		have[line] = true
	}
	var lost []int
	for _, n := range before {
		if !have[strconv.Itoa(n)] {
			lost = append(lost, n)
		}
	}
	if len(lost) > 0 {
		return fmt.Errorf("%d of %d acknowledged writes are lost: %v", len(lost), len(before), lost[:min(len(lost), 20)])
	}
	return nil
}

// copied gives other nodes a copy of a directory of the first node's disk, with its owners.
func copied(ctx context.Context, c *cluster.Cluster, path string) error {
	for _, n := range c.Nodes()[1:] {
		if err := os.RemoveAll(n.Disk(path)); err != nil {
			return err
		}
		if out, err := exec.CommandContext(ctx, "cp", "-a", c.Nodes()[0].Disk(path), n.Disk(path)).CombinedOutput(); err != nil {
			return fmt.Errorf("copy %s to %s: %w: %s", path, n.Name, err, out)
		}
	}
	return nil
}

// onAll runs a script on every node, one after the other; $1 is the node's number, and $2 its name.
func onAll(ctx context.Context, c *cluster.Cluster, script string) error {
	for i, n := range c.Nodes() {
		if _, err := n.Exec(ctx, "sh", "-ec", script, "sh", strconv.Itoa(i+1), n.Name); err != nil {
			return err
		}
	}
	return nil
}
