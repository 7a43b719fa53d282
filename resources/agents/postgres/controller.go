package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/resources/cluster"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

const (
	// pollInterval is the controller's usual interval; busyInterval applies while a change is expected.
	pollInterval, busyInterval = 500 * time.Millisecond, 50 * time.Millisecond
	// recordInterval is the interval at which a healthy instance re-reads the Record.
	recordInterval = time.Second
	// retryInterval follows a failed step.
	retryInterval = time.Second
	// failureThreshold is how many consecutive steps must fail before that is reported: a dying primary makes a few fail.
	failureThreshold = 5
	// readMax bounds one read from the coordinator, which may have just failed.
	readMax = 400 * time.Millisecond
)

// controller manages an instance between operations. It obtains the data, follows the primary, and selects the synchronous replicas.
type controller struct {
	r    *Runner
	s    settings
	self string
	log  *slog.Logger

	// Owned by the loop.
	recordText   string // the Record as last read
	record       Record
	recordReadAt time.Time
	db           *db // connection to the local server; nil: not connected
	follower     follower
	leader       leader
	trimmer      walTrimmer
	standby      standby
	copier       copier
	archiver     archiver
	fetch        fetchWatch
	needsArchive bool // the primary lacks WAL that the replica needs, so restore_command is never bypassed
	housekeeping housekeeping
	current      time.Time // what recordUpToDate recorded last
	lastLogged   string    // the last error that was logged
	failures     int       // consecutive

	reportedCopy  attribute // the last reported cluster.Copy
	noSourceSince time.Time // since when there is no primary to clone from; zero: there is one
	heldSince     time.Time // since when the instance is held
	absent        time.Time // when a node that may have data to adopt was last seen offline
	restarted     int       // the timeline for which the server was restarted last

	mu            sync.Mutex
	blocked       string // what the operator must do before the instance can continue
	degraded      string // why the instance is degraded
	repeatedError string // the error of steps that keep failing; empty: none
}

// degradedReason returns why the instance is degraded, or "".
func (c *controller) degradedReason() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(c.repeatedError, c.degraded)
}

// recordResult counts consecutive failed steps and reports them at the threshold. The message stays until a step succeeds, because later
// errors may be worded differently.
func (c *controller) recordResult(err error) {
	was := c.repeatedError // only this goroutine writes it
	next := was
	if err == nil {
		c.failures, next = 0, ""
	} else if c.failures++; c.failures == failureThreshold {
		next = strings.Join(strings.Fields(err.Error()), " ")
	}
	if was == next {
		return
	}
	c.mu.Lock()
	c.repeatedError = next
	c.mu.Unlock()
	c.r.triggerMonitor(c.s, next)
}

// setDegraded records why the instance is degraded, and triggers a monitor if that changed. An empty reason clears it.
func (c *controller) setDegraded(why string) {
	c.mu.Lock()
	was := c.degraded
	c.degraded = why
	c.mu.Unlock()
	if was != why {
		c.r.triggerMonitor(c.s, why)
	}
}

// reportCopy publishes the state of the local data, for status and metrics.
func (c *controller) reportCopy(ctx context.Context, now cluster.Copy) error {
	now.Lag, now.Unreadable = roundLag(now.Lag), now.Unreadable || c.db == nil
	c.housekeeping.endpoint.update(func(v *vitals) { v.state, v.orphan = now.State, v.orphan && !now.Unreadable })
	return c.setAttribute(ctx, &c.reportedCopy, cluster.CopyOf+c.s.resource, now.String())
}

// roundLag rounds a lag down, so that a growing one is not published every second.
func roundLag(age time.Duration) time.Duration {
	step := 5 * time.Second
	for age >= 6*step {
		step *= 2
	}
	return age.Truncate(step)
}

// blockedReason returns what the operator must do, or "".
func (c *controller) blockedReason() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.blocked
}

func (c *controller) setBlocked(why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.blocked = why
}

func (c *controller) run(ctx context.Context) {
	defer c.disconnect()
	defer c.archiver.stop()
	defer c.housekeeping.endpoint.listen(0)
	for ctx.Err() == nil {
		state, changed := c.r.c.Host.Now()
		wait, err := c.step(ctx, state)
		if errors.Is(err, cluster.ErrChanged) {
			wait = 0 // another instance committed first
		} else if err != nil {
			wait = retryInterval
			if _, soon := errors.AsType[*stateUnavailableError](err); soon {
				wait = busyInterval
			} else {
				c.disconnect()
				c.recordResult(err)
			}
			if err.Error() != c.lastLogged && ctx.Err() == nil {
				c.log.Warn("the database needs attention", "err", err)
				c.lastLogged = err.Error()
			}
		} else {
			c.lastLogged = ""
			c.recordResult(nil)
		}
		clock.Await(ctx, changed, wait)
	}
}

func (c *controller) disconnect() {
	if c.db != nil {
		c.db.close()
		c.db = nil
	}
}

// step reconciles the instance once, and returns the delay before the next step.
func (c *controller) step(ctx context.Context, state cluster.State) (time.Duration, error) {
	c.applyReload()
	a, noted := c.r.loadState(c.s)
	if !noted {
		return pollInterval, nil
	}
	if a.Archiving { // an operation waits for this, instead of interrupting archive_command
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*sqlMax)
		defer cancel()
		return 0, c.r.endArchiving(ctx, c.s)
	}
	if a.Held {
		return c.stepHeld(ctx)
	}
	if !a.Serves {
		return c.provision(ctx, state)
	}
	if c.s.bindir == "" && c.s.dataVersion() != 0 { // the server was started by an operation
		c.s.bindir, _ = c.s.findBinaries(c.s.dataVersion())
	}
	if !a.Promoted && c.isHeldByArchive(state) {
		c.log.Warn("restarting the replica without restore_command, which does not respond")
		c.s.noArchive = true
		return 0, c.halt(ctx)
	}
	if c.db == nil {
		d, err := c.s.connectLocal(ctx, forSQL)
		if err != nil {
			if a.Promoted {
				return 0, err
			}
			return c.stepStarting(ctx, state, err)
		}
		c.db, c.follower.closed = d, time.Time{}
		if err := c.s.setUnfinished(false); err != nil {
			return 0, err
		}
	}
	replica, err := c.db.inRecovery(ctx)
	if err != nil {
		return 0, err
	}
	if c.runHousekeeping(ctx, state, replica) {
		return busyInterval, nil
	}
	if replica {
		c.leader = leader{}
		return c.stepReplica(ctx, state)
	}
	return c.stepPrimary(ctx, state)
}

// refreshRecord re-reads the Record if the cached one is at least as old as ago.
func (c *controller) refreshRecord(ctx context.Context, ago time.Duration) error {
	if time.Since(c.recordReadAt) < ago {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	text, err := c.r.c.Host.Get(ctx, c.s.resource)
	if err != nil {
		return &stateUnavailableError{err}
	}
	record, err := ParseRecord(text)
	if err != nil {
		return err
	}
	c.recordText, c.record, c.recordReadAt = text, record, time.Now()
	return nil
}

// stateUnavailableError means that the cluster's state cannot be read, usually during the election of a coordinator.
type stateUnavailableError struct{ error }

func (u *stateUnavailableError) Unwrap() error { return u.error }

// commit changes the Record. After an error, the change may still have been or be committed.
func (c *controller) commit(ctx context.Context, change func(*Record)) error {
	ctx, cancel := context.WithTimeout(ctx, sqlMax)
	defer cancel()
	next := c.record.with(change)
	if err := c.r.c.Host.CompareAndSwap(ctx, c.s.resource, c.recordText, next.String()); err != nil {
		c.recordReadAt = time.Time{}
		return err
	}
	c.recordText, c.record, c.recordReadAt = next.String(), next, time.Now()
	return nil
}

// provision obtains the instance's data and starts the server.
func (c *controller) provision(ctx context.Context, state cluster.State) (time.Duration, error) {
	if err := c.refreshRecord(ctx, 0); err != nil {
		return 0, err
	}
	if err := c.checkManaged(state); errors.Is(err, errUnmanaged) {
		return pollInterval, c.reportCopy(ctx, cluster.Copy{State: "stopped", Note: err.Error()})
	} else if err != nil {
		return 0, err
	}
	s := c.s
	if err := s.checkNoServer(); err != nil { // what follows may replace the data
		c.setBlocked(err.Error())
		return 0, err
	}
	l, major, err := s.inspect(ctx, c.record)
	if err != nil {
		return 0, err
	}
	c.s.bindir = s.bindir
	if busy, err := c.handleRestore(ctx, state, l); busy || err != nil {
		return pollInterval, err
	}
	what, why := DecideStart(c.record, c.self, l, major)
	c.setBlocked("")
	switch what {
	case StartRefuse:
		c.setBlocked(why)
		return 0, errors.New(why)
	case StartWait:
		c.setDegraded(why)
		return busyInterval, nil
	case StartReport:
		return 0, c.commit(ctx, func(n *Record) { n.Found[c.self] = l.Found })
	case StartInitialize:
		if may, err := c.mayInitialize(ctx, state); !may || err != nil {
			return pollInterval / 2, err
		}
		if c.record.Primary != c.self { // the first node to commit initializes
			return 0, c.commit(ctx, func(n *Record) { n.Primary = c.self })
		}
		return 0, c.initDatabase(ctx, s)
	case StartAdopt:
		if may, err := c.mayAdopt(ctx, state); !may || err != nil {
			return pollInterval, err
		}
		return 0, c.adopt(ctx, l.System)
	case StartClone:
		if err := c.pollOtherSites(ctx, state, false); err != nil {
			return 0, err
		}
		if c.noSourceSince.IsZero() {
			c.setDegraded("the data will be copied from the primary, " + cmp.Or(c.record.Primary, "at another site"))
		}
		return c.reclone(ctx, state, why)
	}
	if held, err := c.r.isResumable(ctx, s, c.record, c.self, l); err != nil {
		return 0, &stateUnavailableError{err}
	} else if held {
		return 0, c.r.notes.Save(s.resource, instanceState{Held: true})
	}
	s.ownWALOnly = l.Clean && c.record.Primary != c.self && !c.record.isStandby() && !c.needsArchive // a switchover may be waiting for it
	if err = c.startReplica(ctx, s); watch.Failed(ctx, err) && c.mayReplaceData(ctx, state) {
		c.setBlocked("")
		return c.reclone(ctx, state, err.Error())
	}
	return 0, err
}

// inspect completes interrupted changes in the data directory, and describes its contents. No server may be running.
func (s *settings) inspect(ctx context.Context, record Record) (Local, int, error) {
	if err := s.recoverInterrupted(); err != nil {
		return Local{}, 0, fmt.Errorf("clean up after an interrupted copy: %w", err)
	}
	l, major, err := s.examineData(ctx)
	if err == nil && record.System == "" {
		err = s.measurePosition(ctx, &l)
	}
	return l, major, err
}

// mayReplaceData reports whether data on which the server fails to start should be re-cloned.
func (c *controller) mayReplaceData(ctx context.Context, state cluster.State) bool {
	return c.recloneRequested(ctx) && c.hasPrimary(state) || c.isBeyondRepair(ctx, state)
}

// mayAdopt reports whether the local data may become the database. An offline node may have newer data, unless the operator accepts its
// loss.
func (c *controller) mayAdopt(ctx context.Context, state cluster.State) (bool, error) {
	var missing []string
	for _, n := range state.Nodes {
		if _, known := c.record.Found[n.Name]; !known && slices.Contains([]string{"offline", "unclean", "pending"}, n.State) {
			missing = append(missing, n.Name)
		}
	}
	if len(missing) == 0 {
		return time.Since(c.absent) > promotionGrace, nil // allow time for the last node's probe
	}
	c.absent = time.Now()
	c.setDegraded(fmt.Sprintf("the database in %s is not adopted while %s may have a newer copy: bring that node online, or accept the loss of its data: paceline node "+
		"attribute %s set %s %s --until-reboot",
		c.s.datadir, strings.Join(missing, " or "), c.self, AcceptLoss, c.s.resource))
	return c.takeConsent(ctx, c.self, AcceptLoss)
}

// startReplica starts the server as a replica, and records that it is expected to run.
func (c *controller) startReplica(ctx context.Context, s settings) error {
	c.follower = follower{score: c.follower.score}
	c.logFailure(ctx, c.createTablespaces(ctx))
	timeline, err := c.r.launch(ctx, s, c.record.System)
	if err != nil {
		if ctx.Err() == nil {
			c.setBlocked(err.Error())
		}
		return err
	}
	if failure := c.copier.failure; failure != nil {
		c.setDegraded(failure.Error())
	} else {
		c.setDegraded("")
	}
	return c.r.notes.Save(s.resource, instanceState{Serves: true, Timeline: timeline})
}

// initDatabase runs initdb and commits the result as the database.
func (c *controller) initDatabase(ctx context.Context, s settings) error {
	c.log.Info("initializing a new database", "dir", s.datadir)
	err := s.replace(ctx, func(ctx context.Context, st *staging) error {
		args := []string{"-D", st.data, "-U", s.owner, "-E", "UTF8", "--locale=C.UTF-8", "-k", "--auth-local=peer", "--auth-host=scram-sha-256"}
		if st.wal != "" {
			args = append(args, "--waldir", st.wal)
		}
		_, err := s.run(ctx, nil, "initdb", args...)
		return err
	})
	if err != nil {
		return err
	}
	if err := s.allowLocalNetworks(); err != nil {
		return err
	}
	d, err := s.control(ctx)
	if err != nil {
		return err
	}
	err = c.adopt(ctx, d["Database system identifier"])
	if errors.Is(err, cluster.ErrChanged) { // another node turned out to have data: discard the new database
		return errors.Join(err, s.erase())
	}
	return err
}

// adopt commits the local data as the database.
func (c *controller) adopt(ctx context.Context, system string) error {
	c.recordUpToDate(time.Now())
	return c.commit(ctx, func(n *Record) {
		n.System, n.Primary, n.Copies, n.Found = system, c.self, []string{c.self}, nil
	})
}

// setAttribute sets a transient attribute of this node, unless it was set to that value within the last minute.
func (c *controller) setAttribute(ctx context.Context, cached *attribute, name, value string) error {
	if cached.value == value && time.Since(cached.at) < time.Minute {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sqlMax)
	defer cancel()
	if err := c.r.c.Host.SetTransient(ctx, c.self, name, value); err != nil {
		return fmt.Errorf("report %s to the cluster: %w", c.s.resource, err)
	}
	*cached = attribute{value, time.Now()}
	return nil
}

// readAttribute returns an attribute of a node.
func (c *controller) readAttribute(ctx context.Context, node, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	return c.r.c.Host.Attribute(ctx, node, name)
}

// attribute is a node attribute's value as last set or read.
type attribute struct {
	value string
	at    time.Time
}
