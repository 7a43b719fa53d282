package status

import (
	"fmt"

	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources"
)

// PossibleDuplicates describes the resources that a change adds or unblocks, and starts while a removed one of the same agent stays active. The scheduler
// holds back those that it recognizes as the same service. Of the others, only the operator can tell.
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
	for _, old := range unstopped {
		for _, a := range p.After.Actions {
			id := BaseID(a.Resource)
			if a.Operation != resources.Start || before[id] != nil && p.Before.Blocked[a.Resource] == "" {
				continue
			}
			if r := after[id]; r != nil && settings.Of(p.Next).Agent(r) == old.Agent {
				out = append(out, fmt.Sprintf("%s would start while the removed resource %s stays active on %s: if they are the same service, it would run twice",
					id, old.Resource, old.Node))
			}
		}
	}
	return lists.SortUnique(out)
}
