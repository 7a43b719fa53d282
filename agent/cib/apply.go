package cib

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"paceline/agent/sys/lists"
)

// Apply returns the CIB that the change makes of c. It is pure and deterministic: c stays as it was, and the result
// shares with it (and with the change) everything that did not change, so neither may be written to afterwards. A change
// that changes nothing returns c itself. On an error, which names the object that it is about, nothing has changed.
//
// A changed configuration raises Header.Epoch, a changed status Header.NumUpdates, once for the whole of a batch.
func Apply(c *CIB, change Change) (*CIB, error) {
	out := c.clone()
	switch err := (draft{out}).apply(&change, 0); {
	case errors.Is(err, errUnchanged):
		return c, nil
	case err != nil:
		return c, err
	}
	if change.Configures() {
		out.Header.Epoch++
		out.Header.NumUpdates = 0
	} else {
		out.Header.NumUpdates++
	}
	return out, nil
}

// Configures tells whether the change is one of the configuration, which counts as a commit of a person.
func (ch Change) Configures() bool {
	return ch.Configure != nil || ch.SetOption != nil || ch.SetMeta != nil || ch.SetNodeAttr != nil || ch.PutNode != nil ||
		ch.DropNode != nil || ch.PutConstraint != nil || ch.DropConstraint != nil || slices.ContainsFunc(ch.Batch, Change.Configures)
}

// exactlyOne reports whether one of the conditions holds, and no other.
func exactlyOne(conditions ...bool) bool {
	at := slices.Index(conditions, true)
	return at >= 0 && !slices.Contains(conditions[at+1:], true)
}

func (ch *Change) fieldsSet() (count int) {
	fields := reflect.ValueOf(ch).Elem()
	for i := range fields.NumField() {
		if !fields.Field(i).IsZero() {
			count++
		}
	}
	return count
}

// errShape tells of a change that has no or several fields set.
var errShape = errors.New("a change must have exactly one of its fields set")

// draft is the shallow copy of a CIB that Apply edits. Its fields may be replaced, but what they point at is shared.
type draft struct{ *CIB }

// errUnchanged is the result of a valid change that has left the draft as it was. It may be wrapped.
var errUnchanged = errors.New("nothing changed")

func (c draft) apply(ch *Change, depth int) error {
	if ch.fieldsSet() != 1 {
		return errShape
	}
	switch {
	case ch.Batch != nil:
		if depth >= batchDepthMax {
			return fmt.Errorf("batches are nested deeper than %d", batchDepthMax)
		}
		result := errUnchanged
		for i := range ch.Batch {
			if err := c.apply(&ch.Batch[i], depth+1); err == nil {
				result = nil
			} else if !errors.Is(err, errUnchanged) {
				return fmt.Errorf("change %d of the batch: %w", i+1, err)
			}
		}
		return result
	case ch.Configure != nil:
		c.Configuration = ch.Configure.Configuration
		return c.Configuration.whole()
	case ch.SetOption != nil:
		return c.setOption(ch.SetOption)
	case ch.SetMeta != nil:
		return c.setMeta(ch.SetMeta)
	case ch.SetNodeAttr != nil:
		return c.setNodeAttr(ch.SetNodeAttr)
	case ch.PutNode != nil:
		return c.putNode(ch.PutNode)
	case ch.DropNode != nil:
		return c.dropNode(ch.DropNode)
	case ch.PutConstraint != nil:
		return c.putConstraint(&ch.PutConstraint.Constraint)
	case ch.DropConstraint != nil:
		return c.dropConstraint(ch.DropConstraint.ID)
	case ch.NodeStatus != nil:
		return c.nodeStatus(ch.NodeStatus)
	case ch.ClearNode != nil:
		return c.clearNode(ch.ClearNode.ID)
	case ch.RecordOp != nil:
		return c.recordOp(ch.RecordOp)
	case ch.RecordStopped != nil:
		return c.recordStopped(ch.RecordStopped)
	case ch.ForgetOps != nil:
		return c.forgetOps(ch.ForgetOps)
	case ch.SetTransient != nil:
		return c.setTransient(ch.SetTransient)
	case ch.SetTicket != nil:
		return c.setTicket(ch.SetTicket)
	case ch.RecordFence != nil:
		return c.recordFence(ch.RecordFence.Event)
	case ch.SetAccess != nil:
		return c.setAccess(ch.SetAccess)
	default:
		return c.setQuorum(ch.SetQuorum)
	}
}

// clone returns a copy of the root that may be written to; what its fields point at may not.
func (c *CIB) clone() *CIB {
	return new(*c)
}

// with returns a copy of the list with element i replaced, or appended when i is -1.
func with[T any](list []T, i int, value T) []T {
	if i < 0 {
		return append(slices.Clip(list), value)
	}
	out := slices.Clone(list)
	out[i] = value
	return out
}

// without returns a copy of the list that lacks the elements of which drop is true, or the list itself if there are none.
func without[T any](list []T, drop func(T) bool) []T {
	if !slices.ContainsFunc(list, drop) {
		return list
	}
	return lists.Filter(list, func(v T) bool { return !drop(v) })
}

// setPair returns the sets changed so that the first of the names has that value, and the other names none. Sets with a
// rule decide only where the rule holds, and are left as they are. The pair stays where one of the names stood already, so
// that sets and scores keep their meaning; else it goes into the first set of one's own, or into a new first one.
func setPair(sets []NVSet, names []string, value, newSet string, ids idSource) []NVSet {
	homeSet, homePair := homeOf(sets, names)
	out := slices.Clone(sets)
	for i := range out {
		s := &out[i]
		if s.Rule != nil {
			continue
		}
		var pairs []NVPair
		for j, p := range s.Pairs {
			switch {
			case i == homeSet && j == homePair:
				pairs = append(pairs, NVPair{ID: p.ID, Name: names[0], Value: value})
			case !slices.Contains(names, p.Name):
				pairs = append(pairs, p)
			}
		}
		s.Pairs = pairs
	}
	if homeSet >= 0 {
		return out
	}
	at := slices.IndexFunc(out, func(s NVSet) bool { return s.Rule == nil && s.IDRef == "" })
	if at < 0 {
		out = append([]NVSet{{ID: ids(newSet)}}, out...)
		at = 0
	}
	s := &out[at]
	s.Pairs = with(s.Pairs, -1, NVPair{ID: ids(s.ID + "-" + names[0]), Name: names[0], Value: value})
	return out
}

// homeOf finds the pair that decides the value of the names: the places of the set and of the pair in it, or -1.
func homeOf(sets []NVSet, names []string) (set, pair int) {
	for _, i := range setOrder(sets) {
		if sets[i].Rule != nil {
			continue
		}
		for j, p := range sets[i].Pairs {
			if slices.Contains(names, p.Name) && p.IDRef == "" {
				return i, j
			}
		}
	}
	return -1, -1
}

// dropPair replaces the sets by a copy without the pairs of the names, also in sets with a rule. It reports whether there were any.
func dropPair(sets *[]NVSet, names ...string) bool {
	named := func(p NVPair) bool { return slices.Contains(names, p.Name) }
	found := anyPair(*sets, named)
	if found {
		changeEach(sets, func(s *NVSet) { s.Pairs = without(s.Pairs, named) })
	}
	return found
}

func anyPair(sets []NVSet, matches func(NVPair) bool) bool {
	return slices.ContainsFunc(sets, func(s NVSet) bool { return slices.ContainsFunc(s.Pairs, matches) })
}

// changePair replaces the sets by the result of setPair, or of dropPair for a nil value. Its only error is errUnchanged.
func changePair(sets *[]NVSet, value *string, newSet string, ids idSource, names ...string) error {
	if value != nil {
		*sets = setPair(*sets, names, *value, newSet, ids)
	} else if !dropPair(sets, names...) {
		return errUnchanged
	}
	return nil
}

// isEmpty reports whether a set has no effect.
func isEmpty(s NVSet) bool { return len(s.Pairs) == 0 && s.Rule == nil && s.IDRef == "" }
