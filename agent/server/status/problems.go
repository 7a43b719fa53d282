package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/mirrors"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// problems collects the named findings: of the daemon, of the configuration, of the plan, and what follows from the status.
func problems(c *cib.CIB, live Live, p Plan, st *api.Status, ofExtensions []api.Problem) []api.Problem {
	out := append([]api.Problem{}, live.Problems...)
	add := appendTo(&out)
	if p.Broken != "" {
		add("scheduler-broken", api.SeverityError, "", "the scheduler failed on the current cluster state: "+p.Broken,
			"this is a bug in paceline: please report it, with the file from `paceline report`; `paceline configure commit-history` lists earlier configurations to roll back to")
	}
	for _, id := range live.Kept {
		add("scheduling-loop", api.SeverityWarning, id, "the cluster does not settle: "+id+" was stopped, demoted or migrated repeatedly without a new cause, "+
			"and is left as it is until the next command or failure",
			"`paceline history` shows why: check the scores and attributes that agents set, and the constraints on them; if they are stable, report a bug with the file from `paceline report`")
	}
	pair := settings.PairOf(c)
	out = append(out, pairProblems(pair, live)...)
	out = append(out, networkProblems(c, st)...)
	if !st.Fencing.Enabled && !pair.Active() {
		add("fencing-off", api.SeverityWarning, "", "fencing is disabled: resources fail over without confirmation that the failed node is down, which risks split-brain",
			enableFencingHint(st.Fencing))
	}
	for _, b := range blockedFencings(c, live, st.Nodes, st.Fencing) {
		add("recovery-blocked", api.SeverityError, b.node, b.text(), b.hint)
	}
	for _, n := range st.Nodes {
		if left := leftRunning(n, p); len(left) > 0 && live.Awaited[n.Name].State == "" {
			add("recovery-blocked", api.SeverityError, n.Name, fmt.Sprintf("%s may still be running %s: there is no failover until %s is reachable again", n.Name, List(left), n.Name), "bring "+n.Name+" back, or verify that it is powered off and confirm that: `paceline node fence --confirmed "+cib.ShellWord(n.Name)+"`")
		}
		if n.Online && strings.HasSuffix(n.Cause, cib.MustRestart) {
			add("node-without-access", api.SeverityError, n.Name, n.Name+" is excluded from the cluster: "+n.Cause, "reboot "+n.Name)
		}
	}
	if st.Maintenance {
		add("maintenance", api.SeverityWarning, "", "the whole cluster is in maintenance mode: nothing is monitored or recovered",
			endMaintenanceHint(c))
	}
	out = append(out, leftoverProblems(st.Leftovers)...)
	for _, m := range live.Missing {
		then := "fenced, and its resources fail over"
		if !st.Fencing.Enabled {
			then = "its resources fail over"
		}
		if m.Powered {
			then += "; it is powered on and may be running services"
		}
		if m.Holds {
			then += "; no resources start until then"
		}
		add("node-missing", api.SeverityWarning, m.Node, fmt.Sprintf("%s has been unreachable since the cluster started: at %s it will be considered failed and %s",
			m.Node, m.Lost.Local().Format(time.TimeOnly), then), "power it on, or check its network; only if you have verified that it is powered off: `paceline node fence --confirmed "+m.Node+"`")
	}
	for _, n := range st.Nodes {
		late := n.Online && !n.Session && st.Time.Sub(n.Since) > sessionGrace && n.Role != api.RoleWitness && n.State != api.NodeRestarting
		if a, awaited := live.Awaited[n.Name]; late && (!awaited || a.State != "") && !st.Stale && live.Coordinator == live.Node && !strings.HasSuffix(n.Cause, cib.MustRestart) {
			what := "the coordinator has no connection to " + n.Name + ", although the node is up: it cannot run operations there"
			hint := "check that the peer port (7947 by default) is open between " + live.Coordinator + " and " + n.Name + ", and check the pacelined logs on both"
			if slices.ContainsFunc(live.Members, func(m Member) bool { return m.Name == n.Name && m.ID != n.ID && m.State == MemberAlive }) {
				what = "a new machine at " + n.Address + " has the name " + n.Name + ", and is not admitted while the old one may still run resources"
				hint = "power the old machine off, then run `paceline node fence --confirmed " + n.Name + "`; to keep it, stop pacelined on the new one, and restart it on the old one"
			} else if fencePending(live, n.Name) {
				continue // the coordinator has closed the connection
			}
			add("no-session", api.SeverityError, n.Name, what, hint)
		}
	}
	for _, n := range st.Nodes {
		if n.Role == api.RoleWitness && n.State == api.NodeOffline {
			what, hint := "", "check the power and the network of "+n.Name
			if st.Quorum.Quorate {
				what = ": without its vote, the next node failure may lose quorum"
				hint += "; to remove it permanently: paceline cluster leave " + cib.ShellWord(n.Name)
			} else {
				hint += "; only if you have verified that all unreachable nodes are powered off: `paceline cluster force-quorum`"
			}
			add("witness-lost", api.SeverityWarning, n.Name, "witness "+n.Name+" is unreachable"+what, hint)
		}
	}
	settings.WrongDevices(c, settings.Devices(c), func(d *fencing.Device, node, why string) {
		if !settings.Lists(*d, node) {
			return
		}
		add("device-wrong", api.SeverityError, d.ID, why, "correct its address or plug with `paceline configure edit "+d.ID+"` (if the plug is right, switch that outlet on), then run `paceline fence test "+node+"` while that node is online")
	})
	out = append(out, slices.Concat(LeftRunning(c), unfinishedPatch(c), rejectedCalls(c), deviceConflicts(c), failedPowerOns(c, st.Time), selfFencing(c),
		OtherManagers(&c.Configuration, ReportedSoftware(c)), ofExtensions)...)
	for _, d := range degradations(c, st) {
		add("degraded", api.SeverityWarning, d.resource, d.text(), "")
	}
	out = append(out, forcedStops(c)...)
	jobProblems(c, st, add)
	siteProblems(c, st.Sites, add)
	for _, m := range mirrors.Outdated(&c.Configuration) {
		add("mirror-outdated", api.SeverityWarning, m.Clone, fmt.Sprintf("the replica of %s on %s is missing writes from %s: %s is not promoted there until both are in sync",
			m.Resource, m.Node, m.Writer, m.Clone), "check `drbdadm status "+m.Resource+"` on both nodes; if "+m.Writer+" is permanently lost, `paceline configure delete "+m.Mark+"` discards its writes")
	}
	for _, m := range live.Members {
		if m.CannotReadLog {
			add("store", api.SeverityError, m.Name, m.Name+" runs a release that cannot read the cluster's log: it cannot vote, or take over as coordinator",
				"upgrade paceline on "+m.Name)
		}
	}
	if len(nodesByVersion(st.Nodes)) > 1 {
		add("versions-differ", api.SeverityWarning, "", "the nodes run different versions of paceline", "finish the upgrade")
	}
	for _, text := range p.Problems {
		add("plan", api.SeverityWarning, "", text, "")
	}
	return append(out, live.Validation.general...)
}

// leftRunning lists what a lost node may still run, because it was told to leave it alone, though the cluster would manage it now.
func leftRunning(n api.Node, p Plan) []string {
	if n.Online || n.State == api.NodeUnclean {
		return nil
	}
	return lists.Filter(n.Resources, func(r string) bool { return p.Blocked[r] != "" })
}

// protection says whether the promise of the cluster holds now: nothing runs twice, and what fails is recovered.
func protection(c *cib.CIB, live Live, st *api.Status) api.Protected {
	var no []string
	add := func(format string, args ...any) { no = append(no, fmt.Sprintf(format, args...)) }
	if st.Stale {
		add("this node cannot reach the coordinator")
	}
	if !st.Quorum.Quorate {
		add("there is no quorum: %s", cmp.Or(st.Quorum.Reason, "too few voters are reachable"))
	}
	if st.LacksState() {
		return api.Protected{Because: no}
	}
	no = append(no, st.Fencing.Blocked...)
	switch {
	case len(st.Fencing.Blocked) > 0: // said already, with its reason
	case !st.Fencing.Enabled:
		add("fencing is disabled")
	case len(st.Fencing.Devices) > 0:
		no = append(no, unprotected(c, live, st)...)
	case st.Fencing.Watchdog == nil:
		add("no fence device is configured")
	default:
		no = append(no, watchdogGaps(st.Fencing.Watchdog)...)
	}
	if devices := settings.Devices(c); st.Fencing.Enabled {
		for _, r := range settings.RemoteNodes(c) { // they have no watchdog and read no shared disk
			if r.Guest == nil && !slices.ContainsFunc(devices, func(d fencing.Device) bool { return d.Agent != settings.PillAgent && settings.Lists(d, r.Name) }) {
				add("no fence device covers remote node %s", r.Name)
			}
		}
	}
	able := 0
	var unclean []string
	for _, n := range st.Nodes {
		switch {
		case n.Role == api.RoleWitness, n.State == api.NodeOnline && facts.Container.Has(c.NodeState(n.Name)): // a guest fails with its host
		case slices.ContainsFunc(live.Members, func(m Member) bool { return m.Name == n.Name && (m.StoreFailed || m.CannotReadLog) }) && n.State == api.NodeOnline:
		case n.State == api.NodeOnline:
			able++
		case n.State == api.NodeUnclean:
			unclean = append(unclean, n.Name)
		}
	}
	if len(unclean) > 0 && len(st.Fencing.Blocked) == 0 && st.Quorum.Quorate && st.Fencing.Enabled {
		add("the resources of %s cannot fail over until fencing succeeds: they may still be running", List(unclean))
	}
	if q := st.Quorum; q.Quorate && (q.Total > 2 && q.Votes < q.Total && q.Votes <= q.Needed || q.Total == 1 && able > 1) && len(unclean) == 0 {
		add("losing one more voter stops the cluster (%s)", q.Reason)
	}
	if able < 2 {
		add("%s can run resources: failover is not possible", map[int]string{0: "no node", 1: "only 1 node"}[able])
	}
	for _, d := range st.Data {
		if d.Copies == 1 {
			add("there is only one copy of the data of %s", d.Resource)
		}
	}
	if st.Maintenance {
		add("the cluster is in maintenance mode")
	}
	for _, p := range st.Problems {
		if slices.Contains([]string{"scheduler-broken", "node-missing", api.ProblemOtherManager, "data-unsafe"}, p.Name) ||
			(p.Name == "address-unreachable" || p.Name == "sbd-unreadable") && p.Severity == api.SeverityError {
			add("%s", p.What)
		}
	}
	if len(no) > 0 {
		return api.Protected{Because: no}
	}
	because := []string{fmt.Sprintf("%d nodes can take over", able)}
	if st.Quorum.Reason != "" {
		because = append(because, st.Quorum.Reason)
	}
	if len(st.Fencing.Devices) > 0 {
		because = append(because, "failed nodes are fenced by "+List(st.Fencing.Devices))
	}
	if w := st.Fencing.Watchdog; w != nil && len(w.Armed) > 0 {
		because = append(because, fmt.Sprintf("failed nodes are reset by their watchdogs, and are considered down %v after their last heartbeat", longestWatchdog(w)))
	}
	return api.Protected{Yes: true, Because: because}
}

// addProblem reports one problem.
type addProblem func(name, severity, object, what, hint string)

// appendTo collects problems in a list.
func appendTo(list *[]api.Problem) addProblem {
	return func(name, severity, object, what, hint string) {
		*list = append(*list, api.Problem{Name: name, Severity: severity, Object: object, What: what, Hint: hint})
	}
}

// nodesByVersion lists the online nodes by the version that they report.
func nodesByVersion(nodes []api.Node) map[string][]string {
	by := map[string][]string{}
	for _, n := range nodes {
		if n.Version != "" && n.Online {
			by[n.Version] = append(by[n.Version], n.Name)
		}
	}
	return by
}
