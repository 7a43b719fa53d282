// Package access decides who may read and write what of a CIB.
//
// The rules are those of Pacemaker Explained, chapter "Access Control Lists": a permission names elements of the XML form of
// the CIB by type, ID or XPath, and holds for them and for all within; the most deeply nested match decides, and of several
// for the same element deny before write before read; what no permission names is denied. Root, the daemon's own user and
// the user hacluster have everything; everybody else who reaches the daemon has everything as long as enable-acl is not
// true.
//
// Guarantees: a user without a permission to write never changes anything; a CIB that was filtered holds no element that its
// reader has no permission for, except the enclosing elements of what may be read, of which the ID alone is left. A role
// whose XPath cannot be understood gives nothing, and takes everything else away: it might have been a deny.
//
// It is a core: no clock, no I/O. Tables and properties test it.
package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/beevik/etree"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/xpath"
	"paceline/agent/sys/lists"
)

// User is who asks.
type User struct {
	Name   string   `json:"name"`
	Groups []string `json:"groups,omitempty"`
	// Super is root, or as good as root.
	Super bool `json:"super,omitempty"`
	// Scope limits a token to less than its user; nil for a user of the machine.
	Scope *Scope `json:"scope,omitempty"`
}

// Scope is what a token is good for: all of one kind, or what roles allow.
type Scope struct {
	Kind  string   `json:"kind,omitempty"` // one of the kinds below; empty with Roles
	Roles []string `json:"roles,omitempty"`
}

// Kinds of scopes.
const (
	ScopeRead  = "read"  // read everything
	ScopeWrite = "write" // read and change everything
	// ScopeMetrics reads the metrics and nothing else.
	ScopeMetrics = "metrics"
	// ScopeRemote is of who asks on a remote node, which is no member: it reads everything but secrets, and changes nothing.
	ScopeRemote = "remote"
)

// mode is what is allowed; the order is that of precedence for the same element, the strongest last.
type mode int

const (
	unsaid mode = iota
	read
	write
	deny
)

// Rights are what one user may do on one configuration. The zero value allows nothing.
type Rights struct {
	user     string
	super    bool
	broken   string // why nothing is allowed
	roles    []string
	granted  []permission
	catalog  []cib.ACLRole // all roles, to name those that would help
	scope    string        // the kind of Scope
	unlisted bool          // the ACL names neither the user nor a group of theirs
}

type permission struct {
	mode   mode
	choose func(*tree) []*etree.Element
}

// All returns the rights of who may do everything.
func All(name string) Rights { return Rights{user: name, super: true} }

// Of returns the rights of a user.
func Of(c *cib.Configuration, u User) Rights {
	r := Rights{user: u.Name, catalog: c.ACLs.Roles}
	if u.Scope != nil {
		r.scope = u.Scope.Kind
	}
	switch {
	case r.scope == ScopeWrite:
		r.super = true
		return r
	case r.scope == ScopeRead:
		r.granted = []permission{{read, everything}}
		return r
	case r.scope == ScopeRemote:
		r.granted = []permission{
			{read, everything},
			{deny, where(func(e *etree.Element) bool {
				return e.Tag == "nvpair" && cib.SecretName(value(e, "name")) && value(e, "value") != ""
			})},
		}
		return r
	case r.scope == ScopeMetrics:
		r.broken = "the token is for metrics only"
		return r
	case u.Scope != nil:
		r.grant(u.Scope.Roles)
		for _, name := range u.Scope.Roles {
			if !slices.Contains(r.roles, name) { // renamed or deleted; it might have had a deny
				r.broken = fmt.Sprintf("role %s of the token no longer exists", name)
			}
		}
		return r
	case u.Super || u.Name == "hacluster" || !Enabled(c):
		r.super = true
		return r
	}
	r.unlisted = true
	for _, t := range c.ACLs.Targets {
		if nameOf(t) == u.Name {
			r.unlisted = false
			r.grant(t.Roles)
		}
	}
	for _, t := range c.ACLs.Groups {
		if slices.Contains(u.Groups, nameOf(t)) {
			r.unlisted = false
			r.grant(t.Roles)
		}
	}
	return r
}

// Enabled says whether the configuration's access rules are obeyed.
func Enabled(c *cib.Configuration) bool {
	v, ok := c.Option("enable-acl")
	on, err := cib.ParseBool(v)
	return ok && (on || err != nil) // what is not understood is no reason to open everything
}

func nameOf(t cib.ACLTarget) string {
	return cmp.Or(t.Name, t.ID)
}

// grant adds roles by name.
func (r *Rights) grant(names []string) {
	available := make(map[string]int, len(r.catalog))
	for i, role := range slices.Backward(r.catalog) {
		available[role.ID] = i
	}
	for _, name := range r.roles {
		delete(available, name)
	}
	for _, name := range names {
		at, ok := available[name]
		if !ok {
			continue
		}
		delete(available, name)
		r.roles = append(r.roles, name)
		for _, p := range r.catalog[at].Permissions {
			compiled, err := compile(p)
			if err != nil {
				r.broken = fmt.Sprintf("permission %s of role %s is invalid: %v", p.ID, name, err)
				continue
			}
			r.granted = append(r.granted, compiled)
		}
	}
}

func compile(p cib.ACLPermission) (permission, error) {
	out := permission{mode: modesByKind[p.Kind]}
	if out.mode == unsaid {
		return out, fmt.Errorf("invalid permission kind %q", p.Kind)
	}
	switch {
	case p.XPath != "":
		x, err := xpath.Parse(meantPath(p.XPath))
		if err != nil {
			return out, err
		}
		out.choose = func(t *tree) []*etree.Element { return x.Select(t.root) }
	case p.Reference != "":
		out.choose = func(t *tree) []*etree.Element { return slices.Clone(t.withID(p.Reference)) }
	case p.ObjectType != "":
		out.choose = where(func(e *etree.Element) bool {
			return e.Tag == p.ObjectType && (p.Attribute == "" || slices.ContainsFunc(e.Attr, func(a etree.Attr) bool { return a.Key == p.Attribute }))
		})
	default:
		return out, fmt.Errorf("it has no target")
	}
	return out, nil
}

func everything(t *tree) []*etree.Element { return []*etree.Element{t.root} }

func where(holds func(*etree.Element) bool) func(*tree) []*etree.Element {
	return func(t *tree) []*etree.Element {
		var out []*etree.Element
		walk(t.root, func(e *etree.Element) {
			if holds(e) {
				out = append(out, e)
			}
		})
		return out
	}
}

func walk(e *etree.Element, see func(*etree.Element)) {
	see(e)
	for child := range e.ChildElementsSeq() {
		walk(child, see)
	}
}

func value(e *etree.Element, name string) string {
	text, _ := xpath.Attribute(e, name)
	return text
}

// Unlimited says whether the user may do everything.
func (r Rights) Unlimited() bool { return r.super }

// MetricsOnly says whether the user may read the metrics, although None says that nothing else is allowed.
func (r Rights) MetricsOnly() bool { return r.scope == ScopeMetrics }

// ForPast returns the rights by which earlier configurations are read. What is hidden now is hidden there, and so is what the user's roles
// denied in any of them: an object may have been renamed or moved since, and the roles with it. earlier is in ascending order.
func (r Rights) ForPast(now *cib.CIB, earlier []*cib.Configuration) Rights {
	r.granted = slices.Clone(r.granted)
	known, own := map[cib.ACLPermission]bool{}, lists.Set(r.roles)
	for _, c := range earlier {
		for _, role := range c.ACLs.Roles {
			for _, p := range role.Permissions {
				if p.Kind != "deny" || known[p] || !own[role.ID] {
					continue
				}
				known[p] = true
				if compiled, err := compile(p); err == nil {
					r.granted = append(r.granted, compiled)
				}
			}
		}
	}
	root := cibxml.Tree(&cib.CIB{Configuration: now.Configuration})
	m, hidden := r.judge(root), map[string]bool{}
	walk(root, func(e *etree.Element) {
		if value(e, "id") != "" && !refers(e) && !m.reads(e) {
			hidden[ownerKey(e)] = true
		}
	})
	if r.hasDeny() {
		hideFormerNames(hidden, earlier)
	}
	r.granted = append(r.granted, permission{deny, where(func(e *etree.Element) bool { return hidden[ownerKey(e)] })})
	return r
}

// None says why the user may do nothing at all; empty if there is something.
func (r Rights) None() string {
	switch {
	case r.super:
		return ""
	case r.broken != "":
		return r.broken
	case r.unlisted:
		return fmt.Sprintf("access control is enabled (enable-acl), and no role is assigned to user %s or their groups", r.user)
	case !slices.ContainsFunc(r.granted, func(p permission) bool { return p.mode != deny }):
		return fmt.Sprintf("no role of user %s grants any permission", r.user)
	}
	return ""
}

// modes says of every element of a tree what is allowed.
type modes map[*etree.Element]mode

func (r Rights) judge(root *etree.Element) modes {
	said, t := modes{}, &tree{root: root}
	if r.None() == "" {
		for _, p := range r.granted {
			for _, e := range p.choose(t) {
				said[e] = max(said[e], p.mode)
			}
		}
	}
	out := modes{}
	var down func(e *etree.Element, inherited mode)
	down = func(e *etree.Element, inherited mode) {
		m := cmp.Or(said[e], inherited)
		if r.super {
			m = write
		}
		out[e] = m
		for child := range e.ChildElementsSeq() {
			down(child, m)
		}
	}
	down(root, deny)
	return out
}

func (m modes) reads(e *etree.Element) bool  { return m[e] == read || m[e] == write }
func (m modes) writes(e *etree.Element) bool { return m[e] == write }

func (r Rights) hasDeny() bool {
	return slices.ContainsFunc(r.granted, func(p permission) bool { return p.mode == deny })
}

// walkConfiguration walks the configuration section of a document.
func walkConfiguration(root *etree.Element, see func(*etree.Element)) {
	walk(root.SelectElement("configuration"), see)
}

var modesByKind = map[string]mode{"read": read, "write": write, "deny": deny}
