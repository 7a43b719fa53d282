package coordinator

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/jobs"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/scheduler"
)

// runPause delays the next attempt after a node has refused a run, so that its pending results arrive first.
const runPause = 500 * time.Millisecond

// clockCheckInterval is how often the wall clock is read while there are jobs, because it may be stepped.
const clockCheckInterval = 30 * time.Second

// jobTracker is the coordinator's volatile state for jobs. The next coordinator needs none of it.
type jobTracker struct {
	list       []jobs.Job
	config     uint64               // configuration revision of list, plus one
	dispatched map[string]string    // by node and resource: the run key sent in this session
	pause      map[string]time.Time // by resource: no run starts before this
	read       map[string]readState // by resource: the decoded state of its ticket
	needs      map[string][]string  // by resource: settings.TicketsNeeded
}

type readState struct {
	ticket *cib.TicketState
	state  jobs.State
}

func (c *Core) jobState(id string) jobs.State {
	t := jobs.Ticket(c.snap.CIB, id)
	known := c.jobs.read[id]
	if known.ticket != t {
		known = readState{t, jobs.Read(t)}
		c.jobs.read[id] = known
	}
	return known.state
}

// resetNode makes the node's runs be sent again in its new session.
func (r *jobTracker) resetNode(node string) {
	maps.DeleteFunc(r.dispatched, func(k, _ string) bool { return strings.HasPrefix(k, node+"/") })
}

// stepJobs opens due runs, dispatches committed ones, and ends those whose nodes are dead.
func (c *Core) stepJobs(now time.Time) {
	if !c.ready {
		return
	}
	r := &c.jobs
	if r.config != c.snap.ConfigRevision+1 {
		r.list, r.config = jobs.Of(&c.snap.CIB.Configuration), c.snap.ConfigRevision+1
		if len(r.list) > 0 {
			r.needs = settings.TicketsNeeded(c.snap.CIB)
		}
		clear(r.read)
		c.pruneJobs()
	}
	for i := range r.list {
		j := &r.list[i]
		if c.busy["job:"+j.ID] {
			continue
		}
		s := c.jobState(j.ID)
		x := c.observeJob(now, j.ID, s)
		next, changed, wake := j.Decide(s, x)
		if !wake.IsZero() {
			c.wakeAt(lifecycle.Earliest(now.Add(wake.Sub(x.Now)), now.Add(clockCheckInterval)))
		}
		if changed {
			c.updateJob(now, j.ID, s, next)
		} else {
			c.dispatchRun(j.ID, s)
		}
	}
}

// pruneJobs deletes the state of jobs that are no longer configured. A run in progress ends with its resource.
func (c *Core) pruneJobs() {
	for _, t := range c.snap.CIB.Status.Tickets {
		if id, ok := strings.CutPrefix(t.ID, cib.JobTicket); ok && c.snap.CIB.Configuration.Resource(id) == nil {
			c.commit(nil, cib.Change{SetTicket: &cib.SetTicket{ID: t.ID}})
		}
	}
}

func (c *Core) clock(now time.Time) time.Time {
	if c.cfg.Clock == nil {
		return now
	}
	return c.cfg.Clock(now)
}

func (c *Core) observeJob(now time.Time, id string, s jobs.State) jobs.Observation {
	x := jobs.Observation{Now: c.clock(now)}
	x.Node, x.Why = c.whereStarted(id)
	for _, ticket := range c.jobs.needs[id] {
		at, err := strconv.ParseInt(settings.Ticket(c.snap.CIB, ticket).LastGranted, 10, 64)
		if err == nil && at <= x.Now.Add(settings.GrantSkewMax).Unix() {
			x.Granted = max(x.Granted, at)
		}
	}
	if x.Node != "" && c.before(now, c.jobs.pause[id]) {
		x.Node, x.Why = "", "its node did not start the run"
	}
	if s.Open != nil && !c.isUp(s.Open.Node) {
		x.Gone = c.isConfirmedDown(s.Open.Node) && !c.activeOn(id, s.Open.Node)
	}
	return x
}

// isConfirmedDown reports whether a node left gracefully or was confirmed dead.
func (c *Core) isConfirmedDown(node string) bool {
	st := c.stateByName(node)
	return st == nil || st.Expected == "down" && !settings.Online(st)
}

func (c *Core) activeOn(id, node string) bool {
	return c.plan == nil || slices.ContainsFunc(c.plan.Initial, func(p scheduler.Placement) bool { return p.Resource == id && p.Node == node })
}

// whereStarted returns the node on which a run can begin at once, or why there is none.
func (c *Core) whereStarted(id string) (node, why string) {
	if c.plan == nil || c.dirty != "" {
		return "", "the job's node was not known"
	}
	for _, a := range slices.Concat(c.pending()) {
		if a.Resource == id && a.Operation != "monitor" {
			return "", "the job was being started or stopped"
		}
	}
	for _, p := range c.plan.Placements {
		if p.Resource == id && c.isUp(p.Node) {
			return p.Node, ""
		}
	}
	return "", "the job was not started on any node"
}

// dispatchRun sends the committed run to its node, once per session.
func (c *Core) dispatchRun(id string, s jobs.State) {
	if s.Open == nil || !c.isUp(s.Open.Node) {
		return
	}
	at, key := s.Open.Node+"/"+id, s.Open.Key
	if c.jobs.dispatched[at] == key {
		return
	}
	c.jobs.dispatched[at] = key
	c.emit(AskRun{Node: s.Open.Node, Resource: id, Key: key, Due: s.Open.Slot})
}

func (c *Core) job(id string) *jobs.Job {
	for i := range c.jobs.list {
		if c.jobs.list[i].ID == id {
			return &c.jobs.list[i]
		}
	}
	return nil
}

func (c *Core) runReported(now time.Time, e RunReported) {
	j, s := c.job(e.Resource), c.jobState(e.Resource)
	delete(c.jobs.dispatched, e.Node+"/"+e.Resource) // resend it if the commit below is rejected
	if j == nil || s.Open == nil || s.Open.Node != e.Node || s.Open.Key != e.Key || c.busy["job:"+j.ID] {
		return
	}
	next := j.Requeue(s, c.clock(now))
	if e.Begun {
		next = j.End(s, e.Run, c.clock(now))
	} else {
		c.jobs.pause[j.ID] = now.Add(runPause)
		c.say("info", "node did not start the job run", "res", j.ID, "node", e.Node, "cause", e.Run.Reason)
	}
	c.updateJob(now, j.ID, s, next)
}

// jobAsked opens a run that an operator requested.
func (c *Core) jobAsked(now time.Time, e JobAsked) {
	answer := func(run jobs.Run, err error) { c.emit(Answered{To: e.To, Run: run, Err: err}) }
	j := c.job(e.Resource)
	switch {
	case j == nil || !c.ready:
		answer(jobs.Run{}, errors.New("the coordinator does not know the job yet"))
		return
	case c.busy["job:"+j.ID]:
		answer(jobs.Run{}, errors.New("a run of the job is starting or finishing right now"))
		return
	}
	s := c.jobState(j.ID)
	next, err := j.Trigger(s, c.observeJob(now, j.ID, s), e.Origin)
	if err != nil {
		answer(jobs.Run{}, err)
		return
	}
	c.commit(c.occupy("job:"+j.ID, func(_ time.Time, err error) { answer(*next.Open, err) }), next.Change(j.ID))
}

// updateJob commits a job's next state, and reports the runs that it begins or ends.
func (c *Core) updateJob(now time.Time, id string, was, is jobs.State) {
	c.commitOnce("job:"+id, is.Change(id))
	if is.Open != nil && (was.Open == nil || was.Open.Number != is.Open.Number) {
		c.say("info", "job run started", "res", id, "node", is.Open.Node, "run", is.Open.Number)
	}
	if len(is.Past) == 0 || len(was.Past) > 0 && is.Past[0] == was.Past[0] {
		return
	}
	r := is.Past[0]
	if r.Outcome == jobs.Done {
		c.say("info", "job run finished", "res", id, "node", r.Node, "run", r.Number, "took", time.Duration(r.TookMS)*time.Millisecond)
		return
	}
	c.say("warn", "job run did not succeed", "res", id, "node", r.Node, "run", r.Number, "outcome", string(r.Outcome), "cause", r.Reason)
	c.happened(HappenedFailure, now, r.Node, id, fmt.Sprintf("run of %s %s%s", id, r.Outcome, because(r.Reason)))
}
