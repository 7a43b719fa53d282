package cib

import (
	"slices"
	"strings"

	"paceline/agent/sys/lists"
)

const (
	// outputAttribute holds the last lines of output in the record of a failure.
	outputAttribute = "paceline-output"
	// OutputLines and outputMax bound them, because they are replicated and shown in the status. A line has at most outputLineMax bytes.
	OutputLines   = 10
	outputMax     = 1024
	outputLineMax = 300
)

// SetOutput records the last lines of a text, in which secrets must be masked already. An empty text removes them.
func (r *OpRecord) SetOutput(text string) {
	var lines []string
	size := 0
	for _, line := range slices.Backward(strings.Split(text, "\n")) {
		if len(line) > outputLineMax {
			line = line[:outputLineMax] + "..."
		}
		if strings.TrimSpace(line) == "" {
			continue
		}
		if size += len(line) + 1; size > outputMax || len(lines) == OutputLines {
			break
		}
		lines = append(lines, strings.ToValidUTF8(line, ""))
	}
	slices.Reverse(lines)
	if r.Output() != "" {
		r.Extra = lists.WithoutFunc(r.Extra, func(a Attr) bool { return a.Name == outputAttribute })
	}
	if len(lines) > 0 {
		r.Extra = append(slices.Clip(r.Extra), Attr{Name: outputAttribute, Value: strings.Join(lines, "\n")})
	}
}

// Output returns what SetOutput recorded.
func (r *OpRecord) Output() string { return attrValue(r.Extra, outputAttribute) }

func attrValue(list []Attr, name string) string {
	for _, a := range list {
		if a.Name == name {
			return a.Value
		}
	}
	return ""
}
