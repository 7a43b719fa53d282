package cib

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/sys/lists"
)

// ValueType says what a value must be.
type ValueType string

// The types of values.
const (
	TypeBool    ValueType = "boolean"
	TypeInteger ValueType = "integer"
	TypeScore   ValueType = "score"
	TypeTime    ValueType = "time"
	TypePercent ValueType = "percentage"
	TypeEnum    ValueType = "one of"
	TypeText    ValueType = "text"
)

// Known describes an option or attribute that the cluster understands.
type Known struct {
	Name    string    `json:"name"`
	Old     []string  `json:"old,omitempty"` // earlier names, still accepted
	Type    ValueType `json:"type"`
	Default string    `json:"default,omitempty"`
	Allowed []string  `json:"allowed,omitempty"` // of TypeEnum
	Min     string    `json:"min,omitempty"`     // least integer or time; empty is no bound
	Max     string    `json:"max,omitempty"`     // greatest integer or time; empty is no bound
	Text    string    `json:"text"`              // one line for people
	Written bool      `json:"-"`                 // by cluster managers, not by people
}

var roles = []string{"Started", "Stopped", "Promoted", "Unpromoted"}

var oldRoles = map[string]string{"master": "Promoted", "slave": "Unpromoted"}

// ClusterOptions returns what is known of cluster options, by name.
func ClusterOptions() []Known { return slices.Clone(clusterOptions) }

// MetaAttributes returns what is known of the meta attributes of resources, by name.
func MetaAttributes() []Known { return slices.Clone(metaAttributes) }

// OperationAttributes returns what is known of the attributes of operations, by name.
func OperationAttributes() []Known { return slices.Clone(operationAttributes) }

// DeviceParameters returns the parameters that the cluster itself reads of every fencing device, by name.
func DeviceParameters() []Known { return slices.Clone(deviceParameters) }

var clusterOptions = []Known{
	{Name: "batch-limit", Type: TypeInteger, Default: "0", Text: "maximum number of concurrent actions in the cluster; 0 means 128"},
	{Name: "cancel-removed-actions", Type: TypeBool, Default: "true", Text: "whether to cancel recurring operations that were removed from the configuration"},
	{Name: "cluster-delay", Type: TypeTime, Default: "10s", Text: "how long after its timeout an action without a result counts as failed; at least 10s and node-timeout"},
	{Name: "cluster-infrastructure", Written: true, Type: TypeText, Text: "no effect: informational value written by another cluster manager"},
	{Name: "cluster-ipc-limit", Type: TypeInteger, Default: "500", Min: "0", Text: "no effect: local clients are never disconnected because of their message backlog"},
	{Name: "cluster-name", Type: TypeText, Text: "name of the cluster, for display and for use in rules"},
	{Name: "cluster-recheck-interval", Type: TypeTime, Default: "15min", Text: "how often the scheduler runs when there are no events, to evaluate time-based rules"},
	{Name: "concurrent-fencing", Type: TypeBool, Default: "true", Text: "whether several nodes may be fenced at the same time"},
	{Name: "dc-deadtime", Type: TypeTime, Default: "20s", Text: "no effect: node-timeout sets how long to wait for a node"},
	{Name: "dc-version", Written: true, Type: TypeText, Text: "no effect: informational value written by another cluster manager"},
	{Name: "election-timeout", Type: TypeTime, Default: "2min", Text: "no effect: the timing profile of the nodes determines the election timeout"},
	{Name: "enable-acl", Type: TypeBool, Default: "false", Text: "whether access control lists (ACLs) apply to users other than root and the cluster user"},
	{Name: "enable-startup-probes", Type: TypeBool, Default: "true", Text: "whether to probe the state of every resource on a node when it joins"},
	{Name: "fencing-action", Type: TypeEnum, Default: "reboot", Allowed: []string{"reboot", "off", "poweroff"}, Text: "action used to fence a node"},
	{Name: "fencing-enabled", Type: TypeBool, Default: "true", Text: "whether failed nodes are fenced before their resources are recovered"},
	{Name: "fencing-max-attempts", Type: TypeInteger, Default: "10", Min: "1", Text: "no effect: failed fencing is retried, with a backoff of up to one minute"},
	{Name: "fencing-reaction", Type: TypeEnum, Default: "stop", Allowed: []string{"stop", "panic"}, Text: "no effect: a node that is notified of its own fencing is excluded until it is actually fenced"},
	{Name: "fencing-timeout", Type: TypeTime, Default: "60s", Text: "timeout for an action of a fence device"},
	{Name: "fencing-watchdog-timeout", Type: TypeTime, Default: "0", Text: "time after which an unreachable node counts as self-fenced by its watchdog; 0 disables, negative derives it"},
	{Name: "have-watchdog", Written: true, Type: TypeBool, Default: "false", Text: "no effect: each node reports whether its watchdog is armed"},
	{Name: "join-finalization-timeout", Type: TypeTime, Default: "30min", Text: "no effect: a node joins in a single commit"},
	{Name: "join-integration-timeout", Type: TypeTime, Default: "3min", Text: "no effect: a node joins in a single commit"},
	{Name: "last-lrm-refresh", Written: true, Type: TypeText, Text: "no effect: informational value written by another cluster manager"},
	{Name: "load-threshold", Type: TypePercent, Default: "80%", Text: "no effect: batch-limit and node-action-limit limit concurrent actions"},
	{Name: "maintenance-mode", Type: TypeBool, Default: "false", Text: "whether the cluster stops managing and monitoring all resources"},
	{Name: "migration-limit", Type: TypeInteger, Default: "-1", Min: "-1", Text: "maximum number of concurrent live migrations per node, as source or target; -1 or 0 means no limit"},
	{Name: "network-maintenance", Type: TypeBool, Default: "false", Text: "whether maintenance-mode also suspends self-fencing after a loss of quorum; set by `maintenance on --network`"},
	{Name: "no-quorum-policy", Type: TypeEnum, Default: "stop", Allowed: []string{"stop", "freeze", "ignore", "demote", "fence", "suicide"}, Text: "what a partition without quorum does with its resources"},
	{Name: "node-action-limit", Type: TypeInteger, Default: "0", Text: "maximum number of concurrent actions per node; 0 means 32"},
	{Name: "node-health-base", Type: TypeScore, Default: "0", Text: "base score added to every node when node-health-strategy is progressive"},
	{Name: "node-health-green", Type: TypeScore, Default: "0", Text: "score of the health value green"},
	{Name: "node-health-red", Type: TypeScore, Default: "-INFINITY", Text: "score of the health value red"},
	{Name: "node-health-strategy", Type: TypeEnum, Default: "none", Allowed: []string{"none", "migrate-on-red", "only-green", "progressive", "custom"}, Text: "how the health attributes of a node affect its scores"},
	{Name: "node-health-yellow", Type: TypeScore, Default: "0", Text: "score of the health value yellow"},
	{Name: "node-pending-timeout", Type: TypeTime, Default: "0", Text: "how long a node may be in the membership without joining before it is fenced; 0 means no limit"},
	{Name: NodeTimeoutOption, Type: TypeTime, Min: NodeTimeoutMin.String(), Max: "2min", Text: "how long to wait for an unreachable node before fencing it, unless it is powered off; 300ms to 2min"},
	{Name: "pe-error-series-max", Type: TypeInteger, Default: "-1", Text: "no effect: the transition history has its own limits"},
	{Name: "pe-input-series-max", Type: TypeInteger, Default: "4000", Text: "no effect: the transition history has its own limits"},
	{Name: "pe-warn-series-max", Type: TypeInteger, Default: "5000", Text: "no effect: the transition history has its own limits"},
	{Name: "placement-strategy", Type: TypeEnum, Default: "default", Allowed: []string{"default", "utilization", "minimal", "balanced"}, Text: "how node capacity (utilization) affects resource placement"},
	{Name: "priority-fencing-delay", Type: TypeTime, Default: "0", Text: "delay before fencing the node with the higher total resource priority, so that it wins a fence race"},
	{Name: "remove-after-stop", Type: TypeBool, Default: "false", Text: "no effect: stopped resources stay in the status as stopped"},
	{Name: "shutdown-escalation", Type: TypeTime, Default: "20min", Text: "no effect: the service manager limits how long a graceful node shutdown may take"},
	{Name: "shutdown-lock", Type: TypeBool, Default: "false", Text: "whether the resources of a cleanly stopped member (not a remote node) wait for it instead of failing over"},
	{Name: "shutdown-lock-limit", Type: TypeTime, Default: "0", Text: "how long resources wait under shutdown-lock; 0 means no limit"},
	{Name: "start-failure-is-fatal", Type: TypeBool, Default: "true", Text: "whether one failed start bans the resource from the node; if unset, only when there is no failure-backoff"},
	{Name: "startup-fencing", Type: TypeBool, Default: "true", Text: "whether to fence nodes that have not been seen since startup; disabling this is unsafe"},
	{Name: "stop-all-resources", Type: TypeBool, Default: "false", Text: "whether to stop all resources"},
	{Name: "stop-removed-resources", Type: TypeBool, Default: "true", Text: "whether to stop resources that were removed from the configuration"},
	{Name: "symmetric-cluster", Type: TypeBool, Default: "true", Text: "whether resources can run on any node by default"},
	{Name: "transition-delay", Type: TypeTime, Default: "0s", Text: "how long the coordinator waits for more events before it schedules; this delays every recovery"},
	{Name: "wait-for-all", Type: TypeBool, Default: "false", Text: "whether a starting cluster waits for all nodes that were members; always true with two nodes"},
	{Name: "web-listen", Type: TypeText, Text: "listen address of the web UI; set it with `paceline cluster web`"},
}

// MetaDisableAtBoot is the meta attribute with which the nodes disable a systemd unit themselves.
const MetaDisableAtBoot = "disable-at-boot"

// MetaClusterStartOnly is the meta attribute with which systemd refuses to start a unit where the cluster has it stopped.
const MetaClusterStartOnly = "cluster-start-only"

var metaAttributes = []Known{
	{Name: "allow-migrate", Type: TypeBool, Default: "false", Text: "whether to move the resource by live migration when possible"},
	{Name: "allow-unhealthy-nodes", Type: TypeBool, Default: "false", Text: "whether the resource can run on unhealthy nodes"},
	{Name: "clone-max", Type: TypeInteger, Min: "0", Max: strconv.Itoa(InstancesMax), Text: "number of clone instances; by default one per node"},
	{Name: "clone-min", Type: TypeInteger, Default: "0", Min: "0", Text: "number of instances that must be running before resources ordered after the clone can start"},
	{Name: "clone-node-max", Type: TypeInteger, Default: "1", Min: "0", Text: "maximum number of clone instances per node"},
	{Name: MetaClusterStartOnly, Type: TypeBool, Default: "false", Text: "whether systemd skips every start of the resource's unit on nodes where the cluster has it stopped"},
	{Name: "container", Type: TypeText, Text: "resource that this resource runs inside"},
	{Name: "container-attribute-target", Type: TypeEnum, Allowed: []string{"host"}, Text: "where the node attributes of a container are stored"},
	{Name: "critical", Type: TypeBool, Default: "true", Text: "whether the resources it depends on move with it when it has to move"},
	{Name: MetaDisableAtBoot, Type: TypeBool, Default: "false", Text: "whether every node keeps the resource's systemd unit disabled, as by `systemctl disable`"},
	{Name: "failure-backoff", Type: TypeTime, Default: "0", Text: "delay before retrying after a failure on a node, doubled after each further failure; 0 means no delay"},
	{Name: "failure-backoff-max", Type: TypeTime, Default: "1min", Text: "maximum delay of failure-backoff"},
	{Name: "failure-move-after", Type: TypeScore, Default: "0", Text: "failures on a node after which the resource moves, without a ban; requires failure-backoff; 0 means never"},
	{Name: "failure-timeout", Type: TypeTime, Default: "0", Text: "time without a new failure after which earlier failures expire; 0 means never"},
	{Name: "globally-unique", Type: TypeBool, Default: "false", Text: "whether the clone instances are distinct from each other"},
	{Name: "interleave", Type: TypeBool, Default: "false", Text: "whether an instance waits only for the instance of the other clone on its own node"},
	{Name: "is-managed", Type: TypeBool, Default: "true", Text: "whether the cluster starts and stops the resource"},
	{Name: "maintenance", Type: TypeBool, Default: "false", Text: "whether the cluster stops managing and monitoring the resource"},
	{Name: "migration-threshold", Type: TypeScore, Default: "INFINITY", Text: "number of failures on a node after which the resource is banned from it; 0 means never"},
	{Name: "move-delay", Type: TypeTime, Default: "0", Text: "how long another node must have a higher finite score before a healthy primitive or group moves there"},
	{Name: "multiple-active", Type: TypeEnum, Default: "stop_start", Allowed: []string{"block", "stop_only", "stop_start", "stop_unexpected"}, Text: "what to do when the resource is found active on multiple nodes"},
	{Name: "notify", Type: TypeBool, Default: "false", Text: "whether instances are notified before and after others start, stop or change roles"},
	{Name: "ordered", Type: TypeBool, Default: "false", Text: "whether instances start one at a time"},
	{Name: "priority", Type: TypeScore, Default: "0", Text: "which resources stay active when not all can; higher values win"},
	{Name: "promotable", Type: TypeBool, Default: "false", Text: "whether clone instances can be promoted"},
	{Name: "promoted-max", Old: []string{"master-max"}, Type: TypeInteger, Default: "1", Min: "0", Text: "maximum number of promoted instances"},
	{Name: "promoted-node-max", Old: []string{"master-node-max"}, Type: TypeInteger, Default: "1", Min: "0", Text: "maximum number of promoted instances per node"},
	{Name: "provides", Type: TypeText, Text: "additional capability of a fence device: unfencing"},
	{Name: "remote-addr", Type: TypeText, Text: "address of the guest node; by default its name"},
	{Name: "remote-allow-migrate", Type: TypeBool, Default: "true", Text: "whether the guest node's connection can migrate"},
	{Name: "remote-connect-timeout", Type: TypeTime, Default: "60s", Text: "timeout for connecting to the guest node"},
	{Name: "remote-node", Type: TypeText, Text: "name of the guest node that this resource provides"},
	{Name: "remote-port", Type: TypeInteger, Default: "3121", Min: "1", Text: "port of the guest node"},
	{Name: "requires", Type: TypeEnum, Default: "fencing", Allowed: []string{"nothing", "quorum", "fencing", "unfencing"}, Text: "condition that must hold before the resource can start"},
	{Name: "resource-stickiness", Type: TypeScore, Default: "0", Text: "score added for the node where the resource is already running"},
	{Name: "safe-to-duplicate", Type: TypeBool, Default: "false", Text: "whether an unfenced node runs it without quorum; implies multiple-active=stop_unexpected"},
	{Name: "target-role", Type: TypeEnum, Default: "Started", Allowed: roles, Text: "state in which the cluster keeps the resource"},
}

var onFail = []string{"ignore", "block", "demote", "stop", "restart", "fence", "standby", "restart-container", OnFailStay}

// OnFailStay is the on-fail of a migrate_to that leaves the resource where it runs, if a monitor finds it there.
const OnFailStay = "stay"

var operationAttributes = []Known{
	{Name: "enabled", Type: TypeBool, Default: "true", Text: "whether the recurring operation is enabled"},
	{Name: "interval", Type: TypeTime, Default: "0", Text: "how often the operation runs; 0 means once, when needed"},
	{Name: "interval-origin", Type: TypeText, Text: "time from which the intervals are counted"},
	{Name: "on-fail", Type: TypeEnum, Allowed: onFail, Text: "what to do when the operation fails; by default restart, or fence for stop; stay is only for migrate_to"},
	{Name: "record-pending", Type: TypeBool, Default: "true", Text: "whether the operation is shown while it is in progress"},
	{Name: "requires", Type: TypeEnum, Allowed: []string{"nothing", "quorum", "fencing", "unfencing"}, Text: "condition that must hold before the operation can run"},
	{Name: "role", Type: TypeEnum, Default: "Started", Allowed: roles, Text: "role in which the recurring operation runs"},
	{Name: "start-delay", Type: TypeTime, Default: "0", Text: "delay between the start and the first run"},
	{Name: "timeout", Type: TypeTime, Default: "20s", Text: "operation timeout; for ocf:paceline agents the default is what `ra info` recommends, if that is longer"},
}

var deviceParameters = byName(append([]Known{
	{Name: "pcmk_identify", Type: TypeBool, Default: "true", Text: "whether stonith:ipmi and stonith:redfish compare the BMC's system UUID and serial number with the target's"},
	{Name: "pcmk_action_limit", Type: TypeInteger, Default: "1", Min: "-1", Text: "maximum number of concurrent actions on the device; -1 means no limit"},
	{Name: "pcmk_delay_base", Type: TypeText, Default: "0s", Text: "fixed delay before fencing, for all nodes or as a map NODE:TIME;..."},
	{Name: "pcmk_delay_max", Type: TypeTime, Default: "0s", Text: "maximum random delay before fencing"},
	{Name: "pcmk_host_argument", Type: TypeText, Default: "port", Text: "agent parameter that receives the target node; none for a single-node device"},
	{Name: "pcmk_host_check", Type: TypeEnum, Default: "dynamic-list", Allowed: []string{"dynamic-list", "static-list", "status", "none"}, Text: "how to determine which nodes the device can fence"},
	{Name: "pcmk_host_list", Type: TypeText, Text: "names of the nodes that the device can fence"},
	{Name: "pcmk_host_map", Type: TypeText, Text: "map from node names to the device's names or plugs: NODE:NAME;..."},
}, deviceActionParameters()...))

// deviceActionParameters are those that every device has for each of its actions.
func deviceActionParameters() []Known {
	var out []Known
	for _, action := range []string{"list", "monitor", "off", "on", "reboot", "status"} {
		out = append(out,
			Known{Name: "pcmk_" + action + "_action", Type: TypeText, Default: action, Text: "action sent to the agent instead of " + action},
			Known{Name: "pcmk_" + action + "_retries", Type: TypeInteger, Default: "2", Min: "0", Text: "number of times to retry " + action + " within its timeout"},
			Known{Name: "pcmk_" + action + "_timeout", Type: TypeTime, Text: "timeout for " + action + ", instead of fencing-timeout or the operation's timeout"},
		)
	}
	return out
}

func byName(table []Known) []Known {
	slices.SortFunc(table, func(a, b Known) int { return strings.Compare(a.Name, b.Name) })
	return table
}

// Find returns the entry of that name, also under an old one.
func Find(table []Known, name string) (Known, bool) {
	canonical := CanonicalOption(name)
	for _, k := range table {
		if k.Name == name || k.Name == canonical || slices.Contains(k.Old, name) {
			return k, true
		}
	}
	return Known{}, false
}

// withoutEffect begins the text of what is taken, kept and read by nobody.
const withoutEffect = "no effect: "

// Idle says that setting it changes nothing, and what holds instead.
func (k Known) Idle() (why string, idle bool) { return strings.CutPrefix(k.Text, withoutEffect) }

// Names returns the names of a table, without the old ones.
func Names(table []Known) []string {
	names := make([]string, 0, len(table))
	for _, k := range table {
		names = append(names, k.Name)
	}
	return names
}

// Check tells what is wrong with a value, or returns nil. The error says what is allowed.
func (k Known) Check(value string) error {
	if value == "#default" && k.Default != "" {
		return nil // a way to write the default
	}
	switch k.Type {
	case TypeBool:
		_, err := ParseBool(value)
		return err
	case TypeScore:
		_, err := ParseScore(value)
		if err == nil && !wholeNumber(value) {
			err = fmt.Errorf("invalid integer %q", value)
		}
		return err
	case TypeTime:
		return k.checkTime(value)
	case TypeInteger:
		return k.checkInteger(value)
	case TypePercent:
		if n, err := strconv.Atoi(strings.TrimSuffix(value, "%")); err != nil || n < 0 {
			return fmt.Errorf("invalid percentage %q: expected a form like 80%%", value)
		}
	case TypeEnum:
		return checkEnum(value, k.Allowed)
	}
	return nil
}

func (k Known) checkTime(value string) error {
	ms, err := ParseMilliseconds(value)
	if err != nil || k.Max == "" {
		return err
	}
	least, _ := ParseMilliseconds(k.Min)
	if most, _ := ParseMilliseconds(k.Max); ms < least || ms > most {
		return fmt.Errorf("%s is out of range: use %s to %s (a number without a unit means seconds)", value, k.Min, k.Max)
	}
	return nil
}

func (k Known) checkInteger(value string) error {
	n, err := ParseScore(value) // INFINITY is a number wherever scores are
	if err != nil || !wholeNumber(value) {
		return fmt.Errorf("invalid integer %q", value)
	}
	if least, err := strconv.Atoi(k.Min); err == nil && n < least {
		return fmt.Errorf("%s is too small: the minimum is %d", value, least)
	}
	if most, err := strconv.Atoi(k.Max); err == nil && n > most {
		return fmt.Errorf("%s is too large: the maximum is %d", value, most)
	}
	return nil
}

// wholeNumber tells whether nothing follows the integer of a score.
func wholeNumber(score string) bool {
	t := strings.TrimSpace(score)
	return leadingInteger(t) == t || strings.HasSuffix(strings.ToLower(t), "infinity")
}

// checkEnum compares without case; names of roles may be the old ones.
func checkEnum(value string, allowed []string) error {
	name := value
	if modern, old := oldRoles[strings.ToLower(value)]; old {
		name = modern
	}
	if slices.ContainsFunc(allowed, func(a string) bool { return strings.EqualFold(a, name) }) {
		return nil
	}
	return fmt.Errorf("invalid value %q: %s%s", value, oneOf(allowed), didYouMean(value, allowed))
}

// oneOf lists alternatives: "expected a, b or c".
func oneOf(list []string) string {
	if len(list) == 0 {
		return "no value is allowed"
	}
	return "expected " + Enumerate(list, "or")
}

// Enumerate joins words for a sentence: "a, b or c".
func Enumerate(words []string, conjunction string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " " + conjunction + " " + words[last]
}

// UnstartedAttribute is an attribute of the record of a stop that failed: the node never began to start what it was to stop.
const UnstartedAttribute = "paceline-unstarted"

// MaskedAttribute is an attribute of the record of a failed operation: its agent was given masks, or unresolved references, instead of credentials.
const MaskedAttribute = "paceline-masked"

// KnownCallAttribute begins the name of a transient attribute of a node: which call of a resource was the newest recorded when
// its history was forgotten. A node repeats results until they are acknowledged; up to that one they are known.
const KnownCallAttribute = "#known-call-"

// UnprobedAttribute begins the name of a transient attribute that releases up to 852a561 store: the JSON of a RecordOp for a resource that may
// have been active when its history was erased. A new coordinator converts it.
const UnprobedAttribute = "#unprobed-"

// PillAttribute is the transient attribute of a node to which poison pills reach over shared disks: its boot, a space, and the
// message wait in milliseconds. The node announces it; without it no pill counts.
const PillAttribute = "#sbd"

// PresumedDeadAttribute is the transient attribute of a node that says how many milliseconds after its last session it is
// dead in truth, by its own watchdog. The node announces it; without it nobody may presume so.
const PresumedDeadAttribute = "#presumed-dead-ms"

// RestartAttribute is the transient attribute of a node whose daemon announced that it ends and starts anew: its boot, a space, and
// its incarnation. Of any other boot or incarnation it says nothing. A version that does not know it leaves it alone.
const RestartAttribute = "#restart"

// LeftAloneAttribute is the transient attribute of a node that names the primitives which it may have been told to leave running when
// it is cut off, with spaces between; * is all. What is recorded as active there and named counts as active until the node is heard
// again, fenced, or said to be off.
const LeftAloneAttribute = "#left-alone"

// JobTicket begins the IDs of the tickets in which is kept what the cluster knows of a scheduled job, or of a cache; the resource's ID follows. Of all
// that the status has, tickets alone are the cluster's and no node's: they outlive fencings, and a cluster that was off. No constraint names
// one, so a version that does not know them leaves them alone.
const JobTicket = "paceline-job."

// SitesTicket begins the IDs of the tickets in which a cluster keeps what it is among sites, and what it promised them. They are kept as those of
// jobs are, and for the same reasons.
const SitesTicket = "paceline-sites"

// SitesAttribute marks a ticket that sites give each other: in how many milliseconds what hangs on it is quiet once it is lost.
const SitesAttribute = "paceline-sites"

// EnforcedAttribute marks a ticket of the sites that another site may take over automatically. Nodes enforce its loss in every case, in
// maintenance too. The value is how many milliseconds they have to stop its resources before a watchdog resets them.
const EnforcedAttribute = "paceline-enforced"

// OwnTickets are those that people grant and revoke.
func (s *Status) OwnTickets() []*TicketState {
	return lists.WithoutFunc(s.Tickets, func(t *TicketState) bool {
		return strings.HasPrefix(t.ID, JobTicket) || strings.HasPrefix(t.ID, SitesTicket)
	})
}
