// Package lists has the operations on slices that package slices lacks.
package lists

import (
	"cmp"
	"maps"
	"slices"
)

// Filter returns a new list of the items that keep accepts, or nil if there are none.
func Filter[T any](list []T, keep func(T) bool) (out []T) {
	for _, x := range list {
		if keep(x) {
			out = append(out, x)
		}
	}
	return out
}

// Count returns how many items pass a test.
func Count[T any](list []T, test func(T) bool) (n int) {
	for _, x := range list {
		if test(x) {
			n++
		}
	}
	return n
}

// WithoutFunc is slices.DeleteFunc on a copy. The result is nil only if list is.
func WithoutFunc[T any](list []T, drop func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), drop)
}

// Without returns a copy without the items. The result is nil only if list is.
func Without[T comparable](list []T, items ...T) []T {
	return WithoutFunc(list, func(x T) bool { return slices.Contains(items, x) })
}

// Overlap reports whether two lists have an item in common. It compares all pairs.
func Overlap[T comparable](a, b []T) bool {
	return slices.ContainsFunc(a, func(x T) bool { return slices.Contains(b, x) })
}

// AppendNew appends an item unless the list has it.
func AppendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

// SortUnique sorts a list in place, and returns it without duplicates.
func SortUnique[T cmp.Ordered](list []T) []T {
	slices.Sort(list)
	return slices.Compact(list)
}

// Set returns the items as a set.
func Set[T comparable](list []T) map[T]bool {
	set := make(map[T]bool, len(list))
	for _, x := range list {
		set[x] = true
	}
	return set
}

// TrueFirst compares two truth values for a sort in which true comes before false.
func TrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// SortedKeys returns the keys of a map in ascending order.
func SortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
