package data

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// patroniNode starts etcd and Patroni on a node: strict synchronous mode, default times.
const patroniNode = `install -d -o postgres -g postgres /var/lib/postgresql /var/log/postgresql /run/postgresql
cat >/var/lib/postgresql/patroni.yml <<END
scope: shop
name: NAME
restapi: {listen: "SELF:8008", connect_address: "SELF:8008"}
etcd: {host: "SELF:2379"}
bootstrap:
  dcs: {synchronous_mode: true, synchronous_mode_strict: true, postgresql: {use_pg_rewind: true}}
  initdb: [data-checksums, no-sync]
  pg_hba: ["host all all samenet trust", "host replication all samenet trust"]
postgresql:
  listen: "0.0.0.0:5432"
  connect_address: "SELF:5432"
  data_dir: /var/lib/postgresql/data
  bin_dir: BINDIR
  pgpass: /var/lib/postgresql/pgpass
  use_unix_socket: true
  parameters: {unix_socket_directories: /run/postgresql}
  authentication: {superuser: {username: postgres}, replication: {username: replica, password: replica}}
END
setsid etcd --name NAME --data-dir /var/etcd --enable-v2 --initial-cluster PEERS --initial-advertise-peer-urls http://SELF:2380 \
  --listen-peer-urls http://SELF:2380 --listen-client-urls http://SELF:2379 --advertise-client-urls http://SELF:2379 >>/var/log/etcd.log 2>&1 </dev/null &
setsid su postgres -c 'patroni /var/lib/postgresql/patroni.yml' >>/var/log/postgresql/pg.log 2>&1 </dev/null &
`

// startPatroni runs script on three nodes and creates the table. up runs it again. whole waits for a primary with two replicas, one of which
// Patroni may promote.
func startPatroni(t *testing.T, script string) (a *pgAdmin, up func(*lab.Node), whole func() *lab.Node) {
	needPostgres(t)
	for _, program := range []string{"patroni", "etcd"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("needs the packages patroni, python3-etcd and etcd-server: ", err)
		}
	}
	c, err := cluster.Boot(t.Context(), cluster.Options{Bin: binaries(t), Lab: storyLab(t, 3)})
	must(t, err)
	cleanUp(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	t.Cleanup(cancel)
	var peers []string
	for _, n := range c.Nodes() {
		peers = append(peers, fmt.Sprintf("%s=http://%v:2380", n.Name, n.LinkAddr(0)))
	}
	up = func(n *lab.Node) {
		_, err := n.Exec(ctx, "sh", "-ec", strings.NewReplacer("NAME", n.Name, "SELF", n.LinkAddr(0).String(), "PEERS", strings.Join(peers, ","), "BINDIR", postgresBin()).Replace(script))
		must(t, err)
	}
	whole = func() *lab.Node {
		for ; ctx.Err() == nil; time.Sleep(time.Second) {
			for _, n := range c.Nodes() {
				out, _ := pgSQL(ctx, c, n.Name, "select count(*), count(*) filter (where sync_state = 'sync') from pg_stat_replication where state = 'streaming'")
				members, _ := n.Exec(ctx, "curl", "-sm", "2", fmt.Sprintf("http://%v:8008/cluster", n.LinkAddr(0))) // failures are no match
				if strings.TrimSpace(out) == "2|1" && strings.Contains(members, "sync_standby") {
					return n
				}
			}
		}
		t.Fatalf("Patroni has no primary with two replicas\n%s", pgLogs(c))
		return nil
	}
	for _, n := range c.Nodes() {
		up(n)
	}
	_, err = pgSQL(ctx, c, whole().Name, "create table numbers (n int)")
	must(t, err)
	return &pgAdmin{t: t, ctx: ctx, c: c}, up, whole
}

// Patroni under the writer of TestPostgresFaults, for comparison (make postgres): the power of its primary is cut three times. It has no
// floating IP, so the writer tries the nodes in turn, which can add a second.
func TestPostgresPatroni(t *testing.T) {
	suite.Need(t, "postgres")
	a, up, whole := startPatroni(t, patroniNode)
	ctx, c := a.ctx, a.c
	var turn atomic.Int64
	w := &pgWriter{user: "postgres", dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return c.Client().Dial(ctx, network, c.Nodes()[turn.Add(1)%3].LinkAddr(0).String()+":5432")
	}}
	run, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { w.run(run) })
	var failovers []time.Duration
	for range 3 {
		primary := whole()
		must(t, w.more(ctx, 50))
		began := time.Now()
		must(t, primary.Kill())
		next, err := w.after(ctx, began)
		must(t, err)
		failovers = append(failovers, next.Sub(began).Round(time.Millisecond))
		must(t, primary.Boot(ctx))
		up(primary)
	}
	t.Logf("%d acknowledged writes; Patroni failovers: %s", len(w.acknowledged()), pgSpread(failovers))
}
