package status

import (
	"cmp"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/fencing"
	"paceline/resources/extension"
)

// unfenceable is a node that could not be fenced if it failed now. The message is split around the node's name, so that several nodes can
// share one sentence.
type unfenceable struct {
	node          string
	name          string // of the problem
	before, after string
	hint          string
}

func (u unfenceable) text(nodes ...string) string { return u.before + List(nodes) + u.after }

// unfenceables lists the nodes that no working device covers: none lists them, those that do are unsafe or work on no other node, or the
// last fence test failed. Nodes that self-fence by watchdog are skipped, and so are witnesses and guests, which no device fences.
// A remote node that no device lists is reported separately.
func unfenceables(c *cib.CIB, live Live, st *api.Status) []unfenceable {
	var out []unfenceable
	e := deviceState{devices: settings.Devices(c), checks: settings.Checks(c), unchecked: live.Unchecked, software: ReportedSoftware(c)}
	listed := map[string]bool{}
	for _, r := range settings.RemoteNodes(c) {
		listed[r.Name] = r.Guest == nil && slices.ContainsFunc(e.devices, func(d fencing.Device) bool { return settings.Lists(d, r.Name) })
	}
	for _, n := range st.Nodes {
		if !n.IsFullMember() && !listed[n.Name] || endsByWatchdog(st.Fencing.Watchdog, n.Name) {
			continue
		}
		u := fencingGap(c, st, e, n.Name)
		if last := testedOn(c, n.Name); u == nil && last != nil && !last.OK {
			u = &unfenceable{name: "fencing-test-failed", before: "the last fence test of ", after: " failed: " + last.Detail, hint: fenceTestHint(n.Name)}
		}
		if u != nil {
			u.node = n.Name
			out = append(out, *u)
		}
	}
	return out
}

type deviceState struct {
	devices   []fencing.Device
	checks    []settings.Check
	unchecked map[string][]string // Live.Unchecked
	software  map[string]cib.Software
}

func fenceTestHint(node string) string {
	return "`paceline fence test " + node + "` queries the devices; with --for-real it cuts the node's power, and its services fail over"
}

// fencingGap says why no fencing level (without a topology, no single device) can fence a node; nil if one can.
func fencingGap(c *cib.CIB, st *api.Status, e deviceState, node string) *unfenceable {
	devices, levels := e.devices, settings.Levels(c, node)
	if len(levels) == 0 {
		for _, d := range devices {
			if settings.Lists(d, node) {
				levels = append(levels, []string{d.ID})
			}
		}
	}
	if len(levels) == 0 {
		if len(devices) == 0 {
			return &unfenceable{name: "node-not-fenceable", before: "all fence devices are disabled, so nothing can fence ",
				hint: "paceline resource start " + st.Fencing.Devices[0]}
		}
		return &unfenceable{name: "node-not-fenceable", before: "no fence device covers ", hint: addNodeHint(devices, node)}
	}
	var first *unfenceable
	for _, level := range levels {
		var fault *unfenceable
		for _, id := range level {
			fault = cmp.Or(fault, deviceFault(c, st, e, id, node))
		}
		if fault == nil {
			return nil
		}
		first = cmp.Or(first, fault)
	}
	return first
}

// deviceFault says why a device could not fence a node now; nil if there is no known reason.
func deviceFault(c *cib.CIB, st *api.Status, e deviceState, id, node string) *unfenceable {
	fault := func(why, hint string) *unfenceable {
		return &unfenceable{name: "node-not-fenceable", before: "no working fence device covers ", after: ": " + why, hint: hint}
	}
	at := slices.IndexFunc(e.devices, func(d fencing.Device) bool { return d.ID == id })
	if at < 0 {
		return fault(id+", which is in its fencing topology, is stopped or not configured", "paceline resource start "+id)
	}
	d := e.devices[at]
	if !settings.Lists(d, node) {
		return fault(id+", which is in its fencing topology, does not list it",
			addNodeHint([]fencing.Device{d}, node)+"; the node's fencing_topology must list that device")
	}
	if why := d.Unsafe[node]; why != "" {
		return fault(why, "`paceline doctor configuration` shows how to fix "+id)
	}
	if s, online := e.software[node]; online && d.Agent == cib.SBDAgent && s.SBDWatcher == "" {
		return fault(id+" needs the sbd daemon on the node to be fenced, and the node has not reported whether it runs",
			"older releases do not report this: upgrade that node")
	}
	if !slices.ContainsFunc(st.Nodes, func(n api.Node) bool {
		return n.IsFullMember() && n.Name != node && !slices.Contains(d.Banned, n.Name)
	}) {
		if len(lists.Without(d.Banned, node)) == 0 {
			return fault("there is no other node that could run "+id, "add a node with `paceline cluster token`")
		}
		return fault("no other node is allowed to run "+id, "remove the location constraints that ban it; `paceline configure show related:"+id+"` lists them")
	}
	if p := st.Fencing.Pills; p != nil && d.Agent == settings.PillAgent && (p.Useless != "" || slices.Contains(p.Unreached, node)) {
		u := fault("it does not read the shared disks, or its watchdog is not armed", "paceline fence sbd list")
		if u.name = "pill-gap"; p.Useless != "" {
			u.after = ": " + p.Useless
		}
		return u
	}
	if why := deviceFailure(st, id); why != "" {
		return fault(why, "paceline explain "+id)
	}
	if why := facts.Unidentified.For(settings.Digest(d)).Of(settings.StateOf(c, node)); why != "" {
		return fault(id+" fails"+because(why), "correct the device, then run `paceline fence test "+node+"`")
	}
	if slices.Contains(e.unchecked[node], id) {
		return fault(id+" has not been checked from another node yet", "the check starts automatically; `paceline status --watch` shows its result")
	}
	for _, k := range e.checks {
		if k.Device.ID == id && k.Target == node && len(k.WorksOn) == 0 && len(k.Errors) > 0 {
			on := lists.SortedKeys(k.Errors)
			return fault(id+" fails on "+List(on)+because(k.Errors[on[0]]),
				"a node never runs its own fence device: make "+id+" work on the other nodes (agent, password file, network path), then run `paceline fence test "+node+"`")
		}
	}
	return nil
}

// deviceFailure describes a device that has no healthy instance and has failed since the last cleanup; otherwise it returns "".
func deviceFailure(st *api.Status, device string) string {
	r := extension.FindResource(st.Resources, device)
	if r == nil || slices.ContainsFunc(r.Instances, func(i api.Instance) bool { return !i.Failed }) {
		return ""
	}
	for _, f := range st.Failures {
		if f.Resource == device {
			return device + " does not respond on any node" + because(f.Reason)
		}
	}
	return ""
}

// unprotected describes the members that could not be fenced, in one sentence per reason.
func unprotected(c *cib.CIB, live Live, st *api.Status) []string {
	var out []string
	var seen []unfenceable
	nodes := map[int][]string{}
	for _, u := range unfenceables(c, live, st) {
		if n := extension.FindNode(st.Nodes, u.node); n.State == api.NodeOffline || n.State == api.NodeLeft {
			continue
		}
		at := slices.IndexFunc(seen, func(t unfenceable) bool { return t.before == u.before && t.after == u.after })
		if at < 0 {
			at, seen = len(seen), append(seen, u)
		}
		nodes[at] = append(nodes[at], u.node)
	}
	for i, u := range seen {
		out = append(out, u.text(nodes[i]...))
	}
	return out
}
