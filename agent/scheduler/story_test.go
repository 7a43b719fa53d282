package scheduler

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
)

var update = flag.Bool("update", false, "rewrite the outcomes in testdata")

// TestStories plays the files in testdata: commands that build and change a cluster, and after each "plan" the outcome.
//
//	anew                  forgets the cluster, and begins another
//	node a b              members that are up
//	option NAME VALUE     a cluster option
//	capacity NODE NAME N  what a node has; needs.NAME=N is what a primitive takes of it
//	primitive ID k=v ...  op.NAME=INTERVAL[/ON-FAIL[/ROLE]] adds an operation, class=C is the agent's, the rest are meta attributes
//	remote ID op.NAME=... a remote node, and the resource that connects to it
//	bundle ID N PRIMITIVE N replicas of a container with a primitive in it; k=v ... are options of the container, or ip-range-start
//	group ID a b ...      and clone ID a k=v ... take what was made before
//	ticket R ID LOSS [ROLE] R needs a ticket of this site; granted ID yes|no|standby
//	discover R NODE MODE  a location that says where to probe
//	locate R NODE SCORE, colocate R WITH SCORE [ATTRIBUTE], order FIRST THEN [KIND]; any A,B C,D: one of A and B before C, and that before D
//	meta R k=v            changes a meta attribute; param R k=v a parameter; class R C the class of its agent; timeout R OP T adds an operation
//	remove R              deletes a resource from the configuration
//	fail R NODE OP RC     an operation failed (and its fail count rises)
//	history R NODE OP RC  an operation ended so; OP is NAME or NAME:INTERVAL_MS, and R may have an instance number; status=N,
//	                      digest=D (of no parameters, if not given), restart=D/NAMES (the parameters whose change needs a restart), at=SECONDS, target=NODE
//	                      or source=NODE (of a migration), unstarted=true (of a stop), refused=NODE,... (of a migration that
//	                      left it running: each node once more often than the one before, at the time given before), transition=N and call=N may follow
//	count R NODE OP N     the fail count of an operation, OP as in monitor_10000
//	forget R NODE         discards the history of R there
//	coordinator NODE      coordinates the cluster
//	lock R NODE           R is locked to a node that was shut down
//	lose NODE             the node is gone; leave NODE: it wants to shut down; standby NODE on|off; pending NODE
//	off NODE              a remote node was confirmed fenced
//	score NODE R N        a promotion score; attribute NODE NAME VALUE any transient attribute
//	unfencing NODE ok|failed WHY   how giving the node its access ended
//	fenced NODE AGO WHY   it was fenced AGO before now
//	quorum yes|no, after DURATION
//	run                   plans and applies until nothing is left to do
//	plan                  shows the plan, and applies nothing; then applies it: do
//	beside OP R NODE [PEER] shows what of the plan waits for an operation in flight; beside NODE: for a node that cannot be asked
//	details               shows the parameters and notification lists of the plan's actions, time-outs that are not the default, and by
//	                      which name the node knows the instance if that is another one
func TestStories(t *testing.T) {
	files, err := filepath.Glob("testdata/*.story")
	if err != nil || len(files) == 0 {
		t.Fatalf("no stories: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".story"), func(t *testing.T) { playFile(t, file) })
	}
}

func playFile(t *testing.T, file string) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	s := &story{c: &cib.CIB{Header: cib.Header{HaveQuorum: "1"}}, now: time.Unix(1000000, 0).UTC(), parts: map[string]*cib.Resource{}}
	var out strings.Builder
	for _, block := range strings.Split(strings.TrimSpace(string(text)), "\n\n") {
		commands, _, _ := strings.Cut(block, "\n----\n")
		commands = strings.TrimSuffix(commands, "\n----")
		s.out.Reset()
		for _, line := range strings.Split(commands, "\n") {
			if err := s.command(line); err != nil {
				t.Fatalf("%s: %q: %v", file, line, err)
			}
		}
		if out.Len() > 0 {
			out.WriteString("\n")
		}
		out.WriteString(commands + "\n")
		if s.out.Len() > 0 {
			out.WriteString("----\n" + s.out.String())
		}
	}
	if *update {
		if err := os.WriteFile(file, []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if got := out.String(); got != string(text) {
		t.Errorf("%s: the outcome differs; got\n%s", file, got)
	}
}

// story is a cluster that commands change.
type story struct {
	c     *cib.CIB
	now   time.Time
	parts map[string]*cib.Resource // made, not yet at top level
	out   strings.Builder
}

func (s *story) command(line string) error {
	f := strings.Fields(line)
	if len(f) == 0 || strings.HasPrefix(line, "#") {
		return nil
	}
	conf := &s.c.Configuration
	switch f[0] {
	case "anew":
		s.c, s.parts = &cib.CIB{Header: cib.Header{HaveQuorum: "1"}}, map[string]*cib.Resource{}
	case "node":
		for _, n := range f[1:] {
			addMember(s.c, n)
		}
	case "option":
		if len(conf.Options) == 0 {
			conf.Options = []cib.NVSet{optionSet()}
		}
		setPair(&conf.Options[0], f[1], f[2])
	case "capacity":
		for _, n := range conf.Nodes {
			if n.ID == f[1] {
				n.Utilization = meta(f[2], f[3])
			}
		}
	case "primitive":
		s.primitive(f[1], f[2:])
	case "remote":
		s.primitive(f[1], f[2:])
		s.parts[f[1]].Agent = cib.Agent{Class: "ocf", Provider: "pacemaker", Type: "remote"}
	case "bundle":
		s.bundle(f[1], f[2], s.take(f[3]), f[4:])
	case "group":
		g := &cib.Resource{ID: f[1], Kind: cib.KindGroup}
		for _, m := range f[2:] {
			g.Children = append(g.Children, s.take(m))
		}
		s.put(g)
	case "clone":
		k := &cib.Resource{ID: f[1], Kind: cib.KindClone, Children: []*cib.Resource{s.take(f[2])}}
		setMeta(k, f[3:])
		s.put(k)
	case "locate":
		conf.Constraints = append(conf.Constraints, &cib.Constraint{Location: &cib.Location{ID: "l-" + f[1] + "-" + f[2],
			Resource: f[1], Node: f[2], Score: f[3]}})
	case "discover":
		conf.Constraints = append(conf.Constraints, &cib.Constraint{Location: &cib.Location{ID: "d-" + f[1] + "-" + f[2],
			Resource: f[1], Node: f[2], Score: "0", Discovery: f[3]}})
	case "colocate":
		k := &cib.Colocation{ID: "c-" + f[1] + "-" + f[2], Resource: f[1], With: f[2], Score: f[3]}
		if with, role, ok := strings.Cut(f[2], ":"); ok {
			k.With, k.WithRole = with, role
		}
		k.Resource, k.Role, _ = strings.Cut(f[1], ":")
		k.NodeAttribute = strings.Join(f[4:], "")
		conf.Constraints = append(conf.Constraints, &cib.Constraint{Colocation: k})
	case "order":
		o := &cib.Order{ID: "o-" + f[1] + "-" + f[2], First: f[1], Then: f[2], Kind: "Mandatory"}
		if r, a, ok := strings.Cut(f[1], ":"); ok {
			o.First, o.FirstAction, o.ThenAction = r, a, "start"
		}
		if r, a, ok := strings.Cut(f[2], ":"); ok {
			o.Then, o.ThenAction = r, a
		}
		if len(f) > 3 {
			o.Kind, o.ID = f[3], o.ID+"-"+strings.ToLower(f[3])
		}
		conf.Constraints = append(conf.Constraints, &cib.Constraint{Order: o})
	case "any":
		o := &cib.Order{ID: "o-any-" + f[1]}
		for i, members := range f[1:] {
			o.Sets = append(o.Sets, cib.ResourceSet{ID: o.ID + strconv.Itoa(i), Resources: strings.Split(members, ","), RequireAll: strconv.FormatBool(i > 0)})
		}
		conf.Constraints = append(conf.Constraints, &cib.Constraint{Order: o})
	case "ticket":
		conf.Constraints = append(conf.Constraints, &cib.Constraint{Ticket: &cib.RscTicket{ID: "t-" + f[1], Resource: f[1], Ticket: f[2],
			LossPolicy: f[3], Role: strings.Join(f[4:], "")}})
	case "param":
		k, v, _ := strings.Cut(f[2], "=")
		r := s.c.Resource(f[1])
		r.Params = []cib.NVSet{{Pairs: []cib.NVPair{{Name: k, Value: v}}}}
	case "meta":
		setMeta(s.c.Resource(f[1]), f[2:])
	case "timeout":
		r := s.c.Resource(f[1])
		r.Operations.Ops = append(r.Operations.Ops, &cib.Op{ID: f[1] + "-" + f[2], Name: f[2], Timeout: f[3]})
	case "remove":
		conf.Resources = slices.DeleteFunc(conf.Resources, func(r *cib.Resource) bool { return r.ID == f[1] })
	case "class":
		s.c.Resource(f[1]).Agent.Class = f[2]
	default:
		return s.event(f)
	}
	return nil
}

func (s *story) event(f []string) error {
	switch f[0] {
	case "fail":
		s.fail(f[1], f[2], f[3], f[4])
	case "count":
		s.transient(f[2], "fail-count-"+f[1]+"#"+f[3], f[4])
	case "history":
		recorded(s.history(f[1], f[2], f[3], f[4]), f[5:])
	case "forget":
		next, err := cib.Apply(s.c, cib.Change{Batch: outcome.Forget(s.c.NodeState(f[2]), f[1])})
		if err != nil {
			return err
		}
		s.c = owned(next)
	case "coordinator":
		s.c.Header.DCUUID = f[1]
	case "lock":
		s.historyOf(f[1], f[2]).ShutdownLock = strconv.FormatInt(s.now.Unix(), 10)
	case "lose":
		n := s.c.NodeState(f[1])
		n.InCCM, n.CRMD, n.Join = "false", "offline", "down"
	case "off":
		n := s.c.NodeState(f[1])
		n.InCCM, n.Fenced, n.Resources = "false", "1", nil
	case "join":
		n := s.c.NodeState(f[1])
		n.InCCM, n.CRMD, n.Join, n.Expected = "true", "online", "member", "member"
	case "pending":
		n := s.c.NodeState(f[1])
		n.InCCM, n.CRMD, n.Join, n.Expected = "true", "online", "down", "down"
	case "leave":
		s.transient(f[1], "shutdown", "1")
	case "standby":
		s.transient(f[1], "standby", f[2])
	case "maintenance":
		s.transient(f[1], "maintenance", f[2])
	case "score":
		s.transient(f[1], "master-"+f[2], f[3])
	case "attribute":
		s.transient(f[1], f[2], f[3])
	case "fenced":
		ago, err := time.ParseDuration(f[2])
		if err != nil {
			return err
		}
		at := s.now.Add(-ago).UnixMilli()
		s.c.Status.Fencing = append(s.c.Status.Fencing, &cib.FenceEvent{
			Target: f[1], Action: "reboot", State: "ok", Cause: strings.Join(f[3:], " "), Started: at, Completed: at,
		})
	case "unfencing":
		s.c.Status.Fencing = append(s.c.Status.Fencing, &cib.FenceEvent{Target: f[1], Action: "on", State: f[2], Detail: strings.Join(f[3:], " ")})
	case "granted":
		s.c.Status.Tickets = []*cib.TicketState{{ID: f[1], Granted: strconv.FormatBool(f[2] != "no"),
			Standby: strconv.FormatBool(f[2] == "standby")}}
	case "quorum":
		s.c.Header.HaveQuorum = map[string]string{"yes": "1", "no": "0"}[f[1]]
	case "after":
		d, err := time.ParseDuration(f[1])
		if err != nil {
			return err
		}
		s.now = s.now.Add(d)
	case "run":
		return s.run()
	case "plan":
		s.show(Plan(s.c, s.now))
	case "beside":
		return s.beside(f[1:])
	case "details":
		s.details(Plan(s.c, s.now))
	case "do":
		applyAll(s.c, Plan(s.c, s.now), s.now)
	default:
		return fmt.Errorf("no such command")
	}
	return nil
}

// run plans and applies until nothing is left to do.
func (s *story) run() error {
	for range 8 {
		p := Plan(s.c, s.now)
		if len(p.Graph.Actions) == 0 {
			return nil
		}
		applyAll(s.c, p, s.now)
	}
	return fmt.Errorf("the cluster does not come to rest")
}

func (s *story) primitive(id string, args []string) {
	r := primitive(id)
	var rest []string
	for _, a := range args {
		k, v, _ := strings.Cut(a, "=")
		switch {
		case strings.HasPrefix(k, "op."):
			of := append(strings.Split(v, "/"), "", "")
			r.Operations.Ops = append(r.Operations.Ops, &cib.Op{Name: k[3:], Interval: of[0], OnFail: of[1], Role: of[2]})
		case strings.HasPrefix(k, "needs."):
			r.Utilization = meta(k[6:], v)
		case k == "class":
			r.Agent.Class = v
			if v != "ocf" {
				r.Agent.Provider = ""
			}
		default:
			rest = append(rest, a)
		}
	}
	setMeta(r, rest)
	s.put(r)
}

// bundle makes containers, which have the network of their host unless they are given addresses, with a primitive in each.
func (s *story) bundle(id, replicas string, inner *cib.Resource, options []string) {
	s.put(&cib.Resource{ID: id, Kind: cib.KindBundle, Children: []*cib.Resource{inner}, Bundle: &cib.Bundle{Runtime: "podman",
		Options: []cib.Attr{{Name: "image", Value: "image"}, {Name: "replicas", Value: replicas}}, Network: &cib.BundleNet{}}})
	for _, option := range options {
		name, value, _ := strings.Cut(option, "=")
		b := s.parts[id].Bundle
		if name == "ip-range-start" {
			b.Network.Options = []cib.Attr{{Name: name, Value: value}}
			continue
		}
		b.Options = append(b.Options, cib.Attr{Name: name, Value: value})
	}
}

func (s *story) put(r *cib.Resource) {
	s.parts[r.ID] = r
	s.c.Configuration.Resources = append(s.c.Configuration.Resources, r)
}

// take takes a resource out of the top level, to put it into a collection.
func (s *story) take(id string) *cib.Resource {
	list := s.c.Configuration.Resources
	for i, r := range list {
		if r.ID == id {
			s.c.Configuration.Resources = append(list[:i:i], list[i+1:]...)
			return r
		}
	}
	return primitive(id)
}

func setMeta(r *cib.Resource, pairs []string) {
	if len(r.Meta) == 0 {
		r.Meta = []cib.NVSet{{}}
	}
	for _, p := range pairs {
		k, v, _ := strings.Cut(p, "=")
		setPair(&r.Meta[0], k, v)
	}
}

func setPair(s *cib.NVSet, name, value string) {
	for i := range s.Pairs {
		if s.Pairs[i].Name == name {
			s.Pairs[i].Value = value
			return
		}
	}
	s.Pairs = append(s.Pairs, cib.NVPair{Name: name, Value: value})
}

func (s *story) transient(node, name, value string) {
	n := s.c.NodeState(node)
	if len(n.Attributes) == 0 {
		n.Attributes = []cib.NVSet{{}}
	}
	setPair(&n.Attributes[0], name, value)
}

// fail records that an operation failed.
func (s *story) fail(id, node, op, rc string) {
	h := s.historyOf(id, node)
	drop(h, func(o *cib.OpRecord) bool { return o.ID == id+"_last_failure_0" })
	o := s.history(id, node, op, rc)
	for _, before := range h.Ops {
		if before != o && before.Operation == o.Operation && before.IntervalMS == o.IntervalMS {
			o.OpDigest = before.OpDigest // it had the parameters that it had before
		}
	}
	o.ID, o.LastRCChange = id+"_last_failure_0", strconv.FormatInt(s.now.Unix(), 10)
	attr := id + "#" + o.Operation + "_" + o.IntervalMS
	count := "1"
	if o.Operation == "start" {
		count = "INFINITY"
	}
	s.transient(node, "fail-count-"+attr, count)
	s.transient(node, "last-failure-"+attr, o.LastRCChange)
}

func (s *story) historyOf(id, node string) *cib.ResourceHistory {
	n := s.c.NodeState(node)
	for _, h := range n.Resources {
		if h.ID == id {
			return h
		}
	}
	h := &cib.ResourceHistory{ID: id, Agent: primitive(id).Agent}
	base, _ := splitInstance(id)
	if r := s.parts[base]; r != nil {
		h.Agent = r.Agent
	}
	n.Resources = append(n.Resources, h)
	return h
}

// history records the end of an operation.
func (s *story) history(id, node, op, rc string) *cib.OpRecord {
	name, interval, ok := strings.Cut(op, ":")
	if !ok {
		interval = "0"
	}
	last := 0
	for _, r := range s.c.NodeState(node).Resources {
		for _, o := range r.Ops {
			call, _ := strconv.Atoi(o.CallID)
			last = max(last, call)
		}
	}
	h := s.historyOf(id, node)
	o := &cib.OpRecord{ID: id + "_" + name + "_" + interval, Operation: name, IntervalMS: interval, RC: rc, OpStatus: "0",
		CallID: strconv.Itoa(last + 1), TransitionKey: "1:1:0:paceline-1", LastRCChange: "1"}
	if interval == "0" {
		o.OpDigest = cib.ParametersDigest(nil)
		if name == taskMonitor {
			o.TransitionKey = "1:1:7:test" // a probe is not to find anything
		}
	}
	h.Ops = append(h.Ops, o)
	return o
}

// recorded adds details to a record of history.
func recorded(o *cib.OpRecord, pairs []string) {
	for _, p := range pairs {
		k, v, _ := strings.Cut(p, "=")
		switch k {
		case "status":
			o.OpStatus = v
		case "target":
			o.MigrateTarget = v
		case "source":
			o.MigrateSource = v
		case "at":
			o.LastRCChange = v
		case "call":
			o.CallID = v
		case "transition":
			o.TransitionKey = "1:" + v + ":0:paceline-1"
		case "digest":
			o.OpDigest = v
		case "unstarted":
			o.Extra = []cib.Attr{{Name: cib.UnstartedAttribute, Value: v}}
		case "refused":
			var list []cib.Refusal
			at, _ := strconv.ParseInt(o.LastRCChange, 10, 64)
			for i, node := range strings.Split(v, ",") {
				list = append(list, cib.Refusal{Node: node, Count: i + 1, At: at})
			}
			o.SetRefusals(list)
		case "restart":
			o.RestartDigest, o.ForceRestart, _ = strings.Cut(v, "/")
		}
	}
}

// details writes what is told to the agents.
func (s *story) details(p *Result) {
	for _, a := range p.Graph.Actions {
		if a.Kind == transition.KindPseudo {
			continue
		}
		fmt.Fprintln(&s.out, showAction(a))
		if a.TimeoutMS != defaultTimeoutMS && a.Kind == transition.KindResource {
			fmt.Fprintf(&s.out, "    within %d ms\n", a.TimeoutMS)
		}
		if a.KnownAs != "" {
			fmt.Fprintf(&s.out, "    known as %s\n", a.KnownAs)
		}
		for _, m := range []struct {
			name string
			of   map[string]string
		}{{"param", a.Params}, {"arg", a.Args}} {
			for _, k := range slices.Sorted(maps.Keys(m.of)) {
				fmt.Fprintf(&s.out, "    %s %s=%s\n", m.name, k, m.of[k])
			}
		}
		lists := a.NotifyLists
		if a.Notify == "" {
			lists = a.CloneLists
		}
		for _, k := range slices.Sorted(maps.Keys(lists)) {
			fmt.Fprintf(&s.out, "    %s %v\n", k, lists[k])
		}
	}
}

// show writes a plan: its real actions with their order and reasons, what is blocked, and what is said of resources.
func (s *story) show(p *Result) {
	for _, a := range p.Graph.Actions {
		if a.Kind == transition.KindPseudo {
			continue
		}
		fmt.Fprintf(&s.out, "%s%s\n", showAction(a), showReason(a.Reason))
		for _, b := range realBefore(p.Graph, a) {
			fmt.Fprintf(&s.out, "    after %s\n", b)
		}
	}
	if len(p.Graph.Actions) == 0 {
		s.out.WriteString("nothing to do\n")
	}
	for _, b := range p.Blocked {
		fmt.Fprintf(&s.out, "blocked: %s %s on %s: %s\n", b.Operation, b.Resource, b.Node, b.Text)
	}
	for _, r := range p.Reasons {
		fmt.Fprintf(&s.out, "# %s\n", r.Text)
	}
	for _, x := range p.Problems {
		fmt.Fprintf(&s.out, "problem: %s\n", x)
	}
	for _, x := range p.Unsafe {
		fmt.Fprintf(&s.out, "unsafe: %s\n", x)
	}
	if !p.Recheck.IsZero() {
		fmt.Fprintf(&s.out, "again in %s\n", p.Recheck.Sub(s.now))
	}
}

func showAction(a *transition.Action) string {
	words := []string{a.Operation, a.Resource}
	if a.IntervalMS > 0 {
		words = append(words, fmt.Sprintf("every %dms", a.IntervalMS))
	}
	if a.Notify != "" {
		words[0] += "(" + a.Notify + ")"
	}
	return strings.Join(append(words, "on", a.Node), " ")
}

func showReason(why string) string {
	if why == "" {
		return ""
	}
	return ": " + why
}

// realBefore names the real actions that an action waits for directly, or through pseudo actions.
func realBefore(g *transition.Graph, a *transition.Action) []string {
	var names []string
	for _, b := range g.RealBefore(a) {
		names = append(names, showAction(b))
	}
	sort.Strings(names)
	return names
}
