package fencer

import (
	"slices"
	"strconv"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/fencing"
)

// Poll paces the queries for the power of one unreachable node. The zero value is ready.
type Poll struct {
	query   *task
	next    time.Time
	queries int
	device  string                           // of the query
	then    *func(time.Time, fencing.Result) // takes its result
	// Asked is when the latest query began, and Answered when a device last responded.
	Asked, Answered time.Time
	// Answers has the latest response of each device, by its ID.
	Answers map[string]time.Time
}

// Poll queries the trusted devices of a node in turn, from the live nodes, and reports an "off" to its life cycle. A query ends with the
// wait, because many devices accept one login at a time; a zero until stops the polling. It returns when to call it again.
func (t *Tasks) Poll(now, until time.Time, p *Poll, c *cib.CIB, n *lifecycle.Node, live func() []string) (again time.Time) {
	switch {
	case !now.Before(until):
		p.queries, p.next = 0, now.Add(min(max(p.next.Sub(now), 0), pollPauseMax))
		return again
	case p.query.running():
		return again
	case now.Before(p.next):
		return p.next
	}
	target, trusted := n.Record.Uname, facts.Trusted.Of(n.Record)
	if trusted == nil {
		return again
	}
	devices := slices.DeleteFunc(settings.DevicesFor(c, target), func(d fencing.Device) bool {
		return !slices.Contains(trusted, settings.Digest(d)) || !reportsPower(c, d, target) || checkers(settings.Check{Device: d, Target: target}, live()) == nil
	})
	if len(devices) == 0 {
		return again
	}
	d, pause := devices[p.queries%len(devices)], backoff(pollPauseMin, pollPauseMax, p.queries)
	limit := min(until.Sub(now), PowerTime)
	if p.queries++; n.Pair && p.queries == 1 && until.Equal(n.Poll) {
		// The order awaits a response. A new query to a slow device would cost it its turn, and so would a longer wait for a lost one.
		limit = max(limit, ResponseTime(c)) + time.Second
	}
	t.QueryPower(now, p, c, n, checkers(settings.Check{Device: d, Target: target}, live())[0], powerQuery(d, target, limit),
		func(now time.Time, r fencing.Result) {
			if !r.OK { // failed logins get BMC accounts locked
				pause *= 4
			}
			if p.next = now.Add(pause); r.Detail == nodeLost {
				p.next = now
			}
		})
	return again
}

// QueryPower has a node query the device of an order, within the time of that order. The result is OK if the device has responded.
// A query of that device that is under way serves instead.
func (t *Tasks) QueryPower(now time.Time, p *Poll, c *cib.CIB, n *lifecycle.Node, by string, o fencing.Order, then func(time.Time, fencing.Result)) {
	if p.query.running() && p.device == o.Device.ID {
		*p.then = then
		return
	}
	incarnation := n.Gossip.Incarnation
	p.device, p.then, p.Asked = o.Device.ID, &then, now
	o.Device.Machine = expectedMachine(facts.MachineIn(c, n.Record), n.Record, o.Device)
	p.query = t.query(now, by, powerQuery(o.Device, o.Target, o.Delay+o.Budget), func(now time.Time, r fencing.Result) {
		if r.PowerOff() && reportsPower(c, o.Device, o.Target) {
			n.PoweredOff(now, incarnation)
		}
		if r.OK = r.OK || r.PowerOff(); r.OK {
			if p.Answers == nil {
				p.Answers = map[string]time.Time{}
			}
			p.Answered, p.Answers[o.Device.ID] = now, now
		}
		p.next = now.Add(pollPauseMin)
		then(now, r)
	})
}

// AskPowered queries all devices of a member, trusted or not, and passes on whether it has power. One "off" settles that, because an outlet stays
// on behind a machine that is off. A member that is recorded as stopped also gets a test message on the shared disks: a response shows that it has
// started again. It reports whether it sent a query.
func (f *Fencer) AskPowered(now, until time.Time, st *cib.NodeState, powered func(bool)) (sent bool) {
	live, off := f.Live(), false
	for _, d := range settings.Devices(f.state()) {
		by := slices.IndexFunc(live, func(node string) bool { return !slices.Contains(d.Banned, node) })
		if by < 0 || d.Unfencing != "" || isTimed(d) && (st.Expected != "down" || !isPill(d)) || !settings.MayReach(d, st.Uname) {
			continue
		}
		sent = true
		f.query(now, live[by], powerQuery(d, st.Uname, until.Sub(now)), func(_ time.Time, r fencing.Result) {
			if off = off || r.PowerOff() && reportsPower(f.state(), d, st.Uname); r.OK || off {
				powered(!off)
			}
		})
	}
	return sent
}

// Continued returns a Poll for the next wait, which shares the query that is under way.
func (p *Poll) Continued() Poll {
	next := *p
	next.queries, next.next = 0, time.Time{}
	return next
}

// ResponseTime returns the longest time that a fence device took for its latest successful operation on a node.
func ResponseTime(c *cib.CIB) time.Duration {
	var slowest int64
	for _, d := range settings.Devices(c) {
		for _, h := range c.Status.Histories() {
			var latest, took int64
			for _, op := range h.Ops {
				if ms, err := strconv.ParseInt(op.ExecTime, 10, 64); err == nil && h.ID == d.ID && op.RC == "0" && instance.Call(op) >= latest {
					latest, took = instance.Call(op), ms
				}
			}
			slowest = max(slowest, took)
		}
	}
	return time.Duration(slowest) * time.Millisecond
}
