package contract

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A recording holds the facts of each step, by its line. In a file, they follow the line, indented, with one line for each place.
type recording map[string][]string

func readRecording(t *testing.T, release, name string) recording {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", release, name))
	must(t, err)
	r, step := recording{}, ""
	for line := range strings.Lines(string(text)) {
		line, indented := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "\t")
		if !indented {
			step = line
			continue
		}
		place, values, _ := strings.Cut(line, " ")
		for value := range strings.SplitSeq(values, "\t") {
			r[step] = append(r[step], place+" "+value)
		}
	}
	return r
}

func (r recording) write(t *testing.T, release, name string, steps []step) {
	t.Helper()
	var b strings.Builder
	for _, s := range steps {
		if len(r[s.line]) == 0 {
			continue
		}
		b.WriteString(s.line)
		last := ""
		for _, fact := range r[s.line] {
			place, value, _ := strings.Cut(fact, " ")
			if place == last {
				b.WriteString("\t" + value)
			} else {
				b.WriteString("\n\t" + fact)
			}
			last = place
		}
		b.WriteString("\n")
	}
	must(t, os.WriteFile(filepath.Join("testdata", release, name), []byte(b.String()), 0o644))
}
