package quorum

import (
	"cmp"
	"slices"
)

// Copy is the log of one reachable node, while there is no coordinator.
type Copy struct {
	ID, Name    string
	Witness     bool
	Term, Index uint64   // of its last entry
	Voters      []string // IDs, as this log has them
	Members     []string // the names of those that its node knows of
	Revision    uint64   // at which those were the members
}

// Heir returns the copy that a forced quorum continues from, which is the most recent one, and the voters by that copy that are not
// among the reachable nodes. copies must not be empty.
func Heir(copies []Copy) (heir Copy, missing []string) {
	runs := func(c Copy) int {
		if c.Witness {
			return 0
		}
		return 1
	}
	heir = slices.MaxFunc(copies, func(a, b Copy) int { // the first of equals
		return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index), cmp.Compare(runs(a), runs(b)))
	})
	for _, id := range heir.Voters {
		if !slices.ContainsFunc(copies, func(c Copy) bool { return c.ID == id }) {
			missing = append(missing, id)
		}
	}
	return heir, missing
}

// IsQuorateWithout reports whether a majority of the copy's voters remains without some of them.
func (c Copy) IsQuorateWithout(missing []string) bool {
	return len(c.Voters)-len(missing) >= Majority(len(c.Voters))
}

// Absent names the nodes that must be off before the log is forked: the missing voters, and each unreachable member in the most recent list.
// Any of those may have become the only voter since the copies end.
func Absent(copies []Copy, missing []string) []string {
	newest := slices.MaxFunc(copies, func(a, b Copy) int { return cmp.Compare(a.Revision, b.Revision) })
	names := slices.Concat(missing, newest.Members)
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return slices.ContainsFunc(copies, func(c Copy) bool { return c.Name == name })
	})
}
