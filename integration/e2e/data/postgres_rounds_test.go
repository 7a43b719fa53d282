package data

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
)

const (
	pgArchive    = "/lab/shared/pg"
	pgTablespace = "/var/lib/postgresql/space"
)

// pgPrepare makes the database of the fault test on node1, and a location for a tablespace on all nodes.
func pgPrepare(ctx context.Context, c *cluster.Cluster, archive bool) error {
	conf := "wal_level=logical\nmax_wal_size=16MB\nmin_wal_size=4MB\nshared_buffers=16MB\nunix_socket_directories='/run/postgresql,/tmp'\n"
	if archive {
		conf += fmt.Sprintf(`archive_mode=on
archive_command='while test -e %[1]s/hangs; do sleep 1; done; test ! -e %[1]s/slow || sleep 4; gzip -1 <%%p >%[1]s/%%f.part && mv %[1]s/%%f.part %[1]s/%%f'
restore_command='while test -e %[1]s/hangs; do sleep 1; done; test -e %[1]s/%%f && zcat <%[1]s/%%f >%%p'
`, pgArchive)
	}
	for _, n := range c.Nodes() {
		if _, err := n.Exec(ctx, "install", "-d", "-o", "postgres", "-g", "postgres", pgArchive, pgTablespace); err != nil {
			return err
		}
	}
	_, err := c.Node("node1").ExecInput(ctx, strings.NewReader(conf), "sh", "-ec",
		strings.Replace(pgInitdb(), "-A peer", "-N -k --wal-segsize=1 --auth-local=peer --auth-host=scram-sha-256", 1)+
			"; cat >>"+pgData+"/postgresql.conf; echo 'host all all samenet scram-sha-256' >>"+pgData+"/pg_hba.conf")
	return err
}

// pgFault is one kind of fault or planned work. It ends with all that an operator would have to do.
type pgFault struct {
	name     string
	weight   int  // how often it is in the deck; 0: once
	failover bool // its outage counts as the time of a failover
	do       func(r *pgRound)
}

var pgFaults = []pgFault{
	{name: "power cut of the primary", weight: 4, failover: true, do: func(r *pgRound) { r.kill(r.primary); r.resumes(); r.boot(r.primary) }},
	{name: "power cut of the primary while a replica is behind", weight: 2, do: func(r *pgRound) {
		r.shell(r.primary, "kill -STOP "+r.sql(r.primary, "select pid from pg_stat_replication where application_name = '"+r.replica+"'"))
		r.dawdle(1000) // with quorum commit, writes go on
		r.kill(r.primary)
		r.began = time.Now()
		r.resumes()
		r.boot(r.primary)
	}},
	{name: "power cut of a replica", do: func(r *pgRound) { r.kill(r.replica); r.resumes(); r.boot(r.replica) }},
	{name: "power cut of the primary and a replica", do: func(r *pgRound) { r.kill(r.primary, r.replica); r.dawdle(2000); r.boot(r.primary, r.replica) }},
	{name: "power cut of both replicas", do: func(r *pgRound) { r.kill(r.replica, r.other); r.dawdle(2000); r.boot(r.replica, r.other) }},
	{name: "cut link of the primary", failover: true, do: func(r *pgRound) { r.cut(r.primary) }},
	{name: "cut link of a replica", do: func(r *pgRound) { r.cut(r.replica) }},
	{name: "killed server of the primary", do: func(r *pgRound) { r.try(func() error { return killPostgres(r.ctx, r.c, r.primary) }) }},
	{name: "full disk", do: func(r *pgRound) {
		ballast := r.c.Node(r.either()).Disk("/var/lib/postgresql/ballast")
		r.try(func() error { return fill(ballast) })
		r.resumes()
		r.try(func() error { return os.Remove(ballast) })
	}},
	{name: "diverged primary", do: func(r *pgRound) { r.diverge(); r.boot(r.primary) }},
	{name: "power cut during a rewind", weight: 2, do: func(r *pgRound) {
		r.diverge()
		next := r.whole(2)
		r.boot(r.primary)
		r.appears(r.primary, pgData+".rewinding")
		r.dawdle(150)
		r.bounce([]string{r.primary, next}[r.rng.IntN(2)])
	}},
	{name: "power cut during a copy", weight: 2, do: func(r *pgRound) {
		r.run("resource", "reclone", "dbs", r.replica)
		r.appears(r.replica, pgData+"/.paceline-copy/data/backup_label")
		r.dawdle(300)
		r.bounce(r.either())
	}},
	{name: "re-clone", do: func(r *pgRound) { r.run("resource", "reclone", "dbs", r.replica, "--wait") }},
	{name: "replica away beyond wal_keep", do: func(r *pgRound) {
		r.standby(r.replica)
		r.sql(r.primary, strings.Repeat("select pg_logical_emit_message(true, 'x', 'x'); select pg_switch_wal();", 70)+"checkpoint; checkpoint")
		r.run("node", "online", r.replica)
	}},
	{name: "planned move", do: func(r *pgRound) { r.run("resource", "move", "dbs", r.replica) }},
	{name: "planned move while the archive hangs", do: func(r *pgRound) {
		r.shell(r.primary, "touch "+pgArchive+"/hangs")
		r.sql(r.primary, "select pg_switch_wal()")
		r.run("resource", "move", "dbs", r.replica)
		r.shell(r.primary, "rm "+pgArchive+"/hangs")
	}},
	{name: "planned move while the archive is slow", do: func(r *pgRound) {
		r.shell(r.primary, "touch "+pgArchive+"/slow")
		r.run("resource", "move", "dbs", r.replica)
		r.shell(r.primary, "rm "+pgArchive+"/slow")
	}},
	{name: "power cut while the archive hangs", do: func(r *pgRound) {
		r.shell(r.primary, "touch "+pgArchive+"/hangs")
		r.sql(r.primary, "select pg_switch_wal()")
		r.kill(r.primary)
		r.began = time.Now()
		r.resumes()
		if r.sql(r.whole(2), "show archive_mode") == "on" {
			r.until("status to report the archive", func() bool { return r.statusHas("may lack the last segments") })
		}
		r.shell(r.other, "rm "+pgArchive+"/hangs")
		r.boot(r.primary)
	}},
	{name: "planned move beside a stalled logical consumer", do: func(r *pgRound) {
		r.sql(r.primary, "select pg_create_logical_replication_slot('feed', 'test_decoding')")
		r.shell(r.primary, "cd /; setsid setpriv --reuid postgres "+postgresBin()+"/pg_recvlogical -U postgres -d postgres -S feed --start -n -f - >/dev/null 2>&1 & echo $! >/run/consumer")
		r.until("the consumer", func() bool {
			return r.sql(r.primary, "select active from pg_replication_slots where slot_name = 'feed'") != "f"
		})
		r.shell(r.primary, "kill -STOP $(cat /run/consumer)")
		r.run("resource", "move", "dbs", r.replica)
		r.shell(r.primary, "kill -KILL $(cat /run/consumer)")
		r.whole(3)
		r.sql(r.primary, "select pg_drop_replication_slot('feed')")
	}},
	{name: "forced quorum on an outdated node", do: func(r *pgRound) {
		r.kill(r.other)
		r.resumes()
		r.kill(r.primary, r.replica)
		r.boot(r.other)
		r.until("a forced quorum", func() bool { _, err := r.c.Run(r.ctx, r.other, "cluster", "force-quorum", "--yes"); return err == nil })
		r.until("status to ask for the other nodes", func() bool { return r.statusHas("does not know which node has the latest writes") })
		r.boot(r.primary, r.replica)
	}},
	{name: "planned restart", do: func(r *pgRound) { r.run("resource", "stop", "dbs", "--wait"); r.run("resource", "start", "dbs") }},
	{name: "standby", do: func(r *pgRound) { n := r.either(); r.standby(n); r.resumes(); r.run("node", "online", n) }},
	{name: "promotion that the next primary does not see", do: func(r *pgRound) {
		r.standby(r.other)
		r.whole(2)
		r.standby(r.replica)
		r.try(func() error { return killPostgres(r.ctx, r.c, r.primary) })
		r.until("a new timeline", func() bool {
			out, err := pgSQL(r.ctx, r.c, r.primary, "select not pg_is_in_recovery() and pg_postmaster_start_time() > '"+r.began.Format(time.RFC3339Nano)+"'")
			return err == nil && strings.TrimSpace(out) == "t"
		})
		r.standby(r.primary)
		r.run("node", "online", r.replica)
		r.whole(1)
		r.run("node", "online", r.primary)
		r.run("node", "online", r.other)
	}},
	{name: "maintenance with a restart by hand", do: func(r *pgRound) {
		r.run("maintenance", "on")
		r.shell(r.either(), "setsid "+pgHand("restart")+" 2>&1 </dev/null")
		r.resumes()
		r.run("maintenance", "off")
	}},
	// The cluster may stop the server before pg_ctl has seen it start.
	{name: "pg_ctl restart", weight: 2, do: func(r *pgRound) { r.restartByHand(r.either()) }},
	{name: "pg_ctl stop", do: func(r *pgRound) {
		r.shell(r.either(), pgHand("-W -m "+[]string{"fast", "immediate"}[r.rng.IntN(2)]+" stop"))
	}},
	{name: "pg_ctl start on the old primary", do: func(r *pgRound) {
		r.standby(r.primary)
		r.resumes()
		r.shell(r.primary, "setsid "+pgHand("start")+" 2>&1 </dev/null || exit 0; "+pgHand("stop"))
		r.run("node", "online", r.primary)
	}},
	{name: "tablespace", weight: 2, do: func(r *pgRound) {
		if r.sql(r.primary, "select count(*) from pg_tablespace where spcname = 'space'") == "0" {
			r.shell(r.replica, "chown postgres /var/lib/postgresql; rm -r "+pgTablespace) // the agent creates it as that user
			r.sql(r.primary, "create tablespace space location '"+pgTablespace+"'; alter table numbers set tablespace space")
			r.until("the tablespace on the replica", func() bool {
				_, err := r.c.Node(r.replica).Exec(r.ctx, "sh", "-c", "ls -d "+pgTablespace+"/PG_*")
				return err == nil
			})
			r.shell(r.replica, "chown root /var/lib/postgresql")
		} else {
			r.sql(r.primary, "alter table numbers set tablespace pg_default; drop tablespace space")
		}
	}},
	{name: "restore of a replica", do: func(r *pgRound) {
		r.snapshot()
		r.standby(r.replica)
		r.restore()
		r.run("node", "online", r.replica)
	}},
	{name: "restore of the node that starts first", do: func(r *pgRound) {
		r.snapshot()
		r.startsAlone()
		r.run("node", "online", r.primary)
		r.run("node", "online", r.other)
	}},
	{name: "restore from a base backup", do: func(r *pgRound) {
		kept := len(r.w.acknowledged())
		r.shell(r.primary, "rm -rf /var/backup; install -d -o postgres /var/backup; cd /; su postgres -c '"+postgresBin()+"/pg_basebackup -D /var/backup -Ft -c fast -N'")
		r.try(func() error { return r.w.more(r.ctx, 20) })
		r.run("resource", "stop", "dbs", "--wait")
		r.w.giveUp(kept)
		r.shell(r.primary, "paceline resource restore dbs --base-backup /var/backup --yes")
		r.shell(r.primary, "find /var/lib/postgresql -maxdepth 2 -name '*.before-restore-*' -prune -exec rm -r {} +") // the disk is small
	}},
	{name: "restore of the database", do: func(r *pgRound) {
		kept := r.snapshot()
		if command := r.startsAlone(); command != nil {
			r.w.giveUp(kept)
			r.run(command...)
		}
		r.whole(1)
		r.run("node", "online", r.primary)
		r.run("node", "online", r.other)
	}},
}

// pgRound is one fault with its recovery. After the first step that fails, the others do nothing.
type pgRound struct {
	ctx context.Context
	c   *cluster.Cluster
	w   *pgWriter
	rng *rand.Rand
	err error

	primary, replica, other string // at its beginning
	began                   time.Time
	outage, recovery        time.Duration // until writes went on, and until all copies were back
	archive                 string        // what playAndRestore found, for the log
}

func (r *pgRound) play(ctx context.Context, f pgFault) error {
	ctx, cancel := context.WithTimeout(ctx, roundMax)
	defer cancel()
	r.ctx, r.other = ctx, "node1"
	if r.primary = r.whole(3); r.err != nil {
		return r.err
	}
	rest := slices.DeleteFunc([]string{"node1", "node2", "node3"}, func(n string) bool { return n == r.primary })
	first := r.rng.IntN(2)
	r.replica, r.other = rest[first], rest[1-first]
	r.try(func() error { return r.w.more(ctx, 20) })
	r.dawdle(200) // the fault comes at any moment of a write
	r.began = time.Now()
	f.do(r)
	r.resumes()
	r.try(r.compare)
	r.recovery = time.Since(r.began).Round(time.Millisecond)
	r.try(func() error { return r.w.nothingLost(ctx) })
	return r.err
}

func (r *pgRound) statusHas(words string) bool {
	out, _ := r.c.Run(r.ctx, r.other, "status") // its exit status reports problems
	return strings.Contains(strings.Join(strings.Fields(out), " "), words)
}

// playAndRestore is play between a base backup and its restore. The archive must deliver every acknowledged write, unless status reports a gap.
func (r *pgRound) playAndRestore(ctx context.Context, f pgFault) error {
	ctx, cancel := context.WithTimeout(ctx, 2*roundMax)
	defer cancel()
	const dir = "/var/verify"
	r.ctx = ctx
	keeper := r.whole(3)
	r.shell(keeper, "rm -rf "+dir+"; install -d -o postgres "+dir+"; cd /; su postgres -c '"+postgresBin()+"/pg_basebackup --no-manifest -c fast -D "+dir+"/data -T "+pgTablespace+"="+dir+"/space'")
	if err := r.play(ctx, f); err != nil {
		return err
	}
	r.ctx = ctx
	acked := r.w.acknowledged()
	last := r.sql(r.whole(3), "select pg_walfile_name(pg_switch_wal())")
	r.until("the archive", func() bool {
		if _, err := r.c.Node(keeper).Exec(ctx, "test", "-e", pgArchive+"/"+last); err != nil {
			return false
		}
		conf, _ := r.c.Run(ctx, keeper, "configure", "show") // a failure is no match
		return strings.Count(conf, "wal-archive-pg=open") == 1 || r.statusHas("may have a gap")
	})
	r.archive = "; restored from the archive"
	if r.statusHas("may have a gap") {
		r.archive = "; status reports a gap in the archive"
		for _, n := range r.c.Nodes() {
			_, _ = r.c.Run(ctx, keeper, "node", "attribute", n.Name, "delete", "wal-archive-pg") // not every node has it
		}
		return r.err
	}
	r.try(func() error {
		out, err := r.c.Node(keeper).ExecInput(ctx, strings.NewReader("copy numbers to '"+dir+"/rows'\n"), "su", "postgres", "-c", "cd "+dir+"/data && touch recovery.signal && "+
			postgresBin()+"/postgres --single -F -D . -c archive_mode=off -c hot_standby=off -c recovery_target_timeline=$((0x"+last[:8]+")) postgres >&2 && cat ../rows")
		have := map[string]bool{}
		for row := range strings.FieldsSeq(out) {
			have[row] = true
		}
		if i := slices.IndexFunc(acked, func(n int) bool { return !have[strconv.Itoa(n)] }); err == nil && i >= 0 {
			return fmt.Errorf("a restore lacks the acknowledged write %d, and status reports no gap", acked[i])
		}
		return err
	})
	return r.err
}

func (r *pgRound) try(step func() error) {
	if r.err == nil {
		r.err = step()
	}
}

func (r *pgRound) either() string { return []string{r.primary, r.replica}[r.rng.IntN(2)] }

// restartByHand runs pg_ctl restart. The cluster stops that server, unless it came up only after the instance was stopped. Then status names
// the command that stops it.
func (r *pgRound) restartByHand(node string) {
	r.shell(node, "setsid "+pgHand("restart")+" 2>&1 </dev/null || true")
	r.until("the server that was started by hand to stop", func() bool {
		if _, err := r.c.Node(node).Exec(r.ctx, "sh", "-c", "ls -l /proc/$(head -n 1 "+pgData+"/postmaster.pid)/fd/ | grep hand.log"); err != nil {
			return true
		}
		return r.followsStopHint(node)
	})
}

var pgStopHint = regexp.MustCompile("pg start on (\\w+): .* Stop it with `([^`]+)`")

// followsStopHint runs the command with which status says to stop a server on the node, and reports whether there was one.
func (r *pgRound) followsStopHint(node string) bool {
	status, _ := r.c.Run(r.ctx, r.other, "status") // its exit status reports the failure
	hint := pgStopHint.FindStringSubmatch(status)
	if hint == nil || hint[1] != node {
		return false
	}
	r.shell(node, hint[2])
	r.run("resource", "cleanup", "dbs")
	return true
}

// dawdle lets a random time of up to so many milliseconds pass.
func (r *pgRound) dawdle(most int) { time.Sleep(time.Duration(r.rng.IntN(most)) * time.Millisecond) }

func (r *pgRound) until(what string, done func() bool) {
	r.try(func() error {
		for !done() {
			select {
			case <-r.ctx.Done():
				return fmt.Errorf("wait for %s: %w", what, r.ctx.Err())
			case <-time.After(200 * time.Millisecond): // what agents do between operations is in no event
			}
		}
		return nil
	})
}

// appears returns the moment that a node has a file.
func (r *pgRound) appears(node, path string) {
	r.try(func() error {
		for ; r.ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
			if _, err := os.Stat(r.c.Node(node).Disk(path)); err == nil {
				return nil
			}
		}
		return fmt.Errorf("%s never had %s", node, path)
	})
}

func (r *pgRound) run(args ...string) {
	r.try(func() error { _, err := r.c.Run(r.ctx, r.other, args...); return err })
}

func (r *pgRound) shell(node, script string) {
	r.try(func() error { _, err := r.c.Node(node).Exec(r.ctx, "sh", "-ec", script); return err })
}

func (r *pgRound) sql(node, sql string) (out string) {
	r.try(func() (err error) { out, err = pgSQL(r.ctx, r.c, node, sql); return err })
	return strings.TrimSpace(out)
}

func (r *pgRound) kill(nodes ...string) {
	for _, n := range nodes {
		r.try(r.c.Node(n).Kill)
	}
}

func (r *pgRound) boot(nodes ...string) {
	for _, n := range nodes {
		if !r.c.Node(n).On() {
			r.try(func() error { return r.c.Node(n).Boot(r.ctx) })
		}
	}
}

// bounce cuts the power of a node, and restores it after the node was fenced.
func (r *pgRound) bounce(node string) {
	r.kill(node)
	r.try(func() error {
		_, err := r.c.Await(r.ctx, node+" to be fenced", func(s *api.Status) bool {
			return slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.Name == node && n.State == "offline" })
		})
		return err
	})
	r.boot(node)
}

func (r *pgRound) cut(node string) {
	r.try(r.c.Node(node).LinkDown)
	r.resumes()
	r.try(linkUp(r.ctx, r.c, node))
}

// resumes waits until writes go on, and notes the first outage of the round.
func (r *pgRound) resumes() {
	r.try(func() error {
		next, err := r.w.after(r.ctx, r.began)
		if r.outage == 0 {
			r.outage = next.Sub(r.began).Round(time.Millisecond)
		}
		return err
	})
}

// whole waits until the status has a primary and so many copies, and returns the primary.
func (r *pgRound) whole(copies int) (primary string) {
	r.try(func() error {
		st, err := r.c.Await(r.ctx, fmt.Sprintf("%d copies", copies), func(s *api.Status) bool {
			return cluster.Quiet(s) && len(promoted(s, "dbs")) == 1 && len(s.Data) == 1 && s.Data[0].Copies == copies && len(pgInState(s, "sync")) == copies-1 &&
				slices.Equal(pgInState(s, "primary"), promoted(s, "dbs"))
		})
		if err == nil {
			primary = promoted(st, "dbs")[0]
		}
		return err
	})
	return primary
}

func pgInState(s *api.Status, state string) (nodes []string) {
	for _, n := range s.Data[0].Nodes {
		if n.State == state {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

func (r *pgRound) standby(node string) {
	r.run("node", "standby", node, "--yes")
	r.try(func() error {
		_, err := r.c.Await(r.ctx, "the server on "+node+" to stop", func(s *api.Status) bool {
			return !slices.Contains(cluster.Find(s.Resources, "dbs").Nodes, node) && cluster.Quiet(s)
		})
		return err
	})
}

// diverge cuts the power of the primary after it has written a row, and at times a checkpoint, that no replica has received.
func (r *pgRound) diverge() {
	r.shell(r.primary, `pkill -STOP -P $(head -n 1 `+pgData+`/postmaster.pid) -f walsender`) // the agents' own connections may end meanwhile
	r.sql(r.primary, "set synchronous_commit = local; insert into numbers values (-1); "+[]string{"", "checkpoint"}[r.rng.IntN(2)])
	r.kill(r.primary)
	r.began = time.Now()
	r.resumes()
	r.sql(r.whole(2), "select pg_switch_wal()") // the archive gets the new timeline
}

// snapshot saves the replica's disk, lets more be written, and returns how many acknowledged writes the snapshot has for certain.
func (r *pgRound) snapshot() int {
	kept := len(r.w.acknowledged())
	r.standby(r.replica)
	r.shell(r.replica, "rm -rf /var/snapshot; mkdir /var/snapshot; cp -a "+pgData+" "+pgTablespace+" /var/snapshot")
	r.run("node", "online", r.replica)
	r.whole(3)
	r.try(func() error { return r.w.more(r.ctx, 20) })
	return kept
}

func (r *pgRound) restore() {
	r.shell(r.replica, "rm -rf "+pgData+" "+pgTablespace+"; cp -a /var/snapshot/. /var/lib/postgresql/new; cd /var/lib/postgresql; mv new/* .; rmdir new")
}

// startsAlone stops the database, resets the replica to its snapshot, and starts only that. It returns the command that status names to accept
// the loss; nil if the node is promoted, which it may be only after it has got all writes from the archive.
func (r *pgRound) startsAlone() (command []string) {
	r.run("resource", "stop", "dbs", "--wait")
	r.restore()
	r.standby(r.primary)
	r.standby(r.other)
	r.run("resource", "start", "dbs")
	hint := "node attribute " + r.replica + " set accept-loss pg --until-reboot"
	r.until("status to name the command that accepts the loss", func() bool {
		out, _ := r.c.Run(r.ctx, r.other, "status") // a failure is no match
		if out = strings.Join(strings.Fields(out), " "); strings.Contains(out, "paceline "+hint) {
			command = strings.Fields(hint)
		}
		return command != nil || strings.Contains(out, r.replica+" (primary")
	})
	return command
}

// compare waits for three copies, and checks that each has every acknowledged write, and no row that the primary lacks. Replay takes a moment,
// and so may the commit of a write that was never acknowledged.
func (r *pgRound) compare() error {
	var err error
	for end := (time.Time{}); end.IsZero() || time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		primary := r.whole(3)
		if r.err != nil {
			return errors.Join(r.err, err)
		}
		if end.IsZero() {
			end = time.Now().Add(30 * time.Second)
		}
		if err = r.differs(primary); err == nil {
			return nil
		}
	}
	return err
}

func (r *pgRound) differs(primary string) error {
	acked := r.w.acknowledged()
	contents := map[string][]string{}
	for _, n := range r.c.Nodes() {
		out, err := pgSQL(r.ctx, r.c, n.Name, fmt.Sprintf("select n from numbers where n <= %d order by n", acked[len(acked)-1]))
		if err != nil {
			return err
		}
		contents[n.Name] = strings.Fields(out)
		have := map[string]bool{}
		for _, row := range contents[n.Name] {
			have[row] = true
		}
		if i := slices.IndexFunc(acked, func(n int) bool { return !have[strconv.Itoa(n)] }); i >= 0 {
			return fmt.Errorf("%s is called sync or primary, and lacks the acknowledged write %d", n.Name, acked[i])
		}
	}
	for _, n := range r.c.Nodes() {
		if !slices.Equal(contents[n.Name], contents[primary]) {
			return fmt.Errorf("%s is called sync, and has other rows than the primary: %d against %d", n.Name, len(contents[n.Name]), len(contents[primary]))
		}
	}
	return nil
}
