package command

import (
	"fmt"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// omittedStatus lists what decides placement in the status section of an imported CIB, with the commands that restore it. Import does
// not apply it: a saved file cannot prove that a ticket is still granted to this site, or that an attribute still holds.
// An export of this cluster omits nothing, because the cluster keeps its status.
func omittedStatus(state *cib.CIB, here *cib.Configuration) (notes []string) {
	if slices.ContainsFunc(state.Status.Nodes, func(n *cib.NodeState) bool {
		own := here.NodeByName(n.Uname)
		return own != nil && own.Type != cib.NodeRemote && (own.ID == n.ID || n.Incarnation != "" && here.NumberText(own.ID) == n.ID)
	}) {
		return nil
	}
	for _, t := range state.Status.OwnTickets() {
		used := slices.Contains(state.Configuration.Tickets(), t.ID)
		if !used || !settings.True(t.Granted, false) {
			continue
		}
		note := fmt.Sprintf("ticket %s is granted in the status section, which is not imported; if no other site holds it, run `paceline site ticket grant %s`", t.ID, cib.ShellWord(t.ID))
		if settings.True(t.Standby, false) {
			note += fmt.Sprintf(" and `paceline site ticket standby %s`", cib.ShellWord(t.ID))
		}
		notes = append(notes, note)
	}
	read := placementAttributes(&state.Configuration)
	for _, n := range state.Status.Nodes {
		for p := range cib.Pairs(n.Attributes) {
			switch failed, isCount := strings.CutPrefix(p.Name, "fail-count-"); {
			case isCount && p.Value != "0":
				failed, _, _ = strings.Cut(failed, "#")
				notes = append(notes, fmt.Sprintf("the fail count of %s on %s is not imported, so it may be placed there again", failed, n.Uname))
			case read[p.Name], strings.HasPrefix(p.Name, "#health"), (p.Name == "standby" || p.Name == "maintenance") && settings.True(p.Value, false):
				notes = append(notes, fmt.Sprintf("transient attribute %s of %s is not imported; unless an agent sets it, run `paceline node attribute %s set %s %s --until-reboot`",
					p.Name, n.Uname, cib.ShellWord(n.Uname), cib.ShellWord(p.Name), cib.ShellWord(p.Value)))
			}
		}
	}
	return slices.Compact(notes)
}

// placementAttributes returns the names of the node attributes that rules and colocations read.
func placementAttributes(conf *cib.Configuration) map[string]bool {
	read := map[string]bool{}
	for _, rule := range cib.NewIndex(conf).Rules {
		read[rule.ScoreAttribute] = true
		for _, e := range rule.Expressions {
			if e.Attribute != nil {
				read[e.Attribute.Attribute] = true
			}
		}
	}
	for _, k := range conf.Constraints {
		if k.Colocation != nil {
			read[k.Colocation.NodeAttribute] = true
		}
	}
	delete(read, "")
	return read
}

// ranHere reports whether the imported status has a resource history for a node of this cluster, so that its resources may be active.
func ranHere(state *cib.CIB, here *cib.Configuration) bool {
	return slices.ContainsFunc(state.Status.Nodes, func(n *cib.NodeState) bool { return len(n.Resources) > 0 && here.NodeByName(n.Uname) != nil })
}

const heldForStatus = "the configuration is imported in maintenance mode, because resources might stop or move without the state that is not imported; " +
	"restore it, check with `paceline maintenance off --dry-run`, and then run `paceline maintenance off`"
