package adopt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
)

// Findings say how a cluster can be handed over.
type Findings struct {
	Maps      []string `json:"maps"`             // what carries over
	Decisions []string `json:"decisions"`        // what changes, and needs --yes
	Blockers  []string `json:"blockers"`         // what must be fixed first
	Unused    []string `json:"unused,omitempty"` // settings that were found, and do not carry over
}

func (f *Findings) maps(format string, args ...any) {
	f.Maps = append(f.Maps, fmt.Sprintf(format, args...))
}

func (f *Findings) decide(format string, args ...any) {
	f.Decisions = append(f.Decisions, fmt.Sprintf(format, args...))
}

func (f *Findings) unused(format string, args ...any) {
	f.Unused = append(f.Unused, fmt.Sprintf(format, args...))
}

func (f *Findings) block(format string, args ...any) {
	f.Blockers = append(f.Blockers, fmt.Sprintf(format, args...))
}

// Facts are what the assessment needs besides the source.
type Facts struct {
	Exists func(path string) bool // on this node
	// ReadSecret returns why the daemon on this node could not resolve a reference.
	ReadSecret func(parameter, reference string) error
	Instances  []Instance // Pacemaker's
	Witness    bool       // paceline's cluster has one
	Service    Service
}

// Assess says what a take-over carries over, changes, and cannot do.
func Assess(s *Source, facts Facts) Findings {
	f := Findings{Maps: []string{}, Decisions: []string{}, Blockers: []string{}}
	f.membership(s, facts.Witness)
	f.configuration(s, facts)
	f.state(s, facts.Instances)
	f.service(facts.Service)
	return f
}

func (f *Findings) membership(s *Source, witness bool) {
	f.maps("cluster name %s", s.clusterName())
	for _, m := range s.Members {
		f.maps("node %s: number %d, at %s", m.Name, m.Number, strings.Join(m.Addresses, " and "))
		if m.Votes != 1 {
			f.decide("node %s has %d votes, but paceline gives each voter one", m.Name, m.Votes)
		}
	}
	if timeout := s.nodeTimeout(); timeout == s.Stall {
		f.maps("token and consensus timeouts: node-timeout=%v", timeout)
	} else {
		f.decide("the sum of the token and consensus timeouts, %v, is outside the range of node-timeout, which becomes %v", s.Stall, timeout)
	}
	if s.Quorum["wait_for_all"] == "1" {
		f.maps("wait_for_all: wait-for-all=true")
	}
	for _, key := range s.Ignored {
		f.unused("%s in corosync.conf", key)
	}
	f.minority(s, witness)
	for _, key := range []string{"auto_tie_breaker", "last_man_standing"} {
		if s.Quorum[key] == "1" {
			f.decide("%s has no equivalent: paceline keeps an odd number of voters, and drops a vote only after fencing", key)
		}
	}
	switch {
	case s.QDevice != "" && witness:
		f.maps("quorum device on %s: replaced by the witness", s.QDevice)
	case s.QDevice != "":
		f.decide("the quorum device stops with Corosync: before the take-over, install paceline on %s and run `paceline cluster join --witness TOKEN` there", s.QDevice)
	}
	if s.SBD.InUse {
		way := "set stonith-watchdog-timeout=-1"
		if s.SBD.Disks != "" {
			way = "replace the fence device by stonith:sbd; `paceline fence sbd create` may then reuse " + s.SBD.Disks + ", but --give-back needs those disks unchanged"
		}
		f.decide("sbd stops with Corosync, and a node that only sbd can fence is then recovered only after manual confirmation: "+
			"after the take-over, put the watchdog %s (%s s) into paceline.json on each node, and %s (docs/how-to/fencing.md)", s.SBD.Watchdog, s.SBD.Timeout, way)
	}
}

// minority compares what the nodes do without a majority.
func (f *Findings) minority(s *Source, witness bool) {
	conf := &s.CIB.Configuration
	twoNode, ignore := s.Quorum["two_node"] == "1", settings.NoQuorumPolicy(s.CIB) == "ignore"
	fenced := settings.FencingEnabled(s.CIB) &&
		slices.ContainsFunc(conf.Primitives(), func(r *cib.Resource) bool { return settings.Of(conf).Agent(r).Class == "stonith" })
	switch pair := len(s.Members) == 2 && !witness; {
	case len(s.Members) == 1 || !twoNode && !ignore:
	case pair && !fenced:
		outcome := "and will stop its own resources"
		if ignore || settings.NoQuorumPolicy(s.CIB) == "freeze" {
			outcome = "and cannot recover its own resources"
		}
		f.decide("without fencing, the survivor of two nodes will not take over, %s: "+
			"before the take-over, enable fencing with a device for each node, or add a witness (docs/how-to/two-nodes.md)", outcome)
	case pair:
		f.maps("two nodes: the survivor fences its peer and continues")
		if !twoNode || s.Quorum["wait_for_all"] == "0" {
			f.decide("a node that starts alone will wait for its peer, or until you confirm that the peer is off (docs/how-to/two-nodes.md)")
		}
	case ignore && len(s.Members) > 2:
		f.decide("no-quorum-policy=ignore will only keep resources running: without a majority, paceline starts nothing (docs/explanation/quorum.md)")
	}
}

// rulesOnID blocks the rules that would match other nodes under the other manager.
func (f *Findings) rulesOnID(conf *cib.Configuration, manager string) {
	for _, rule := range cib.NewIndex(conf).Rules {
		if slices.ContainsFunc(rule.Expressions, func(e cib.Expression) bool { return e.Attribute != nil && e.Attribute.Attribute == "#id" }) {
			f.block("rule %s compares #id, which has other values in %s: use #uname", rule.ID, manager)
		}
	}
	slices.Sort(f.Blockers) // the index lists rules in no order
}

func (f *Findings) configuration(s *Source, facts Facts) {
	conf := &s.CIB.Configuration
	f.maps("the configuration: %d resources, %d constraints", len(conf.Primitives()), len(conf.Constraints))
	for _, text := range s.Unread {
		f.decide("omitted from the configuration, also after --give-back: %s", text)
	}
	for _, n := range settings.RemoteNodes(s.CIB) {
		f.block("%s runs pacemaker_remoted, which paceline cannot connect to: remove it, and add it again after the take-over (docs/how-to/from-pacemaker.md)", n.Name)
	}
	for _, n := range conf.Nodes {
		if _, listed := s.Member(n.Uname); !listed && n.Type != cib.NodeRemote {
			f.block("node %s is in the CIB but not in corosync.conf: if it is gone, remove it with `crm_node --remove`", n.Uname)
		}
	}
	for _, r := range conf.Primitives() {
		f.agent(r.ID, settings.Of(conf).Agent(r), s.SBD.InUse, facts.Exists)
	}
	if slices.ContainsFunc(conf.Primitives(), func(r *cib.Resource) bool { return settings.Of(conf).Agent(r).String() == "ocf:linbit:drbd" }) {
		f.decide("DRBD's own fence-peer handler asks Pacemaker, so a failover would hang once that has stopped: " +
			"right after the take-over, switch to paceline's handlers (docs/how-to/storage.md) and run `drbdadm adjust all`; switch back after --give-back")
	}
	for r := range conf.Walk() {
		for p := range cib.Pairs(r.Params) {
			if p.Value != cibsecretMark {
				continue
			}
			if err := facts.ReadSecret(p.Name, secretReference(r.ID, p.Name)); err != nil {
				f.block("%s: %v; fix the file, and distribute it with `cibsecret sync`", r.ID, err)
			} else {
				f.maps("parameter %s of %s: read from cibsecret's file %s", p.Name, r.ID, secretFile(r.ID, p.Name))
			}
		}
	}
	f.rulesOnID(conf, "paceline")
}

func (f *Findings) agent(id string, a cib.Agent, sbd bool, exists func(string) bool) {
	need, needs := cib.StackNeedOf(a.String())
	switch {
	case a.String() == controld: // built in
	case a.Type == "ClusterMon":
		f.unused("%s uses %s, which cannot start again because crm_mon does not run as a daemon: delete it, and use alerts or the web UI", id, a)
	case needs && !sbd:
		f.decide("agent %s (used by %s) needs %s: %s", a, id, need.Needs, need.Instead)
	case a.Class == "stonith" && strings.Contains(a.Type, "/"):
		f.block("%s uses the cluster-glue plugin %s: replace it in Pacemaker by a fence agent (fence_sbd for external/sbd); "+
			"`cibadmin -Q | paceline configure lint` prints the equivalent", id, a.Type)
	case a.Class == "stonith" && !exists("/usr/sbin/"+a.Type):
		f.block("fence agent %s (used by %s) is not in /usr/sbin on this node: install it", a.Type, id)
	case a.Class == "ocf" && !exists("/usr/lib/ocf/resource.d/"+a.Provider+"/"+a.Type):
		f.decide("agent %s (used by %s) is not installed on this node, so the resource cannot run here", a, id)
	case a.Class == "nagios" || a.Class == "upstart":
		f.block("%s is of class %s, which paceline does not support: replace or remove it", id, a.Class)
	}
}

func (f *Findings) state(s *Source, instances []Instance) {
	for _, name := range s.Names() {
		if !settings.Online(settings.StateOf(s.CIB, name)) {
			f.block("node %s is not online in Pacemaker: start it, or remove it from the cluster (docs/how-to/from-pacemaker.md)", name)
		}
	}
	var active []string
	for _, in := range instances {
		if active = append(active, in.Resource); in.Trouble != "" {
			f.block("%s is %s in Pacemaker: wait for it, or repair it and run `crm_resource --cleanup`", in.Resource, in.Trouble)
		}
	}
	f.activeDLM(&s.CIB.Configuration, active)
	for _, t := range s.CIB.Status.Tickets {
		if slices.ContainsFunc(t.Extra, func(a cib.Attr) bool { return a.Name == "owner" || strings.HasPrefix(a.Name, "booth") }) {
			f.block("booth manages ticket %s, and could not revoke it from paceline: see docs/how-to/from-booth.md", t.ID)
		}
	}
	for _, t := range TicketChanges(s.CIB, &cib.CIB{}) {
		f.maps("ticket %s: %s", t.Ticket, t.Action)
	}
	attributes := AttributeChanges(s.CIB, &cib.CIB{}, s.Names())
	counts := lists.Count(attributes, func(a api.AttributeChange) bool { return strings.HasPrefix(a.Name, "fail-count-") })
	f.maps("%d transient attributes, of which %d are fail counts", len(attributes), counts)
}

// AssessReturn lists what keeps Pacemaker from managing paceline's cluster. s has Pacemaker's saved CIB; watchdog says that paceline
// holds this node's.
func AssessReturn(s *Source, live *cib.CIB, status *api.Status, watchdog bool) []string {
	var f Findings
	conf := &live.Configuration
	if !inMaintenance(s.CIB) {
		f.block("Pacemaker's saved configuration on this node is not in maintenance mode, so Pacemaker would act as soon as it starts: " +
			"restore /var/lib/pacemaker/cib as the take-over left it")
	}
	for _, n := range status.Nodes {
		if _, listed := s.Member(n.Name); !listed && n.Role != api.RoleWitness {
			f.block("node %s is unknown to Pacemaker: remove it from this cluster, and add it after the give-back", n.Name)
		}
	}
	if status.Sites != nil {
		f.block("this cluster is a site, and Pacemaker cannot renew its tickets: run `paceline site leave` first")
	}
	if s.SBD.InUse && watchdog {
		f.block("sbd starts with Corosync and needs the watchdog that paceline holds: remove it from paceline.json, and reload pacelined")
	}
	if wait, _ := settings.Of(conf).Option("fencing-watchdog-timeout"); !s.SBD.InUse && strings.Trim(cmp.Or(wait, "0"), "0ms") != "" {
		f.block("Pacemaker exits if stonith-watchdog-timeout is set and sbd does not run: delete the option")
	}
	for _, r := range conf.Primitives() {
		if a := settings.Of(conf).Agent(r); a.Provider == "paceline" || a.Class == "stonith" && !strings.HasPrefix(a.Type, "fence_") {
			f.block("%s uses %s, which only paceline has: replace or remove it", r.ID, a)
		}
	}
	for r := range conf.Walk() {
		for p := range cib.Pairs(r.Params) {
			if strings.HasPrefix(p.Value, "secret:") && p.Value != secretReference(r.ID, p.Name) {
				f.block("parameter %s of %s is a secret reference, which Pacemaker cannot resolve: set the value itself", p.Name, r.ID)
			}
		}
	}
	for _, a := range conf.Alerts {
		if a.Path == cib.AlertMail || a.Path == cib.AlertWebhook {
			f.block("alert %s is a %s alert, which only paceline can deliver: replace it by an alert program, or remove it", a.ID, a.Path)
		}
	}
	for _, st := range live.Status.Nodes {
		f.activeDLM(conf, outcome.StillActive(st))
	}
	f.rulesOnID(conf, "Pacemaker")
	return lists.SortUnique(f.Blockers)
}

// notJoined lists the members that are not online in paceline's cluster.
func notJoined(s *Source, status *api.Status) []string {
	return slices.DeleteFunc(s.Names(), func(name string) bool {
		return slices.ContainsFunc(status.Nodes, func(n api.Node) bool { return n.Name == name && n.Online && n.Role != api.RoleWitness })
	})
}
