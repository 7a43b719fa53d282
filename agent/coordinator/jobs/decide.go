package jobs

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// Observation is the coordinator's view of a job.
type Observation struct {
	Now  time.Time // its zone applies to calendars that name none
	Node string    // where a run can start now, or ""
	Why  string    // why Node is empty
	Gone bool      // the node of the open run is confirmed dead
	// Granted is when this site got a ticket that the job needs, in Unix seconds. Slots up to then were another site's to run.
	Granted int64
}

// Decide returns a job's next state, and whether it changed. wake is when time alone may change the result; zero means never. The caller
// must commit a change before acting on it.
func (j *Job) Decide(s State, x Observation) (next State, changed bool, wake time.Time) {
	if j.Wrong != "" {
		return s, false, time.Time{}
	}
	if s.Schedule != j.Text { // new job or changed schedule
		s.Since, s.Schedule, s.Until = cmp.Or(s.Since, x.Now.UnixMilli()), j.Text, x.Now.Unix()
		return s, true, time.Time{}
	}
	if s.Open != nil {
		if !x.Gone {
			return s, false, time.Time{}
		}
		return j.End(s, Run{Outcome: Lost, Reason: s.Open.Node + " was lost"}, x.Now), true, time.Time{}
	}
	if s.Again != nil {
		return j.decideRetry(s, x)
	}
	return j.decideDue(s, x)
}

func (j *Job) decideRetry(s State, x Observation) (next State, changed bool, wake time.Time) {
	latest := time.UnixMilli(s.Again.LatestMS)
	switch {
	case j.Off == "" && x.Node != "":
		s.open(*s.Again, x)
		return s, true, time.Time{}
	case (j.Off == "" || j.Paused) && x.Now.Before(latest):
		return s, false, latest
	}
	if r := *s.Again; r.Outcome == "" { // a lost run is already in the history
		s.addToHistory(Run{Slot: r.Slot, Slots: 1, Last: r.Slot, By: r.By, Outcome: Missed, Reason: cmp.Or(j.Off, x.Why)})
	}
	s.Again = nil
	return s, true, time.Time{}
}

func (j *Job) decideDue(s State, x Observation) (next State, changed bool, wake time.Time) {
	first := j.Calendar.Next(time.Unix(s.Until, 0).In(x.Now.Location()))
	if first.IsZero() || first.After(x.Now) {
		return s, false, first
	}
	slot, before := j.latestSlot(first, x.Now)
	late := x.Now.Sub(slot) > j.CatchUp
	switch {
	case s.hasRun(slot.Unix()): // the clock was set back
	case j.Paused && !late:
		return s, false, slot.Add(j.CatchUp + time.Second)
	case j.Off != "":
		s.miss(first, slot, before+1, j.Off)
	case slot.Unix() <= x.Granted && x.Node != "":
		s.miss(first, slot, before+1, "it was due before this site was granted the ticket")
	case late && x.Node != "":
		s.miss(first, slot, before+1, "no node could start it in time")
	case late:
		s.miss(first, slot, before+1, x.Why)
	case x.Node == "":
		return s, false, slot.Add(j.CatchUp + time.Second)
	default:
		if before > 0 {
			s.miss(first, j.previousSlot(first, slot), before, "several overdue runs were combined into one")
		}
		s.open(Run{Slot: slot.Unix()}, x)
	}
	s.Until = slot.Unix()
	return s, true, time.Time{}
}

// countMax bounds the slots that are counted individually. For longer gaps the count is a lower bound.
const countMax = 1000

// latestSlot returns the last slot that is not after now, and how many there are before it, from first on.
func (j *Job) latestSlot(first, now time.Time) (slot time.Time, before int64) {
	slot = first
	for range countMax {
		next := j.Calendar.Next(slot)
		if next.IsZero() || next.After(now) {
			return slot, before
		}
		slot, before = next, before+1
	}
	// Search backwards exponentially for a point with few slots left.
	for back := time.Second; ; back *= 2 {
		next := j.Calendar.Next(now.Add(-back))
		if next.After(now) {
			continue
		}
		for !next.After(now) {
			slot, next = next, j.Calendar.Next(next)
		}
		return slot, before
	}
}

// previousSlot returns the last slot before one, from first on.
func (j *Job) previousSlot(first, slot time.Time) time.Time {
	at, _ := j.latestSlot(first, slot.Add(-time.Second))
	return at
}

func (s *State) miss(first, last time.Time, slots int64, why string) {
	s.addToHistory(Run{Slot: first.Unix(), Slots: slots, Last: last.Unix(), Outcome: Missed, Reason: why})
}

// open assigns a run to the observed node.
func (s *State) open(r Run, x Observation) {
	s.Number++
	r.Number, r.Key, r.Node, r.OpenedMS = s.Number, fmt.Sprintf("%d-%d", s.Since, s.Number), x.Node, x.Now.UnixMilli()
	r.Outcome, r.Reason, r.BeganMS, r.TookMS = "", "", 0, 0
	s.Open, s.Again = &r, nil
}

// End returns the state after the open run has ended with the outcome, reason and times of r.
func (j *Job) End(s State, r Run, now time.Time) State {
	done := *s.Open
	s.Open = nil
	done.Outcome, done.Reason, done.BeganMS, done.TookMS = r.Outcome, r.Reason, r.BeganMS, r.TookMS
	s.addToHistory(done)
	if (r.Outcome == Lost || r.Outcome == Stopped) && j.Again && done.Tries+1 < triesMax {
		done.Tries, done.LatestMS = done.Tries+1, now.Add(j.CatchUp).UnixMilli()
		s.Again = &done
	}
	return s
}

// Requeue returns the state after a node failed to start the open run, which is then retried.
func (j *Job) Requeue(s State, now time.Time) State {
	r := *s.Open
	r.LatestMS = cmp.Or(r.LatestMS, now.Add(j.CatchUp).UnixMilli())
	s.Open, s.Again = nil, &r
	return s
}

// Trigger opens a run for an operator. It also resets a schedule that a wrong clock has advanced into the future.
func (j *Job) Trigger(s State, x Observation, by string) (State, error) {
	switch {
	case j.Wrong != "":
		return s, errors.New(j.Wrong)
	case s.Open != nil:
		return s, fmt.Errorf("run %d is in progress on %s", s.Open.Number, s.Open.Node)
	case x.Node == "":
		return s, errors.New(x.Why)
	}
	if s.Since == 0 {
		s.Since, s.Schedule, s.Until = x.Now.UnixMilli(), j.Text, x.Now.Unix()
	}
	if j.Ahead(s, x.Now) {
		s.Until = x.Now.Unix()
	}
	s.open(Run{By: by}, x)
	return s, nil
}

// Ahead reports whether slots far in the future count as handled, because a clock was wrong.
func (j *Job) Ahead(s State, now time.Time) bool {
	if s.Until <= now.Add(ahead).Unix() || j.Calendar == nil {
		return false
	}
	next := j.Calendar.Next(now)
	return !next.IsZero() && next.Unix() < s.Until
}

// Next returns when the job is due next; zero: never.
func (j *Job) Next(s State, now time.Time) time.Time {
	if j.Calendar == nil {
		return time.Time{}
	}
	return j.Calendar.Next(time.Unix(max(s.Until, now.Unix()), 0).In(now.Location()))
}
