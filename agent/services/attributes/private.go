package attributes

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"

	"paceline/agent/api"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/sys/durable"
	"paceline/agent/sys/lists"
	"paceline/resources/host/parallel"
)

// privatesMax bounds the private attributes of a node: agents have a handful for each resource.
const privatesMax = 10_000

// privates are this node's attributes outside the CIB, which need no coordinator. A file in the run directory preserves them across daemon
// restarts. Like transient attributes, they end when the node reboots or leaves.
type privates struct {
	mu   sync.Mutex
	path string
	kept privateFile
}

type privateFile struct {
	Node   string             `json:"node"` // the node ID and boot ID that Values belong to
	Boot   string             `json:"boot"`
	Values map[string]*string `json:"values"` // null: deleted, in any scope; the name stays known
}

// openPrivates reads what an earlier daemon of the same boot kept. A file that cannot be read counts as none, and is an error.
func openPrivates(path, node, boot string) (*privates, error) {
	p := &privates{path: path}
	err := durable.ReadJSON(path, &p.kept)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err != nil || p.kept.Node != node || p.kept.Boot != boot || p.kept.Values == nil {
		p.kept = privateFile{Node: node, Boot: boot, Values: map[string]*string{}}
	}
	return p, err
}

// set applies changes and increments, and writes the file if a value has changed.
func (p *privates) set(changes []api.AttributeChange) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed := false
	for _, c := range changes {
		old, known := p.kept.Values[c.Name]
		value := c.Value
		if sum, ok := added(c, old); ok {
			value = &sum
		}
		if known && reflect.DeepEqual(old, value) {
			continue
		}
		if !known && len(p.kept.Values) >= privatesMax {
			return api.Errorf(api.CodeRefused, "set attribute "+c.Name, "this node has reached its limit of %d private attributes", privatesMax)
		}
		p.kept.Values[c.Name] = value
		changed = true
	}
	if !changed {
		return nil
	}
	return durable.WriteJSON(p.path, 0o600, p.kept)
}

func (p *privates) has(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.kept.Values[name] != nil
}

// list returns the attributes of that name, or all, by name. One that was deleted has an empty value.
func (p *privates) list(node, name string) []api.Attribute {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []api.Attribute
	for n, v := range p.kept.Values {
		if name == "" || n == name {
			out = append(out, api.Attribute{Scope: api.ScopePrivate, Node: node, Name: n, Value: *cmp.Or(v, new(""))})
		}
	}
	slices.SortFunc(out, func(a, b api.Attribute) int { return strings.Compare(a.Name, b.Name) })
	return out
}

func (p *privates) clear() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kept.Values = map[string]*string{}
	return os.RemoveAll(p.path)
}

// privateCall reads or sets another node's private attributes.
var privateCall = nodeapi.Call[privateRequest, []api.Attribute]{Method: "POST", Path: "/node/v1/private", Max: bodyMax}

// privateRequest has either Changes or the Name to read.
type privateRequest struct {
	Changes []api.AttributeChange `json:"changes,omitempty"`
	Name    string                `json:"name,omitempty"`
}

// splitPrivate removes and returns a request's private changes, including transient ones to an attribute that is already private. A deleted
// attribute takes the scope of its next change. A remote node stores none, so its changes stay in the request.
func (k *Manager) splitPrivate(r *api.AttributesRequest) (own []api.AttributeChange) {
	rest := r.Changes[:0:0]
	for _, c := range r.Changes {
		if c.Scope == api.ScopePrivate && r.RemoteNode == "" || c.Scope == api.ScopeTransient && c.Node == k.name && k.privates.has(c.Name) {
			own = append(own, c)
			continue
		}
		rest = append(rest, c)
	}
	r.Changes = rest
	return own
}

// noteDeleted remembers the names of deleted transient attributes, so that a query returns an empty value. It skips offline nodes.
func (k *Manager) noteDeleted(ctx context.Context, changes []api.AttributeChange) {
	gone := lists.WithoutFunc(changes, func(c api.AttributeChange) bool {
		return c.Scope != api.ScopeTransient || c.Value != nil || !k.isOnline(c.Node)
	})
	if err := k.setPrivate(ctx, gone); err != nil {
		k.log.Debug("cannot record the deletion of an attribute", "err", err) // it is deleted all the same
	}
}

// setPrivate sends each change to the node that stores the attribute.
func (k *Manager) setPrivate(ctx context.Context, changes []api.AttributeChange) error {
	byNode := map[string][]api.AttributeChange{}
	for _, c := range changes {
		byNode[c.Node] = append(byNode[c.Node], c)
	}
	var errs []error
	for _, name := range lists.SortedKeys(byNode) {
		if name == k.name {
			errs = append(errs, k.privates.set(byNode[name]))
			continue
		}
		if !k.isOnline(name) {
			errs = append(errs, api.Errorf(api.CodeNotFound, "set private attribute "+byNode[name][0].Name, "node %q is not online", name))
			continue
		}
		_, err := k.askPrivate(ctx, name, privateRequest{Changes: byNode[name]})
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (k *Manager) isOnline(name string) bool {
	return name == k.name || k.node.View().IsAlive(name)
}

// getPrivate queries the nodes that store the attributes; want.Node "*" is all. An offline node has none.
func (k *Manager) getPrivate(ctx context.Context, want api.Attribute) ([]api.Attribute, error) {
	if want.Node == k.name {
		return k.privates.list(want.Node, want.Name), nil
	}
	var nodes []string
	for _, m := range k.node.View().Members {
		if m.Alive() && !m.IsWitness() && (want.Node == "*" || m.Name == want.Node) {
			nodes = append(nodes, m.Name)
		}
	}
	lists, errs := make([][]api.Attribute, len(nodes)), make([]error, len(nodes))
	parallel.Each(nodes, func(i int, name string) {
		if name == k.name {
			lists[i] = k.privates.list(name, want.Name)
			return
		}
		lists[i], errs[i] = k.askPrivate(ctx, name, privateRequest{Name: want.Name})
	})
	if want.Node == "*" {
		return slices.Concat(lists...), nil // unresponsive nodes are left out
	}
	return slices.Concat(lists...), errors.Join(errs...)
}

// askPrivate queries another node.
func (k *Manager) askPrivate(ctx context.Context, name string, q privateRequest) ([]api.Attribute, error) {
	list, err := privateCall.AskNode(ctx, k.node, name, q)
	if _, answered := errors.AsType[*nodeapi.Refusal](err); err != nil && !answered {
		return nil, api.Errorf(api.CodeTimeout, "query "+name+" for its private attributes", "%v", err)
	}
	return list, err
}

func (k *Manager) handlePrivate(_ context.Context, _ peer.Identity, q privateRequest) ([]api.Attribute, error) {
	if len(q.Changes) > 0 {
		return []api.Attribute{}, nodeapi.WithStatus(http.StatusInternalServerError, k.privates.set(q.Changes))
	}
	return append([]api.Attribute{}, k.privates.list(k.name, q.Name)...), nil
}
