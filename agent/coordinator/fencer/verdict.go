package fencer

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/scheduler/outcome"
	"paceline/fencing"
)

// There is one verdict on each device and target: unknown, trusted (facts.Trusted) or wrong (facts.WrongDevice). A wrong device confirms
// nothing, and only the "off" of a trusted one ends a wait: a device that addresses an empty outlet always reports "off". The verdict comes
// from a power query with an identity check while the target is online, in the survey or in `fence test`. A target that survives its fencing
// also proves its devices wrong (survival.go). The verdict is committed, because the node that dies may be the coordinator.

const (
	// surveyEvery is how often a changing state is searched for devices that are not trusted yet.
	surveyEvery = 100 * time.Millisecond
	// queryTurn is how long a query delays the next one, so that a device that hangs does not leave the others unverified.
	queryTurn = 3 * time.Second
	// staleFor is how long after a node has joined the survey repeats a query that reports "off": a BMC may report an outdated state after a boot.
	staleFor = time.Minute
	// verdictMargin is how long a node must outlive the report that it is off. Otherwise it may just have died, and the device is right.
	verdictMargin = 500 * time.Millisecond
)

// survey queries each device in turn: at once if it is not trusted yet, and otherwise rarely.
type survey struct {
	searched   *cib.CIB
	searchedAt time.Time
	retryAt    time.Time // when the same state is searched again; zero: never
	query      *task     // the latest
	queriedAt  time.Time
	retries    map[subject]retry
	verdicts   []verdict // not committed yet
	committing bool
}

// subject is a device, as configured, and one boot of a node.
type subject struct{ nodeID, boot, digest string }

type retry struct {
	failures int
	at       time.Time
	answered bool // the latest query needs no repetition
}

type verdict struct {
	subject
	address string // its settings.AddressDigest
	wrong   string // why; empty if the device is right
	at      time.Time

	requeryUntil int64
}

func (f *Fencer) stepSurvey(now time.Time) {
	c, s := f.Cluster(), &f.survey
	f.commitVerdicts(now)
	if !c.Ready || c.Waiting || s.query.running() && f.Before(now, s.queriedAt.Add(queryTurn)) || s.committing || !settings.FencingEnabled(c.CIB) {
		return
	}
	due := s.retryAt
	if s.searched != c.CIB {
		due = s.searchedAt.Add(surveyEvery)
	}
	if !due.IsZero() && !f.Before(now, due) {
		s.searched, s.searchedAt, s.retryAt = c.CIB, now, time.Time{}
		f.queryNextDevice(now, c.CIB)
	}
}

func (f *Fencer) queryNextDevice(now time.Time, c *cib.CIB) {
	s, live := &f.survey, f.online()
	targets := slices.Clone(live)
	for _, r := range settings.RemoteNodes(c) {
		if r.Guest == nil && settings.InMembership(f.node(r.Name)) && f.Link(r.Name).Up {
			targets = append(targets, r.Name)
		}
	}
	for _, d := range settings.ToVerify(c, settings.Devices(c)) {
		if f.isInUse(d) {
			s.retryAt = lifecycle.Earliest(s.retryAt, now.Add(checksBusy))
			f.WakeAt(s.retryAt)
			continue
		}
		digest := settings.Digest(d)
		for _, name := range targets {
			if !cutsPower(d, name) {
				continue
			}
			st := f.node(name)
			key := subject{st.ID, st.Boot, digest}
			// The previous release reports no match, so a BMC is queried until a node of this one has responded.
			unmatched := fencing.NativeBMC(d.Agent) && fencing.Identifies(fencing.Identifying(d)) && !facts.Match.For(d.Agent).Has(st)
			if s.retries[key].at.IsZero() && slices.Contains(facts.Trusted.Of(st), digest) && (!unmatched || s.retries[key].answered) { // cables and addresses change
				s.retries[key] = retry{at: now.Add(checkRarely)}
			}
			last, address := s.retries[key], settings.AddressDigest(d, name)
			if facts.WrongDevice.For(address).Has(st) && now.Unix() >= facts.RequeryUntil.For(address).Of(st) {
				continue
			} else if f.Before(now, last.at) {
				s.retryAt = lifecycle.Earliest(s.retryAt, last.at)
			} else if nodes := checkers(settings.Check{Device: d, Target: name}, live); nodes != nil {
				s.searched, s.searchedAt, s.queriedAt = nil, time.Time{}, now
				s.retries[key] = retry{at: now.Add(checkRarely)} // until its result
				f.WakeAt(now.Add(queryTurn))
				budget, _ := fencing.ActionTimeout(d, fencing.Status)
				d.Machine = expectedMachine(facts.MachineIn(c, st), st, d)
				s.query = f.query(now, nodes[last.failures%len(nodes)], powerQuery(fencing.Identifying(d), name, cmp.Or(budget, settings.FencingTimeout(c))), func(now time.Time, r fencing.Result) {
					s.searched = nil
					if s.retries[key] = (retry{answered: true}); !f.observePower(now, st, d, r, true) || unmatched && r.OK && r.Detail == "" {
						s.retries[key] = retry{failures: last.failures + 1, at: now.Add(backoff(checkPauseMin, checkPauseMax, 2*last.failures))}
					}
				})
				return
			}
		}
	}
}

// isInUse reports whether a device is busy, or about to be started. Many accept one login at a time.
func (f *Fencer) isInUse(d fencing.Device) bool {
	c := f.Cluster()
	return len(d.ActiveOn) == 0 && (c.Transition || c.Replanning) || f.checks.running[d.ID] ||
		f.anyRuns(func(target string) bool { return settings.MayReach(d, target) }) ||
		slices.ContainsFunc(f.orders, func(o *powerOrder) bool { return o.Value.Device == d.ID })
}

// observePower takes a device's response to a power query for an online node, and reports whether it shows the device to be right.
func (f *Fencer) observePower(now time.Time, st *cib.NodeState, d fencing.Device, r fencing.Result, mayBeStale bool) bool {
	v := verdict{subject: subject{st.ID, st.Boot, settings.Digest(d)}, address: settings.AddressDigest(d, st.Uname), at: now}
	known := settings.InMembership(f.state().NodeState(st.ID))
	switch {
	case r.OK && r.Detail != "" && known:
		f.Commit(nil, facts.Match.For(d.Agent).Set(st.ID, r.Detail))
	case r.PowerOff(): // also one of several supplies: its outlet cannot be told from an unused one
		v.wrong = "it reported the power as off while the node was online, so " + fencing.OtherMachine
		// An absent node may be that machine, and its boot would then withdraw the verdict.
		if mayBeStale && !slices.ContainsFunc(f.state().Status.Nodes, func(n *cib.NodeState) bool { return !settings.InMembership(n) && !facts.Container.Has(n) }) {
			v.requeryUntil = time.UnixMilli(st.Since).Add(staleFor).Unix()
		}
		if p := facts.PowerOn.Of(st); mayBeStale && slices.Contains(p.Devices, d.ID) { // the cluster has yet to switch this supply on
			v.requeryUntil = p.Since.Add(settings.PowerOnWindow).Unix()
		}
	case strings.Contains(r.Detail, fencing.OtherMachine):
		v.wrong = outcome.Bounded(r.Detail)
	case strings.Contains(r.Detail, fencing.IdentityCheck) && known: // no verdict, but a fencing would fail in the same way
		f.Commit(nil, facts.Unidentified.For(v.digest).Set(st.ID, outcome.Bounded(r.Detail)))
		return false
	case !r.OK && !strings.HasSuffix(r.Detail, fencing.ErrUnidentified.Error()):
		return false
	}
	f.survey.verdicts = append(slices.DeleteFunc(f.survey.verdicts, func(old verdict) bool { return old.subject == v.subject }), v)
	f.commitVerdicts(now)
	return v.wrong == ""
}

// commitVerdicts commits the verdicts that are certain, and drops those whose node is gone.
func (f *Fencer) commitVerdicts(now time.Time) {
	s := &f.survey
	s.verdicts = slices.DeleteFunc(s.verdicts, func(v verdict) bool {
		st := f.state().NodeState(v.nodeID)
		if !settings.InMembership(st) || st.Boot != v.boot {
			return true
		}
		link := f.Link(st.Uname)
		if !link.Up || link.Tied.After(v.at) || f.fences[st.Uname] != nil {
			return true
		}
		if s.committing || v.wrong != "" && !link.Heard.After(v.at.Add(verdictMargin)) {
			f.WakeAt(now.Add(verdictMargin))
			return false
		}
		var trusted []string // devices that are gone or changed are dropped
		for _, d := range settings.Devices(f.state()) {
			if digest := settings.Digest(d); digest == v.digest && v.wrong == "" || digest != v.digest && slices.Contains(facts.Trusted.Of(st), digest) {
				trusted = append(trusted, digest)
			}
		}
		s.committing = true
		f.Commit(func(time.Time, error) { s.committing = false }, facts.WrongDevice.For(v.address).Set(st.ID, v.wrong), facts.Trusted.Set(st.ID, trusted),
			facts.RequeryUntil.For(v.address).Set(st.ID, v.requeryUntil), facts.Unidentified.For(v.digest).Clear(st.ID))
		return true
	})
}

// Test asks the devices of a target whether they could fence it. A test that is already running serves this request too.
func (f *Fencer) Test(now time.Time, target, origin string) {
	if f.tests[target].running() {
		return
	}
	c, st, up := f.state(), f.node(target), f.Link(target).Up
	s := Status{Target: target, Action: settings.FencingAction(c), Origin: origin}
	req := f.request(s, settings.DevicesFor(c, target))
	if up { // only then can the test clear a verdict
		req.Devices = settings.ToVerify(c, req.Devices)
	}
	f.tests[target] = f.start(now, &task{fencing.NewRehearsal(req, up), func(now time.Time, ask fencing.Ask) {
		f.Send(now, ask)
		for _, d := range req.Devices {
			if up && st != nil && d.ID == ask.Order.Device.ID && ask.Order.Action == fencing.Status && cutsPower(d, target) {
				f.await(now, ask, func(now time.Time, r fencing.Result) { f.observePower(now, st, d, r, false) }) // before the test's own result
			}
		}
	}, func(now time.Time, d fencing.Done) {
		s.Action = fencing.Test
		f.Say("info", "fence test finished", "node", target, "ok", d.OK, "devices", d.Device, "cause", d.Detail)
		f.Commit(nil, append(f.checkedByTest(now, target, d), Record(s.Event(now, d)))...)
	}})
}
