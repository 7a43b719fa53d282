package status

import (
	"cmp"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler"
)

// ID prefixes of the constraints that moves and bans create, as in Pacemaker's tools.
const (
	PreferPrefix = "cli-prefer-"
	BanPrefix    = "cli-ban-"
)

// Leftovers lists the constraints that moves and bans made.
func Leftovers(c *cib.Configuration) []api.Constraint {
	out := []api.Constraint{}
	for _, x := range c.Constraints {
		l := x.Location
		if l == nil {
			continue
		}
		prefer, ban := strings.HasPrefix(l.ID, PreferPrefix), strings.HasPrefix(l.ID, BanPrefix)
		if !prefer && !ban {
			continue
		}
		o := api.Constraint{ID: l.ID, Resource: l.Resource, Node: l.Node}
		for _, r := range l.Rules {
			for _, e := range r.Expressions {
				if e.Attribute != nil && e.Attribute.Attribute == "#uname" {
					o.Node = e.Attribute.Value
				}
				if e.Date != nil && e.Date.Operation == "lt" {
					o.Expires, _ = scheduler.ParseDate(e.Date.End, time.Local) // an invalid date is not shown
				}
			}
		}
		o.Text = o.Resource + " is pinned to " + o.Node + " by an earlier move"
		if ban {
			o.Text = o.Resource + " is banned from " + cmp.Or(o.Node, "all nodes") + " by an earlier move"
		}
		out = append(out, o)
	}
	return out
}

func leftoverProblems(leftovers []api.Constraint) (out []api.Problem) {
	add := appendTo(&out)
	for _, l := range leftovers {
		text := l.Text
		if !l.Expires.IsZero() {
			text += ", until " + stamp(l.Expires)
		}
		add("leftover-constraint", api.SeverityWarning, l.ID, text, "paceline resource clear "+l.Resource)
	}
	return out
}
