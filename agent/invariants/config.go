package invariants

import (
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// Config is what a configuration asks for, as far as rules judge it.
type Config struct {
	Nodes     int
	Fencing   bool
	Resources []string            // all primitives
	Bounds    map[string]Bound    // of what may be active more than once; all else may be active once
	After     map[string][]string // mandatory orders: what must be active before the resource starts
	Groups    map[string]string   // member -> the member before it
	HandsOff  map[string]bool
	With      map[string][]string        // mandatory colocations: what has to be active where the resource is
	Apart     map[string][]string        // the opposite
	Barred    map[string]map[string]bool // nodes on which a resource may never be; Everywhere: what is to be stopped
	Needs     map[string]map[string]int  // utilization of resources; nil where placement does not look at it
	Room      map[string]map[string]int  // of nodes
	Tickets   map[string][]Hangs         // what hangs on tickets

	StopTimeouts map[string]time.Duration // of the primitives that state one
	Needed       map[string][]string      // by dependent: what must not be stopped while it is active
	Duplicable   []string                 // what both nodes of a pair without fencing may run at once
	Watchdog     bool                     // a partitioned node is ended by its watchdog
}

// Hangs is that a resource is active, or only promoted, with a ticket.
type Hangs struct {
	Ticket   string
	Promoted bool
}

// Everywhere stands for all nodes in Config.Barred.
const Everywhere = "*"

// Bound is how often an instance of a clone may be active in the cluster and on one node, and promoted.
type Bound struct{ Active, OnNode, Promoted int }

// ConfigOf reads the rules' configuration out of a CIB. It knows primitives, groups, and clones of both; orders of the starts and
// colocations of two primitives; locations on one node without a rule; capacity; and maintenance of the cluster and of resources.
func ConfigOf(c *cib.CIB) *Config {
	out := &Config{
		Nodes: len(c.Configuration.Nodes), Fencing: settings.FencingEnabled(c),
		Bounds: map[string]Bound{}, After: map[string][]string{}, Groups: map[string]string{}, HandsOff: map[string]bool{},
		With: map[string][]string{}, Apart: map[string][]string{}, Barred: map[string]map[string]bool{},
	}
	for _, id := range settings.Unmanaged(c, "") {
		out.HandsOff[id] = true
	}
	s := settings.Of(&c.Configuration)
	meta := func(r *cib.Resource, name string) string {
		v, _ := s.Meta(r, nil, name)
		return v
	}
	var walk func(r *cib.Resource, ancestors []*cib.Resource)
	walk = func(r *cib.Resource, ancestors []*cib.Resource) {
		if r.Kind == cib.KindPrimitive {
			out.Resources = append(out.Resources, r.ID)
		}
		if r.Kind == cib.KindPrimitive && s.Stopped(r, ancestors) {
			out.bar(r, Everywhere)
		}
		for i, child := range r.Children {
			switch {
			case r.Kind == cib.KindGroup && i > 0:
				out.Groups[child.ID] = r.Children[i-1].ID
			case r.Kind == cib.KindClone:
				b := Bound{Active: number(meta(r, "clone-max"), out.Nodes), OnNode: number(meta(r, "clone-node-max"), 1)}
				if r.Legacy || settings.True(meta(r, "promotable"), false) {
					b.Promoted = number(meta(r, "promoted-max"), 1)
				}
				for _, member := range append(child.Children, child) {
					out.Bounds[member.ID] = b
				}
			}
			walk(child, append([]*cib.Resource{r}, ancestors...))
		}
	}
	for _, r := range c.Configuration.Resources {
		walk(r, nil)
	}
	single := func(id string) bool {
		_, many := out.Bounds[id]
		r := c.Resource(id)
		return r != nil && r.Kind == cib.KindPrimitive && !many
	}
	for _, k := range c.Configuration.Constraints {
		if o := k.Order; o != nil && single(o.First) && single(o.Then) && (o.Kind == "" || o.Kind == "Mandatory") &&
			(o.FirstAction == "" || o.FirstAction == "start") && (o.ThenAction == "" || o.ThenAction == "start") {
			out.After[o.Then] = append(out.After[o.Then], o.First)
		}
		if o := k.Colocation; o != nil && single(o.Resource) && single(o.With) && o.Role+o.WithRole+o.NodeAttribute == "" && len(o.Lifetime) == 0 {
			switch o.Score {
			case "INFINITY", "+INFINITY":
				out.With[o.Resource] = append(out.With[o.Resource], o.With)
			case "-INFINITY":
				out.Apart[o.Resource] = append(out.Apart[o.Resource], o.With)
			}
		}
		if x := k.Ticket; x != nil {
			out.hang(c, x.Resource, Hangs{x.Ticket, promotedRole(x.Role)})
			for _, set := range x.Sets {
				for _, id := range set.Resources {
					out.hang(c, id, Hangs{x.Ticket, promotedRole(set.Role)})
				}
			}
		}
		if l := k.Location; l != nil && l.Score == "-INFINITY" && l.Node != "" && l.Role == "" && len(l.Lifetime) == 0 {
			if r := c.Resource(l.Resource); r != nil {
				out.bar(r, l.Node)
			}
		}
	}
	if pair := settings.PairOf(c); pair.Active() {
		out.Duplicable = pair.IDs()
	}
	out.capacity(c)
	out.stops(c)
	return out
}

// hang says that a resource, and all that is in it, hangs on a ticket.
func (c *Config) hang(from *cib.CIB, id string, h Hangs) {
	var walk func(r *cib.Resource)
	walk = func(r *cib.Resource) {
		if r.Kind == cib.KindPrimitive {
			if c.Tickets == nil {
				c.Tickets = map[string][]Hangs{}
			}
			c.Tickets[r.ID] = append(c.Tickets[r.ID], h)
		}
		for _, child := range r.Children {
			walk(child)
		}
	}
	if r := from.Resource(id); r != nil {
		walk(r)
	}
}

func promotedRole(role string) bool {
	return strings.EqualFold(role, "Promoted") || strings.EqualFold(role, "Master")
}

// bar says that a resource, and all that is in it, may not be on a node.
func (c *Config) bar(r *cib.Resource, node string) {
	if r.Kind == cib.KindPrimitive {
		places(c.Barred).add(r.ID, node)
	}
	for _, child := range r.Children {
		c.bar(child, node)
	}
}

// capacity takes in what resources need and nodes have, where placement looks at it.
func (c *Config) capacity(from *cib.CIB) {
	if s := placement(from); s == "" || s == "default" {
		return
	}
	c.Needs, c.Room = map[string]map[string]int{}, map[string]map[string]int{}
	for _, r := range from.Primitives() {
		if len(r.Utilization) > 0 {
			c.Needs[r.ID] = numbers(r.Utilization)
		}
	}
	for _, n := range from.Configuration.Nodes {
		c.Room[n.Uname] = numbers(n.Utilization)
	}
}

func numbers(sets []cib.NVSet) map[string]int {
	out := map[string]int{}
	for p := range cib.Pairs(sets) {
		out[p.Name] = number(p.Value, 0)
	}
	return out
}

func placement(c *cib.CIB) string {
	v, _ := settings.Of(&c.Configuration).Option("placement-strategy")
	return v
}

func number(s string, otherwise int) int {
	if n, err := strconv.Atoi(s); err == nil {
		return n
	}
	return otherwise
}
