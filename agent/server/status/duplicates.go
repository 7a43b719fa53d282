package status

import (
	"fmt"

	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources"
)

// PossibleDuplicates describes the resources that a change adds or unblocks, and starts while a removed one of the same agent stays active. The scheduler
// holds back those that it recognizes as the same service. Of the others, only the operator can tell. That includes a rename of a primary that still
// runs with earlier parameters.
func (p Preview) PossibleDuplicates() []string {
	if p.After.Made == nil {
		return nil
	}
	unstopped := p.After.Made.Unstopped()
	if len(unstopped) == 0 {
		return nil
	}
	var out []string
	before, after := p.Old.ResourcesByID(), p.Next.ResourcesByID()
	starts := map[string]bool{}
	for _, a := range p.After.Actions {
		if id := BaseID(a.Resource); a.Operation == resources.Start && (before[id] == nil || p.Before.Blocked[a.Resource] != "") {
			starts[id] = true
		}
	}
	for _, old := range unstopped {
		for id, r := range after {
			switch {
			case !starts[id] && (before[id] != nil || !old.Unmatched) || settings.Of(p.Next).Agent(r) != old.Agent:
			case starts[id]:
				out = append(out, fmt.Sprintf("%s would start while the removed resource %s stays active on %s: if they are the same service, it would run twice",
					id, old.Resource, old.Node))
			default: // it takes over the replicas without a start
				out = append(out, fmt.Sprintf("the removed resource %s stays promoted on %s with other parameters than %s: if they are the same service, "+
					"it could have two primaries, so end the maintenance first", old.Resource, old.Node, id))
			}
		}
	}
	return lists.SortUnique(out)
}
