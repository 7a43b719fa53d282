package outcome

import (
	"cmp"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/transition"
)

// KeepEndTimeouts returns the changes that record, for active resources that are no longer configured, the stop and demote timeouts of their
// last definition where those exceed the recorded ones. last is the stop order of the configuration that still had them.
func KeepEndTimeouts(c *cib.CIB, last *transition.StopOrder) (changes []cib.Change) {
	configured, stops, demotes := c.Configuration.ResourcesByID(), map[string]int64{}, map[string]int64{}
	for _, s := range last.Steps {
		switch {
		case s.TimeoutMS == 0 || configured[s.Resource] != nil:
		case s.Demote:
			demotes[s.Resource] = s.TimeoutMS
		default:
			stops[s.Resource] = s.TimeoutMS
		}
	}
	if len(stops)+len(demotes) == 0 {
		return nil
	}
	for _, st := range c.Status.Nodes {
		for _, h := range st.Resources {
			base := cib.BaseID(h.ID)
			if stops[base]+demotes[base] == 0 || !instance.Of(h).MayBeActive() || instance.Of(h).Latest() == nil {
				continue
			}
			if stop, demote := instance.Of(h).Latest().EndTimeouts(); stops[base] > stop || demotes[base] > demote {
				record := *instance.Of(h).Latest()
				record.SetEndTimeouts(cmp.Or(stops[base], stop), cmp.Or(demotes[base], demote))
				changes = append(changes, cib.Change{RecordOp: &cib.RecordOp{NodeID: st.ID, Resource: h.ID, Record: record}})
			}
		}
	}
	return changes
}
