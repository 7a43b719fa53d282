package templates

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/ctl/crm"
)

// Types of fields, besides those of agents' parameters.
const (
	TypeList     = "list"     // words separated by spaces
	TypePassword = "password" // stored as a secret
)

// Template describes one setup.
type Template struct {
	Name    string
	Command string // the words after "paceline"
	Short   string
	Long    string
	Fields  []api.AgentParameter
	Arg     string // the field that is the command's argument; the others are flags

	write func(b *builder) error
}

var table = []*Template{service, farm, postgres, fenceIPMI, fenceRedfish, fenceWatchdog, fenceSBD}

// All lists the templates. They are shared and must not be changed.
func All() []*Template { return slices.Clone(table) }

// Find returns the named template, or nil.
func Find(name string) *Template {
	for _, t := range table {
		if t.Name == name {
			return t
		}
	}
	return nil
}

// Values maps field names to the user's input. An empty value selects the default.
type Values map[string]string

// FieldError reports invalid input.
type FieldError struct {
	Field string
	Text  string
}

func (e *FieldError) Error() string { return e.Field + ": " + e.Text }

func invalid(field, format string, args ...any) error {
	return &FieldError{Field: field, Text: fmt.Sprintf(format, args...)}
}

// Secret is a value for the cluster's secret store.
type Secret struct{ Name, Value string }

// Result is a rendered template.
type Result struct {
	Text     string        // crm text, to be loaded as an update
	Message  string        // for the commit
	Secrets  []Secret      // to be stored before the commit
	Problems []api.Problem // found by Prepare
	Notes    []string      // effects that the plan does not show
	Revision uint64        // of the configuration that Prepare read
	// Devices lists the nodes that get a fence device, which can be tested after the commit.
	Devices []string

	needs needs
	goal  func(*api.Status) string
}

// Missing says what a status still lacks of the committed result; empty if nothing.
func (r *Result) Missing(st *api.Status) string {
	if r.goal == nil {
		return ""
	}
	return r.goal(st)
}

// CommandLine returns the equivalent command, as the words after "paceline". It leaves out passwords.
func (t *Template) CommandLine(v Values) []string {
	words := strings.Fields(t.Command)
	var flags []string
	for _, f := range t.Fields {
		switch value := strings.TrimSpace(v[f.Name]); {
		case value == "" || value == f.Default || f.Type == TypePassword:
		case f.Name == t.Arg && f.Type == TypeList:
			words = append(words, strings.Fields(value)...)
		case f.Name == t.Arg:
			words = append(words, value)
		case f.Type != "boolean":
			flags = append(flags, "--"+f.Name, value)
		case isTrue(value):
			flags = append(flags, "--"+f.Name)
		}
	}
	return append(words, flags...)
}

// Render writes the text that adds the setup to c.
func (t *Template) Render(v Values, c *cib.Configuration) (*Result, error) {
	values, err := t.complete(v)
	if err != nil {
		return nil, err
	}
	b := &builder{values: values, base: c}
	if err := t.write(b); err != nil {
		return nil, err
	}
	b.Text = b.text.String()
	b.Message = strings.TrimSpace(t.Command + " " + b.Message)
	if b.needs.next, _, err = crm.Add(c, b.Text); err != nil {
		return nil, api.Errorf(api.CodeInvalid, t.Command, "%v", err).WithHint("nothing was changed")
	}
	return &b.Result, nil
}

// complete checks values against the fields' types, and fills in the defaults.
func (t *Template) complete(v Values) (Values, error) {
	for _, name := range lists.SortedKeys(v) {
		if v[name] != "" && !slices.ContainsFunc(t.Fields, func(f api.AgentParameter) bool { return f.Name == name }) {
			return nil, invalid(name, "not supported by `paceline %s`", t.Command)
		}
	}
	out := Values{}
	for _, f := range t.Fields {
		value := v[f.Name]
		switch f.Type {
		case TypePassword:
		case TypeList:
			value = strings.Join(strings.Fields(value), " ")
		default:
			value = strings.TrimSpace(value)
		}
		value = cmp.Or(value, f.Default)
		if err := checkValue(f, value); err != nil {
			return nil, err
		}
		out[f.Name] = value
	}
	return out, nil
}

func checkValue(f api.AgentParameter, value string) error {
	switch {
	case value == "" && f.Required:
		return invalid(f.Name, "a value is required: %s", f.Short)
	case value == "":
	case !utf8.ValidString(value) || strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) }):
		return invalid(f.Name, "the value contains a line break or another unprintable character")
	case f.Type == "select" && !slices.Contains(f.Values, value):
		return invalid(f.Name, "%q is not one of %s", value, strings.Join(f.Values, ", "))
	case f.Type == "boolean" && !isTrue(value) && !slices.Contains([]string{"false", "no", "off", "0"}, value):
		return invalid(f.Name, "%q is neither true nor false", value)
	case f.Type == "integer":
		if _, err := strconv.ParseUint(value, 10, 31); err != nil {
			return invalid(f.Name, "%q is not a number", value)
		}
	}
	return nil
}

func isTrue(value string) bool { return slices.Contains([]string{"true", "yes", "on", "1"}, value) }
