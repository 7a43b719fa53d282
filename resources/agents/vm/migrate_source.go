package vm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"paceline/resources"
	"paceline/resources/agents/vm/qmp"
	"paceline/resources/host/clock"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"
	"paceline/resources/native"
)

const (
	// initialDowntime is the first downtime limit. It grows to migrate_pause over the first half of the timeout.
	initialDowntime = 300 * time.Millisecond
	// progressInterval is the polling interval of a migration. It is short because the guest stays paused until completion is noticed.
	progressInterval = 5 * time.Millisecond
	// replyTimeout bounds the wait for the target's reply to a commit message or an error query.
	replyTimeout = 5 * time.Second
	// stallMax is how long a target may accept no data. A target that lost power sends no error, and an emulated guest is paused meanwhile.
	stallMax = 5 * time.Second
	// bandwidth, in bytes per second, is effectively unlimited. QEMU's default suits a slow network.
	bandwidth = 100 << 30
)

// outgoing is a migration on its source.
type outgoing struct {
	r       *Runner
	req     resources.Request
	dir     string
	target  string
	q       *qmp.Client
	command []string // the arguments of the target's QEMU
	control net.Conn
	data    net.Conn
	err     error // the first error

	canceled atomic.Bool
}

// CancelMigration makes an outgoing migration roll back unless its copy is complete, and reports whether there is one.
func (r *Runner) CancelMigration(resource string) bool {
	m, found := r.leaving.Load(resource)
	if found {
		m.(*outgoing).canceled.Store(true)
	}
	return found
}

// migrateTo live-migrates a VM to another node. If it fails before the copy is complete, the guest stays here.
func (r *Runner) migrateTo(ctx context.Context, req resources.Request) resources.Result {
	m := &outgoing{r: r, req: req, dir: r.runDir(req.Resource), target: req.Meta["migrate_target"]}
	defer m.close()
	r.leaving.Store(req.Resource, m)
	defer r.leaving.Delete(req.Resource)
	soft, cancel := withCleanupReserve(ctx)
	defer cancel()
	s := sourcePreparing
	for !s.isFinal() {
		var err error
		switch s {
		case sourcePreparing:
			err = m.prepareTarget(soft)
		case sourceCopying:
			err = m.copy(soft)
		case sourceStopping:
			native.Doing(ctx, "stopping the VM on this node: it has migrated to %s", m.target)
			err = supervisor.Err(r.kill(ctx, req))
		case sourceCommitting:
			err = m.commit(ctx)
		case sourceRollingBack:
			err = m.rollBack(ctx)
		}
		if m.err == nil {
			m.err = err
		}
		s = s.next(err == nil)
	}
	if s == sourceMigrated {
		return resources.Result{}
	}
	if s == sourceStayed && errors.Is(m.err, errBroken) {
		m.addTargetError(ctx)
	} else if s == sourceStayed {
		m.abort()
	}
	res := supervisor.Failf("%v", m.err)
	res.Stays = s == sourceStayed
	return res
}

func (m *outgoing) close() {
	if m.q != nil {
		m.q.Close()
	}
	for _, c := range []net.Conn{m.control, m.data} {
		if c != nil {
			c.Close()
		}
	}
}

// prepareTarget asks the target to start a matching QEMU that waits for the migration.
func (m *outgoing) prepareTarget(ctx context.Context) (err error) {
	if m.r.dial == nil {
		return errors.New("live migration works only between cluster nodes: set meta allow-migrate=false to move the VM with a reboot")
	}
	if m.target == "" {
		return errors.New("no migration target was given")
	}
	native.Doing(ctx, "waiting for %s to accept the VM", m.target)
	if m.q, err = dialQMP(ctx, m.dir); err != nil {
		return err
	}
	o := migrationRequest{Machine: m.req.Resource, Booted: effectiveParams(m.dir, m.req.Params), Dir: m.dir, Wait: m.req.Timeout}
	if m.command, err = m.arguments(ctx); err != nil {
		return err
	}
	o.Arguments = m.command
	o.Token, _ = os.ReadFile(filepath.Join(m.dir, nodeDir, nodeToken)) // most machines have none
	for _, name := range []string{"user-data", "meta-data", "vendor-data", "network-config"} {
		if b, err := os.ReadFile(filepath.Join(m.dir, seedDir, name)); err == nil {
			o.Seed = append(o.Seed, seedFile{name, b})
		}
	}
	if status, err := wakeAndQueryStatus(ctx, m.q); err != nil {
		return err
	} else if status == "shutdown" {
		return errors.New("the guest has powered itself off: stop or restart the resource")
	}
	if err := checkDrives(ctx, m.q, o.Arguments); err != nil {
		return err
	}
	disks, backing, err := openDisks(ctx, m.q)
	if err != nil {
		return err
	}
	if err := checkReplaced(ctx, m.q, disks, backing, resources.NewValues(&meta, o.Booted).Bool("assume_shared")); err != nil {
		return err
	}
	o.Disks, err = collectEvidence(disks, backing, strings.Fields(o.Booted["disk"]))
	defer removeMarkers(o.Disks)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout) // a target that lost power sends no error
	defer cancel()
	m.control, err = m.dialTarget(ctx, o)
	return err
}

// arguments returns the local QEMU's arguments with the machine type resolved, since an alias may mean another type on the target.
func (m *outgoing) arguments(ctx context.Context) ([]string, error) {
	var a []string
	if err := statefile.Read(filepath.Join(m.dir, commandFile), &a); err != nil {
		return nil, fmt.Errorf("read the VM's start options: %w", err)
	}
	var kind string
	if err := m.q.Do(ctx, "qom-get", map[string]string{"path": "/machine", "property": "type"}, &kind); err != nil {
		return nil, err
	}
	if i := slices.Index(a, "-machine"); i >= 0 && i+1 < len(a) {
		_, more, _ := strings.Cut(a[i+1], ",")
		a[i+1] = strings.TrimSuffix(strings.TrimSuffix(kind, "-machine")+","+more, ",")
	}
	return a, nil
}

// dialTarget connects to the target, sends a request and waits for its reply.
func (m *outgoing) dialTarget(ctx context.Context, o migrationRequest) (net.Conn, error) {
	c, err := m.r.dial(ctx, m.target)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", m.target, err)
	}
	if err := exchange(ctx, c, o); err != nil {
		c.Close()
		return nil, fmt.Errorf("%s refuses the VM: %w", m.target, err)
	}
	return c, nil
}

// copy runs QEMU's migration until it is complete.
func (m *outgoing) copy(ctx context.Context) error {
	native.Doing(ctx, "migrating the VM to %s", m.target)
	v := resources.NewValues(&meta, m.req.Params)
	pause := max(v.Duration("migrate_pause"), initialDowntime)
	if err := m.q.Do(ctx, "migrate-set-capabilities", capabilities("return-path"), nil); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(m.dir, outgoingMark), nil, 0o600); err != nil {
		return err
	}
	halted := m.r.pauseForCopy(ctx, m.q)
	if halted {
		if err := m.q.Do(ctx, "stop", nil, nil); err != nil {
			return err
		}
	}
	var err error
	if m.data, err = m.dialTarget(ctx, migrationRequest{Machine: m.req.Resource, Data: true}); err != nil {
		return err
	}
	if err := m.setDowntime(ctx, initialDowntime); err != nil {
		return err
	}
	stream, err := openStream(ctx, m.q, "migrate")
	if err != nil {
		return err
	}
	go proxy(stream, m.data)
	if err := m.waitForCompletion(ctx, pause, halted); err != nil {
		return err
	}
	// QEMU accepts a snapshot or a change of medium during the copy. The guest is paused now, so this check is final.
	return checkDrives(ctx, m.q, m.command)
}

// setDowntime sets how long the guest may be paused at the end of the migration.
func (m *outgoing) setDowntime(ctx context.Context, limit time.Duration) error {
	return m.q.Do(ctx, "migrate-set-parameters", map[string]int64{"downtime-limit": limit.Milliseconds(), "max-bandwidth": bandwidth}, nil)
}

// errBroken means that QEMU aborted a migration. Only the target's QEMU may know the cause.
var errBroken = errors.New("the migration connection to the other node was lost")

// waitForCompletion polls the migration and gradually raises its downtime limit. halted means that the guest is paused throughout.
func (m *outgoing) waitForCompletion(ctx context.Context, pause time.Duration, halted bool) error {
	end, _ := ctx.Deadline()
	began, limit := time.Now(), initialDowntime
	changed, last := began, migration{}
	for {
		s, err := queryMigration(ctx, m.q)
		switch {
		case m.canceled.Load():
			return errors.New("the migration was canceled")
		case ctx.Err() != nil:
			return timeoutError(time.Since(began), last.RAM.Remaining, pause, halted)
		case err != nil:
			return err
		case s.Status == "completed":
			return nil
		case s.Status == "failed", s.Status == "cancelled":
			if s.Why != "" {
				return fmt.Errorf("%w: %s", errBroken, s.Why)
			}
			return errBroken
		case s.RAM.Transferred != last.RAM.Transferred:
			changed = time.Now()
		case time.Since(changed) > stallMax:
			return fmt.Errorf("%s has accepted no data for %v", m.target, stallMax)
		}
		last = s
		if next := downtimeLimit(pause, time.Since(began), end.Sub(began)); next > limit {
			limit = next
			if err := m.setDowntime(ctx, limit); watch.Failed(ctx, err) {
				return err
			}
		}
		clock.Sleep(ctx, progressInterval)
	}
}

// timeoutError explains why a migration did not complete in time.
func timeoutError(after time.Duration, left int64, pause time.Duration, halted bool) error {
	why := fmt.Sprintf("after %v, %d MiB of memory remain to be copied", after.Round(time.Second), left>>20)
	if halted {
		return fmt.Errorf("the network is too slow, or the migrate_to timeout is too short: %s", why)
	}
	return fmt.Errorf("the guest changes its memory faster than it can be copied: %s, and it may not be paused for longer than %v (migrate_pause)", why, pause)
}

// addTargetError adds the last output of the target's QEMU, which is more informative, to m.err. The guest keeps running meanwhile.
func (m *outgoing) addTargetError(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	var reply refusal
	if err := exchange(ctx, m.control, migrationRequest{Machine: m.req.Resource, QueryError: true}); errors.As(err, &reply) { // an earlier release does not reply
		m.err = fmt.Errorf("%w: QEMU on %s reports: %s", errBroken, m.target, reply)
	}
}

// downtimeLimit grows with the elapsed time, so that a busy guest converges and an idle one is paused only briefly.
func downtimeLimit(most, passed, budget time.Duration) time.Duration {
	const steps = 8
	step := budget / 2 / steps
	if step <= 0 {
		return most
	}
	return min(most, initialDowntime+(most-initialDowntime)*time.Duration(passed/step)/steps)
}

// commit hands ownership to the target. If the message is lost, migrate_from has the same effect.
func (m *outgoing) commit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	if err := ctx.Err(); err != nil { // the cluster counts this as failed, and boots the machine
		return err
	}
	return exchange(ctx, m.control, migrationRequest{Machine: m.req.Resource, Commit: true, Screen: Console{m.dir}.tail()})
}

// rollBack cancels a failed migration and resumes the guest here.
func (m *outgoing) rollBack(ctx context.Context) error {
	native.Doing(ctx, "resuming the guest on this node")
	if m.data != nil {
		m.data.Close() // QEMU would wait for a reply as long as it is open
	}
	_ = m.q.Do(ctx, "migrate_cancel", nil, nil) // fails if no migration is in progress
	for {
		s, err := queryMigration(ctx, m.q)
		if err != nil {
			return err
		}
		if s.isFinished() {
			break
		}
		if !clock.Sleep(ctx, progressInterval) {
			return fmt.Errorf("cannot cancel the migration: %w", ctx.Err())
		}
	}
	if err := m.q.Do(ctx, "cont", nil, nil); err != nil {
		return err
	}
	_ = os.Remove(filepath.Join(m.dir, outgoingMark)) // absent if the copy never began
	status, err := queryStatus(ctx, m.q)
	if err == nil && status != "running" && status != "io-error" { // a full disk pauses it again; the monitor handles disk errors
		err = fmt.Errorf("the guest did not resume (%s)", status)
	}
	if err == nil { // a target that has received all memory has announced the guest on its own switch port
		m.r.announce(ctx, m.q, m.req.Resource)
	}
	return err
}

// rollBackInterrupted resumes a guest whose migration ended without a rollback, as when the daemon crashed. That is safe at any stage: the copy
// never runs while this QEMU exists. No migration is in progress, because it would occupy the socket of q.
func (r *Runner) rollBackInterrupted(ctx context.Context, req resources.Request, q *qmp.Client) {
	m := &outgoing{r: r, req: req, dir: r.runDir(req.Resource), q: q}
	if !statefile.Exists(filepath.Join(m.dir, outgoingMark)) {
		return
	}
	if statefile.Exists(filepath.Join(m.dir, copyMark)) { // an earlier release does not remove an old outgoingMark
		return
	}
	if err := m.rollBack(ctx); err != nil { // the caller reports the guest's state
		r.log.Warn("cannot resume a guest after an interrupted migration", "res", req.Resource, "err", err)
	}
}

// migration is the result of query-migrate.
type migration struct {
	Status string `json:"status"`
	Why    string `json:"error-desc"`
	RAM    struct {
		Remaining   int64 `json:"remaining"`
		Transferred int64 `json:"transferred"`
	} `json:"ram"`
}

// isFinished reports whether no migration is in progress. The states that newer QEMU versions add are all transitional.
func (s migration) isFinished() bool {
	return slices.Contains([]string{"", "none", "completed", "failed", "cancelled"}, s.Status)
}

func queryMigration(ctx context.Context, q *qmp.Client) (s migration, err error) {
	err = q.Do(ctx, "query-migrate", nil, &s)
	return s, err
}

// isEmulated reports whether QEMU emulates the CPU, and assumes so if the query fails. An emulated guest may lose writes made while its
// memory is copied.
func isEmulated(ctx context.Context, q *qmp.Client) bool {
	var kvm struct{ Enabled bool }
	return q.Do(ctx, "query-kvm", nil, &kvm) != nil || !kvm.Enabled
}

func capabilities(names ...string) any {
	var list []map[string]any
	for _, n := range names {
		list = append(list, map[string]any{"capability": n, "state": true})
	}
	return map[string]any{"capabilities": list}
}
