package fencer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// The scheduler places a fence device like any resource, often on the very node that it fences, where its monitor proves nothing. Such a
// device is therefore queried from another node (settings.Check), and the result is recorded in the status.

const (
	// checkTime bounds one action of a check, unless the device has a timeout for it.
	checkTime = 20 * time.Second
	// checkRarely is the interval of checks for which no monitor interval applies.
	checkRarely = time.Hour
	// A check that fails everywhere is repeated after a pause that doubles between these bounds: failed logins get BMC accounts locked.
	checkPauseMin = 5 * time.Second
	checkPauseMax = 10 * time.Minute
	// checkNodes is how many nodes are tried without a pause.
	checkNodes = 3
	// checksParallel bounds the checks in flight; each device has one at most.
	checksParallel = 8
	// checksBusy is how often the needed checks are derived while a transition commits results.
	checksBusy = time.Second
)

type checks struct {
	of      *cib.CIB // from which needed is derived
	needed  []settings.Check
	lastRun time.Time
	pruned  *cib.CIB               // from which outdated records were removed
	running map[string]bool        // by device: a check is in flight, or its result is being committed
	times   map[string]*checkTimes // by settings.Check.Key
}

type checkTimes struct {
	state  string // of the device when the check last ran: after a change or a cleanup, a failed check is repeated at once
	last   time.Time
	rounds int // failures since the last success
}

func (f *Fencer) checksEnabled() bool {
	c := f.state()
	return f.Cluster().Describe != nil && c != nil && settings.FencingEnabled(c) && !settings.Of(&c.Configuration).Maintenance()
}

// devicesBusy reports whether a fencing or a power-on may keep a device from responding: many accept one login at a time.
func (f *Fencer) devicesBusy() bool { return len(f.fences)+len(f.orders) > 0 }

func (f *Fencer) neededChecks() []settings.Check {
	if c := f.state(); f.checks.of != c {
		f.checks.of, f.checks.needed = c, settings.Checks(c)
	}
	return f.checks.needed
}

// checkers returns the nodes that may query a device, best first. A failed device that runs nowhere is not queried until it is cleaned up.
func checkers(k settings.Check, live []string) (out []string) {
	if len(k.Device.ActiveOn) == 0 && len(k.Device.FailsOn) > 0 {
		return nil
	}
	allowed := lists.Filter(live, func(n string) bool { return n != k.Target && !slices.Contains(k.Device.Banned, n) })
	for _, n := range slices.Concat(k.WorksOn, k.Device.ActiveOn) {
		if slices.Contains(allowed, n) {
			out = lists.AppendNew(out, n)
		}
	}
	return append(out, lists.Without(allowed, out...)...)
}

// untriedNode returns the next node to try for a check that has not succeeded yet, or "".
func untriedNode(k settings.Check, nodes []string) string {
	if at := slices.IndexFunc(nodes, func(n string) bool { return k.Errors[n] == "" }); at >= 0 && len(k.WorksOn) == 0 && len(k.Errors) < checkNodes {
		return nodes[at]
	}
	return ""
}

// Unchecked returns, by target, the devices whose check has no result yet.
func (f *Fencer) Unchecked() map[string][]string {
	if !f.checksEnabled() {
		return nil
	}
	if !f.Cluster().Transition { // during one, stepChecks derives them less often
		f.neededChecks()
	}
	out, live := map[string][]string{}, f.online()
	for _, k := range f.checks.needed {
		if len(k.WorksOn) == 0 && untriedNode(k, checkers(k, live)) != "" {
			out[k.Target] = append(out[k.Target], k.Device.ID)
		}
	}
	return out
}

// online returns the live members whose records count.
func (f *Fencer) online() []string {
	online := map[string]bool{}
	for _, st := range f.state().Status.Nodes {
		online[st.Uname] = settings.Online(st)
	}
	return slices.DeleteFunc(f.Live(), func(n string) bool { return !online[n] })
}

func (f *Fencer) stepChecks(now time.Time) {
	c, s := f.Cluster(), &f.checks
	if c.Describe == nil || !c.Ready || c.Replanning || f.devicesBusy() || c.Transition && f.Before(now, s.lastRun.Add(checksBusy)) {
		return
	}
	s.lastRun = now
	f.retryAgents(now)
	f.pruneChecks()
	if !f.checksEnabled() || len(f.neededChecks()) == 0 {
		return
	}
	live := f.online()
	for _, k := range s.needed {
		starting := len(k.Device.ActiveOn) == 0 && c.Transition // where it starts decides which checks it needs
		if s.running[k.Device.ID] || len(s.running) >= checksParallel || starting {
			continue
		}
		if node := f.checkDue(now, k, checkers(k, live)); node != "" {
			s.running[k.Device.ID] = true
			f.runCheck(now, k, node)
		}
	}
}

// checkDue returns the node that is to run a check now; empty if it is not due.
func (f *Fencer) checkDue(now time.Time, k settings.Check, nodes []string) string {
	if node := untriedNode(k, nodes); node != "" || len(nodes) == 0 {
		return node
	}
	t := f.timesOf(now, k)
	node, pause := nodes[0], cmp.Or(k.Every, checkRarely)
	if len(k.WorksOn) == 0 {
		if t.state != deviceState(k.Device) {
			t.rounds, t.last = 0, time.Time{}
		}
		node, pause = nodes[t.rounds%len(nodes)], backoff(checkPauseMin, checkPauseMax, t.rounds)
	}
	if f.Before(now, t.last.Add(pause)) {
		return ""
	}
	return node
}

func deviceState(d fencing.Device) string { return fmt.Sprint(d.ActiveOn, d.FailsOn) }

// timesOf returns the schedule of a check. A result recorded by an earlier coordinator counts as current.
func (f *Fencer) timesOf(now time.Time, k settings.Check) *checkTimes {
	if f.checks.times[k.Key()] == nil {
		f.checks.times[k.Key()] = &checkTimes{state: deviceState(k.Device), last: now}
	}
	return f.checks.times[k.Key()]
}

// runCheck runs the actions of a check in turn, and records the result.
func (f *Fencer) runCheck(now time.Time, k settings.Check, node string) {
	budget, _ := fencing.ActionTimeout(k.Device, k.Actions[0])
	order := fencing.Order{Device: k.Device, Action: k.Actions[0], Target: k.Target, Budget: cmp.Or(budget, checkTime)}
	f.query(now, node, order, func(now time.Time, r fencing.Result) {
		if k.Actions = k.Actions[1:]; r.OK && len(k.Actions) > 0 {
			f.runCheck(now, k, node)
		} else if record := f.checkEnded(now, k, node, r); record != nil {
			f.Commit(func(time.Time, error) { delete(f.checks.running, k.Device.ID) }, record...)
		} else {
			delete(f.checks.running, k.Device.ID)
		}
	})
}

func (f *Fencer) checkEnded(now time.Time, k settings.Check, node string, r fencing.Result) []cib.Change {
	if !r.OK && (r.Detail == nodeLost || f.devicesBusy()) {
		return nil
	}
	t := f.timesOf(now, k)
	if t.state, t.last, t.rounds = deviceState(k.Device), now, t.rounds+1; r.OK {
		t.rounds = 0
		return f.checkRecord(k, node, "")
	}
	if k.Errors[node] != "" { // the wording of a failure may differ each time
		return nil
	}
	f.Say("warn", "fence device check failed", "device", k.Device.ID, "target", k.Target, "node", node, "cause", r.Detail)
	return f.checkRecord(k, node, cmp.Or(r.Detail, "the check failed"))
}

// checkRecord returns the change that records a result; none if the status has it already, or the node is gone.
func (f *Fencer) checkRecord(k settings.Check, node, failure string) []cib.Change {
	if st := f.node(node); settings.Online(st) {
		return facts.Check.For(k.Key()).Update(st, facts.CheckResult{Digest: settings.Digest(k.Device), Failure: outcome.Bounded(failure)})
	}
	return nil
}

// checkedByTest returns the results that a successful `fence test` implies. If several nodes took part, the checks are repeated instead.
func (f *Fencer) checkedByTest(now time.Time, target string, d fencing.Done) (out []cib.Change) {
	for _, k := range f.neededChecks() {
		if d.OK && k.Target == target && len(k.WorksOn) == 0 && slices.Contains(strings.Split(d.Device, "+"), k.Device.ID) && f.checksEnabled() {
			record := f.checkRecord(k, d.Node, "")
			if out = append(out, record...); record == nil {
				f.timesOf(now, k).last = time.Time{}
			}
		}
	}
	return out
}

// pruneChecks removes the records of checks that are no longer needed, so that none is stale when it is needed again. Those of an offline
// target are kept, because its fencing uses them.
func (f *Fencer) pruneChecks() {
	if f.checks.pruned == f.state() || f.Cluster().Committing {
		return
	}
	f.checks.pruned = f.state()
	needed := map[string]bool{}
	for _, k := range f.neededChecks() {
		needed[k.Key()] = true
	}
	var batch []cib.Change
	for r := range facts.Check.All(f.state()) {
		if needed[r.Key] {
			continue
		}
		if target := f.node(settings.CheckTarget(r.Key)); target == nil || settings.Online(target) {
			batch = append(batch, facts.Check.For(r.Key).Clear(r.Node.ID))
			delete(f.checks.times, r.Key)
		}
	}
	if batch != nil {
		f.Commit(nil, batch...)
	}
}
