// Package xpath selects elements of a document by the subset of XPath that access permissions are written in.
//
// It guarantees that a path which it takes means the same on every node and in every release, and that one beyond the subset is refused
// with the place: a permission that is understood by some nodes alone would hold on some nodes alone.
package xpath

import (
	"fmt"
	"slices"
	"strings"

	"github.com/beevik/etree"
)

// Path is a path of an access permission, of the subset of XPath 1.0 that can be told to select what people mean:
//
//	paths   /a/b//c, with * for any element, several joined by |
//	tests   [@name], [@name='v'], [@name!='v'], starts-with(@name,'v'), contains(@name,'v'), not(...), and, or, parentheses
//
// Everything else (axes, positions, element values, other functions, attributes as the result) is refused by Parse.
type Path struct {
	paths []steps
}

const (
	// textMax bounds a path in bytes, depthMax its nested parentheses: people write a line.
	textMax  = 2000
	depthMax = 20
)

type steps []step

// step goes down: to children, or with deep to all descendants.
type step struct {
	deep  bool
	name  string // "*" is any
	tests []predicate
}

type predicate func(*etree.Element) bool

// Parse reads a path. The error says where it leaves the subset.
func Parse(text string) (Path, error) {
	p := &parser{text: text}
	if len(text) > textMax {
		return Path{}, fmt.Errorf("xpath: longer than %d characters", textMax)
	}
	var x Path
	for {
		path := p.path()
		if p.err != nil {
			return Path{}, p.err
		}
		x.paths = append(x.paths, path)
		if !p.take("|") {
			break
		}
	}
	if p.space(); p.at < len(p.text) {
		p.fail("unexpected %q", p.rest())
	}
	return x, p.err
}

// Select returns the elements that the path means in the document whose outermost element is root, each once.
func (x Path) Select(root *etree.Element) []*etree.Element {
	var out []*etree.Element
	seen := map[*etree.Element]bool{}
	for _, path := range x.paths {
		document := etree.NewElement("")
		document.Child = []etree.Token{root} // above the root, without taking it from where it is
		found := []*etree.Element{document}
		for _, step := range path {
			found = step.from(found)
		}
		for _, e := range found {
			if !seen[e] {
				seen[e] = true
				out = append(out, e)
			}
		}
	}
	return out
}

func (s step) from(list []*etree.Element) []*etree.Element {
	var out []*etree.Element
	seen := map[*etree.Element]bool{}
	var down func(e *etree.Element)
	down = func(e *etree.Element) {
		for child := range e.ChildElementsSeq() {
			if s.fits(child) && !seen[child] {
				seen[child] = true
				out = append(out, child)
			}
			if s.deep {
				down(child)
			}
		}
	}
	for _, e := range list {
		down(e)
	}
	return out
}

func (s step) fits(e *etree.Element) bool {
	return (s.name == "*" || s.name == e.Tag) && !slices.ContainsFunc(s.tests, func(t predicate) bool { return !t(e) })
}

type parser struct {
	text  string
	at    int
	depth int
	err   error
}

func (p *parser) rest() string { return fmt.Sprintf("%.20s", p.text[p.at:]) }

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("xpath %q, character %d: %s", p.text, p.at+1, fmt.Sprintf(format, args...))
	}
}

func (p *parser) space() {
	p.at = len(p.text) - len(strings.TrimLeft(p.text[p.at:], " \t\r\n"))
}

func (p *parser) take(word string) bool {
	p.space()
	if strings.HasPrefix(p.text[p.at:], word) {
		p.at += len(word)
		return true
	}
	return false
}

func (p *parser) want(word string) {
	if !p.take(word) {
		p.fail("expected %q", word)
	}
}

// name reads a name, or returns "".
func (p *parser) name() string {
	p.space()
	name := LeadingName(p.text[p.at:])
	p.at += len(name)
	return name
}

// LeadingName returns the ASCII name, without a prefix, with which a text begins, or "".
func LeadingName(text string) string {
	for i := range len(text) {
		c := text[i]
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_'
		inner := i > 0 && (c >= '0' && c <= '9' || c == '-' || c == '.')
		if !letter && !inner {
			return text[:i]
		}
	}
	return text
}

func (p *parser) path() steps {
	var path steps
	for {
		s := step{}
		switch {
		case p.take("//"):
			s.deep = true
		case p.take("/"):
		case len(path) == 0:
			p.fail("a path must begin with / or //")
			return nil
		default:
			return path
		}
		if p.take("@") {
			p.fail("permissions apply to elements, not to single attributes: test attributes in brackets")
			return nil
		}
		if s.name = "*"; !p.take("*") {
			s.name = p.name()
		}
		switch {
		case s.name == "":
			p.fail("expected an element name")
		case p.take("::"):
			p.fail("axes are not supported")
		case p.take("("):
			p.fail("functions are supported in brackets only")
		}
		for p.err == nil && p.take("[") {
			s.tests = append(s.tests, p.either())
			p.want("]")
		}
		if p.err != nil {
			return nil
		}
		path = append(path, s)
	}
}

// keyword takes a word that is not the beginning of a longer name.
func (p *parser) keyword(word string) bool {
	from := p.at
	if p.name() == word {
		return true
	}
	p.at = from
	return false
}

func (p *parser) either() predicate {
	test := p.both()
	for p.err == nil && p.keyword("or") {
		a, b := test, p.both()
		test = func(e *etree.Element) bool { return a(e) || b(e) }
	}
	return test
}

func (p *parser) both() predicate {
	test := p.one()
	for p.err == nil && p.keyword("and") {
		a, b := test, p.one()
		test = func(e *etree.Element) bool { return a(e) && b(e) }
	}
	return test
}

func (p *parser) nested() predicate {
	if p.depth++; p.depth > depthMax {
		p.fail("parentheses are nested deeper than %d", depthMax)
		return nil
	}
	defer func() { p.depth-- }()
	test := p.either()
	p.want(")")
	return test
}

func (p *parser) one() predicate {
	if p.take("(") {
		return p.nested()
	}
	if p.take("@") {
		name := p.name()
		if name == "" {
			p.fail("expected an attribute name")
		}
		if negated := p.take("!="); negated || p.take("=") {
			want := p.literal()
			return func(e *etree.Element) bool { v, ok := Attribute(e, name); return ok && (v == want) != negated }
		}
		return func(e *etree.Element) bool { _, ok := Attribute(e, name); return ok }
	}
	switch word := p.name(); {
	case word == "not" && p.take("("):
		test := p.nested()
		return func(e *etree.Element) bool { return !test(e) }
	case word == "starts-with" && p.take("("):
		return p.compare(strings.HasPrefix)
	case word == "contains" && p.take("("):
		return p.compare(strings.Contains)
	case word != "":
		p.fail("%q is not supported: only attribute tests are (@name='value')", word)
	default:
		p.fail("expected an attribute test")
	}
	return nil
}

func (p *parser) compare(holds func(value, with string) bool) predicate {
	p.want("@")
	name := p.name()
	if name == "" {
		p.fail("expected an attribute name")
	}
	p.want(",")
	want := p.literal()
	p.want(")")
	return func(e *etree.Element) bool { v, _ := Attribute(e, name); return holds(v, want) }
}

func (p *parser) literal() string {
	p.space()
	for _, quote := range []string{"'", `"`} {
		rest, opened := strings.CutPrefix(p.text[p.at:], quote)
		if text, _, closed := strings.Cut(rest, quote); opened && closed {
			p.at += len(text) + 2
			return text
		}
	}
	p.fail("expected a quoted string")
	return ""
}

// Attribute returns the value of an attribute, and whether the element has it. A nil element has none.
func Attribute(e *etree.Element, name string) (string, bool) {
	if e == nil {
		return "", false
	}
	for _, a := range e.Attr {
		if a.Key == name {
			return a.Value, true
		}
	}
	return "", false
}
