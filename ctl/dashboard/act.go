package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/ctl/templates"
)

// request is a button's submitted form.
type request struct {
	Act, Object, To     string
	Base, Text, Message string // of an edited configuration
	Asked               string // the confirmation prompt that the user has seen
	Attested            bool   // the user has affirmed act.attest
	Values              templates.Values
	password            string // unexported, so that no template can print it
}

func readRequest(r *http.Request) request {
	f := r.PostFormValue
	q := request{
		Act: f("act"), Object: f("object"), To: f("to"), Base: f("base"), Text: strings.ReplaceAll(f("text"), "\r\n", "\n"), Message: f("message"),
		Asked: f("asked"), Attested: f("attested") != "", password: f("password"),
	}
	if t := templates.Find(q.Object); t != nil && q.Act == "add" {
		q.Values = readValues(r, t)
	} else if q.Act == "set" {
		q.Values = readValues(r, templates.Settings)
	}
	return q
}

// input is the standard input of the request's command.
func (q request) input() string {
	if q.Act == "add" {
		return q.password
	}
	return q.Text
}

// checkName refuses a name that a command would take for a flag.
func checkName(name string) error {
	if strings.HasPrefix(name, "-") {
		return api.Errorf(api.CodeUsage, "", "invalid name %q", name)
	}
	return nil
}

// command returns the request's action and command line.
func (q request) command() (act, []string, error) {
	a, known := findAct(q.Act)
	if !known {
		return a, nil, api.Errorf(api.CodeUsage, "", "unknown action %q", q.Act)
	}
	if a.on == "template" {
		words, err := templateCommand(q)
		return a, words, err
	}
	words := slices.Clone(a.words)
	if words == nil {
		words = []string{a.on, a.name}
	}
	if q.Act == "set" {
		words = strings.Fields(templates.Settings.Command)
		for _, name := range lists.SortedKeys(q.Values) {
			words = append(words, "--"+name+"="+q.Values[name])
		}
	}
	for _, w := range []string{q.Object, q.To} {
		if err := checkName(w); err != nil {
			return a, nil, err
		}
		if w != "" {
			words = append(words, w)
		}
	}
	if q.Act == "apply" {
		words = append(words, "--base", q.Base)
		if strings.Trim(q.Base, "0123456789") != "" || q.Base == "" {
			return a, nil, api.Errorf(api.CodeUsage, "", "invalid revision %q", q.Base)
		}
	}
	if q.Message != "" {
		words = append(words, "--message="+q.Message)
	}
	return a, words, nil
}

// dialog shows an action's preview or its result.
type dialog struct {
	Base    string
	Request request
	Title   string
	Command string
	Long    bool

	Effect, Attest string // as in act
	Password       bool   // the command needs one
	Adds           string // the crm text of a template

	Plan     *api.ChangeReply
	Question string
	// Conflicts are concurrent changes that prevent the commit.
	Conflicts []conflict

	Done  bool
	Typed Result
	Error error
}

// conflict holds the versions of an object that two users have changed.
type conflict struct{ Object, Why, Base, Mine, Theirs string }

// act previews an action, or runs it after the preview.
func (s *Server) act(w http.ResponseWriter, r *http.Request, p *session) {
	ctx, cancel := context.WithTimeout(r.Context(), commandMax)
	defer cancel()
	q := readRequest(r)
	a, words, err := q.command()
	v := dialog{
		Base: s.Base, Request: q, Title: strings.TrimSpace(a.label + " " + q.Object), Command: commandLine(words), Long: a.long, Error: err,
		Effect: a.effect, Attest: a.attest, Password: needsPassword(q),
	}
	switch {
	case err != nil:
		v.Command = ""
	case r.PostFormValue("step") == "run" && (a.attest == "" || q.Attested):
		s.run(ctx, p, words, &v)
	case a.on == "template":
		t := s.Shell(ctx, p.api, append(slices.Clone(words), "--print"), "")
		if v.Adds, v.Error = t.Out, t.Err; t.Err == nil {
			s.plan(ctx, p, words, &v)
		}
	case a.effect == "":
		s.plan(ctx, p, words, &v)
	}
	s.fragment(w, r, p, v.Title, "asking", v)
}

// plan runs the command with --dry-run.
func (s *Server) plan(ctx context.Context, p *session, words []string, v *dialog) {
	t := s.Shell(ctx, p.api, append(slices.Clone(words), "--dry-run", "--json"), v.Request.Text)
	v.Typed.Notes = t.Notes
	if t.Err != nil && t.Out == "" {
		v.Error = t.Err
		return
	}
	if t.Out == "" {
		v.Done = true // there is nothing to do, as the notes say
		return
	}
	var reply struct {
		api.ChangeReply
		Conflicts []conflict `json:"conflicts"`
	}
	if err := json.Unmarshal([]byte(t.Out), &reply); err != nil {
		v.Error = errors.Join(t.Err, err)
		return
	}
	if !reply.DryRun { // it ended before there was a plan
		v.Conflicts, v.Error = reply.Conflicts, t.Err
		return
	}
	if v.Request.Act == "confirm-off" { // the confirmation replaces the fencing
		reply.Actions = slices.DeleteFunc(reply.Actions, func(a api.Action) bool { return a.Resource == "" && a.Node == v.Request.Object })
	}
	v.Plan, v.Question = &reply.ChangeReply, reply.Confirm
}

// run runs the command. A prompt that the user has already seen counts as confirmed; any other is shown first.
func (s *Server) run(ctx context.Context, p *session, words []string, v *dialog) {
	v.Typed = s.Shell(ctx, p.api, words, v.Request.input())
	var e *api.Error
	if errors.As(v.Typed.Err, &e) && e.Code == api.CodeConfirm {
		if e.Why != v.Request.Asked {
			v.Question, v.Typed = e.Why, Result{}
			return
		}
		words = append(slices.Clone(words), "--yes")
		v.Command = commandLine(words)
		v.Typed = s.Shell(ctx, p.api, words, v.Request.input())
	}
	v.Error, v.Done = v.Typed.Err, v.Typed.Err == nil
}

// commandLine quotes words for a shell.
func commandLine(words []string) string {
	out := []string{"paceline"}
	for _, w := range words {
		if w == "" || strings.Trim(w, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:=@,+%") != "" {
			w = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
		out = append(out, w)
	}
	return strings.Join(out, " ")
}
