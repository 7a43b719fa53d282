package dlm

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	"paceline/resources"
	"paceline/resources/agents/dlm/controller"
	"paceline/resources/agents/dlm/lockspace"
	"paceline/resources/cluster"
)

// setStatus records and logs the controller's status.
func (r *Runner) setStatus(st lockspace.Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before, now := r.status, time.Now()
	r.status = st
	if before.Blocked && !st.Blocked {
		r.unblocked, r.startsResume = now, now
	}
	if blocksAccess(before) && !blocksAccess(st) {
		r.usableAgain = now
	}
	if st.Fault != before.Fault || st.Token == "" && before.Token != "" {
		r.failed.Notify()
	}
	maps.DeleteFunc(r.waitingSince, func(name string, _ time.Time) bool { return len(find(st, name).Waits) == 0 })
	for _, s := range st.Spaces {
		if _, known := r.waitingSince[s.Name]; !known && len(s.Waits) > 0 {
			r.waitingSince[s.Name] = now
		}
		if s.State == lockspace.Refused && find(before, s.Name).State != lockspace.Refused {
			r.startsResume = time.Time{} // a repeated start would join again, and each attempt pauses the other nodes
		}
		if !reflect.DeepEqual(s, find(before, s.Name)) {
			r.log.Info("lockspace changed", "lockspace", s.Name, "state", s.State, "members", s.Members, "waits", s.Waits)
		}
	}
	for _, s := range before.Spaces {
		if st.Token != "" && s.State != lockspace.Refused && find(st, s.Name).Name == "" {
			r.log.Info("lockspace left", "lockspace", s.Name)
		}
	}
}

func find(st lockspace.Status, name string) lockspace.SpaceStatus {
	for _, s := range st.Spaces {
		if s.Name == name {
			return s
		}
	}
	return lockspace.SpaceStatus{}
}

// Blocked implements extension.Blocker.
func (r *Runner) Blocked(operation string) (now bool, last time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch operation {
	case resources.Monitor:
		return blocksAccess(r.status), r.usableAgain
	case resources.Start:
		return r.status.Blocked, r.startsResume
	}
	return r.status.Blocked, r.unblocked
}

// blocksAccess is Status.Blocked, except for running lockspaces that wait only for another node's daemon. Maintenance can keep that stopped
// for hours while files stay accessible, and a service that hangs meanwhile must be noticed.
func blocksAccess(st lockspace.Status) bool {
	return st.Blocked && slices.ContainsFunc(st.Spaces, func(s lockspace.SpaceStatus) bool {
		return s.State != lockspace.Refused && !seemsUsable(s)
	})
}

// seemsUsable reports whether a lockspace is running, and waits for nothing but stopped daemons.
func seemsUsable(s lockspace.SpaceStatus) bool {
	return s.State == lockspace.Running && !slices.ContainsFunc(s.Waits, func(w lockspace.Wait) bool { return w.Reason != lockspace.Disconnected })
}

// Sample implements extension.Sampler.
func (r *Runner) Sample(name string) (samples []cluster.Sample, err error) {
	if name != lockspace.SampleName {
		return nil, nil
	}
	var blocked []lockspace.Wait
	if r.noted() {
		for address := range controller.Unresponsive() {
			blocked = append(blocked, lockspace.Wait{Node: address.String(), Reason: lockspace.Unreachable})
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.status.Spaces {
		if seemsUsable(s) { // surveys leave out a node whose daemon is stopped, or of an older release
			s.Waits = slices.Concat(s.Waits, blocked)
		}
		text, err := json.Marshal(s)
		if err != nil {
			return nil, err
		}
		sample := cluster.Sample{Name: name, Labels: []string{string(text)}}
		if since, waits := r.waitingSince[s.Name]; waits {
			sample.Value = time.Since(since).Seconds()
		}
		samples = append(samples, sample)
	}
	return samples, nil
}
