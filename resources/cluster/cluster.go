// Package cluster is a native agent's view of its cluster: the nodes, their state, and the active resources.
//
// An agent that needs it takes a Host in its Config. An agent that runs as an OCF executable gets nil, and
// reports that it needs the daemon.
//
// Guarantees: a returned State is never modified. It lists the instances that the cluster has recorded as active. An absent instance is not
// necessarily stopped: a start may be in progress, or its node may be partitioned.
package cluster

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"

	"paceline/resources/cluster/purge"
	"paceline/resources/host/watch"
)

// State is a snapshot of the cluster.
type State struct {
	Self        string // name of the node that the agent runs on
	Coordinator string // "" while there is no known coordinator
	// Fresh means that a coordinator confirmed the state within the last seconds. Otherwise it is the last known one, or empty.
	Fresh     bool
	Nodes     []Node     // configured nodes, by name
	Instances []Instance // active ones, by resource and node
	// Resources are the configured primitives, groups and clones, by name. An older coordinator sends none.
	Resources []Resource
	Tickets   []Ticket
	Site      string // this cluster's site name, or ""
	Sites     []Site // the others, by name
	// Alone has, for each resource that this node runs without a coordinator, the state in which the other nodes are offline.
	Alone map[string]*State
}

// For returns the state on which a resource acts.
func (s State) For(resource string) State {
	if alone := s.Alone[Base(resource)]; alone != nil {
		return *alone
	}
	return s
}

// Node is one node of the cluster.
type Node struct {
	Name  string `json:"name"`
	State string `json:"state"` // online, standby, maintenance, pending, unclean or offline, as in the cluster's status
	// Heard means that the node is reachable. It changes at once when a node is lost; State follows after the commit.
	Heard bool `json:"-"`
	// Address is the node's IP address on its first cluster network; "" if it has not been seen since this daemon started.
	Address string `json:"-"`
	// Public is the node's attribute dns-address: where clients reach it, if that is not Address.
	Public string `json:"public,omitempty"`
	// Weight is the node attribute dns-weight: its share of DNS responses, 0 to 100. "" means 100, as from an older coordinator.
	Weight string `json:"weight,omitempty"`
	// Site is the node attribute site: its location.
	Site string `json:"site,omitempty"`
	// Load is the node's part in the weight of its site: its attribute site-weight (0 to 100), else #health-load (green, yellow or red).
	Load string `json:"load,omitempty"`
}

// Resource is a configured primitive, group or clone.
type Resource struct {
	Name string `json:"name"`
	// Last is the last primitive to start in a group or clone: where it is active, all are. It is empty for a primitive.
	Last string `json:"last,omitempty"`
	// Address is the virtual IP of the resource or of a member of the group.
	Address string `json:"address,omitempty"`
	// OtherFamily is a group's first virtual IP of the other address family. An older coordinator sends none.
	OtherFamily string `json:"other_family,omitempty"`
	// Named is the longest TTL of the DNS names (dns or dns-update) that point into the resource's top-level group or clone; 0 if none
	// does.
	Named int `json:"named,omitempty"`
	// Zone is the origin that it serves (ocf:paceline:dns), with its final dot.
	Zone string `json:"zone,omitempty"`
	// Purges are a cache's purge requests (ocf:paceline:cache); nil for other agents, and from an older coordinator.
	Purges *purge.Orders `json:"purges,omitempty"`
}

// VirtualIPs returns Address and OtherFamily, as far as they are set.
func (r Resource) VirtualIPs() []netip.Addr {
	var out []netip.Addr
	for _, text := range []string{r.Address, r.OtherFamily} {
		if text == "" {
			continue
		}
		if ip, err := netip.ParseAddr(text); err == nil {
			out = append(out, ip)
		}
	}
	return out
}

// Instance is one active resource on one node.
type Instance struct {
	Resource string `json:"resource"` // for a clone, with the instance number: "web:1"
	Node     string `json:"node"`
	Role     string `json:"role"` // Started, Unpromoted or Promoted
	// Ending means that the cluster is about to stop or demote it here, after a failure or for a move.
	Ending bool `json:"ending,omitempty"`
	// Failed means that it is ending because it or a member of its group failed.
	Failed bool `json:"failed,omitempty"`
	// Unmanaged says that the cluster, the node or the resource is in maintenance, or is not managed: an agent must not stop or change it.
	Unmanaged bool `json:"unmanaged,omitempty"`
}

// Of reports whether it is an instance of a resource.
func (i Instance) Of(resource string) bool {
	return i.Resource == resource || Base(i.Resource) == resource
}

// On returns the names of the nodes on which a resource, or an instance of it, is active.
func (s State) On(resource string) []string {
	var out []string
	for _, i := range s.Instances {
		if i.Of(resource) {
			out = append(out, i.Node)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Find returns a configured resource, or the clone of an instance.
func (s State) Find(id string) (r Resource, ok bool) {
	name := Base(id)
	for _, r := range s.Resources {
		if r.Name == id || r.Name == name {
			return r, true
		}
	}
	return Resource{}, false
}

// Base strips the instance number from an ID: "web:1" becomes "web".
func Base(id string) string {
	if base, number, _ := strings.CutLast(id, ":"); base != "" && number != "" && strings.Trim(number, "0123456789") == "" {
		return base
	}
	return id
}

// View gives an agent the cluster state.
type View interface {
	// Now returns the current state without waiting, and a channel that is closed when it changes.
	Now() (State, <-chan struct{})
}

// Board is a View that the daemon or a test updates. The zero value has an empty state.
type Board struct {
	mu      sync.Mutex
	state   State
	changed watch.Signal
}

// Now implements View.
func (b *Board) Now() (State, <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.state, b.changed.Next()
}

// Set replaces the state, and notifies watchers if it differs.
func (b *Board) Set(s State) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if reflect.DeepEqual(b.state, s) {
		return
	}
	b.state = s
	b.changed.Notify()
}
