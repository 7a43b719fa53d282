package settings

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

const (
	// WatchdogDevice is the ID and agent of the pseudo device for the target's own watchdog. Topologies may name it.
	WatchdogDevice = "watchdog"
	// PillAgent is the agent of the devices that send poison pills over shared disks.
	PillAgent = "sbd"
)

// isWatchdogAgent accepts both our name and Pacemaker's.
func isWatchdogAgent(agent string) bool { return agent == WatchdogDevice || agent == "fence_watchdog" }

// DeviceIDs returns the IDs of all configured fence devices in document order, including stopped ones but not the watchdog.
func DeviceIDs(c *cib.Configuration) []string {
	s, out := Of(c), []string{}
	for _, r := range c.Primitives() {
		if a := s.Agent(r); a.Class == "stonith" && !isWatchdogAgent(a.Type) {
			out = append(out, r.ID)
		}
	}
	return out
}

// Devices returns the fence devices that are not disabled, in document order, with their parameters and active nodes. Rules in parameter
// sets are ignored: which device reaches a node must not depend on the time of day.
func Devices(c *cib.CIB) []fencing.Device {
	out := configuredDevices(c, c.FenceAgentScopes())
	WrongDevices(c, out, markUnsafe)
	for _, m := range conflicts(c, out) {
		for _, use := range m.uses {
			markUnsafe(&out[use.device], use.node, m.Text)
		}
	}
	markWithoutWatcher(c, out)
	markWithoutLevel(c, out)
	return out
}

// configuredDevices is Devices without marking unsafe devices. scopes is keyed by agent.
func configuredDevices(c *cib.CIB, scopes map[string]string) []fencing.Device {
	s := Of(&c.Configuration)
	how, switching := c.FenceAgents(), c.FenceAgentSwitching()
	switching[PillAgent] = string(fencing.NoOn)
	var out []fencing.Device
	s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		a := s.Agent(r)
		if a.Class != "stonith" || isWatchdogAgent(a.Type) || s.Stopped(r, ancestors) {
			return
		}
		provides, _ := s.Meta(r, nil, "provides")
		out = append(out, fencing.Device{
			ID: r.ID, Agent: a.Type, Params: s.Params(r), ActiveOn: ActiveOn(c, r.ID), Banned: banned(c, r.ID),
			Unfencing: unfencing(how[a.Type], provides), Scope: fencing.Scope(scopes[a.Type]), FailsOn: failsOn(c, r.ID),
			Switching: fencing.Switching(switching[a.Type]),
		})
	})
	return out
}

// unfencing returns whether a device needs unfencing, and by which node. The agent's metadata decides; if it is unknown, or the agent
// cannot reboot, provides=unfencing does.
func unfencing(how, provides string) fencing.Unfencing {
	switch {
	case how == cib.UnfencedByTarget:
		return fencing.UnfencedByTarget
	case how == cib.UnfencedByAny, how != cib.FencesPower && provides == "unfencing":
		return fencing.UnfencedByAny
	}
	return ""
}

// Online reports whether a node is online in the committed state. st may be nil.
func Online(st *cib.NodeState) bool {
	return InMembership(st) && st.CRMD == "online" && st.Join == "member"
}

// ActiveOn returns the nodes on which the history has a primitive active in any role, sorted.
func ActiveOn(c *cib.CIB, id string) []string {
	var out []string
	for st, h := range c.Status.Histories() {
		if !instanceOf(h.ID, id) {
			continue
		}
		for _, op := range h.Ops {
			if showsActive(op) && Online(st) {
				out = append(out, st.Uname)
			}
		}
	}
	return lists.SortUnique(out)
}

// showsActive reports whether a record is of a successful start, or of a latest operation that left the resource active or found it so.
func showsActive(op *cib.OpRecord) bool {
	if op.OpStatus != "0" || !strings.HasSuffix(op.ID, "_last_0") {
		return goodStart(op)
	}
	switch op.Operation {
	case "start", "promote", "demote", "migrate_from":
		return op.RC == "0"
	case "monitor": // a probe: running or promoted, possibly degraded
		return slices.Contains([]string{"0", "8", "190", "191"}, op.RC)
	}
	return false
}

// failsOn returns the nodes on which the device's start has failed and it is not active now.
func failsOn(c *cib.CIB, device string) []string {
	var out []string
	for st, h := range c.Status.Histories() {
		if instanceOf(h.ID, device) && slices.ContainsFunc(h.Ops, failedStart) && !slices.ContainsFunc(h.Ops, goodStart) {
			out = append(out, st.Uname)
		}
	}
	return out
}

func goodStart(op *cib.OpRecord) bool {
	return op.Operation == "start" && op.RC == "0" && op.OpStatus == "0"
}

func failedStart(op *cib.OpRecord) bool {
	return op.Operation == "start" && strings.HasSuffix(op.ID, "_last_failure_0")
}

// instanceOf reports whether a history belongs to the resource or to one of its clone instances.
func instanceOf(history, resource string) bool {
	rest, ok := strings.CutPrefix(history, resource)
	return ok && (rest == "" || rest[0] == ':')
}

// banned returns the nodes on which a location constraint gives the device a score of -INFINITY.
func banned(c *cib.CIB, device string) []string {
	var out []string
	for _, k := range c.Configuration.Constraints {
		l := k.Location
		if l != nil && l.Resource == device && l.Node != "" && scoreOf(l.Score) <= -cib.Infinity {
			out = append(out, l.Node)
		}
	}
	return out
}

// MayReach reports whether a device may be able to fence a node: it lists the node or discovers its targets, and is safe for it.
func MayReach(d fencing.Device, node string) bool { return d.Unsafe[node] == "" && Lists(d, node) }

// Lists is MayReach by the configured lists alone.
func Lists(d fencing.Device, node string) bool {
	return fencing.HostCheck(d) != fencing.StaticList || containsNode(listedNodes(d), node)
}

// listedNodes returns the nodes in a device's host list and host map.
func listedNodes(d fencing.Device) []string {
	return slices.AppendSeq(fencing.HostList(d), maps.Keys(fencing.HostMap(d)))
}

// containsNode compares node names without case.
func containsNode(names []string, node string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, node) })
}

// Levels returns the fencing topology of a target: the devices of each level, first level first. It is empty where no
// level names the target.
func Levels(c *cib.CIB, target string) [][]string {
	s := Of(&c.Configuration)
	levels := map[int][]string{}
	for _, l := range c.Configuration.Topology {
		if !s.levelMatches(l, target) {
			continue
		}
		if index, err := strconv.Atoi(l.Index); err == nil && index >= 1 && index <= 9 {
			levels[index] = union(levels[index], s.withWatchdog(l.Devices))
		}
	}
	var out [][]string
	for _, index := range lists.SortedKeys(levels) {
		out = append(out, levels[index])
	}
	return out
}

// union returns a, followed by the devices of b that it lacks.
func union(a, b []string) []string {
	return slices.Concat(a, lists.Without(b, a...))
}

// withWatchdog returns the devices of a level with WatchdogDevice in the place of any primitive that stands for the watchdog.
func (s *Settings) withWatchdog(ids []string) []string {
	out := slices.Clone(ids)
	for i, id := range out {
		if r := s.c.Resource(id); r != nil && isWatchdogAgent(s.Agent(r).Type) {
			out[i] = WatchdogDevice
		}
	}
	return out
}

func (s *Settings) levelMatches(l cib.FencingLevel, target string) bool {
	switch {
	case l.Target != "":
		return strings.EqualFold(l.Target, target)
	case l.TargetPattern != "":
		re, err := regexp.CompilePOSIX(l.TargetPattern) // the CIB's patterns are POSIX extended regular expressions
		return err == nil && re.MatchString(target)
	case l.TargetAttribute != "":
		v, ok := s.NodeAttribute(s.c.NodeByName(target), nil, l.TargetAttribute)
		return ok && v == l.TargetValue
	}
	return false
}
