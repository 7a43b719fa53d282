// Package facts is the codec for what the cluster records about a node.
//
// Each fact is stored as a transient attribute, which every release can replicate, and ends when its node is fenced or reboots, except
// for Machine and those in Lasting. The encodings are stored formats. An absent attribute or a malformed field decodes to the zero value.
package facts

import (
	"iter"
	"strings"

	"paceline/agent/cib"
)

// Fact is a typed node attribute.
type Fact[T any] struct {
	Name   string
	Decode func(string) T
	encode func(T) string // "" removes the attribute
}

// Text returns an attribute whose value is plain text.
func Text(name string) Fact[string] {
	same := func(s string) string { return s }
	return Fact[string]{name, same, same}
}

// flag returns an attribute that is either set or absent.
func flag(name string) Fact[bool] {
	return Fact[bool]{name, func(string) bool { return true }, func(is bool) string { return when(is, "true") }}
}

func (f Fact[T]) stored(st *cib.NodeState) string {
	text, _ := st.Transient(f.Name)
	return text
}

// Has reports whether a node has the fact. Here and below, st may be nil.
func (f Fact[T]) Has(st *cib.NodeState) bool { return f.stored(st) != "" }

// Of returns a node's value.
func (f Fact[T]) Of(st *cib.NodeState) (value T) {
	if text := f.stored(st); text != "" {
		return f.Decode(text)
	}
	return value
}

// Clear returns the change that removes the fact from a node.
func (f Fact[T]) Clear(nodeID string) cib.Change {
	return cib.TransientChange(nodeID, f.Name, nil)
}

// Set returns the change that records a value.
func (f Fact[T]) Set(nodeID string, value T) cib.Change {
	change := f.Clear(nodeID)
	if text := f.encode(value); text != "" {
		change.SetTransient.Value = &text
	}
	return change
}

// Update is Set, but returns no change if the node has that value. st must not be nil.
func (f Fact[T]) Update(st *cib.NodeState, value T) []cib.Change {
	if f.stored(st) == f.encode(value) {
		return nil
	}
	return []cib.Change{f.Set(st.ID, value)}
}

// For selects one of a family of facts.
func (f Fact[T]) For(key string) Fact[T] {
	f.Name += key
	return f
}

// Entry is one fact of a family.
type Entry[T any] struct {
	Node  *cib.NodeState
	Key   string
	Value T
}

// All returns the facts of a family on all nodes.
func (f Fact[T]) All(c *cib.CIB) iter.Seq[Entry[T]] {
	return func(yield func(Entry[T]) bool) {
		for _, st := range c.Status.Nodes {
			for p := range cib.Pairs(st.Attributes) {
				if key, is := strings.CutPrefix(p.Name, f.Name); is && !yield(Entry[T]{st, key, f.Decode(p.Value)}) {
					return
				}
			}
		}
	}
}
