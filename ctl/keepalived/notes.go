package keepalived

import (
	"cmp"
	"fmt"
	"slices"

	"paceline/agent/sys/lists"
)

// Place is a line of a file; Line is 0 for the file as a whole.
type Place struct {
	File string
	Line int
}

func (p Place) String() string {
	if p.Line == 0 {
		return p.File
	}
	return fmt.Sprintf("%s:%d", p.File, p.Line)
}

// Kind says what a note means for the conversion.
type Kind int

const (
	Omitted Kind = iota // the statement has no effect, or paceline does not need it
	Review              // converted, with a difference or an assumption that the operator should check
	Lost                // the output lacks behavior that the statement has, or may have
	Refused             // the file cannot be converted
)

func (k Kind) String() string { return [...]string{"omitted", "review", "lost", "error"}[k] }

// Note is a remark on a statement.
type Note struct {
	Place
	Last int // the last line of a block that the note covers, or 0
	Kind Kind
	Text string
}

func (n Note) String() string {
	if n.Last > n.Line {
		return fmt.Sprintf("%s-%d: %s: %s", n.Place, n.Last, n.Kind, n.Text)
	}
	return fmt.Sprintf("%s: %s: %s", n.Place, n.Kind, n.Text)
}

type report struct {
	notes   []Note
	seen    map[Note]bool // several nodes may read the same file
	refused bool
}

func (r *report) put(n Note) {
	if r.seen == nil {
		r.seen = map[Note]bool{}
	}
	if !r.seen[n] {
		r.seen[n], r.notes = true, append(r.notes, n)
	}
	r.refused = r.refused || n.Kind == Refused
}

func (r *report) add(kind Kind, at Place, text string) {
	r.put(Note{Place: at, Kind: kind, Text: text})
}

// remark adds a note on a statement with a known keyword.
func (r *report) remark(kind Kind, s *statement, text string) {
	r.add(kind, s.Place, s.keyword()+": "+text)
}

// leaveOut adds a note that covers a statement and its block.
func (r *report) leaveOut(kind Kind, s *statement, text string) {
	s.used, s.covered = true, true
	r.put(Note{Place: s.Place, Last: s.last, Kind: kind, Text: text})
}

// sorted returns the notes by file and line; of a refused conversion, only the errors.
func (r *report) sorted() []Note {
	notes := lists.WithoutFunc(r.notes, func(n Note) bool { return r.refused && n.Kind != Refused })
	slices.SortStableFunc(notes, func(a, b Note) int { return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line)) })
	return notes
}
