package resources

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/executor"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// jobPeriod is how often the job of the story is due. An election and a fencing take a second together.
const jobPeriod = 3 * time.Second

const jobConfig = `property stonith-enabled=true stonith-action=off
primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3" op monitor interval=30s
primitive beat ocf:paceline:job params schedule="*:*:0/3" on-loss=again max-age=1min command="sleep 0.3; echo $PACELINE_JOB_DUE >>/var/lib/beats"
`

// A job is due every three seconds while coordinators are killed and nodes lose their power, most of them in the middle of a run. By the nodes'
// own journals each slot ran once: not twice, and not never. The suite jobs says how many slots.
func TestJobs(t *testing.T) {
	slots := suite.Count(t, "jobs", 8)
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	must(t, c.Load(t.Context(), jobConfig))
	s := await(t, c, "the first run", func(s *api.Status) bool { return len(s.Jobs) == 1 && s.Jobs[0].Success != nil })
	first := s.Jobs[0].Success.Due
	var faults []string
	missed := map[int64]bool{}
	last := first.Add(time.Duration(slots-1) * jobPeriod)
	for time.Now().Before(last.Add(-2 * jobPeriod)) {
		fault := jobFaults[len(faults)%len(jobFaults)]
		s := await(t, c, "quiet", cluster.Quiet)
		due := time.Now().Truncate(jobPeriod).Add(jobPeriod)
		time.Sleep(time.Until(due.Add(time.Duration(len(faults)%5) * 80 * time.Millisecond))) // the job goes by the clock, and so do its faults
		fault.do(t, c, s)
		faults = append(faults, fault.what)
		await(t, c, "all nodes to be back after "+fault.what, func(s *api.Status) bool { return cluster.Online(s, "node1", "node2", "node3") })
		missedSlots(t, c, missed)
	}
	await(t, c, "the last run", func(s *api.Status) bool {
		return s.Jobs[0].Last != nil && !s.Jobs[0].Last.Due.Before(last) && s.Jobs[0].Last.Outcome == api.RunDone
	})
	journals, err := c.Journals()
	must(t, err)
	begun, ended := map[int64]int{}, map[int64]int{}
	for _, entries := range journals {
		for _, e := range entries {
			switch r := e.Run; {
			case e.Kind == executor.KindRunBegin:
				begun[r.Due]++
			case e.Kind == executor.KindRunEnd && r.Result.Begun && r.Result.RC == 0:
				ended[r.Due]++
			}
		}
	}
	missedSlots(t, c, missed)
	once, unheard, again, late := 0, 0, 0, 0
	for due := first; !due.After(last); due = due.Add(jobPeriod) {
		n, b := ended[due.Unix()], begun[due.Unix()]
		again += max(b-1, 0)
		switch {
		case n == 1:
			once++
		case n > 1: // its node died before anybody heard that it was done; whether that is so the audit judges
			unheard++
		case missed[due.Unix()]:
			late++
		default:
			t.Errorf("nothing ran at %s, and nobody was told (%d runs began)", due.Format(time.TimeOnly), b)
		}
	}
	t.Logf("of %d slots %d ran once; %d ran again, as their nodes died before they could say that they were done; %d were told as missed; %d runs were lost with their nodes and began anew; %d faults",
		slots, once, unheard, late, again, len(faults))
	if t.Failed() {
		t.Log(says(t, c, s.Coordinator, []string{"job", "history", "beat"}))
	}
	audit(t, c)
}

// missedSlots adds the slots that people are told were missed: on a machine that is busy enough an election outlasts one.
func missedSlots(t *testing.T, c *cluster.Cluster, all map[int64]bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), storyMax)
	defer cancel()
	for _, n := range c.Nodes() {
		client, err := c.API(n.Name)
		if err != nil {
			continue
		}
		reply, err := client.Job(ctx, "beat")
		if err != nil {
			continue
		}
		for _, r := range reply.Runs {
			for i := range r.Slots {
				all[r.Due.Add(time.Duration(i)*jobPeriod).Unix()] = r.Outcome == api.RunMissed
			}
		}
		return
	}
	t.Fatal("nobody tells the history of the job")
}

// jobFaults are what happens in the middle of a run, in turn.
var jobFaults = []struct {
	what string
	do   func(t *testing.T, c *cluster.Cluster, s *api.Status)
}{
	{"the node that runs the job loses its power", func(t *testing.T, c *cluster.Cluster, s *api.Status) {
		losePower(t, c, cluster.Where(s, "beat"))
	}},
	{"the coordinator loses its power", func(t *testing.T, c *cluster.Cluster, s *api.Status) {
		losePower(t, c, s.Coordinator)
	}},
	{"the daemon of the node that runs the job is upgraded", func(t *testing.T, c *cluster.Cluster, s *api.Status) {
		anew(t, c, cluster.Where(s, "beat"))
	}},
	{"the coordinator's daemon is upgraded", func(t *testing.T, c *cluster.Cluster, s *api.Status) {
		anew(t, c, s.Coordinator)
	}},
}

// anew starts the daemon of a node anew, as an upgrade does.
func anew(t *testing.T, c *cluster.Cluster, node string) {
	t.Helper()
	must(t, c.Node(node).Signal(t.Context(), "pacelined", syscall.SIGHUP))
	_, err := c.Node(node).AwaitExit(t.Context(), "pacelined")
	must(t, err)
	must(t, c.StartDaemon(t.Context(), node))
}

// losePower cuts the power of a node, and gives it back when the others have fenced it: a node is reported as lost before its fencing is
// planned, and if it booted then, that fencing would switch it off for good.
func losePower(t *testing.T, c *cluster.Cluster, node string) {
	t.Helper()
	must(t, c.Node(node).Kill())
	await(t, c, node+" to be fenced", func(s *api.Status) bool {
		return cluster.Quiet(s) && slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.Name == node && n.State == api.NodeOffline })
	})
	must(t, c.Node(node).Boot(t.Context()))
}

// rehearsedConfig has a database whose backup is made and rehearsed by jobs; people have them run.
const rehearsedConfig = `property stonith-enabled=true stonith-action=off
primitive power stonith:fence_lab params pcmk_host_list="node1" op monitor interval=30s
primitive backup ocf:paceline:job params schedule="02:30" user=postgres command="rm -rf /var/tmp/shop/b; PG/pg_basebackup -h /var/tmp/shop -D /var/tmp/shop/b -c fast"
primitive rehearsal ocf:paceline:job params schedule="Sun 05:00" max-age=8d command="/lab/bin/paceline job rehearse postgres --restore 'cp -a /var/tmp/shop/b/. $DIR'"
`

// A backup that can be restored tells how old it is, in the status; one that is damaged is a finding.
func TestRehearsal(t *testing.T) {
	bin, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	if err != nil || len(bin) == 0 {
		t.Skip("needs PostgreSQL as Debian has it")
	}
	pg := bin[len(bin)-1]
	c := start(t, cluster.Options{Lab: storyLab(t, 1)})
	n := c.Nodes()[0]
	sh := func(script string) string {
		t.Helper()
		out, err := n.Exec(t.Context(), "/bin/sh", "-ec", strings.ReplaceAll(script, "PG", pg))
		must(t, err)
		return strings.TrimSpace(out)
	}
	sh(`mkdir -p /var/tmp/shop; chown postgres /var/tmp/shop; cd /var/tmp/shop; as="setpriv --reuid=postgres --regid=postgres --clear-groups"
		$as PG/initdb -k -D d >/dev/null; $as PG/pg_ctl -w -D d -o '-c listen_addresses= -c unix_socket_directories=/var/tmp/shop' -l log start >/dev/null
		$as PG/psql -h /var/tmp/shop -c "create table t as select repeat(md5(g::text), 20) x from generate_series(1, 9000) g" >/dev/null`)
	must(t, c.Load(t.Context(), strings.ReplaceAll(rehearsedConfig, "PG", pg)))
	await(t, c, "the jobs to be started", func(s *api.Status) bool {
		return cluster.Where(s, "backup") != "" && cluster.Where(s, "rehearsal") != ""
	})
	run := func(job string) (string, error) { return c.Run(t.Context(), n.Name, "job", "run", job, "--wait=2m") }
	for _, job := range []string{"backup", "rehearsal"} {
		if out, err := run(job); err != nil || !strings.Contains(out, "done on node1") {
			t.Fatalf("%s: %s, %v", job, out, err)
		}
	}
	says(t, c, n.Name, []string{"status"}, "rehearsal: done on node1", "newest data "+time.Now().UTC().Format("2006-"))
	file := sh(`PG/psql -U postgres -h /var/tmp/shop -Atc "select pg_relation_filepath('t')"`)
	sh("dd if=/dev/urandom of=/var/tmp/shop/b/" + file + " bs=8192 seek=20 count=1 conv=notrunc 2>/dev/null")
	if out, err := run("rehearsal"); err == nil || !strings.Contains(out+err.Error(), "invalid page in block 20") {
		t.Errorf("a damaged backup: %s, %v", out, err)
	}
	s := await(t, c, "a finding", func(s *api.Status) bool {
		return slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Name == "job-failed" && p.Object == "rehearsal" })
	})
	if s.Jobs[1].Success == nil || s.Jobs[1].Last.Outcome != api.RunFailed {
		t.Errorf("the job: %+v", s.Jobs[1])
	}
	says(t, c, n.Name, []string{"job", "log", "rehearsal"}, "invalid page in block 20")
	sh("setpriv --reuid=postgres --regid=postgres --clear-groups PG/pg_ctl -D /var/tmp/shop/d -m immediate stop")
}
