package dashboard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/ctl/render"
)

// pages are parsed on first use, because every CLI invocation links this package.
var pages = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"pieces": pieces, "brief": brief, "moment": render.Moment, "hint": hint, "menu": func() []entry { return menu },
		"doing": render.EffectiveActions, "side": diffClass, "capital": render.Capital, "problems": problemsOf,
	}).ParseFS(assets, "assets/*.html"))
})

// entry is a menu entry.
type entry struct{ Path, Name string }

var menu = []entry{
	{"", "Overview"}, {"resources", "Resources"}, {"graph", "Dependencies"}, {"fencing", "Fencing"}, {"doctor", "Doctor"},
	{"history", "History"}, {"whatif", "What if"}, {"add", "Add"}, {"configuration", "Configuration"},
}

// page is the frame around what is shown.
type page struct {
	Base, Title, At string // At is the entry of the menu
	Next            string // redirect target
	In              bool
	Live            *live
	Body            template.HTML
}

// render writes a page with a body of a template.
func (s *Server) render(w http.ResponseWriter, p page, name string, data any) {
	text, err := executeTemplate(name, data)
	if err == nil {
		p.Base, p.Body = s.Base, text
		text, err = executeTemplate("page", p)
	}
	s.writeHTML(w, name, text, err)
}

// writeHTML writes a rendered template, or the error of rendering it.
func (s *Server) writeHTML(w http.ResponseWriter, name string, text template.HTML, err error) {
	if err != nil {
		s.Log.Error("cannot render a web UI page", "page", name, "err", err)
		http.Error(w, "cannot render this page: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write([]byte(text))
}

// executeTemplate renders an HTML fragment, with user text escaped.
func executeTemplate(name string, data any) (template.HTML, error) {
	var b bytes.Buffer
	if err := pages().ExecuteTemplate(&b, name, data); err != nil {
		return "", err
	}
	return template.HTML(b.String()), nil //nolint:gosec // made by html/template
}

// show writes a page for a logged-in user.
func (s *Server) show(w http.ResponseWriter, at, title, name string, v *live, data any) {
	s.render(w, page{Title: title, At: at, In: true, Live: v}, name, data)
}

// fragment responds to a form with an HTML fragment for a script, or with a whole page otherwise.
func (s *Server) fragment(w http.ResponseWriter, r *http.Request, p *session, title, name string, data any) {
	if r.Header.Get("Sec-Fetch-Dest") != "empty" {
		s.show(w, "-", title, name, s.liveView(r.Context(), p), data)
		return
	}
	text, err := executeTemplate(name, data)
	s.writeHTML(w, name, text, err)
}

func (s *Server) overview(w http.ResponseWriter, r *http.Request, p *session) {
	v := s.liveView(r.Context(), p)
	s.show(w, "", "Overview", "overview", v, v)
}

// liveView returns the cluster's current state, including any connection error.
func (s *Server) liveView(ctx context.Context, p *session) *live {
	ctx, cancel := context.WithTimeout(ctx, pageWait)
	defer cancel()
	return newLive(s.Base, p.feed.current(ctx))
}

// loadRights fetches the user's rights on further objects.
func (v *live) loadRights(ctx context.Context, p *session, on ...subject) {
	if v.known {
		v.details = p.feed.details.load(ctx, p.api, v.Status, on...)
	}
}

// liveParts are the parts of the overview that update live. The head is on all pages.
var liveParts = []string{"head", "findings", "nodes", "resources", "more"}

// events sends what changes, as server-sent events, until the page is closed or the session ends.
func (s *Server) events(w http.ResponseWriter, r *http.Request, p *session) {
	select {
	case s.streams <- struct{}{}:
		defer func() { <-s.streams }()
	default:
		http.Error(w, "too many pages are open", http.StatusServiceUnavailable)
		return
	}
	p.feed.open()
	defer p.feed.release()
	w.Header().Set("Content-Type", "text/event-stream")
	out := http.NewResponseController(w)
	ctx, end := context.WithCancel(r.Context())
	defer end()
	defer context.AfterFunc(s.ctx, end)()
	has := cursor{all: r.URL.Query().Get("parts") == "all"}
	for ctx.Err() == nil {
		wait, cancel := context.WithTimeout(ctx, heartbeat)
		version, text, ended := p.feed.next(wait, has, s.Base)
		cancel()
		if ctx.Err() != nil || !ended && !s.sessions.confirm(ctx, p) {
			return
		}
		if text == nil {
			text = alive
		} else {
			has.version = version
			text = slices.Concat([]byte("data: "), text, []byte("\n\n"))
		}
		_ = out.SetWriteDeadline(time.Now().Add(heartbeat + pageWait)) // HTTP/2 ends a stream when it passes, also while nothing is written
		if _, err := w.Write(text); err != nil || out.Flush() != nil || ended {
			return
		}
	}
}

// alive is the keepalive. It is an event, because scripts cannot see SSE comments.
var alive = []byte("event: alive\ndata: 1\n\n")

// partsOf renders the live parts. An unchanged part keeps its version.
func partsOf(before []part, known snapshot, base string) []part {
	v := newLive(base, known)
	var out []part
	for i, name := range liveParts {
		html, err := executeTemplate(name, v)
		if err != nil {
			html = template.HTML(template.HTMLEscapeString(fmt.Sprintf("cannot render this section: %v", err))) //nolint:gosec // escaped
		}
		p := part{ID: name, HTML: string(html), version: known.version}
		if i < len(before) && before[i].HTML == p.HTML {
			p.version = before[i].version
		}
		out = append(out, p)
	}
	return out
}

// hint returns an API error's hint, or "".
func hint(err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Hint
	}
	return ""
}

// diffClass returns the CSS class of a diff line.
func diffClass(line string) string {
	switch {
	case strings.HasPrefix(line, "+"):
		return "add"
	case strings.HasPrefix(line, "-"):
		return "remove"
	}
	return "same"
}
