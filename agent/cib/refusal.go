package cib

import (
	"fmt"
	"strconv"
	"strings"
)

// RefusalsAttribute lists, in the record of a failed migrate_to that left the resource running, the nodes that rejected it.
const RefusalsAttribute = "paceline-refused"

// Refusal is a node that rejected a live migration.
type Refusal struct {
	Node  string
	Count int   // consecutive rejections
	At    int64 // time of the last one, in Unix seconds
}

// refusalsMax bounds the refusals in a record.
const refusalsMax = 32

// Refusals returns the nodes that rejected the resource, newest first; none unless the migration failed and left it running.
func (r *OpRecord) Refusals() []Refusal {
	var out []Refusal
	for _, a := range r.Extra {
		if a.Name != RefusalsAttribute {
			continue
		}
		for entry := range strings.FieldsSeq(a.Value) {
			count, rest, _ := strings.Cut(entry, "@")
			at, node, ok := strings.Cut(rest, "@")
			c, err := strconv.Atoi(count)
			t, err2 := strconv.ParseInt(at, 10, 64)
			if ok && err == nil && err2 == nil && c > 0 && t > 0 && node != "" && len(out) < refusalsMax {
				out = append(out, Refusal{Node: node, Count: c, At: t})
			}
		}
	}
	return out
}

// SetRefusals records the nodes that rejected the resource, newest first.
func (r *OpRecord) SetRefusals(list []Refusal) {
	if len(list) == 0 {
		return
	}
	list = list[:min(len(list), refusalsMax)]
	words := make([]string, len(list))
	for i, x := range list {
		words[i] = fmt.Sprintf("%d@%d@%s", x.Count, x.At, x.Node)
	}
	r.Extra = append(r.Extra, Attr{Name: RefusalsAttribute, Value: strings.Join(words, " ")})
}
