package dashboard

import (
	"net/http"
	"net/url"
	"strings"

	"paceline/agent/api"
)

// logPage is the log of a resource on one node, or of a job's run.
type logPage struct {
	Title         string
	Resource      link
	Node, Source  string
	Nodes         []link
	Text, Command string
	Follow        bool // the log can grow
	Error         error
}

func (s *Server) logs(w http.ResponseWriter, r *http.Request, p *session) {
	ctx := r.Context()
	v, name := s.liveView(ctx, p), r.PathValue("name")
	l := logPage{Title: "Log of " + name, Resource: v.linkTo("resource", name), Node: r.URL.Query().Get("node")}
	reply, err := p.api.Logs(ctx, name, api.LogQuery{Node: l.Node, Lines: logLines})
	if l.Error = err; err == nil {
		l.Node, l.Source, l.Text, l.Follow = reply.Node, reply.Source, strings.Join(reply.Lines, "\n"), true
		for _, n := range reply.Nodes {
			l.Nodes = append(l.Nodes, link{n, l.Resource.URL + "/logs?node=" + url.QueryEscape(n)})
		}
	}
	words := []string{"resource", "logs", name}
	if l.Node != "" {
		words = append(words, "--node", l.Node)
	}
	l.Command = commandLine(append(words, "-f"))
	s.show(w, "-", l.Title, "log", v, l)
}
