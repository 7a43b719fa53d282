package coordinator

import (
	"maps"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/fencing"
)

// A fence device that reports a node's power as off ends the wait for that node. The node is still fenced.
//
// A device that addresses the wrong outlet or machine may always report "off". So a device is trusted only if it has reported "on" while
// the node was online, with the parameters that it has now. That is committed, because the node that dies may be the coordinator.

// powerSeenAttribute lists the settings.Digest of each device that has reported this node's power as on. A reboot clears it.
const powerSeenAttribute = "#power-seen"

const (
	// powerPauseMin and powerPauseMax bound the pause, which doubles, between queries for the power of an unreachable node.
	powerPauseMin = 250 * time.Millisecond
	powerPauseMax = 2 * time.Second
	// surveyEvery is how often a changing state is searched for devices that are not trusted yet.
	surveyEvery = 100 * time.Millisecond
)

// reportsPower reports whether a device's "off" means that the node has no power. It does not if the device fences by storage access or by
// a poison pill, or switches one of several power supplies.
func reportsPower(c *cib.CIB, d fencing.Device, node string) bool {
	if d.Unfencing != "" || d.Agent == settings.PillAgent || !settings.MayReach(d, node) {
		return false
	}
	return !slices.ContainsFunc(settings.Levels(c, node), func(ids []string) bool { return len(ids) > 1 && slices.Contains(ids, d.ID) })
}

// powerSeen returns the digests in a node's powerSeenAttribute; st may be nil.
func powerSeen(c *cib.CIB, st *cib.NodeState) []string {
	return strings.Fields(attribute(c, st, powerSeenAttribute))
}

// trustedDevices returns the devices whose "off" proves that a node is dead.
func trustedDevices(c *cib.CIB, st *cib.NodeState) []fencing.Device {
	seen := powerSeen(c, st)
	if len(seen) == 0 {
		return nil
	}
	return slices.DeleteFunc(settings.DevicesFor(c, st.Uname), func(d fencing.Device) bool {
		return !slices.Contains(seen, settings.Digest(d)) || !reportsPower(c, d, st.Uname)
	})
}

// powerWatch polls the power of one unreachable node, one query at a time.
type powerWatch struct {
	number  uint64    // of the query in flight; 0 if there is none
	by      string    // the node that runs it
	next    time.Time // when the next query is due, or the one in flight times out
	queries int
	off     bool
}

// recordQuery records a query, and returns its timeout. That ends with the wait, because many devices accept one login at a time.
func (w *powerWatch) recordQuery(now, until time.Time, number uint64, by string) time.Duration {
	budget := min(until.Sub(now), surveyTime)
	w.number, w.by, w.next = number, by, now.Add(budget+checkGrace)
	w.queries++
	return budget
}

// handleResult records the result of the query in flight, and ignores others.
func (w *powerWatch) handleResult(now time.Time, r fencing.Result) {
	if w.number == 0 || r.Fence != w.number {
		return
	}
	pause := min(powerPauseMin<<min(w.queries-1, 8), powerPauseMax)
	if !r.OK { // failed logins get BMC accounts locked
		pause *= 4
	}
	w.number, w.off, w.next = 0, r.PowerOff(), now.Add(pause)
}

// watchPower polls the trusted devices of an unreachable member in turn.
func (c *Core) watchPower(now, until time.Time, st *cib.NodeState, w *powerWatch) {
	if w.number != 0 && !c.isUp(w.by) {
		w.number, w.next = 0, now
	}
	if now.Before(w.next) {
		c.wakeAt(w.next)
		return
	}
	devices := trustedDevices(c.snap.CIB, st)
	for i := range devices {
		d := devices[(w.queries+i)%len(devices)]
		if nodes := checkers(settings.Check{Device: d, Target: st.Uname}, c.live()); len(nodes) > 0 {
			c.fenceNo++
			c.queryPower(nodes[0], d, st.Uname, w.recordQuery(now, until, c.fenceNo, nodes[0]))
			c.wakeAt(w.next)
			return
		}
	}
}

// queryPower sends a status order with the number c.fenceNo.
func (c *Core) queryPower(by string, d fencing.Device, target string, budget time.Duration) {
	c.effects = append(c.effects, SendFence{Node: by, Order: fencing.Order{
		Term: c.term, View: c.view.Seq, Fence: c.fenceNo, Step: 1, Device: d, Action: fencing.Status, Target: target, Budget: budget,
	}})
}

// powerSurvey finds the devices that can be trusted, one query at a time.
type powerSurvey struct {
	seen       *cib.CIB  // the state that was last searched
	searchedAt time.Time // when that was
	retry      time.Time // when it is searched again although it has not changed; zero: never
	query      *surveyQuery
	refused    map[surveyKey]surveyRetry
	verdicts   []verdict // not committed yet
}

// surveyKey names a device, as configured, and one boot of a node.
type surveyKey struct{ nodeID, boot, digest string }

type surveyQuery struct {
	surveyKey
	device string
	number uint64
	until  time.Time
}

type surveyRetry struct {
	failures int
	at       time.Time
}

// stepSurvey queries one device that is not trusted yet for the power of an online member.
func (c *Core) stepSurvey(now time.Time) {
	s, state := &c.silences.survey, c.snap.CIB
	c.commitVerdicts(now)
	if q := s.query; q != nil {
		if now.Before(q.until) {
			c.wakeAt(q.until)
			return
		}
		s.failed(now)
	}
	if !c.ready || len(c.fences) > 0 || len(c.silences.waits) > 0 || len(c.checks.running) > 0 || c.busy[powerSeenAttribute] {
		return
	}
	if !settings.FencingEnabled(state) || settings.Of(&state.Configuration).Maintenance() {
		return
	}
	due := s.retry
	if s.seen != state {
		due = s.searchedAt.Add(surveyEvery)
	} else if due.IsZero() {
		return
	}
	if now.Before(due) {
		c.wakeAt(due)
		return
	}
	s.seen, s.searchedAt, s.retry = state, now, time.Time{}
	c.survey(now)
	c.wakeAt(s.retry)
}

func (c *Core) survey(now time.Time) {
	s, state := &c.silences.survey, c.snap.CIB
	live := c.checkingNodes()
	for _, d := range settings.ToVerify(state, settings.Devices(state)) {
		if len(d.ActiveOn) == 0 { // its start will show whether the login works
			continue
		}
		digest := settings.Digest(d)
		for _, name := range live {
			st := c.stateByName(name)
			if !reportsPower(state, d, name) || slices.Contains(powerSeen(state, st), digest) {
				continue
			}
			key := surveyKey{st.ID, st.Boot, digest}
			before := s.refused[key]
			if now.Before(before.at) {
				if s.retry.IsZero() || before.at.Before(s.retry) {
					s.retry = before.at
				}
				continue
			}
			if nodes := checkers(settings.Check{Device: d, Target: name}, live); len(nodes) > 0 {
				c.fenceNo++
				s.query = &surveyQuery{key, d.ID, c.fenceNo, now.Add(surveyTime + checkGrace)}
				s.seen, s.searchedAt, s.retry = nil, time.Time{}, s.query.until
				c.queryPower(nodes[before.failures%len(nodes)], fencing.Identifying(d), name, surveyTime)
				return
			}
		}
	}
}

// failed ends the query in flight, which is repeated after a growing pause.
func (s *powerSurvey) failed(now time.Time) {
	if s.refused == nil {
		s.refused = map[surveyKey]surveyRetry{}
	}
	failures := s.refused[s.query.surveyKey].failures
	s.refused[s.query.surveyKey] = surveyRetry{failures + 1, now.Add(min(checkPauseMin<<min(2*failures, 8), checkPauseMax))}
	s.query = nil
}

func (c *Core) handlePowerResult(now time.Time, r fencing.Result) {
	if r.Term != c.term {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(c.silences.waits)) {
		c.silences.waits[name].power.handleResult(now, r)
	}
	for _, name := range slices.Sorted(maps.Keys(c.silences.suspicions)) {
		c.silences.suspicions[name].power.handleResult(now, r)
	}
	s := &c.silences.survey
	if s.query == nil || s.query.number != r.Fence {
		return
	}
	if c.observePower(now, s.query.surveyKey, s.query.device, r) {
		delete(s.refused, s.query.surveyKey)
		s.query = nil
	} else {
		s.failed(now)
	}
}
