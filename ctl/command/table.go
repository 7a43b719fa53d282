package command

import (
	"slices"

	"paceline/resources/builtin/extensions"
)

// Flags that many commands share.
var (
	flagJSON    = boolFlag("json", "print the result as JSON")
	flagYes     = flag{name: "yes", alias: "y", usage: "continue even if the last instance of a resource stops or the cluster loses fencing"}
	flagDryRun  = flag{name: "dry-run", alias: "n", usage: "show what would happen without changing anything"}
	flagWaiting = flag{name: "wait", kind: flagWait, def: "5m", usage: "wait up to `TIME` until the result is in effect"}
	flagMessage = flag{name: "message", alias: "m", kind: flagText, usage: "`TEXT` to record in the history as the reason"}
	writes      = []flag{flagWaiting, flagDryRun, flagYes, flagMessage, flagJSON}
	// unrecorded are the flags of a change that takes no message for the history.
	unrecorded = []flag{flagWaiting, flagDryRun, flagYes, flagJSON}
)

// withWrites returns a command's own flags, followed by those of every command that writes.
func withWrites(own ...flag) []flag { return append(own, writes...) }

// level is a command that only holds others; in the shell, a place to be.
type level struct {
	name     string // "" is the root
	short    string
	commands []command
}

// levels are the commands of every level, in the order of the help. The row of a command lies beside the function that it runs.
// A level without commands is not there.
var levels = withExtensions([]level{
	{"", "", slices.Concat(statusCommands, whatifCommands)},
	{"configure", "view and change the configuration", onShadows(slices.Concat(configureCommands, objectCommands()))},
	{"resource", "start, stop and move resources", resourceCommands},
	{"service", "add, change and remove services", serviceCommands},
	{"node", "manage nodes: standby, maintenance, fencing and attributes", nodeCommands},
	{"fence", "configure and test fencing, and manage SBD disks", fenceCommands},
	{"alert", "list and test alerts", alertCommands},
	{"job", "inspect and run scheduled jobs", []command{jobRehearseCommand}},
	{"ra", "inspect, test and create resource agents", raCommands},
	{"cib", "manage shadow copies of the configuration", cibCommands},
	{"maintenance", "turn maintenance mode on or off", maintenanceCommands},
	{"ticket", "grant and revoke tickets", ticketCommands},
	{"site", "manage multi-site clusters and purge their caches", siteCommands},
	{"secret", "store passwords and keys in the cluster", secretCommands},
	{"access", "manage access tokens for remote use", accessCommands},
	{"cluster", "create, join, leave and manage a cluster", clusterCommands},
	{"corosync", "compatibility commands for corosync users", corosyncCommands},
	{"", "", programCommands},
}, extensions.All)

// table is every command, in the order of the help.
var table = func() []command {
	var out []command
	for _, l := range levels {
		out = append(out, l.commands...)
	}
	return out
}()

// accessCommands say who may use the cluster from elsewhere.
var accessCommands = []command{accessTokenCommand}

// cibCommands work on shadow copies of the configuration, kept in the user's own state folder.
var cibCommands = []command{
	cibNewCommand, cibImportCommand, cibUseCommand, cibListCommand, cibDiffCommand, cibCommitCommand, cibResetCommand,
	cibDeleteCommand,
}

// clusterCommands make clusters and change who is in them.
var clusterCommands = []command{
	clusterInitCommand, clusterJoinCommand, clusterAdoptCommand, clusterTokenCommand, clusterRotateKeyCommand, clusterRenewKeyCommand,
	clusterBackupCommand, clusterRestoreCommand,
	clusterLeaveCommand, clusterRemoveCommand, clusterForceQuorumCommand, clusterWebCommand, clusterBalanceCommand, clusterStatusCommand, clusterHealthCommand,
	serviceCommand("start", "start the daemon on this node", "The node rejoins its cluster automatically."),
	serviceCommand("stop", "stop the daemon on this node",
		"The node's resources move away first, then the daemon exits. Resources that cannot run elsewhere are stopped only with\n"+
			"--yes. On a terminal, the command asks for confirmation even if they can all move."),
	serviceCommand("restart", "restart the daemon on this node",
		"The node's resources move away first. To restart the daemon while resources keep running, use `systemctl reload pacelined`."),
	clusterPatchCommand, clusterWaitForStartupCommand,
	serviceCommand("enable", "start the daemon at boot", ""),
	serviceCommand("disable", "do not start the daemon at boot", ""),
}

// configureCommands read and change the configuration; those that take a line of the language are in crm_files.go. In the shell they
// work on its session, with --shadow on a shadow copy, else on the cluster.
var configureCommands = []command{
	configureShowCommand, configureEditCommand, configureFilterCommand, configureDiffCommand, configureVerifyCommand,
	configurePlanCommand, configureCommitCommand, configureApplyCommand, configureLoadCommand, configureSaveCommand,
	configureImportCommand, configureConvertCommand, configureFmtCommand, configureLintCommand, configureGraphCommand,
	configureXMLCommand, configureCommitHistoryCommand, configureBlameCommand, configureUndoCommand,
	configureRollbackCommand, configureDefaultTimeoutsCommand, configureValidateAllCommand, configureRsctestCommand,
	configureSchemaCommand, configureUpgradeCommand, configureRefreshCommand, configureGetPropertyCommand,
}

// fenceCommands see to it that fencing works when it is needed.
var fenceCommands = []command{fenceAddCommand, fenceTestCommand, fenceSbdCommand}

// maintenanceCommands let people work on what the cluster manages.
var maintenanceCommands = []command{maintenanceOnCommand, maintenanceOffCommand}

// nodeCommands take nodes in and out of service.
var nodeCommands = []command{
	nodeShowCommand, nodeListCommand,
	nodeCommand("standby", "drain a node: move all resources off it and keep it empty",
		"NODE defaults to this node. With LIFETIME 'reboot', standby ends when the node leaves the cluster or reboots; the\n"+
			"default is 'forever'. The command prints where each resource moves, and on a terminal asks for confirmation first.\n"+
			"Resources that cannot run elsewhere are stopped only with --yes."),
	nodeCommand("online", "take a node out of standby", "NODE defaults to this node."),
	nodeCommand("maintenance", "put a node in maintenance mode: no monitoring or recovery of its resources", "NODE defaults to this node."),
	nodeCommand("ready", "end maintenance mode for a node", "NODE defaults to this node."),
	nodePatchCommand, nodeFenceCommand, nodeTokenCommand, nodeClearstateCommand, nodeDeleteCommand,
	withFlags(valuesCommand("node attribute", "NODE", argNode, "node attributes", runNodeValues("", false), "node2 set rack 7"),
		boolFlag("until-reboot", "keep the attribute only until the node leaves the cluster or reboots")),
	valuesCommand("node status-attr", "NODE", argNode, "transient node attributes, which last until the node leaves or reboots", runNodeValues("", true), "node2 show"),
	valuesCommand("node utilization", "NODE", argNode, "the capacity of a node", runNodeValues("utilization", false), "node2 set memory 16384"),
	nodeServerCommand,
}

// programCommands are about the program itself.
var programCommands = []command{versionCommand, completionCommand}

// raCommands look at resource agents.
var raCommands = []command{raClassesCommand, raListCommand, raProvidersCommand, raInfoCommand, raValidateCommand, raTestCommand, raNewCommand}

// resourceCommands start, stop and move resources, and show what is known of them.
var resourceCommands = []command{
	resourceListCommand,
	resourceCommand("start", "start a stopped resource", "Reverts 'resource stop', including for all resources in a group."),
	resourceCommand("stop", "stop a resource and keep it stopped",
		"The resource stays stopped, even across reboots, until 'resource start'. Resources that depend on it also stop, which\n"+
			"requires confirmation (--yes)."),
	resourceRestartCommand,
	resourceCommand("promote", "allow a promotable clone to be promoted", "The cluster promotes up to promoted-max instances, on the nodes with the highest promotion scores."),
	resourceCommand("demote", "demote all instances of a promotable clone and keep them unpromoted", "The instances keep running. Revert with 'resource promote'."),
	resourceMoveCommand, resourceBanCommand, resourceClearCommand,
	resourceCommand("manage", "return a resource to cluster management", "Reverts 'resource unmanage', including for all resources inside it."),
	resourceCommand("unmanage", "stop managing a resource: it is monitored, but never started or stopped",
		"The resource stays unmanaged until 'resource manage'. It keeps running even if the daemon on its node is stopped."),
	resourceMaintenanceCommand, resourceCleanupCommand, resourceRefreshCommand, resourceFailcountCommand,
	valuesCommand("resource param", "RESOURCE", argResource, "parameters", runResourceValues("param"), "web set port 8080"),
	valuesCommand("resource meta", "RESOURCE", argResource, "meta attributes", runResourceValues("meta"), "web set priority 10"),
	valuesCommand("resource utilization",
		"RESOURCE", argResource, "utilization (the node capacity that a resource needs)", runResourceValues("utilization"), "web set memory 2048"),
	resourceRestoreCommand,
	resourceLocateCommand, resourceConstraintsCommand, resourceOperationsCommand, resourceScoresCommand,
	resourceLogsCommand, resourceTraceCommand, resourceTracesCommand, resourceUntraceCommand,
}

// statusCommands show what is, and what is wrong.
var statusCommands = []command{statusCommand, dashboardCommand, doctorCommand, auditCommand, reportCommand, verifyCommand, healthCommand}

// corosyncCommands are what is asked of corosync elsewhere and has an answer here.
var corosyncCommands = []command{corosyncStatusCommand}

// ticketCommands grant and revoke tickets.
var ticketCommands = []command{
	ticketShowCommand,
	withFlags(ticketCommand("grant", "grant a ticket to this site",
		"By default the grant is manual and no other site is consulted: make sure that no other site holds the ticket. With\n"+
			"--auto, the sites listed by `site status` manage the ticket from then on. One site holds it at a time, and it fails over\n"+
			"to another site if that one is lost."), flagAuto, flagConfirmedOff),
	withFlags(ticketCommand("revoke", "revoke a ticket from this site",
		"Resources that depend on the ticket are stopped, demoted or fenced, according to their loss-policy. With --auto, no site\n"+
			"gets the ticket until it is granted again."), flagAuto),
	ticketMoveCommand,
	ticketCommand("standby", "put a ticket in standby: keep it, but stop its dependent resources",
		"Resources that depend on the ticket stop gracefully, regardless of their loss-policy."),
	ticketCommand("activate", "take a ticket out of standby", ""),
	ticketCommand("delete", "delete the state of a ticket that is not granted", ""),
}

// siteCommands join clusters in several places, and are about what those share; the tickets are there by their name in older shells.
var siteCommands = []command{
	siteStatusCommand, siteInitCommand, siteTokenCommand, siteJoinCommand, siteLeaveCommand, siteRemoveCommand, siteFromBoothCommand, siteTicketCommand,
}

// whatifCommands say why, and what would be.
var whatifCommands = []command{explainCommand, historyCommand, simulateCommand}
