package cib

// SBDAgent is the fence agent that writes messages for the sbd daemon.
const SBDAgent = "fence_sbd"

// StackNeed is a part of the Pacemaker stack that an agent cannot work without.
type StackNeed struct {
	Needs   string // completes "the agent needs ..."
	Instead string // what to do
	// Met says whether a node reports that part.
	Met func(Software) bool
	// Unless names a parameter with which the agent works without that part. It remains for the released API: no entry sets it,
	// and the checks do not call AppliesTo.
	Unless string
}

// AppliesTo reports whether a resource with these parameters has the need.
func (n StackNeed) AppliesTo(params map[string]string) bool {
	return n.Unless == "" || params[n.Unless] == ""
}

var stackNeeds = map[string]StackNeed{
	"stonith:" + SBDAgent: {
		Needs:   "the sbd daemon on every node, which stops with Corosync; a node without it cannot be fenced by this device",
		Instead: "replace it with stonith:sbd, which needs no other daemon (docs/how-to/fencing.md)",
		Met:     func(s Software) bool { return s.SBDWatcher == SoftwareRunning },
	},
}

// StackNeedOf returns what an agent, by its full name, needs of the Pacemaker stack.
func StackNeedOf(agent string) (StackNeed, bool) {
	need, ok := stackNeeds[agent]
	return need, ok
}
