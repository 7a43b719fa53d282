package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"

	"golang.org/x/sys/unix"
)

const (
	// peerQueryTimeout bounds the query for another node's WAL position.
	peerQueryTimeout = 500 * time.Millisecond
	// fetchMax bounds fetching the WAL that only another replica has. A timeout loses no acknowledged write.
	fetchMax = 2 * time.Second
	// conflictMax is how long a promotion waits for queries that conflict with the WAL that it has yet to replay.
	conflictMax = time.Second
	// hookMax bounds before_demote and after_promote.
	hookMax = 10 * time.Second
)

// promote makes the local replica the primary. It has every write that the old primary acknowledged, and new writes wait for the rest of
// the committed set until the controller changes it.
func (r *Runner) promote(ctx context.Context, req resources.Request, s settings) resources.Result {
	res := r.tryPromote(ctx, req, s)
	if res.Code != resources.OK { // another node needs the virtual IP, whatever happens to this one
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sqlMax)
		defer cancel()
		if left := r.releaseVIP(ctx, req, s); left.Code != resources.OK {
			res.Reason += "; the virtual IP was not released: " + left.Reason
		}
	} else {
		r.runHook(ctx, s, "after_promote", req)
	}
	return res
}

// runHook runs the command in a parameter, if it is set. A failure does not stop the operation.
func (r *Runner) runHook(ctx context.Context, s settings, name string, req resources.Request) {
	if req.Params[name] == "" {
		return
	}
	native.Doing(ctx, "running %s", name)
	ctx, cancel := context.WithTimeout(ctx, min(hookMax, remaining(ctx)/4))
	defer cancel()
	if err := s.shell(ctx, req.Params[name]); err != nil {
		r.log.Warn("a switchover command failed", "res", s.resource, "parameter", name, "err", err)
	}
}

func (r *Runner) tryPromote(ctx context.Context, req resources.Request, s settings) resources.Result {
	c := r.newController(req, s)
	held, err := r.awaitReady(ctx, s)
	if a, _ := r.loadState(s); err == nil && !held && !a.Promoted {
		err = c.sealQuorum(ctx)
	}
	if err != nil {
		return supervisor.Result(err)
	}
	r.stopController(s)
	if held {
		err := r.resume(ctx, req, s)
		r.startController(req, s)
		if !errors.Is(err, errNotResumable) {
			return supervisor.Result(err)
		}
		if err := r.notes.Save(s.resource, instanceState{}); err != nil {
			return supervisor.Result(err)
		}
		return r.tryPromote(ctx, req, s)
	}
	defer r.startController(req, s)
	d, err := s.connectLocal(ctx, forSQL)
	if err != nil {
		return supervisor.Failf("the server is not ready to be promoted: %v", err)
	}
	defer d.close()
	replica, err := d.inRecovery(ctx)
	if err != nil {
		return supervisor.Result(err)
	}
	record, err := r.readRecord(ctx, s)
	if err != nil {
		return supervisor.Result(err)
	}
	if !replica {
		if record.Primary != req.Node {
			return supervisor.Failf("the server was promoted manually and may lack acknowledged writes")
		}
		return r.finishPromotion(ctx, req, s)
	}
	if len(s.otherSites) > 0 && record.Has(req.Node) {
		if err := r.fetchFromOtherSites(ctx, s, d, record, req.Node); err != nil {
			return supervisor.Failf("not promoted: %v", err)
		}
		if record, err = r.readRecord(ctx, s); err != nil { // that may have taken long
			return supervisor.Result(err)
		}
	}
	committed := record.String()
	if record.Quorum != noQuorum && record.Has(req.Node) {
		if record, err = c.catchUp(ctx, d, record); err != nil {
			return supervisor.Failf("not promoted: %v", err)
		}
	}
	state := r.clusterState()
	own, err := s.serverTrail(ctx)
	if err != nil {
		return supervisor.Result(err)
	}
	timeline, err := r.reserveTimeline(ctx, s, record, req.Node, own)
	if err != nil {
		return supervisor.Failf("not promoted: %v", err)
	}
	rest := others(record.Copies, req.Node)
	if err := d.set(ctx, "synchronous_standby_names", formatSyncNames(rest, false)); err != nil {
		return supervisor.Result(err)
	}
	c.db = d
	_ = c.ensureSlots(ctx, state, rest) // a replica that finds none retries later; the controller reports a failure
	// This voids the old primary's pending commits, and shows the other replicas whom to follow.
	next := record.with(func(n *Record) { n.Primary = req.Node })
	if err := r.c.Host.CompareAndSwap(ctx, s.resource, committed, next.String()); err != nil {
		return supervisor.Result(err)
	}
	r.fetchLatestWAL(ctx, s, d, state, others(rest, record.Primary))
	if err := errors.Join(s.skipTimelines(own.timeline, timeline), r.notes.Save(s.resource, instanceState{Serves: true, Promoted: true})); err != nil {
		return supervisor.Result(err)
	}
	var taken resources.Result
	var wg sync.WaitGroup
	wg.Go(func() { taken = r.finishPromotion(ctx, req, s) })
	wg.Go(func() { r.swapScores(ctx, s, req.Node, record) })
	// The archive may have writes that a standby cluster lacks.
	if err = s.promoteServer(ctx, d, !record.isStandby()); errors.Is(err, errArchiveHangs) {
		err = r.promoteWithoutArchive(ctx, s, own.timeline, timeline)
	} else if err == nil && len(s.otherSites) > 0 && record.Primary == req.Node {
		err = r.lowerLimits(ctx, s, d)
	}
	wg.Wait()
	return supervisor.Result(cmp.Or(err, supervisor.Err(taken)))
}

// swapScores updates the scores of the new primary and its rivals before the promotion completes. Otherwise the scheduler would revert it.
func (r *Runner) swapScores(ctx context.Context, s settings, node string, before Record) {
	err := r.c.Host.SetTransient(ctx, node, "master-"+s.resource, promotionScore(scorePrimary, s.freeSpace()))
	for _, n := range others(before.Members, node) {
		if !isReachable(r.clusterState(), n) {
			continue
		}
		if score, _ := r.c.Host.Attribute(ctx, n, "master-"+s.resource); score == scorePrimary || score == scoreRescue {
			err = errors.Join(err, r.c.Host.SetTransient(ctx, n, "master-"+s.resource, strconv.Itoa(scoreReplica)))
		}
	}
	if err != nil {
		r.log.Warn("cannot set the promotion score of the new primary yet", "res", s.resource, "err", err)
	}
}

// awaitReady waits until the controller has started the server, as after a recent demotion, or holds the instance.
func (r *Runner) awaitReady(ctx context.Context, s settings) (held bool, err error) {
	native.Doing(ctx, "waiting for the replica to start")
	for {
		a, _ := r.loadState(s)
		if a.Held {
			return true, nil
		}
		d, err := s.connectLocal(ctx, forSQL)
		if err == nil {
			d.close()
			if a.Serves && r.isRunning(ctx, s) {
				return false, nil
			}
			err = errors.New("the cluster did not start it")
		}
		if a.Serves && !r.isRunning(ctx, s) {
			return false, fmt.Errorf("%w: %s", errEnded, lastLogError(s.log))
		}
		if !clock.Sleep(ctx, 5*fastPoll) {
			return false, fmt.Errorf("the server is not ready to be promoted: %w", err)
		}
	}
}

// finishPromotion records that the instance is promoted, and starts the virtual IP.
func (r *Runner) finishPromotion(ctx context.Context, req resources.Request, s settings) resources.Result {
	if err := r.notes.Save(s.resource, instanceState{Serves: true, Promoted: true}); err != nil {
		return supervisor.Result(err)
	}
	return r.runVIP(ctx, req, s, resources.Start)
}

// endConflicts disconnects the clients with an open transaction if replay waits for one. PostgreSQL would wait for max_standby_streaming_delay,
// which may be unlimited, even during a promotion.
const endConflicts = `select pg_terminate_backend(pid) from pg_stat_activity
	where backend_type = 'client backend' and application_name <> 'paceline' and state <> 'idle' and exists (select from pg_stat_activity
	where backend_type = 'startup' and (wait_event_type in ('Lock', 'BufferPin') or wait_event like 'RecoveryConflict%'))`

// lowerLimits restarts a new primary whose recovery needed higher limits than are configured. With other_sites, every start is a recovery.
func (r *Runner) lowerLimits(ctx context.Context, s settings, d *db) error {
	forced, err := d.rows(ctx, "select 1 from pg_settings where source = 'command line' and name like 'max%'")
	if len(forced) == 0 {
		return err
	}
	s.asPrimary = true
	return r.restartServer(ctx, s)
}

var errArchiveHangs = errors.New("restore_command does not respond")

// promoteWithoutArchive repeats a promotion from the timeline current to the reserved one, next, without restore_command.
func (r *Runner) promoteWithoutArchive(ctx context.Context, s settings, current, next int) error {
	r.log.Warn("restarting the server to promote it without restore_command, which does not respond", "res", s.resource)
	s.noArchive = true
	if err := r.restartServer(ctx, s); err != nil {
		return err
	}
	if _, err := r.awaitReady(ctx, s); err != nil {
		return err
	}
	if exists(s.historyFile(next)) { // the first attempt completed after all, and the next timeline is not reserved
		return errArchiveHangs
	}
	d, err := s.connectLocal(ctx, forSQL)
	if err != nil {
		return err
	}
	defer d.close()
	if err := s.skipTimelines(current, next); err != nil {
		return err
	}
	return s.promoteServer(ctx, d, false)
}

// promoteServer calls pg_promote and waits until recovery has ended. If impatient, it does not wait for a restore_command that hangs.
func (s settings) promoteServer(ctx context.Context, d *db, impatient bool) error {
	fetch := fetchWatch{seen: time.Now()}
	native.Doing(ctx, "promoting PostgreSQL")
	if _, err := d.rows(ctx, "select pg_promote(false)"); err != nil {
		return fmt.Errorf("promote PostgreSQL: %w", err)
	}
	for waiting := time.Now(); ; {
		replica, err := d.inRecovery(ctx)
		if err != nil {
			return fmt.Errorf("promote PostgreSQL: %w", err)
		}
		if !replica {
			return nil
		}
		if impatient && fetch.hangs(s.datadir) {
			return errArchiveHangs
		}
		if time.Since(waiting) > conflictMax {
			_, _ = d.rows(ctx, endConflicts) // the promotion may complete without it
			waiting = time.Now()
		}
		if !clock.Sleep(ctx, fastPoll) {
			return fmt.Errorf("promote PostgreSQL: %w", ctx.Err())
		}
	}
}

// fetchLatestWAL fetches WAL of the old primary that only another replica received, so that no replica has to be rewound.
func (r *Runner) fetchLatestWAL(ctx context.Context, s settings, d *db, state cluster.State, nodes []string) {
	native.Doing(ctx, "querying the WAL positions of the other replicas")
	var mu sync.Mutex
	var most LSN
	var where string
	parallel.Each(nodes, func(_ int, n string) {
		at, err := addressOf(state, n)
		if err != nil || !isReachable(state, n) {
			return
		}
		has, err := r.remotePosition(ctx, s, at)
		mu.Lock()
		defer mu.Unlock()
		if err == nil && has > most {
			most, where = has, at
		}
	})
	if own, err := replicaPosition(ctx, d); err != nil || own >= most {
		return
	}
	native.Doing(ctx, "fetching the latest WAL from %s", where)
	ctx, cancel := context.WithTimeout(ctx, fetchMax)
	defer cancel()
	if err := r.follow(ctx, s, d, r.conninfo(s, where, "fetch"), ""); err != nil {
		return
	}
	for {
		if own, err := replicaPosition(ctx, d); err != nil || own >= most || !clock.Sleep(ctx, fastPoll) {
			return
		}
	}
}

// remotePosition returns the WAL position of a replica on another node.
func (r *Runner) remotePosition(ctx context.Context, s settings, host string) (LSN, error) {
	ctx, cancel := context.WithTimeout(ctx, peerQueryTimeout)
	defer cancel()
	d, err := s.connectRemote(ctx, host, r.password(s), forReplication)
	if err != nil {
		return 0, err
	}
	defer d.close()
	has, err := identifySystem(ctx, d)
	return has.Written, err
}

// replicaPosition returns how much WAL a replica has received or replayed.
func replicaPosition(ctx context.Context, d *db) (LSN, error) {
	value, err := d.value(ctx, "select greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())")
	if err != nil {
		return 0, err
	}
	return ParseLSN(value)
}

// demote stops the local primary. PostgreSQL sends all its WAL to the replicas before it exits.
func (r *Runner) demote(ctx context.Context, req resources.Request, s settings) resources.Result {
	r.stopController(s)
	defer r.startController(req, s)
	a, _ := r.loadState(s)
	record, planned := r.prepareStop(ctx, s, req.Node)
	s.switchover = slices.ContainsFunc(r.clusterState().Instances, func(i cluster.Instance) bool {
		return i.Of(s.resource) && i.Node != req.Node && !i.Ending
	})
	if planned && s.switchover {
		r.runHook(ctx, s, "before_demote", req)
	}
	commitFloor := func() {}
	quick, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if d, err := s.connectLocal(quick, forSQL); err == nil {
		replica, _ := d.inRecovery(quick) // false after an error
		if planned {
			commitFloor = r.floorAtStop(ctx, s, d, record, req.Node)
		}
		d.close()
		if replica && !a.Promoted && r.isRunning(ctx, s) { // after a failed promotion it may still become a primary
			return r.releaseVIP(ctx, req, s)
		}
	}
	archiving, finish := planned && s.switchover && len(s.otherSites) == 0 && s.retire(ctx), r.shutDown
	if archiving {
		finish = r.releaseVIP
	}
	if res := finish(ctx, req, s); res.Code != resources.OK {
		return res
	}
	commitFloor()
	if r.clusterState().Fresh {
		reportCtx, cancel := context.WithTimeout(ctx, readMax)
		defer cancel()
		_ = r.newController(req, s).reportCopy(reportCtx, cluster.Copy{State: "stopped"}) // the controller reports again
		if planned && len(s.unarchived()) == 0 {
			_ = r.markArchive(reportCtx, s, cluster.ArchiveOpen, "") // otherwise the controller does, when the node rejoins
		}
	}
	// The controller restarts it as a replica, which may have to wait for the next primary.
	return supervisor.Result(r.notes.Save(s.resource, instanceState{Archiving: archiving}))
}

// clusterState returns the cluster's state; the zero value outside the daemon.
func (r *Runner) clusterState() cluster.State {
	if r.c.Host == nil {
		return cluster.State{}
	}
	state, _ := r.c.Host.Now()
	return state
}

// prepareStop makes a checkpoint while clients are still served, so that the shutdown has little to write. planned is false, and nothing is
// done, unless this is the primary and the cluster is reachable: a node that has lost quorum must not delay.
func (r *Runner) prepareStop(ctx context.Context, s settings, self string) (record Record, planned bool) {
	if !r.clusterState().Fresh || !r.isRunning(ctx, s) {
		return record, false
	}
	read, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	record, err := r.readRecord(read, s)
	if err != nil || record.Primary != self {
		return record, false
	}
	connect, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	d, err := s.connectLocal(connect, forSQL)
	crashed := sqlState(err) == cannotConnectNow
	if err == nil {
		defer d.close()
	}
	if err == nil && len(s.otherSites) == 0 { // a lost ticket must not be delayed either
		native.Doing(ctx, "running a checkpoint")
		ctx, cancel := context.WithTimeout(ctx, remaining(ctx)/3)
		defer cancel()
		_, err = d.conn.Exec(ctx, "checkpoint").ReadAll() // the shutdown makes one in any case
		crashed = err != nil && sqlState(err) == "" && ctx.Err() == nil
	}
	// A server that is restarting after a crash, as on a full disk, may never complete a fast shutdown.
	if server, ok := postmaster(s.datadir); ok && crashed && !isStopping(s.datadir) {
		_ = server.Signal(unix.SIGQUIT) // it may have ended by now
	}
	return record, true
}
