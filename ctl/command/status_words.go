package command

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/ctl/render"
)

// statusWords are the words that may follow status, as in older shells; each has a flag of the same meaning where it is not
// shown anyway.
var statusWords = []string{
	"full", "bynode", "inactive", "ops", "timing", "failcounts", "attributes", "verbose", "detail", "brief", "simple", "tickets", "noheaders", "quiet", "html",
}

// more is what a status shows on demand, from the whole state.
type more struct {
	ops, failcounts, attributes bool
}

// statusView reads what is to be shown from flags and words.
func (in *invocation) statusView() (v render.View, m more, simple bool, err error) {
	v = render.View{ByNode: in.c.Bool("by-node"), Brief: in.c.Bool("brief"), Paint: render.Painter(in.colour())}
	m = more{ops: in.c.Bool("ops"), failcounts: in.c.Bool("failcounts"), attributes: in.c.Bool("attributes")}
	simple = in.c.Bool("simple")
	for _, w := range in.args {
		if !slices.Contains(statusWords, w) {
			e := usagef("paceline status: unknown keyword %q", w)
			e.hint = "valid keywords: " + strings.Join(statusWords, ", ")
			if w == "xml" {
				e.hint = "for machine-readable output, use `paceline status --json`; for the configuration and status in XML, use `paceline configure xml`"
			}
			return v, m, simple, e
		}
		switch w {
		case "full":
			m = more{true, true, true}
		case "bynode":
			v.ByNode = true
		case "ops", "timing":
			m.ops = true
		case "failcounts":
			m.failcounts = true
		case "attributes":
			m.attributes = true
		case "verbose", "detail":
			v.Detail = true
		case "brief":
			v.Brief = true
		case "noheaders", "quiet":
			v.NoHeader = true
		case "simple":
			simple = true
		}
	}
	return v, m, simple, nil
}

// write adds what was asked for beyond the status.
func (m more) write(w io.Writer, c *cib.CIB, paint render.Painter) error {
	if m.attributes {
		fmt.Fprintln(w, "\nNode Attributes:")
		for _, n := range c.Configuration.Nodes {
			list := attributesOf(c, n.Uname)
			if len(list) == 0 {
				continue
			}
			fmt.Fprintf(w, "  * Node %s:\n", n.Uname)
			for _, a := range list {
				fmt.Fprintf(w, "    * %s = %s%s\n", a.Name, shownValue(a), a.lifetimeNote())
			}
		}
	}
	if m.failcounts {
		fmt.Fprintln(w, "\nFail Counts:")
		list := failcountsOf(c, nil, "")
		if len(list) == 0 {
			fmt.Fprintln(w, "  * none")
		}
		for _, f := range list {
			text := fmt.Sprintf("%s on %s: %s", f.Resource, f.Node, f.Count)
			if f.Operation != "" {
				text += " (" + f.Operation + ")"
			}
			if !f.Last.IsZero() {
				text += ", last " + render.Moment(f.Last)
			}
			fmt.Fprintf(w, "  * %s\n", paint.Warn(text))
		}
	}
	if m.ops {
		fmt.Fprintln(w, "\nOperations:")
		var b bytes.Buffer
		if err := writeOperations(&b, operationsOf(c, nil, "")); err != nil {
			return err
		}
		for line := range strings.Lines(b.String()) {
			fmt.Fprint(w, "  "+line)
		}
	}
	return nil
}
