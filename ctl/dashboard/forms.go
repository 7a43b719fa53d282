package dashboard

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/ctl/templates"
)

// fieldPrefix begins the names of a template's fields in a submitted form.
const fieldPrefix = "field-"

// addPage lists the templates, or shows the form of one.
type addPage struct {
	Base      string
	Allowed   bool
	Templates []*templates.Template
	Chosen    *templates.Template
	Fields    []api.AgentParameter
	Password  bool // the template has one
}

func (s *Server) add(w http.ResponseWriter, r *http.Request, p *session) {
	v, name := s.liveView(r.Context(), p), r.PathValue("name")
	page := addPage{Base: s.Base, Allowed: v.offer("add", "") != nil, Templates: templates.All(), Chosen: templates.Find(name)}
	switch {
	case page.Chosen != nil:
		// The password is asked for with the confirmation, so that no page has to carry it.
		page.Fields = lists.WithoutFunc(page.Chosen.Fields, isPassword)
		page.Password = len(page.Fields) < len(page.Chosen.Fields)
	case name != "":
		w.WriteHeader(http.StatusNotFound)
	}
	s.show(w, "add", "Add", "add", v, page)
}

func isPassword(f api.AgentParameter) bool { return f.Type == templates.TypePassword }

// readValues returns what was entered into the form of a template, apart from passwords.
func readValues(r *http.Request, t *templates.Template) templates.Values {
	values := templates.Values{}
	for _, f := range t.Fields {
		if value := strings.TrimSpace(r.PostFormValue(fieldPrefix + f.Name)); value != "" && !isPassword(f) {
			values[f.Name] = value
		}
	}
	return values
}

// templateCommand returns the command that applies a template.
func templateCommand(q request) ([]string, error) {
	t := templates.Find(q.Object)
	if t == nil {
		return nil, api.Errorf(api.CodeUsage, "", "unknown template %q", q.Object)
	}
	for _, f := range t.Fields {
		for word := range strings.FieldsSeq(q.Values[f.Name]) {
			if strings.HasPrefix(word, "-") { // a value, never a flag
				return nil, api.Errorf(api.CodeUsage, "", "invalid value %q for %s", word, f.Name)
			}
		}
	}
	return append(t.CommandLine(q.Values), templateWait), nil
}

// needsPassword reports whether the command of a request reads a password from its standard input.
func needsPassword(q request) bool {
	t := templates.Find(q.Object)
	return q.Act == "add" && t != nil && slices.ContainsFunc(t.Fields, isPassword) && q.Values["secret"] == ""
}

// problemsOf returns the details of an error.
func problemsOf(err error) []api.Problem {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Problems
	}
	return nil
}

// Invalid returns the error of a form, if it is about one field.
func (d dialog) Invalid() *templates.FieldError {
	for _, p := range problemsOf(d.Error) {
		for name, value := range d.Request.Values {
			if p.Severity == api.SeverityError && slices.Contains(strings.Fields(p.What), value) && name != "name" {
				return &templates.FieldError{Field: name, Text: p.Object + ": " + p.What + "; " + p.Hint}
			}
		}
	}
	e, _ := errors.AsType[*templates.FieldError](d.Error)
	return e
}
