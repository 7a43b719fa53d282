package status

import (
	"paceline/agent/api"
	"paceline/agent/cib"
)

// Target is the resource that a request names, with its ancestors and members.
type Target struct {
	Resource  *cib.Resource
	Ancestors []*cib.Resource // from the direct parent up
	Members   []string        // IDs of the primitives in it, itself included
}

// Top is the outermost collection the resource is in, or itself.
func (t Target) Top() *cib.Resource {
	if n := len(t.Ancestors); n > 0 {
		return t.Ancestors[n-1]
	}
	return t.Resource
}

// Find returns the resource with an ID, or an *api.Error with CodeNotFound and the nearest name as its hint.
func Find(c *cib.Configuration, id string) (Target, error) {
	var t Target
	parents := map[*cib.Resource]*cib.Resource{}
	for r, parent := range c.Walk() {
		if parents[r] = parent; r.ID == id {
			t.Resource = r
			break
		}
	}
	if t.Resource == nil {
		e := api.Errorf(api.CodeNotFound, "", "there is no resource %q", id)
		if near := cib.Near(id, c.ResourceIDs()); near != "" {
			return t, e.WithHint("did you mean %s? `paceline status` lists all resources", near)
		}
		return t, e.WithHint("`paceline status` lists the resources")
	}
	for a := parents[t.Resource]; a != nil; a = parents[a] {
		t.Ancestors = append(t.Ancestors, a)
	}
	t.Members = Primitives(t.Resource)
	return t, nil
}

// Primitives lists the IDs of the primitives in a resource, itself included.
func Primitives(r *cib.Resource) []string {
	if r.Kind == cib.KindPrimitive {
		return []string{r.ID}
	}
	var out []string
	for _, c := range r.Children {
		out = append(out, Primitives(c)...)
	}
	return out
}
