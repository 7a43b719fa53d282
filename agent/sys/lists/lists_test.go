package lists

import (
	"reflect"
	"testing"
)

// JSON tells nil from an empty list, so the results are compared exactly.
func TestResults(t *testing.T) {
	list := []int{3, 1, 3, 2}
	for i, c := range []struct{ got, want []int }{
		{Filter(list, func(n int) bool { return n < 3 }), []int{1, 2}},
		{Filter(list, func(int) bool { return false }), nil},
		{Without(list, 3), []int{1, 2}},
		{Without(list, list...), []int{}},
		{Without(nil, 3), nil},
		{AppendNew(list, 1), list},
		{AppendNew(nil, 1), []int{1}},
		{SortUnique([]int{2, 1, 2}), []int{1, 2}},
		{[]int{TrueFirst(true, false), TrueFirst(false, true), TrueFirst(true, true), TrueFirst(false, false)}, []int{-1, 1, 0, 0}},
		{SortedKeys(Set(list)), []int{1, 2, 3}},
		{list, []int{3, 1, 3, 2}},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("case %d: got %#v, want %#v", i, c.got, c.want)
		}
	}
	if !Overlap(list, []int{5, 2}) || Overlap(list, []int{5}) {
		t.Error("Overlap is wrong")
	}
	if set := Set(list); len(set) != 3 || !set[2] {
		t.Errorf("the set is %v", set)
	}
}
