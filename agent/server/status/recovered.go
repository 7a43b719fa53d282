package status

import (
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
)

// recovered says whether an instance was started, promoted or migrated successfully on a node after a failure there.
func recovered(c *cib.CIB, f failure) bool {
	h := instance.History(c.NodeState(f.Node), f.instance)
	return h != nil && slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool {
		// An operation without a call ID is older than the failure.
		return instance.Call(op) > f.call && op.RC == "0" && op.OpStatus == strconv.Itoa(cib.OpDone) && slices.Contains([]string{"start", "promote", "migrate_from"}, op.Operation)
	})
}
