package store

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
)

// The format of a log entry or snapshot is the number in its field "v". A node stops applying the log at a field that it does not
// know, so the leader writes the lowest format that can hold the data, and only one that every holder of the log can read.
//
// A field that is not in baseFormat has a struct tag with the format that introduced it, such as `format:"2"`. Once such a field
// is in the log, older releases can neither join nor be reinstalled. It must therefore be set only at an operator's request. Data
// that the cluster writes by itself belongs in fields of baseFormat (see fencecause.go). The one exception is
// cib.RecordStopped, which only large clusters write.
const (
	// baseFormat is read by every release, including those that announce no format.
	baseFormat = 1
	// Format is the newest format that this release reads. Each node announces it in gossip.
	Format = 4
	// CompactFormat is the format of cib.RecordStopped.
	CompactFormat = 4
)

// ErrFormat means that a node cannot read the format that a change, or the existing log, needs. Nothing was changed.
var ErrFormat = errors.New("the log format is not supported by all nodes")

// formatOf returns the lowest format that can hold the value.
func formatOf(v reflect.Value) int {
	format := baseFormat
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			format = formatOf(v.Elem())
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		for _, element := range v.Seq2() {
			format = max(format, formatOf(element))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); !field.IsZero() {
				format = max(format, fieldFormat(v.Type().Field(i)), formatOf(field))
			}
		}
	}
	return format
}

func fieldFormat(field reflect.StructField) int {
	tag, ok := field.Tag.Lookup("format")
	if !ok {
		return baseFormat
	}
	format, err := strconv.Atoi(tag)
	if err != nil {
		panic(fmt.Sprintf("field %s: the format tag %q is not a number", field.Name, tag))
	}
	return format
}

func readable(format int) bool { return format >= baseFormat && format <= Format }

// LogFormat returns the format that a release must read to open this node's log.
func (s *Store) LogFormat() int { return s.state.Load().format }

// requireFormat returns ErrFormat unless the node is known to read the format.
func (s *Store) requireFormat(id string, format int) error {
	if format <= baseFormat || id == s.cfg.ID || s.cfg.FormatOf != nil && s.cfg.FormatOf(id) >= format {
		return nil
	}
	return fmt.Errorf("%w: format %d is needed, and node %s is offline or runs an older release; upgrade that node and bring it online",
		ErrFormat, format, id)
}

// withFormat calls write if every holder of the log reads the format. No node is added until write has returned.
func (s *Store) withFormat(r *run, format int, write func() error) error {
	if format <= s.LogFormat() { // every holder was checked when the format was first written, or when it was added
		return write()
	}
	s.formatMu.Lock()
	defer s.formatMu.Unlock()
	for _, m := range r.members() {
		if err := s.requireFormat(m.ID, format); err != nil {
			return err
		}
	}
	return write()
}

// withReader calls add if the node reads everything that the log has held so far. No newer format is written until add has returned.
func (s *Store) withReader(id string, add func() error) error {
	s.formatMu.Lock()
	defer s.formatMu.Unlock()
	if err := s.requireFormat(id, s.LogFormat()); err != nil {
		return err
	}
	return add()
}
