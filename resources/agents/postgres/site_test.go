package postgres

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/cluster/clustertest"
)

var testedBindir = flag.String("bindir", "", "the programs of the PostgreSQL to test with (default: the newest installed)")

// memoryLedger is a cluster.Store in memory.
type memoryLedger struct {
	mu    sync.Mutex
	texts map[string]string
	forks int
}

func (l *memoryLedger) Get(_ context.Context, name string) (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.texts[name], nil
}

func (l *memoryLedger) CompareAndSwap(_ context.Context, name, was, text string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.texts[name] != was {
		return cluster.ErrChanged
	}
	l.texts[name] = text
	return nil
}

func (l *memoryLedger) SetTransient(_ context.Context, node, name, value string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.texts[node+"/"+name] = value
	return nil
}

func (l *memoryLedger) SetPermanent(ctx context.Context, node, name, value string) error {
	return l.SetTransient(ctx, node, "permanent/"+name, value)
}

func (l *memoryLedger) Attribute(ctx context.Context, node, name string) (string, error) {
	if value, err := l.Get(ctx, node+"/"+name); value != "" {
		return value, err
	}
	return l.Get(ctx, node+"/permanent/"+name)
}

func (l *memoryLedger) LogLineage() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strconv.Itoa(l.forks)
}

// testHost is the daemon of one node.
type testHost struct {
	*cluster.Board
	*memoryLedger
	clustertest.Unimplemented
}

func (testHost) Password(string) string { return "secret" }

// testSite runs the agent with real servers on two nodes, a and b, in this process. The test takes the place of the coordinator.
type testSite struct {
	t         *testing.T
	dir       string
	ledger    *memoryLedger
	a, b      *testNode
	nodes     []*testNode
	addNode   func(name, address string) *testNode
	unmanaged bool

	bystanders []string // further nodes, which do not run the database
}

type testNode struct {
	*testSite
	name, address string
	board         cluster.Board
	runner        *Runner
	params        map[string]string
	s             settings
	role          string // "": stopped
}

// newTestSite makes a database on a, with further lines of postgresql.conf in which DIR is a directory for the test. Nothing is started.
func newTestSite(t *testing.T, conf string) *testSite {
	t.Helper()
	probe := settings{owner: "postgres", bindir: *testedBindir}
	bindir, _ := probe.findBinaries(0)
	if err := probe.lookupOwner(); err != nil || bindir == "" || os.Geteuid() != 0 || testing.Short() {
		t.Skip("needs root and the package postgresql, and is left out with -short")
	}
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0") // kept, so that no other test gets the port
	noError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	dir, err := os.MkdirTemp("", "pg") // short, for the sockets, and open to postgres
	noError(t, err)
	t.Cleanup(func() { noError(t, os.RemoveAll(dir)) })
	noError(t, os.Chown(dir, probe.uid, probe.gid))
	site := &testSite{t: t, dir: dir, ledger: &memoryLedger{texts: map[string]string{}}}
	site.addNode = func(name, address string) *testNode {
		n := &testNode{testSite: site, name: name, address: address}
		home := filepath.Join(dir, name)
		noError(t, probe.mkdir(home))
		n.params = map[string]string{
			"datadir": home + "/data", "port": port, "log_file": home + "/log", "wal_keep": "64", "bindir": bindir,
			"settings": "listen_addresses=" + address + " unix_socket_directories=" + home,
		}
		n.runner = New(Config{
			RunDir: home + "/run", Host: testHost{Board: &n.board, memoryLedger: site.ledger},
			Logger: slog.New(slog.NewTextHandler(t.Output(), nil)).With("node", name),
		})
		n.s, err = parseRequest(n.request(resources.Monitor))
		noError(t, err)
		noError(t, n.s.lookupOwner())
		t.Cleanup(func() {
			n.runner.stopController(n.s)
			if server, ok := postmaster(n.s.datadir); ok {
				_ = server.Signal(3) // SIGQUIT; it may have ended by now
				_ = server.Wait(context.Background())
			}
			n.run(resources.Stop)
			n.runner.Close()
			if text, _ := os.ReadFile(n.s.log); t.Failed() {
				t.Logf("log of %s:\n%s", name, text[max(0, len(text)-4000):])
			}
		})
		site.nodes = append(site.nodes, n)
		return n
	}
	site.a, site.b = site.addNode("a", "127.0.0.2"), site.addNode("b", "127.0.0.3")
	site.publish()
	site.a.initdb()
	site.a.shell("cat >>data/postgresql.conf <<'END'\nshared_buffers=8MB\nmax_wal_size=4MB\nmin_wal_size=2MB\n" +
		strings.ReplaceAll(conf, "DIR", dir) + "\nEND")
	return site
}

// emptyDatabase is a tar archive of the first initdb's data directory. Unpacking it costs a fraction of another initdb.
var emptyDatabase struct {
	sync.Mutex
	tar []byte
}

// initdb creates the node's data directory.
func (n *testNode) initdb() {
	n.t.Helper()
	emptyDatabase.Lock()
	defer emptyDatabase.Unlock()
	home := filepath.Dir(n.s.datadir)
	if emptyDatabase.tar == nil {
		n.shell("initdb -N -k -A peer --wal-segsize=1 -D data >/dev/null")
		archive, err := exec.Command("tar", "-C", home, "-c", "data").Output()
		noError(n.t, err)
		emptyDatabase.tar = archive
		return
	}
	unpack := exec.Command("tar", "-C", home, "-x") // as root, which keeps owners and modes
	unpack.Stdin = bytes.NewReader(emptyDatabase.tar)
	if out, err := unpack.CombinedOutput(); err != nil {
		n.t.Fatalf("unpack the data directory: %v\n%s", err, out)
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *testSite) publish() {
	state := cluster.State{Fresh: true}
	for _, name := range s.bystanders {
		state.Nodes = append(state.Nodes, cluster.Node{Name: name, State: "online", Heard: true})
	}
	for _, n := range s.nodes {
		state.Nodes = append(state.Nodes, cluster.Node{Name: n.name, State: "online", Heard: true, Address: n.address})
		if n.role != "" {
			state.Instances = append(state.Instances, cluster.Instance{Resource: "pg", Node: n.name, Role: n.role, Unmanaged: s.unmanaged})
		}
	}
	for _, n := range s.nodes {
		state.Self = n.name
		n.board.Set(state)
	}
}

// up starts a as the primary with a table t of one row, and b as its replica.
func (s *testSite) up() (a, b *testNode) {
	s.t.Helper()
	s.a.do(resources.Start)
	s.a.promote()
	s.b.do(resources.Start)
	s.b.reports("state=sync")
	s.a.sql("set synchronous_commit = on; create table t as select 1 n")
	return s.a, s.b
}

func (s *testSite) until(what string, done func() bool) {
	s.t.Helper()
	for end := time.Now().Add(2 * time.Minute); !done(); time.Sleep(busyInterval) { // servers have no events
		if time.Now().After(end) {
			s.ledger.mu.Lock()
			defer s.ledger.mu.Unlock()
			s.t.Fatalf("timeout waiting for %s; the ledger has %q", what, s.ledger.texts)
		}
	}
}

func (n *testNode) request(operation string) resources.Request {
	return resources.Request{Agent: Agent, Resource: "pg", Operation: operation, Timeout: time.Minute, Params: n.params, Node: n.name}
}

func (n *testNode) run(operation string) resources.Result {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return n.runner.Run(ctx, n.request(operation))
}

// do runs operations that must succeed.
func (n *testNode) do(operations ...string) {
	n.t.Helper()
	for _, op := range operations {
		if res := n.run(op); res.Code != resources.OK {
			n.t.Fatalf("%s on %s: %v: %s", op, n.name, res.Code, res.Reason)
		}
		n.role = map[string]string{resources.Start: "Unpromoted", resources.Promote: "Promoted", resources.Demote: "Unpromoted"}[op]
		n.publish()
	}
}

func (n *testNode) attribute(name string) string {
	text, _ := n.ledger.Attribute(context.Background(), n.name, name) // it never fails
	return text
}

func (n *testNode) setAttribute(name, value string) {
	noError(n.t, n.ledger.SetTransient(context.Background(), n.name, name, value))
}

// promote promotes the node as soon as it offers that.
func (n *testNode) promote() {
	n.t.Helper()
	n.until(n.name+" to be fit for promotion", func() bool { return !slices.Contains([]string{"", neverPromote}, n.attribute("master-pg")) })
	n.do(resources.Promote)
	n.reports("state=primary")
}

func (n *testNode) reports(words string) {
	n.t.Helper()
	n.until(n.name+" to report "+words, func() bool { return strings.Contains(n.attribute(cluster.CopyOf+"pg"), words) })
}

// complains waits until the monitor says something.
func (n *testNode) complains(words string) {
	n.t.Helper()
	n.until(n.name+" to say "+words, func() bool { return strings.Contains(n.run(resources.Monitor).Reason, words) })
}

// query runs statements, which wait for no replica unless they say so, and returns the last answer's values.
func (n *testNode) query(statements ...string) (string, error) {
	d, err := n.s.connectLocal(context.Background(), forSQL)
	if err != nil {
		return "", err
	}
	defer d.close()
	var values []string
	for _, sql := range append([]string{"set search_path = public"}, statements...) {
		results, err := d.conn.Exec(n.t.Context(), sql).ReadAll()
		if err != nil {
			return "", err
		}
		values = nil
		for _, row := range results[len(results)-1].Rows {
			values = append(values, string(row[0]))
		}
	}
	return strings.Join(values, " "), nil
}

func (n *testNode) sql(statements ...string) string {
	n.t.Helper()
	out, err := n.query(statements...)
	noError(n.t, err)
	return out
}

// follows waits until the node is a synchronous replica with these rows in t.
func (n *testNode) follows(rows string) {
	n.t.Helper()
	n.until(fmt.Sprintf("%s to be in sync with the rows %s", n.name, rows), func() bool {
		inSync := func() bool { return strings.HasPrefix(n.attribute(cluster.CopyOf+"pg"), "state=sync") }
		if !inSync() { // each query costs a server process
			return false
		}
		out, _ := n.query("select n from t order by n") // a failure is no match
		return out == rows && inSync()
	})
}

// shell runs a script as postgres, in the directory above the node's data.
func (n *testNode) shell(script string) {
	n.t.Helper()
	cmd := exec.Command("setpriv", "--reuid", strconv.Itoa(n.s.uid), "--regid", strconv.Itoa(n.s.gid), "--clear-groups", "sh", "-ec", script)
	cmd.Dir, cmd.Env = filepath.Dir(n.s.datadir), []string{"PATH=" + n.s.bindir + ":/usr/bin:/bin"}
	if out, err := cmd.CombinedOutput(); err != nil {
		n.t.Fatalf("on %s: %s: %v\n%s", n.name, script, err, out)
	}
}

// byHand runs pg_ctl as an administrator does.
func (n *testNode) byHand(words string) {
	n.t.Helper()
	n.shell(fmt.Sprintf(`pg_ctl -w -l log -D data -o "-p %d -h %s -k $PWD" %s >/dev/null 2>&1 </dev/null`, n.s.port, n.address, words))
}

// crash ends the server as a power failure does, and leaves nothing of the instance.
func (n *testNode) crash() {
	n.t.Helper()
	n.runner.stopController(n.s)
	n.byHand("-m immediate stop")
	n.do(resources.Stop)
	n.shell("rm -f data/standby.signal")
}

// overrun has the primary remove the WAL that its absent replica needs.
func (n *testNode) overrun() {
	n.t.Helper()
	n.sql("select pg_logical_emit_message(true, 'x', 'x'), pg_switch_wal() from generate_series(1, 70)", "checkpoint", "checkpoint")
}
