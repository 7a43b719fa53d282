package crm

import (
	"encoding/json"
	"fmt"
	"strconv"

	"paceline/agent/cib"
)

// Note is something about a text that is no mistake, and that a person should know.
type Note struct {
	Line int    `json:"line"` // 0 if it is about the text as a whole
	Text string `json:"text"`
}

func (n Note) String() string {
	if n.Line == 0 {
		return n.Text
	}
	return fmt.Sprintf("line %d: %s", n.Line, n.Text)
}

// Parse reads a text as a whole configuration. An error is of type Errors.
func Parse(text string) (*cib.Configuration, error) {
	return Replace(&cib.Configuration{}, text)
}

// Replace is Parse for a text that replaces a configuration: elements keep the IDs that the text omits.
func Replace(earlier *cib.Configuration, text string) (*cib.Configuration, error) {
	c, _, err := read(&cib.Configuration{}, earlier, text, false)
	return c, err
}

// Update reads a text onto a configuration: objects of an ID that is there are replaced in their place, others are added, and
// sets of cluster-wide values and attributes of nodes are merged. An object that the text has without a comment keeps the one that it
// had. The base stays as it is. An error is of type Errors, and then nothing is returned.
func Update(base *cib.Configuration, text string) (*cib.Configuration, []Note, error) {
	return read(base, base, text, true)
}

// Add is Update that refuses an ID that is there already, as a line of an editing session does. A line about a known node adds to
// the node also here.
func Add(base *cib.Configuration, text string) (*cib.Configuration, []Note, error) {
	return read(base, base, text, false)
}

func read(base, earlier *cib.Configuration, text string, update bool) (*cib.Configuration, []Note, error) {
	if len(text) > TextMax {
		return nil, nil, Errors{place{1, 1}.errorf("the text is longer than %d bytes", TextMax)}
	}
	lines, comment, notes, errs := split(text)
	targets := map[target]place{}
	var statements []*statement
	for _, l := range lines {
		p := &parser{line: l, targets: targets}
		s, err := p.statement()
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if s == nil {
			first := l.words[0]
			notes = append(notes, Note{first.line, strconv.Quote(first.text) + " is a shell command and has no effect here"})
			continue
		}
		statements = append(statements, s)
	}
	if err := errs.sorted(); err != nil {
		return nil, nil, err
	}
	c, err := Copy(base)
	if err != nil {
		return nil, nil, Errors{place{1, 1}.errorf("%s", err)}
	}
	d := &document{c: c, update: update, targets: targets, earlier: earlier, oldLevels: len(c.Topology)}
	if err := d.run(statements).sorted(); err != nil {
		return nil, nil, err
	}
	if comment != "" {
		d.c.Comment = comment
	}
	for _, said := range d.c.Upgrade(base) {
		notes = append(notes, Note{Text: said})
	}
	return d.c, append(notes, d.notes...), nil
}

// Copy returns a configuration that shares nothing with the given one.
func Copy(c *cib.Configuration) (*cib.Configuration, error) {
	text, err := json.Marshal(c)
	out := &cib.Configuration{}
	if err == nil {
		err = json.Unmarshal(text, out)
	}
	if err != nil {
		return nil, fmt.Errorf("copy the configuration: %w", err)
	}
	return out, nil
}
