// Package render writes what a cluster says for people, and for programs that read text: the status as blocks, as one line, as a web page
// and as figures; plans, findings, and lines as wide as a terminal.
//
// Guarantees: what is written is a function of the API's answer and the options. Texts that others wrote stay texts: on the page they are
// no markup, among the figures no other line. It is tested by goldens of the situations that matter (testdata/status).
package render

import (
	"fmt"
	"io"
	"strings"

	"paceline/agent/api"
	"paceline/resources/builtin/extensions"
	"paceline/resources/extension"
)

// shownProblems bounds the findings that a status lists for people: more than a screen is not read.
const shownProblems = 20

// View writes a status for people, in the blocks that users of crm status know.
type View struct {
	ByNode bool // resources under their nodes
	Brief  bool // only counts of resources
	Detail bool // every instance of a clone on its own line
	// NoHeader leaves the summary out, NoPending what is under way.
	NoHeader, NoPending bool

	Paint Painter
	able  []string // nodes that can run resources
	// unclean are the nodes of which nobody knows what they run.
	unclean []string
	agents  int // width of the column of agents
}

// Painter colours text if it is true.
type Painter bool

func (p Painter) in(code, text string) string {
	if !p {
		return text
	}
	return "\x1b[" + code + "m" + text + "\x1b[0m"
}

func (p Painter) Good(s string) string { return p.in("32", s) }
func (p Painter) Bad(s string) string  { return p.in("1;31", s) }
func (p Painter) Warn(s string) string { return p.in("33", s) }

// NewView returns a view that is ready to show the resources of a status.
func NewView(colour bool, st *api.Status) View {
	v := View{Paint: Painter(colour)}
	v.see(st)
	return v
}

// see takes from a status what the view needs to know of it.
func (v *View) see(st *api.Status) {
	v.able, v.unclean = nil, nil
	for _, n := range st.Nodes {
		if n.State == api.NodeUnclean && !n.Online {
			v.unclean = append(v.unclean, n.Name)
		}
		if n.State == api.NodeOnline && n.Role != api.RoleWitness {
			v.able = append(v.able, n.Name)
		}
	}
}

// Write writes the whole status.
func (v View) Write(w io.Writer, st *api.Status) {
	var text strings.Builder
	v.blocks(&text, st)
	_, _ = io.WriteString(w, withoutRepeats(text.String(), st))
}

func (v View) blocks(w io.Writer, st *api.Status) {
	v.see(st)
	if st.Stale {
		fmt.Fprintf(w, "%s\n\n", v.Paint.Bad(fmt.Sprintf("STALE: last state known to %s: %s", st.Node, sentence(st.StaleReason))))
	}
	if !v.NoHeader {
		v.summary(w, st)
	}
	v.nodes(w, st)
	v.links(w, st)
	v.resources(w, st)
	if !v.NoPending {
		v.pending(w, st)
	}
	v.fencing(w, st)
	v.failures(w, st)
	v.tickets(w, st)
	for _, s := range extensionSections() {
		v.section(s)(w, st)
	}
	v.alerts(w, st)
	v.problems(w, st)
}

func (v View) summary(w io.Writer, st *api.Status) {
	fmt.Fprintln(w, "Cluster Summary:")
	line := func(format string, args ...any) { fmt.Fprintf(w, "  * "+format+"\n", args...) }
	v.health(w, st)
	yes := v.Paint.Bad("no")
	if st.Protected.Yes {
		yes = v.Paint.Good("yes")
	}
	if because := st.Protected.Because; len(because) > 0 && (st.Protected.Yes || len(because) == 1) {
		line("Protected: %s, because %s", yes, strings.Join(because, "; "))
	} else {
		line("Protected: %s, because", yes)
		for _, b := range because {
			fmt.Fprintf(w, "      - %s\n", b)
		}
	}
	line("Cluster: %s", st.Cluster)
	coordinator := v.Paint.Bad("NONE")
	if st.Coordinator != "" {
		coordinator = st.Coordinator
		if st.Version != "" {
			coordinator += " (version " + st.Version + ")"
		}
	}
	quorum := "partition with quorum"
	if !st.Quorum.Quorate {
		quorum = v.Paint.Bad("partition WITHOUT quorum")
	}
	line("Coordinator: %s - %s: %s", coordinator, quorum, OrDash(st.Quorum.Reason))
	if st.Maintenance {
		line("%s", v.Paint.Warn("MAINTENANCE MODE: resources are not monitored or recovered"))
	}
	line("Last updated: %s on %s", Moment(st.Time), st.Node)
	if c := st.LastChange; c != nil {
		line("Last change:  %s by %s%s (revision %d)", Moment(c.Time), c.User, Prefixed(": ", c.Message), c.Revision)
	}
	if st.LacksState() {
		return
	}
	line("%s configured, %d online", Plural(st.Counts.Nodes, "node"), st.Counts.Online)
	var extra []string
	for _, e := range []struct {
		n    int
		word string
	}{{st.Counts.Disabled, "DISABLED"}, {st.Counts.Blocked, "BLOCKED"}, {st.Counts.Failed, "FAILED"}} {
		if e.n > 0 {
			extra = append(extra, fmt.Sprintf("%d %s", e.n, e.word))
		}
	}
	text := Plural(st.Counts.Resources, "resource instance") + " configured"
	if len(extra) > 0 {
		text += " (" + strings.Join(extra, ", ") + ")"
	}
	line("%s", text)
}

func (v View) nodes(w io.Writer, st *api.Status) {
	fmt.Fprintln(w, "\nNode List:")
	var online, offline []string
	for _, n := range st.Nodes {
		switch n.State {
		case api.NodeOnline:
			if n.Role == api.RoleWitness {
				fmt.Fprintf(w, "  * Node %s: %s (witness)\n", n.Name, v.Paint.Good("online"))
				continue
			}
			online = append(online, n.Name)
		case api.NodeOffline:
			if n.Cause == "" {
				offline = append(offline, n.Name)
				continue
			}
			fallthrough
		default:
			role := ""
			if n.Role == api.RoleWitness {
				role = " (witness)"
			}
			fmt.Fprintf(w, "  * Node %s%s: %s\n", n.Name, role, v.state(n))
		}
	}
	if len(online) > 0 {
		fmt.Fprintf(w, "  * Online: [ %s ]\n", v.Paint.Good(strings.Join(online, " ")))
	}
	if len(offline) > 0 {
		fmt.Fprintf(w, "  * OFFLINE: [ %s ]\n", v.Paint.Bad(strings.Join(offline, " ")))
	}
}

// links lists the links to each node, where there are several: one line a node.
func (v View) links(w io.Writer, st *api.Status) {
	if len(st.Links) == 0 {
		return
	}
	fmt.Fprintf(w, "\nLinks of %s:\n", st.Node)
	for i := 0; i < len(st.Links); {
		node := st.Links[i].Node
		var parts []string
		for ; i < len(st.Links) && st.Links[i].Node == node; i++ {
			l := st.Links[i]
			text := fmt.Sprintf("%d (%s) ", l.Link, l.Address)
			switch l.State {
			case api.LinkUp:
				text += v.Paint.Good(l.State)
			case api.LinkDown:
				text += v.Paint.Bad("DOWN") + " since " + Moment(l.Since)
			default:
				text += v.Paint.Warn(l.State)
			}
			parts = append(parts, text)
		}
		fmt.Fprintf(w, "  * To %s: %s\n", node, strings.Join(parts, ", "))
	}
}

// state describes a node with its cause, coloured.
func (v View) state(n api.Node) string {
	text := StateText(n)
	switch n.State {
	case api.NodeOnline:
		text = v.Paint.Good(text)
	case api.NodeUnclean, api.NodeOffline:
		text = v.Paint.Bad(text)
	default:
		text = v.Paint.Warn(text)
	}
	if len(n.Resources) > 0 && n.State == api.NodeStandby {
		text += ", still with active resources"
	}
	if n.Cause != "" && n.State != api.NodeOnline && n.State != api.NodeStandby && n.State != api.NodeMaintenance {
		text += " (" + n.Cause + PrefixedMoment(", since ", n.Since) + ")"
	}
	return text
}

// StateText names the state of a node.
func StateText(n api.Node) string {
	switch n.State {
	case api.NodeUnclean:
		if n.Online {
			return "UNCLEAN (online)"
		}
		return "UNCLEAN (offline)"
	case api.NodeOffline:
		return "OFFLINE"
	}
	return string(n.State)
}

func (v View) pending(w io.Writer, st *api.Status) {
	t := st.Transition
	if !t.Running && len(t.Pending) == 0 {
		return
	}
	fmt.Fprintf(w, "\nPending Actions: (%d of %d done)\n", t.Done, t.Total)
	for i, a := range t.Pending {
		if i == shownActions {
			fmt.Fprintf(w, "  * ... and %d more\n", len(t.Pending)-shownActions)
			break
		}
		text := a.Label()
		if a.InFlight {
			text += ", in progress" + PrefixedMoment(" since ", a.Since)
		}
		text += Prefixed(": ", a.Reason)
		fmt.Fprintf(w, "  * %s\n", text)
	}
}

func (v View) fencing(w io.Writer, st *api.Status) {
	f := st.Fencing
	if len(f.Pending)+len(f.Blocked)+len(f.Last)+len(f.Tested) == 0 && f.Watchdog == nil {
		return
	}
	fmt.Fprintln(w, "\nFencing:")
	if d := f.Watchdog; d != nil {
		for _, n := range d.Armed {
			_, _ = fmt.Fprintf(w, "  * watchdog of %s: resets the node if it loses quorum\n", n.Node)
		}
		for _, node := range d.Unarmed {
			_, _ = fmt.Fprintf(w, "  * watchdog of %s: not used for fencing: %s\n", node, d.Why[node])
		}
	}
	for _, p := range f.Pending {
		if p.Blocked != "" && p.Attempt == 0 {
			continue // nothing was tried; why not is said below
		}
		text := fmt.Sprintf("%s of %s in progress since %s", p.Action, p.Target, Moment(p.Since))
		text += Prefixed(" by ", p.Device)
		if p.Attempt > 1 {
			text += fmt.Sprintf(", attempt %d", p.Attempt)
		}
		text += Prefixed(", last error: ", p.Detail) + p.WatchdogWait(st.Time)
		fmt.Fprintf(w, "  * %s\n", v.Paint.Warn(text))
	}
	for _, b := range f.Blocked {
		fmt.Fprintf(w, "  * %s %s\n", v.Paint.Bad("BLOCKED:"), b)
	}
	if text := testedText(f.Tested, true, st.Time); text != "" {
		fmt.Fprintf(w, "  * last successful test: %s\n", text)
	}
	if text := testedText(f.Tested, false, st.Time); text != "" {
		fmt.Fprintf(w, "  * %s %s\n", v.Paint.Bad("last test FAILED:"), text)
	}
	const most = 3
	for _, e := range f.Last[:min(len(f.Last), most)] {
		text := fmt.Sprintf("%s of %s ", e.Action, e.Target)
		when := e.Completed
		if when.IsZero() {
			when = e.Started
		}
		if e.OK {
			text += v.Paint.Good("succeeded")
		} else {
			text += v.Paint.Bad("FAILED")
		}
		text += " at " + Moment(when) + Prefixed(" by ", e.Device) + Prefixed(", requested by ", e.Origin) + Prefixed(": ", e.Detail)
		fmt.Fprintf(w, "  * %s\n", text)
	}
}

func (v View) tickets(w io.Writer, st *api.Status) {
	if len(st.Tickets) == 0 {
		return
	}
	fmt.Fprintln(w, "\nTickets:")
	shared := map[string]string{} // those that sites give each other
	if st.Sites != nil {
		for _, t := range st.Sites.Tickets {
			shared[t.Name] = t.Text()
		}
	}
	for _, t := range st.Tickets {
		if text := shared[t.ID]; text != "" {
			if t.Standby {
				text += "; in standby at this site"
			}
			fmt.Fprintf(w, "  * %s\n", text)
			continue
		}
		state := "revoked"
		if t.Granted {
			state = "granted"
		}
		if t.Standby {
			state += ", standby"
		}
		fmt.Fprintf(w, "  * %s: %s\n", t.ID, state)
	}
}

// extensionSections lists the sections that built-in agents add.
func extensionSections() (out []extension.Section) {
	for _, x := range extensions.All {
		for _, s := range x.Sections {
			out = extension.Insert(out, func(s extension.Section) string { return s.Title }, s.Before, s)
		}
	}
	return out
}

// section returns the writer of an extension's section.
func (v View) section(s extension.Section) func(io.Writer, *api.Status) {
	return func(w io.Writer, st *api.Status) {
		for i, line := range s.Lines(st) {
			if i == 0 {
				_, _ = fmt.Fprintf(w, "\n%s:\n", s.Title)
			}
			if line.Warning {
				line.Text = v.Paint.Warn(line.Text)
			}
			_, _ = fmt.Fprintf(w, "  * %s\n", line.Text)
		}
	}
}

func (v View) problems(w io.Writer, st *api.Status) {
	if len(st.Problems) == 0 {
		return
	}
	fmt.Fprintln(w, "\nNeeds Attention:")
	for i, p := range st.Problems {
		if i == shownProblems {
			fmt.Fprintf(w, "  * ... and %d more (--json lists all)\n", len(st.Problems)-shownProblems)
			break
		}
		text := p.What
		if about := strings.TrimSpace(p.Object + " " + p.Attribute); about != "" && !strings.Contains(text, p.Object) {
			text = about + ": " + text
		}
		if p.Severity == api.SeverityError {
			text = v.Paint.Bad(text)
		} else {
			text = v.Paint.Warn(text)
		}
		fmt.Fprintf(w, "  * %s\n", text)
		if p.Hint != "" {
			fmt.Fprintf(w, "    -> %s\n", p.Hint)
		}
	}
}

// QuorumText is the verdict in one line.
func QuorumText(st *api.Status) string {
	if st.Quorum.Quorate {
		return "quorum, " + st.Quorum.Reason
	}
	return "NO quorum, " + st.Quorum.Reason
}

// Line is one line for monitoring, and whether all is well.
func Line(st *api.Status) (line string, well bool) {
	var bad []string
	if st.Stale {
		bad = append(bad, "coordinator unreachable")
	}
	if !st.Quorum.Quorate {
		bad = append(bad, "no quorum")
	}
	for _, n := range st.Nodes {
		if n.State != api.NodeOnline && n.State != api.NodeStandby && n.State != api.NodeMaintenance {
			bad = append(bad, n.Name+" "+string(n.State))
		}
	}
	if n := st.Counts.Failed; n > 0 {
		bad = append(bad, Plural(n, "failed resource"))
	}
	if n := st.Counts.Blocked; n > 0 {
		bad = append(bad, Plural(n, "blocked resource"))
	}
	if !st.Protected.Yes {
		bad = append(bad, "not protected")
	}
	health := ""
	if len(st.Health.Impaired) > 0 {
		health = "; " + HealthText(st)
	}
	if len(bad) > 0 {
		return "CLUSTER WARN: " + strings.Join(bad, ", ") + health, false
	}
	return fmt.Sprintf("CLUSTER OK: %s online, %s configured%s", Plural(st.Counts.Online, "node"), Plural(st.Counts.Resources, "resource instance"), health), true
}
