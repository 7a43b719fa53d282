package admin

import (
	"fmt"

	"paceline/agent/api"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

// archiveProblems reports the nodes whose WAL has not reached the archive.
func archiveProblems(in extension.Input, clone, primitive string) (out []api.Problem) {
	name := cluster.ArchiveOf + primitive
	for _, n := range in.CIB.Configuration.Nodes {
		var owes string
		for _, set := range n.Attributes {
			if value, ok := set.Get(name); ok {
				owes = value
			}
		}
		setup, _ := reportedSetup(in.CIB.NodeState(n.ID), primitive)
		_, active := reportedCopy(in.CIB.NodeState(n.ID), primitive)
		what, hint := "", fmt.Sprintf("take a new base backup, then run `paceline node attribute %s delete %s`", n.Uname, name)
		switch {
		case setup.ArchiveStalled:
			what, hint = "is stalled on %s", "check archive_command and its destination; the server's log on that node has the errors"
		case owes == cluster.ArchiveGap:
			what = "may have a gap: WAL on the former primary %s was removed before it was known to be archived"
		case owes == cluster.ArchiveOpen && !active:
			what, hint = "may lack the last segments of the former primary %s", "start the database on that node; if it will not return, "+hint
		default:
			continue
		}
		out = append(out, api.Problem{Name: "data-archive", Severity: api.SeverityWarning, Object: clone,
			What: fmt.Sprintf("the WAL archive of %s "+what, clone, n.Uname), Hint: hint})
	}
	return out
}
