package coordinator

import (
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/fencing"
)

// There is one verdict on each device and target: unknown, trusted (powerSeenAttribute) or wrong (settings.WrongAttribute). The survey and
// `fence test` both feed it. A wrong device confirms nothing.

// verdictMargin is how long a node must outlive the report that it is off. Otherwise it may just have died, and the device is right.
const verdictMargin = 500 * time.Millisecond

type verdict struct {
	surveyKey
	wrong string // why; empty if the device is right
	at    time.Time
}

// observePower takes a device's response to a power query for an online node, and reports whether it shows the device to be right.
func (c *Core) observePower(now time.Time, key surveyKey, device string, r fencing.Result) bool {
	v, unused := verdict{surveyKey: key, at: now}, device+" is not used for "+c.nodeName(key.nodeID)+": "
	switch {
	case r.PowerOff():
		v.wrong = unused + "it reported the power as off while the node was online, so " + fencing.OtherMachine
	case strings.Contains(r.Detail, fencing.OtherMachine):
		v.wrong = unused + outcome.Bounded(r.Detail)
	case !r.OK && !strings.HasSuffix(r.Detail, fencing.ErrUnidentified.Error()):
		return false
	}
	s := &c.silences.survey
	s.verdicts = append(slices.DeleteFunc(s.verdicts, func(old verdict) bool { return old.surveyKey == key }), v)
	return v.wrong == ""
}

// commitVerdicts commits the verdicts that are certain, and drops those whose node is gone.
func (c *Core) commitVerdicts(now time.Time) {
	s, state := &c.silences.survey, c.snap.CIB
	s.verdicts = slices.DeleteFunc(s.verdicts, func(v verdict) bool {
		st := state.NodeState(v.nodeID)
		if !settings.Online(st) || st.Boot != v.boot || !c.isUp(st.Uname) || c.tied[st.Uname].After(v.at) || c.fences[st.Uname] != nil {
			return true
		}
		if c.busy[powerSeenAttribute] || v.wrong != "" && !c.heard[st.Uname].After(v.at.Add(verdictMargin)) {
			c.wakeAt(now.Add(verdictMargin))
			return false
		}
		wrong := &cib.SetTransient{NodeID: st.ID, Name: settings.WrongAttribute + v.digest}
		if v.wrong != "" {
			wrong.Value = &v.wrong
		}
		var trusted []string // devices that are gone or changed are dropped
		for _, d := range settings.Devices(state) {
			if digest := settings.Digest(d); digest == v.digest && v.wrong == "" || digest != v.digest && slices.Contains(powerSeen(state, st), digest) {
				trusted = append(trusted, digest)
			}
		}
		c.commitOnce(powerSeenAttribute, cib.Change{Batch: []cib.Change{
			{SetTransient: wrong}, {SetTransient: &cib.SetTransient{NodeID: st.ID, Name: powerSeenAttribute, Value: new(strings.Join(trusted, " "))}},
		}})
		return true
	})
}
