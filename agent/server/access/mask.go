package access

import (
	"encoding"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// nameMax bounds a name that is looked for in texts which are not for everybody: no ID is longer.
const nameMax = 256

// Mask keeps names and values out of answers. A hidden name counts wherever it stands between characters that are neither letters nor
// digits ("web" in "fail-count-web" and "web_monitor_0"), unless it is part of a longer name that is visible ("web-ip").
type Mask struct {
	names  map[string]bool // true: hidden; false: visible
	values map[string]bool
	// lengths are those of the values, by their first byte, longest first.
	lengths map[byte][]int
}

// NewMask makes a mask. Hidden names of digits alone are left out: they are IDs of nodes whose names are masked, and stand in too
// many numbers.
func NewMask(hidden, visible, values []string) *Mask {
	m := &Mask{names: map[string]bool{}, values: map[string]bool{}, lengths: map[byte][]int{}}
	for _, n := range hidden {
		if _, err := strconv.ParseUint(n, 10, 64); err != nil {
			m.names[n] = true
		}
	}
	for _, n := range visible {
		m.names[n] = false
	}
	values = slices.Clone(values)
	slices.SortFunc(values, func(a, b string) int { return len(b) - len(a) })
	for _, v := range values {
		if v != "" {
			m.values[v] = true
			m.lengths[v[0]] = slices.Compact(append(m.lengths[v[0]], len(v)))
		}
	}
	return m
}

// Without returns a mask that lets through the names that a text contains already.
func (m *Mask) Without(text string) *Mask {
	out := &Mask{names: map[string]bool{}, values: m.values, lengths: m.lengths}
	for n, hidden := range m.names {
		out.names[n] = hidden && !strings.Contains(text, n)
	}
	return out
}

func word(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c >= 0x80
}

// quotedOutput matches the output of a service at the end of a reason. A service may print anything.
var quotedOutput = regexp.MustCompile(`; last (output|line of its log): .*`)

// Text returns the text with every hidden name and value replaced, and without the output of services.
func (m *Mask) Text(text string) string {
	return m.replace(quotedOutput.ReplaceAllString(text, ""), m.lengths)
}

// Names reports whether a text contains a hidden name.
func (m *Mask) Names(text string) bool { return m.replace(text, nil) != text }

func (m *Mask) replace(text string, lengths map[byte][]int) string {
	var b strings.Builder
	for at := 0; at < len(text); {
		length := m.nameAt(text, at)
		hide := m.names[text[at:at+length]]
		for _, n := range lengths[text[at]] {
			if n > length && at+n <= len(text) && m.values[text[at:at+n]] {
				length, hide = n, true
				break
			}
		}
		length = max(length, 1)
		if hide {
			b.WriteString(cib.Mask)
		} else {
			b.WriteString(text[at : at+length])
		}
		at += length
	}
	return b.String()
}

// nameAt returns the length of the longest known name that begins at an offset and ends where a word ends; 0 if there is none.
func (m *Mask) nameAt(text string, at int) (length int) {
	if at > 0 && word(text[at-1]) || !word(text[at]) && text[at] != '_' {
		return 0
	}
	for end := at; end < len(text) && end-at <= nameMax && text[end] != ' ' && text[end] != '\n' && text[end] != '"'; {
		end++
		if end < len(text) && word(text[end]) {
			continue
		}
		if _, known := m.names[text[at:end]]; known {
			length = end - at
		}
	}
	return length
}

// content is what a string field of an answer holds.
type content int

const (
	freeText  content = iota // hidden names and values in it are masked; the default, so that a new field is safe
	keyword                  // the product's own vocabulary: never changed
	reference                // the name of an object: a list item that refers to a hidden one is dropped
	datum                    // a single value: masked only if it equals a hidden one
	step                     // free text about one object: dropped if that is hidden
)

// contents classifies fields by their JSON name, or by type and JSON name.
var contents = func() map[string]content {
	out := map[string]content{}
	for kind, fields := range map[content]string{
		keyword: "severity state role target_role kind operation outcome status action verdict rc_text type scope version count agent agents " +
			"health incarnation transition may cluster authority Problem.name Check.name Inspection.missing",
		reference: "id name node nodes resource resources object target device devices executor coordinator keeper alert witness " +
			"reached unreached unarmed",
		datum: "schedule address from ports zone server recipient data label service site log",
		step:  "ordered results would",
	} {
		for field := range strings.FieldsSeq(fields) {
			out[field] = kind
		}
	}
	return out
}()

// Filter returns a copy of an answer without what the mask hides. Numbers, times and durations are never changed.
func Filter[T any](m *Mask, answer T) T {
	clean, _ := m.filter(reflect.ValueOf(&answer).Elem(), freeText)
	reflect.ValueOf(&answer).Elem().Set(clean)
	return answer
}

// filter returns a cleaned copy, and whether the value itself (not a list in it) refers to a hidden object.
func (m *Mask) filter(v reflect.Value, holds content) (clean reflect.Value, refers bool) {
	t := v.Type()
	if t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) || v.IsZero() {
		return v, false
	}
	out := reflect.New(t).Elem()
	switch t.Kind() {
	case reflect.String:
		text, refers := m.field(v.String(), holds)
		out.SetString(text)
		return out, refers
	case reflect.Interface:
		clean, refers = m.filter(v.Elem(), holds)
		out.Set(clean)
	case reflect.Pointer:
		clean, refers = m.filter(v.Elem(), holds)
		out.Set(reflect.New(t.Elem()))
		out.Elem().Set(clean)
	case reflect.Slice:
		out.Set(reflect.MakeSlice(t, 0, v.Len()))
		for i := range v.Len() {
			if item, drop := m.filter(v.Index(i), holds); !drop {
				out.Set(reflect.Append(out, item))
			}
		}
	case reflect.Map:
		out.Set(reflect.MakeMap(t))
		for key, item := range v.Seq2() {
			if key.Kind() != reflect.String || !m.Names(key.String()) {
				clean, _ = m.filter(item, holds)
				out.SetMapIndex(key, clean)
			}
		}
	case reflect.Struct:
		if run, is := reflect.TypeAssert[api.JobRun](v); is && run.Outcome == api.RunDone {
			run.Reason = "" // its last line of output
			v = reflect.ValueOf(run)
		}
		for i := range t.NumField() {
			if !t.Field(i).IsExported() {
				continue
			}
			name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
			holds, own := contents[t.Name()+"."+name]
			if !own {
				holds = contents[name]
			}
			clean, hidden := m.filter(v.Field(i), holds)
			out.Field(i).Set(clean)
			// An optional part, such as the last run of a job, does not take its owner with it.
			refers = refers || hidden && v.Field(i).Kind() != reflect.Pointer
		}
	default:
		return v, false
	}
	return out, refers
}

func (m *Mask) field(text string, holds content) (clean string, refers bool) {
	switch holds {
	case keyword:
		return text, false
	case reference:
		clean = m.replace(text, nil)
		return clean, clean != text
	case datum:
		if _, name := m.names[text]; !name && m.values[text] {
			return cib.Mask, false
		}
		return text, false
	}
	return m.Text(text), holds == step && m.Names(text)
}
