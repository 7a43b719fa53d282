package data

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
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

	"github.com/jackc/pgx/v5/pgconn"

	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

var chosenFaults = flag.String("faults", "", "a regular expression that selects the faults of TestPostgresFaults by name")

var chosenBindir = flag.String("bindir", "", "the programs of the PostgreSQL for TestPostgresFaults (default: the distribution's)")

// roundMax bounds one fault with its recovery.
const roundMax = 150 * time.Second

// Random faults and planned work on a replicated PostgreSQL under a writer (pgFaults). No acknowledged write is lost, two servers are never
// primaries at once, all three copies come back, and after each round every node that status calls sync has the primary's contents.
//
// In the suite postgres, N is the number of faults, and SEED repeats a run; runs with different seeds can share a machine.
// Three seeds of four have a WAL archive, and even seeds use quorum commit. In the suite postgres-older, node2 runs an earlier release.
func TestPostgresFaults(t *testing.T) {
	rounds, seed := suite.Count(t, "postgres", 4), suite.Seed(t, 1)
	only, err := regexp.Compile(*chosenFaults)
	must(t, err)
	needPostgres(t)
	o := storyLab(t, 3)
	o.Name += "f"
	c := start(t, cluster.Options{Lab: o, Daemon: cluster.DaemonLink, Prepare: func(l *lab.Lab) error { return errors.Join(smallDisks(t, l), pgDaemons(l)) }})
	t.Cleanup(func() { // before the lab removes its folders
		for _, n := range c.Nodes() {
			if out, err := exec.Command("umount", "-l", n.Disk("/var/lib/postgresql")).CombinedOutput(); err != nil {
				t.Errorf("unmount the disk of %s: %v: %s", n.Name, err, out)
			}
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), roundMax)
	defer cancel()
	archive := seed%4 != 0
	must(t, pgPrepare(ctx, c, archive))
	config, quorum := tenLines(t), seed%2 == 0 && !suite.Is("postgres-older")
	if quorum {
		config = strings.Replace(config, "params ", "params quorum_commit=true ", 1)
	}
	must(t, c.Load(ctx, databaseFencing+config))
	if _, err := pgReady(ctx, c); err != nil {
		t.Fatalf("%v\n%s", err, pgLogs(c))
	}
	w := &pgWriter{dial: c.Client().Dial, pause: 25 * time.Millisecond}
	run, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { w.run(run) })
	words := &primaries{since: map[string]time.Time{}}
	for _, n := range c.Nodes() {
		wg.Go(func() { words.watch(run, n) })
	}
	rng := rand.New(rand.NewPCG(seed, 0))
	var deck []pgFault
	var failovers []time.Duration
	for round := range rounds {
		if len(deck) == 0 { // every fault comes once before any comes again
			for _, f := range pgFaults {
				if only.MatchString(f.name) {
					deck = append(deck, slices.Repeat([]pgFault{f}, max(1, f.weight))...)
				}
			}
			if len(deck) == 0 {
				t.Fatalf("no fault matches %s", only)
			}
			rng.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		}
		f, r := deck[0], &pgRound{c: c, w: w, rng: rng}
		deck = deck[1:]
		play := r.play
		if archive && suite.Is("postgres") && f.name != "tablespace" { // its replay would write to the node's own tablespace
			play = r.playAndRestore
		}
		err := play(t.Context(), f)
		if err = errors.Join(err, words.two()); err != nil {
			status, _ := c.Run(t.Context(), r.other, "status")
			t.Fatalf("fault %d of %d (seed %d), %s (primary %s, replica %s): %v\n%s\n%s", round+1, rounds, seed, f.name, r.primary, r.replica, err, status, pgLogs(c))
		}
		t.Logf("%d: %s (primary %s, replica %s): all copies are back after %v%s", round+1, f.name, r.primary, r.replica, r.recovery, r.archive)
		if f.failover {
			t.Logf("failover: %v", r.outage)
			failovers = append(failovers, r.outage)
		}
	}
	audit(t, c)
	t.Logf("seed %d, archive %v, quorum commit %v: %d faults, %d acknowledged writes, none lost; paceline failovers: %s", seed, archive, quorum, rounds, len(w.acknowledged()), pgSpread(failovers))
}

// pgDaemons chooses the daemon of each node.
func pgDaemons(l *lab.Lab) error {
	for _, n := range l.Nodes() {
		program := lab.Daemon().Args[0]
		if suite.Is("postgres-older") && n.Name == "node2" {
			program = "/var/pacelined"
			b, err := os.ReadFile(os.Getenv(suite.InputVariable))
			if err == nil {
				err = os.WriteFile(n.Disk(program), b, 0o755)
			}
			if err != nil {
				return err
			}
		}
		if err := cluster.Install(n, program); err != nil {
			return err
		}
	}
	return nil
}

// pgSpread sums up durations.
func pgSpread(all []time.Duration) string {
	if len(all) == 0 {
		return "none"
	}
	slices.Sort(all)
	return fmt.Sprintf("%d, min %v, median %v, max %v", len(all), all[0], all[len(all)/2], all[len(all)-1])
}

// smallDisks gives each node a file system of its own for the database, which can be filled.
func smallDisks(t *testing.T, l *lab.Lab) error {
	for _, n := range l.Nodes() {
		at, image := n.Disk("/var/lib/postgresql"), n.Disk("/var/postgresql.image")
		if err := errors.Join(os.MkdirAll(at, 0o755), os.MkdirAll(n.Disk("/var/log/postgresql"), 0o755), os.WriteFile(image, nil, 0o600), os.Truncate(image, 600<<20)); err != nil {
			return err
		}
		for _, command := range [][]string{{"mkfs.ext4", "-q", "-F", image}, {"mount", "-o", "loop", image, at}} {
			if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
				return fmt.Errorf("%v: %w: %s", command, err, out)
			}
		}
		t.Cleanup(func() { _ = exec.Command("umount", "-l", at).Run() }) // for a lab that does not come up
	}
	return nil
}

// linkUp waits until a node that was cut off is fenced, and gives it its power, with new cables.
func linkUp(ctx context.Context, c *cluster.Cluster, node string) func() error {
	return func() error {
		for c.Node(node).On() {
			select {
			case <-ctx.Done():
				return fmt.Errorf("%s is cut off, and not fenced: %w", node, ctx.Err())
			case <-time.After(50 * time.Millisecond):
			}
		}
		return c.Node(node).Boot(ctx)
	}
}

// killPostgres ends the server's main process on a node, as the kernel does when there is no memory.
func killPostgres(ctx context.Context, c *cluster.Cluster, node string) error {
	_, err := c.Node(node).Exec(ctx, "sh", "-ec", "kill -9 $(head -n 1 /var/lib/postgresql/data/postmaster.pid)")
	return err
}

// fill takes all the space of a file system.
func fill(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	for size := 1 << 20; size >= 4096; {
		if _, err := f.Write(make([]byte, size)); err != nil {
			size /= 2
		}
	}
	return nil
}

// pgWriter writes one number after the other over a connection of its own to the primary's address, and notes which were acknowledged.
type pgWriter struct {
	dial  func(ctx context.Context, network, address string) (net.Conn, error)
	user  string        // empty: shop
	pause time.Duration // between two writes; 0: 5 ms

	mu    sync.Mutex
	acked []int
	last  time.Time
}

func (w *pgWriter) connect(ctx context.Context) (*pgconn.PgConn, error) {
	return w.connectWithin(ctx, time.Second)
}

func (w *pgWriter) connectWithin(ctx context.Context, limit time.Duration) (*pgconn.PgConn, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conf, err := pgconn.ParseConfig("host=" + vip + " user=" + cmp.Or(w.user, "shop") + " password=shop dbname=postgres sslmode=disable")
	if err != nil {
		return nil, err
	}
	conf.DialFunc = w.dial
	return pgconn.ConnectConfig(ctx, conf)
}

func (w *pgWriter) run(ctx context.Context) {
	for n := 1; ctx.Err() == nil; {
		conn, err := w.connect(ctx)
		if err != nil {
			time.Sleep(20 * time.Millisecond) // a refusal comes at once
			continue
		}
		for err == nil && ctx.Err() == nil {
			one, cancel := context.WithTimeout(ctx, time.Second)
			_, err = conn.Exec(one, fmt.Sprintf("insert into numbers values (%d)", n)).ReadAll()
			cancel()
			if err == nil {
				w.mu.Lock()
				w.acked, w.last = append(w.acked, n), time.Now()
				w.mu.Unlock()
			}
			n++
			time.Sleep(cmp.Or(w.pause, 5*time.Millisecond))
		}
		closing, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		_ = conn.Close(closing)
		cancel()
	}
}

func (w *pgWriter) acknowledged() []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acked)
}

// giveUp forgets the acknowledged writes after the first so many: an operator has accepted their loss.
func (w *pgWriter) giveUp(keep int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acked = w.acked[:keep]
}

func (w *pgWriter) more(ctx context.Context, n int) error {
	for goal := len(w.acknowledged()) + n; len(w.acknowledged()) < goal; {
		select {
		case <-ctx.Done():
			return fmt.Errorf("no further write is acknowledged: %w", ctx.Err())
		case <-time.After(10 * time.Millisecond):
		}
	}
	return nil
}

// after returns when writes go on after a fault: a write that was under way may still be acknowledged at once, so that there must be a gap, or
// half a second without one.
func (w *pgWriter) after(ctx context.Context, fault time.Time) (time.Time, error) {
	previous, worst, end := fault, time.Duration(0), fault
	for {
		w.mu.Lock()
		last := w.last
		w.mu.Unlock()
		if last.After(previous) {
			if gap := last.Sub(previous); gap > worst {
				worst, end = gap, last
			}
			previous = last
		}
		if time.Since(fault) > 4*time.Second && time.Since(previous) < 200*time.Millisecond && previous.After(fault) {
			return end, nil
		}
		select {
		case <-ctx.Done():
			return end, fmt.Errorf("no write is acknowledged any more: %w", ctx.Err())
		case <-time.After(time.Millisecond):
		}
	}
}

func (w *pgWriter) nothingLost(ctx context.Context) error {
	before := w.acknowledged()
	if err := w.more(ctx, 5); err != nil {
		return err
	}
	conn, err := w.connectWithin(ctx, storyMax) // unlike the writer, this has only one attempt
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	results, err := conn.Exec(ctx, "select n from numbers").ReadAll()
	if err != nil {
		return err
	}
	have := map[string]bool{}
	for _, row := range results[0].Rows {
		have[string(row[0])] = true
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

// primaries notes which servers say that they are the primary, from their own sockets.
type primaries struct {
	mu    sync.Mutex
	since map[string]time.Time // node -> since when it says so, without a break
	both  string
}

func (p *primaries) two() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.both != "" {
		return errors.New(p.both)
	}
	return nil
}

func (p *primaries) note(node string, primary bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !primary {
		delete(p.since, node)
		return
	}
	if _, ok := p.since[node]; !ok {
		p.since[node] = time.Now()
	}
	if len(p.since) > 1 {
		p.both = fmt.Sprintf("at %v several servers say that they are the primary, since: %v", time.Now(), p.since)
	}
}

// watch asks the server of a node again and again. One that does not answer at once has lost its power, or is about to end.
func (p *primaries) watch(ctx context.Context, n *lab.Node) {
	for ctx.Err() == nil {
		conn, err := askServer(ctx, n)
		for err == nil && ctx.Err() == nil {
			one, cancel := context.WithTimeout(ctx, time.Second)
			var results []*pgconn.Result
			results, err = conn.Exec(one, "select pg_is_in_recovery()").ReadAll()
			cancel()
			if err == nil {
				p.note(n.Name, string(results[0].Rows[0][0]) == "f")
			}
			time.Sleep(20 * time.Millisecond)
		}
		p.note(n.Name, false)
		if conn != nil {
			closing, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
			_ = conn.Close(closing)
			cancel()
		}
		time.Sleep(100 * time.Millisecond) // each attempt costs the server a process
	}
}

func askServer(ctx context.Context, n *lab.Node) (*pgconn.PgConn, error) {
	pid := n.PID()
	if pid == 0 {
		return nil, errors.New("it has no power")
	}
	conf, err := pgconn.ParseConfig("host=/run/postgresql user=root dbname=postgres")
	if err != nil {
		return nil, err
	}
	conf.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join("/proc", strconv.Itoa(pid), "root/run/postgresql/.s.PGSQL.5432"))
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return pgconn.ConnectConfig(ctx, conf)
}
