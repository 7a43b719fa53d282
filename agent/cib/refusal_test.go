package cib

import (
	"reflect"
	"testing"
)

func TestRefusals(t *testing.T) {
	list := []Refusal{{"node2", 3, 1_800_000_000}, {"a@b", 1, 1_799_999_990}}
	var op OpRecord
	op.SetRefusals(list)
	if got := op.Refusals(); !reflect.DeepEqual(got, list) {
		t.Errorf("got %v", got)
	}
	for _, text := range []string{"", "x", "1@2", "0@5@n", "1@x@n", "1@5@", "-1@5@n"} {
		op := OpRecord{Extra: []Attr{{Name: RefusalsAttribute, Value: text}}}
		if got := op.Refusals(); got != nil {
			t.Errorf("%q: %v", text, got)
		}
	}
	op = OpRecord{}
	op.SetRefusals(make([]Refusal, 100))
	if op.SetRefusals(nil); len(op.Extra) != 1 {
		t.Errorf("%v", op.Extra)
	}
}
