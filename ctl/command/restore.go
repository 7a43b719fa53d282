package command

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/ctl/render"
	"paceline/ctl/restore"
	"paceline/resources/cluster"
)

var resourceRestoreCommand = command{
	path: "resource restore", short: "restore a PostgreSQL database from a backup (point-in-time recovery)", run: runRestore,
	long: "Run this as root on the node that will become the primary. It stops the database, renames this node's data directory to\n" +
		"DATADIR.before-restore-TIME, restores the backup, recovers it and starts the database. The other nodes discard their\n" +
		"later writes and follow the new primary.",
	args: []arg{resourceArg},
	flags: []flag{
		textFlag("pgbackrest", "", "restore this pgBackRest `STANZA`"),
		textFlag("base-backup", "", "restore the `DIRECTORY` that pg_basebackup wrote, in plain or tar format"),
		textFlag("command", "", "restore with this `COMMAND` for /bin/sh, which fills $DIR"),
		textFlag("archive", "", "`DIRECTORY` with the archived WAL, if the backup has no restore_command"),
		textFlag("time", "", "recover up to this `TIME`, such as \"2031-03-04 18:00:05\" (local time, or add an offset such as +01); defaults to the end of the archive"),
		{name: "timeline", kind: flagText,
			usage: "recover along the timeline with this decimal `NUMBER`; defaults to the timeline that the database was on at --time"},
		boolFlag("in-place", "overwrite this node's data instead of keeping it"),
		flagYes,
	},
}

// restoreOptions reads the flags.
func (in *invocation) restoreOptions() (o restore.Options, err error) {
	o = restore.Options{
		Stanza: in.c.String("pgbackrest"), BaseBackup: in.c.String("base-backup"), Command: in.c.String("command"), Archive: in.c.String("archive"),
		InPlace: in.c.Bool("in-place"), Output: in.Err,
	}
	if len(lists.Without([]string{o.Stanza, o.BaseBackup, o.Command}, "")) != 1 {
		return o, usagef("paceline resource restore: specify exactly one of --pgbackrest, --base-backup and --command")
	}
	for _, dir := range []*string{&o.BaseBackup, &o.Archive} {
		if *dir != "" {
			if *dir, err = filepath.Abs(*dir); err != nil {
				return o, err
			}
		}
	}
	if text := in.c.String("timeline"); text != "" {
		if o.Timeline, err = strconv.Atoi(text); err != nil || o.Timeline < 1 {
			return o, usagef("paceline resource restore: --timeline %q is not a positive decimal number", text)
		}
	}
	text := in.c.String("time")
	if text == "" {
		return o, nil
	}
	for _, layout := range []string{"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05Z07", time.DateTime, "2006-01-02 15:04"} {
		if o.Target, err = time.ParseInLocation(layout, strings.Replace(text, "T", " ", 1), time.Local); err == nil {
			break
		}
	}
	if err != nil || o.Target.After(time.Now()) {
		return o, usagef("paceline resource restore: invalid --time %q: expected a time in the past, such as \"2024-03-04 18:00:05+01\"", text)
	}
	return o, nil
}

// restoreJob is one restore of a database.
type restoreJob struct {
	*invocation
	what, node, cloneID, primitive string
}

func runRestore(in *invocation) error {
	o, err := in.restoreOptions()
	if err != nil {
		return err
	}
	j := &restoreJob{invocation: in, what: "restore " + in.arg(0)}
	if err := j.locate(&o); err != nil {
		return err
	}
	r, err := restore.Prepare(in.ctx, o)
	if err != nil {
		return refusedf(j.what, "%v; nothing was changed", err)
	}
	// The user's roles may allow the stop and not the recovery, which comes after the data is replaced.
	trial := j.acceptLoss()
	trial.DryRun = true
	if err := j.setNodeValue(trial); err != nil {
		return api.AsError(err, j.what, "").WithHint("nothing was changed; a restore needs permission to set transient attributes of %s", j.node)
	}
	err = in.confirmed(func(yes bool) error {
		if yes {
			return nil
		}
		return confirmf(j.what, "%s will be stopped and replaced on all nodes; all writes after the recovery target will be discarded", j.cloneID)
	})
	if err != nil {
		return err
	}
	if err := j.verb("stop"); err != nil {
		return err
	}
	v, err := j.clone(j.what, j.cloneID)
	if runs, _ := active(v.Role, v.Nodes); err != nil || runs {
		return cmp.Or(err, goalMissed(j.cloneID, j.what, "it did not stop; no data was changed"))
	}
	kept, err := r.Run(in.ctx)
	switch {
	case err != nil && o.InPlace:
		return failedf(j.what, "%v", err).
			WithHint("the database is stopped, and the data on %s may be incomplete; fix the cause and restore again", j.node)
	case err != nil:
		return failedf(j.what, "%v", err).
			WithHint("restore again, or start the database with its previous data: `paceline resource start %s`", j.cloneID)
	}
	printEach(in.Out, "the previous data is kept in %s; delete it when you no longer need it\n", kept)
	return j.recover(o.DataDir)
}

// locate finds the database and this node.
func (j *restoreJob) locate(o *restore.Options) error {
	st, err := j.status()
	if err != nil {
		return err
	}
	reply, err := j.committed()
	if err != nil {
		return err
	}
	health, err := j.api.Health(j.ctx)
	if err != nil {
		return err
	}
	v, _ := viewClone(st, j.arg(0))
	j.node, j.cloneID = health.Node, v.ID
	s := settings.Of(reply.Configuration)
	if clone := reply.Configuration.Resource(v.ID); clone != nil && clone.Promotable() {
		for _, p := range clone.Children {
			if s.Agent(p) == (cib.Agent{Class: "ocf", Provider: "paceline", Type: "postgres"}) {
				j.primitive, o.DataDir, o.User = p.ID, s.Params(p)["datadir"], cmp.Or(s.Params(p)["user"], "postgres")
			}
		}
	}
	online := slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.Name == j.node && n.State == api.NodeOnline })
	switch {
	case j.primitive == "" || !filepath.IsAbs(o.DataDir):
		return notFoundf(j.what, "%s is not a promotable clone of ocf:paceline:postgres", j.arg(0)).
			WithHint("run `paceline status` to list resources")
	case j.as != nil || j.remote() != nil:
		return refusedf(j.what, "the restore writes to the local disk of the machine where you run it").
			WithHint("run it on one of the database nodes")
	case !online || !v.Managed || st.Maintenance:
		return refusedf(j.what, "%s must be online, and %s must be managed", j.node, j.cloneID).
			WithHint("run `paceline status` to check for standby and maintenance mode")
	}
	return nil
}

// verb changes the target role of the database and waits for the cluster.
func (j *restoreJob) verb(verb string) error {
	return throughElections(func() error {
		_, err := j.api.Resource(j.ctx, j.cloneID, verb, api.ResourceRequest{Yes: true, Wait: api.Duration(api.WaitDefault),
			Message: j.what + ": " + verb})
		return err
	})
}

// throughElections repeats an idempotent request while the coordinator changes: the database is down until the restore ends.
func throughElections(request func() error) (err error) {
	for range electionTries {
		if err = request(); !hasCode(err, api.CodeNoCoordinator) {
			break
		}
		time.Sleep(time.Second)
	}
	return err
}

// acceptLoss is the request that lets this node's data replace the newer data of the other nodes.
func (j *restoreJob) acceptLoss() api.ValueRequest {
	return api.ValueRequest{Name: "accept-loss", Value: &j.primitive, Transient: true, Yes: true}
}

func (j *restoreJob) setNodeValue(r api.ValueRequest) error {
	return throughElections(func() error { _, err := j.api.NodeValue(j.ctx, j.node, r); return err })
}

// recover has the agent recover the backup. No instance may be promoted before that, or the backup would become its replica.
func (j *restoreJob) recover(datadir string) error {
	back := fmt.Sprintf("restore again, or return to the data of the other nodes: `paceline resource promote %s`", j.cloneID)
	confirm := j.acceptLoss()
	if err := j.setNodeValue(confirm); err != nil {
		return api.AsError(err, j.what, "").WithHint("%s", back)
	}
	j.printf("recovering on %s; if this command is interrupted, run `paceline resource promote %s` when status no longer shows the recovery\n", j.node, j.cloneID)
	err := j.verb("demote")
	if err == nil {
		err = j.awaitRecovery(datadir)
	}
	if err != nil {
		confirm.Value = nil
		_, _ = j.api.NodeValue(j.ctx, j.node, confirm) // the first error is the one to report
		return api.AsError(err, j.what, "").WithHint("%s", back)
	}
	anyRole := api.ValueRequest{Section: "meta", Name: "target-role", Yes: true}
	if err := throughElections(func() error { _, err := j.api.ResourceValue(j.ctx, j.cloneID, anyRole); return err }); err != nil {
		return api.AsError(err, j.what, "").WithHint("the backup is recovered; run `paceline resource promote %s` to start it", j.cloneID)
	}
	for end := time.Now().Add(api.WaitDefault); time.Now().Before(end); time.Sleep(primaryLook) {
		v, err := j.clone(j.what, j.cloneID)
		if err != nil {
			return err
		}
		if v.Role == "Promoted" && v.copyOn(j.node).State == "primary" { // the role is Promoted from the start of a promotion
			j.printf("%s is restored and has a primary; run `paceline status` to watch the replicas catch up\n", j.cloneID)
			return nil
		}
	}
	return goalMissed(j.cloneID, j.what, "the backup is recovered, but %s is not promoted", j.node)
}

// awaitRecovery waits for as long as the agent on this node recovers the backup.
func (j *restoreJob) awaitRecovery(datadir string) error {
	for active := time.Now(); ; time.Sleep(primaryLook) {
		_, signal := os.Stat(filepath.Join(datadir, "recovery.signal"))
		st, err := j.status()
		if err != nil {
			return err
		}
		v, _ := viewClone(st, j.cloneID)
		here := v.copyOn(j.node)
		switch {
		case strings.HasPrefix(here.Note, cluster.RestoreFailed):
			return failedf(j.what, "%s", here.Note)
		case here.Note == cluster.RestoreRuns:
			active = time.Now()
		case os.IsNotExist(signal) && here.State != "" && here.Note != cluster.RestoreWaits:
			return nil
		case time.Since(active) > recoveryStartMax:
			why := "the recovery did not start on " + j.node
			for _, f := range st.Failures {
				if f.Resource == j.primitive {
					why += "; " + render.FailureText(f)
				}
			}
			return failedf(j.what, "%s", why)
		}
	}
}

const (
	// recoveryStartMax is how long the agent may take to begin a recovery.
	recoveryStartMax = 30 * time.Second
	// electionTries bounds throughElections.
	electionTries = 30
)
