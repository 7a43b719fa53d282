package dlm

import (
	"time"

	"paceline/resources"
	"paceline/resources/host/supervisor"
)

// Agent is the agent's name, and Controld the name that Pacemaker's configurations use for it.
var (
	Agent    = supervisor.Builtin("dlm")
	Controld = resources.Agent{Class: "ocf", Provider: "pacemaker", Type: "controld"}
)

const (
	allowUnfenced = "allow_stonith_disabled"
	ignored       = "Ignored; accepted for configurations of ocf:pacemaker:controld"
)

var meta = resources.MetaData{
	Name: "dlm", AgentVersion: "1.0",
	ShortDesc: "Distributed lock manager (DLM) for GFS2, OCFS2 and shared LVM",
	LongDesc: "Controls the kernel's distributed lock manager in place of dlm_controld, without Corosync. It also answers to " +
		"ocf:pacemaker:controld. Clone it, and order file systems and lvmlockd after it. The kernels connect to each other on TCP port 21064 " +
		"of the nodes' first addresses, without authentication or encryption. After a node fails, its locks are held until it is fenced or " +
		"has rebooted. If the path between two members is blocked for a minute, one of them is fenced. A stop fails while a lockspace is in use. It does not run on remote nodes.",
	Parameters: []resources.Parameter{
		{Name: allowUnfenced, Type: "boolean", Default: "false", ShortDesc: "Start although fencing is disabled",
			LongDesc: "The locks of a failed node are then held until it has rebooted, or an operator confirms that it is off."},
		{Name: "args", ShortDesc: ignored},
		{Name: "configdir", ShortDesc: ignored},
		{Name: "daemon", ShortDesc: ignored},
	},
	Actions: supervisor.Actions(supervisor.Timeouts{resources.Start: 90 * time.Second, resources.Stop: 100 * time.Second, resources.ValidateAll: 30 * time.Second}),
}
