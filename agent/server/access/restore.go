package access

import (
	"bytes"
	"encoding/json"
	"slices"

	"paceline/agent/cib"
)

// Restore puts what the user may not read back into a configuration that they have read and edited, so that only their edit is judged and
// committed. It works on top-level objects: one that is hidden in whole or in part cannot be changed, deleted or defined again this way,
// and the error is then a *Refusal. The arguments are not changed.
func (r Rights) Restore(c *cib.CIB, edited cib.Configuration) (cib.Configuration, error) {
	read, err := r.Read(&cib.CIB{Configuration: c.Configuration})
	if err != nil {
		return edited, err
	}
	full, seen, out := &c.Configuration, &read.Configuration, edited
	var refused string
	out.Options = restore(&refused, full.Options, seen.Options, out.Options)
	out.RscDefaults = restore(&refused, full.RscDefaults, seen.RscDefaults, out.RscDefaults)
	out.OpDefaults = restore(&refused, full.OpDefaults, seen.OpDefaults, out.OpDefaults)
	out.Nodes = restore(&refused, full.Nodes, seen.Nodes, out.Nodes)
	out.Resources = restore(&refused, full.Resources, seen.Resources, out.Resources)
	out.Templates = restore(&refused, full.Templates, seen.Templates, out.Templates)
	out.Constraints = restore(&refused, full.Constraints, seen.Constraints, out.Constraints)
	out.Topology = restore(&refused, full.Topology, seen.Topology, out.Topology)
	out.Tags = restore(&refused, full.Tags, seen.Tags, out.Tags)
	out.ACLs.Targets = restore(&refused, full.ACLs.Targets, seen.ACLs.Targets, out.ACLs.Targets)
	out.ACLs.Groups = restore(&refused, full.ACLs.Groups, seen.ACLs.Groups, out.ACLs.Groups)
	out.ACLs.Roles = restore(&refused, full.ACLs.Roles, seen.ACLs.Roles, out.ACLs.Roles)
	out.Alerts = restore(&refused, full.Alerts, seen.Alerts, out.Alerts)
	if out.Comment == seen.Comment {
		out.Comment = full.Comment
	}
	if refused != "" {
		return edited, &Refusal{User: r.user, Act: "replace or delete", Object: refused, Why: "the user may not read all of it"}
	}
	return out, nil
}

// restore is Restore for one list. A hidden object stays after its predecessor. refused is set to the ID of an object that was edited
// although some of it is hidden.
func restore[T cib.Keyed](refused *string, full, seen, edited []T) []T {
	out := slices.Clone(edited)
	shown := map[string][]byte{}
	for _, x := range seen {
		shown[x.Key()] = encoded(x)
	}
	place := 0
	for _, x := range full {
		was, visible := shown[x.Key()]
		at := slices.IndexFunc(out, func(o T) bool { return o.Key() == x.Key() })
		switch {
		case !visible && at < 0:
			out, at = slices.Insert(out, place, x), place
		case visible && at >= 0 && bytes.Equal(was, encoded(out[at])):
			out[at] = x
		case !bytes.Equal(was, encoded(x)):
			*refused = x.Key()
		}
		if at >= 0 {
			place = at + 1
		}
	}
	return out
}

// Same reports whether two parts of a state have the same content.
func Same[T any](a, b T) bool { return bytes.Equal(encoded(a), encoded(b)) }

func encoded[T any](object T) []byte {
	data, _ := json.Marshal(object) // plain data always has a JSON form
	return data
}
