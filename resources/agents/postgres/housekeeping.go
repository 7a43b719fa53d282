package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/host/watch"
)

const (
	// examinePause is the time between two examinations of a server's configuration.
	examinePause = 3 * time.Second
	// examineDelay postpones the first one on a primary, which has to connect its replicas first.
	examineDelay = time.Second
	// slotSyncVersion is the first version that copies logical slots to replicas.
	slotSyncVersion = 17
)

// housekeeping is the state of the controller's routine work: configuration, HTTP endpoints and logical slots.
type housekeeping struct {
	reloaded atomic.Pointer[settings] // parameters that the controller has yet to take over
	applied  bool                     // the generated file matches the parameters
	rejected []string                 // by generate
	badHBA   []string                 // why PostgreSQL rejected the parameter hba
	due      time.Time                // next examination
	setup    attribute
	nosync   map[string]attribute // by node
	guarded  *string              // synchronized_standby_slots as it was set last
	failure  string               // last one that was logged
	endpoint endpoint

	restoreFailure error // of the recovery of a restored backup
	shortAccepted  bool  // the operator has accepted that it ends below the floor
}

// reload passes changed parameters to the controller. It does not restart the controller, which may be in the middle of a copy.
func (r *Runner) reload(_ context.Context, _ resources.Request, s settings) resources.Result {
	if c := r.controllerOf(s); c != nil {
		c.housekeeping.reloaded.Store(&s)
	}
	return resources.Result{}
}

// applyReload picks up reloaded parameters and updates the HTTP endpoint. It runs at the start of each step.
func (c *controller) applyReload() {
	o := &c.housekeeping
	if s := o.reloaded.Swap(nil); s != nil {
		c.s.durability, c.s.server, c.s.hba, c.s.httpPort, c.s.sslMode, c.s.sslRoot = s.durability, s.server, s.hba, s.httpPort, s.sslMode, s.sslRoot
		c.s.slots, c.s.quorumCommit, o.applied, o.badHBA, o.due = s.slots, s.quorumCommit, false, nil, time.Now()
	}
	o.endpoint.listen(c.s.httpPort)
	if c.db == nil {
		o.endpoint.update(func(v *vitals) { *v = vitals{} })
	}
}

// runHousekeeping does the routine work on a responsive server, and reports whether it stopped the server. Failures are only logged: they
// must not hold up replication.
func (c *controller) runHousekeeping(ctx context.Context, state cluster.State, replica bool) (halted bool) {
	o := &c.housekeeping
	var err error
	if replica {
		halted, err = c.watchReplay(ctx)
	} else {
		a, _ := c.r.loadState(c.s)
		o.endpoint.update(func(v *vitals) { *v = vitals{at: time.Now(), primary: a.Promoted && c.record.Primary == c.self} })
		if o.due.IsZero() {
			o.due = time.Now().Add(examineDelay)
		}
		err = c.guardSubscribers(ctx)
	}
	if !halted && c.db != nil && !time.Now().Before(o.due) {
		o.due = time.Now().Add(examinePause)
		err = errors.Join(err, c.maintain(ctx, state, replica))
	}
	c.logFailure(ctx, err)
	return halted || c.db == nil
}

// logFailure logs the failure of routine work, unless it repeats the last one.
func (c *controller) logFailure(ctx context.Context, err error) {
	if o := &c.housekeeping; watch.Failed(ctx, err) && err.Error() != o.failure {
		o.failure = err.Error()
		c.log.Warn("routine maintenance of the database failed", "err", err)
	}
}

// watchReplay measures a replica's lag. It stops a replica whose replay is paused because the primary has raised a limit; the controller
// then restarts it with the primary's value.
func (c *controller) watchReplay(ctx context.Context) (halted bool, err error) {
	row, err := c.db.row(ctx, 2, `select pg_is_wal_replay_paused(), (select greatest(0, greatest(latest_end_lsn, flushed_lsn) - pg_last_wal_replay_lsn())
		from pg_stat_wal_receiver where status = 'streaming')`)
	if err != nil {
		return false, err
	}
	behind, unknown := strconv.ParseInt(row[1], 10, 64)
	c.housekeeping.endpoint.update(func(v *vitals) {
		v.at, v.primary, v.behind, v.streams = time.Now(), false, behind, unknown == nil
		v.orphan = c.follower.trusted && !c.follower.orphan.IsZero()
	})
	if row[0] != "t" {
		return false, nil
	}
	floor, err := c.primaryLimits(ctx)
	if err != nil {
		return false, err
	}
	for _, l := range limits {
		row, err := c.db.row(ctx, 1, "show "+l.name)
		if err != nil {
			return false, err
		}
		if have, _ := strconv.Atoi(row[0]); have < floor[l.name] {
			if err := c.halt(ctx); err != nil {
				return false, fmt.Errorf("replay is paused until a restart, because %s is %d on the primary: %w", l.name, floor[l.name], err)
			}
			c.log.Warn("restarting the replica: it cannot replay with a lower limit than its primary", "setting", l.name, "here", have, "primary", floor[l.name])
			return true, nil
		}
	}
	return false, nil
}

// primaryLimits returns the primary's limits as a replica has replayed them.
func (c *controller) primaryLimits(ctx context.Context) (map[string]int, error) {
	file, err := c.s.control(ctx)
	if err != nil {
		return nil, err
	}
	out := map[string]int{}
	for _, l := range limits {
		out[l.name] = file.number(l.inControlFile)
	}
	return out, nil
}

// maintain applies the parameters, examines the server and reports the result.
func (c *controller) maintain(ctx context.Context, state cluster.State, replica bool) error {
	o := &c.housekeeping
	conf, failed := c.s.configFile()
	if failed == nil && c.checkManaged(state) == nil {
		failed = errors.Join(c.applyConfig(ctx, conf), c.guardRestore(ctx))
	}
	if !replica {
		failed = errors.Join(failed, c.expireConsents(ctx, state, c.record.Members...))
	} else if c.follower.verified != "" { // the primary may be at another site
		failed = errors.Join(failed, c.expireConsents(ctx, state, c.self))
	}
	var floor map[string]int
	var err error
	if replica {
		if floor, err = c.primaryLimits(ctx); err != nil {
			return err
		}
	}
	setup, files, err := examineSettings(ctx, c.db, c.s.server, floor)
	if err != nil {
		return err
	}
	setup.Rejected = slices.Concat(o.rejected, o.badHBA, setup.Rejected)
	setup.ArchiveStalled = c.isArchiveStalled()
	c.slotFindings(state, &setup)
	if err := o.endpoint.failure; err != nil {
		setup.Rejected = append(setup.Rejected, fmt.Sprintf("http_port: %v", err))
	}
	if !slices.Contains(files, c.r.generated(c.s)) { // an earlier release started the server
		setup.Values = nil
		if len(c.s.server) > 0 {
			setup.Restart = append(setup.Restart, "settings")
		}
	}
	if !replica && conf != "" {
		if err := c.s.mirrorConfig(conf, files); err != nil {
			setup.Notes = append(setup.Notes, fmt.Sprintf("cannot provide the configuration files to new replicas: %v", err))
		}
	}
	return errors.Join(failed, c.reportSetup(ctx, setup))
}

func (c *controller) reportSetup(ctx context.Context, setup cluster.Setup) error {
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	return c.setAttribute(ctx, &c.housekeeping.setup, cluster.SetupOf+c.s.resource, setup.String())
}

// applyConfig brings the configuration files up to date, and reloads the server if one changed.
func (c *controller) applyConfig(ctx context.Context, conf string) error {
	changed, failed := c.applyHBA(ctx)
	var err error
	if o := &c.housekeeping; !o.applied {
		before, _ := os.ReadFile(c.r.generated(c.s))
		o.rejected, err = c.r.generate(ctx, c.s, conf)
		after, _ := os.ReadFile(c.r.generated(c.s))
		o.applied, changed = err == nil, changed || !bytes.Equal(before, after)
	}
	if err = errors.Join(failed, err); !changed {
		return err
	}
	c.housekeeping.due = time.Now().Add(busyInterval) // examine it again when it has reloaded
	_, reloadErr := c.db.rows(ctx, "select pg_reload_conf()")
	return errors.Join(err, reloadErr)
}

// applyHBA updates pg_hba.conf, and puts the previous rules back if PostgreSQL cannot load the new ones.
func (c *controller) applyHBA(ctx context.Context) (changed bool, err error) {
	value, err := c.db.value(ctx, "show hba_file")
	if err != nil || c.housekeeping.badHBA != nil {
		return false, err
	}
	undo, err := c.s.updateHBA(value)
	if undo == nil {
		return false, err
	}
	bad, err := c.db.rows(ctx, fmt.Sprintf("select error from pg_hba_file_rules where type is null and line_number <= %d", ownHBALines+len(c.s.hba)))
	if len(bad) > 0 { // the message may quote a password, so it is not replicated
		c.housekeeping.badHBA = []string{"PostgreSQL rejects the hba parameter (see " + c.s.log + "), so the previous rules apply"}
		err = c.s.appendLog("paceline: invalid rule in the hba parameter: " + bad[0][0] + "\n")
	} else if err == nil {
		return true, nil
	}
	return false, errors.Join(err, undo())
}

// NoSync is the node attribute that makes a replica asynchronous. Its value is true, or the name of the resource.
const NoSync = "nosync"

// applyNoSync excludes the nodes with the attribute NoSync from the candidates for synchronous replicas.
func (c *controller) applyNoSync(ctx context.Context, now *SyncState) {
	if c.housekeeping.nosync == nil {
		c.housekeeping.nosync = map[string]attribute{}
	}
	var nodes []string
	for i, p := range now.Peers {
		known := c.housekeeping.nosync[p.Name]
		if p.Near && time.Since(known.at) > examinePause {
			value, err := c.readAttribute(ctx, p.Name, NoSync)
			switch {
			case err == nil:
				known = attribute{value, time.Now()}
			case known.at.IsZero() && !slices.Contains(now.Listed, p.Name):
				now.Peers[i].Near = false // until it is known
			default:
				known.at = time.Now()
			}
			c.housekeeping.nosync[p.Name] = known
		}
		if yes, _ := resources.ParseBool(known.value); yes || known.value == c.s.resource {
			nodes = append(nodes, p.Name)
		}
	}
	now.Peers = withoutNoSync(*now, nodes)
}

// withoutNoSync returns the peers with the given nodes marked as lost. Under two-nodes they stay as they are while no other replica has every write.
func withoutNoSync(s SyncState, nodes []string) []Peer {
	replaced := s.Durability == Available || slices.ContainsFunc(without(others(s.Copies, s.Self), nodes), func(n string) bool { return !s.peer(n).Lost })
	peers := slices.Clone(s.Peers)
	for i, p := range peers {
		if slices.Contains(nodes, p.Name) && (replaced || !slices.Contains(s.Copies, p.Name)) {
			peers[i] = Peer{Name: p.Name, Lost: true}
		}
	}
	return peers
}

// guardSubscribers keeps the subscribers of failover slots from getting ahead of the replicas that may be promoted.
func (c *controller) guardSubscribers(ctx context.Context) error {
	if c.record.Primary != c.self || !c.leader.ready {
		return nil
	}
	var slots []string
	for _, n := range others(c.record.Copies, c.self) {
		slots = append(slots, slot(n))
	}
	want := strings.Join(slots, ",")
	if was := c.housekeeping.guarded; was != nil && *was == want {
		return nil
	}
	if c.s.dataVersion() >= slotSyncVersion {
		if err := c.db.set(ctx, "synchronized_standby_slots", want); err != nil {
			return err
		}
	}
	c.housekeeping.guarded = &want
	return nil
}
