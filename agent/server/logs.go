package server

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/status"
	"paceline/agent/services/diagnostics"
	"paceline/resources/host/output"
	"paceline/resources/host/secret"
)

// nodeLogsPath is where a node serves logs to members. It may have no copy of the configuration, so the member authorizes the user and posts
// the resource's definition.
const nodeLogsPath = "/v1/logs"

// Logs are the logs of the resources on this node.
type Logs interface {
	// ResourceLog returns the end of a resource's log, without secrets; CodeNotFound if its agent has none.
	ResourceLog(ctx context.Context, r diagnostics.LogRequest) (output.Page, error)
}

// logs returns the end of a resource's log from the named node, by default from the one where it runs or last ran.
func (s *handler) logs(ctx context.Context, q *request) (any, error) {
	query, err := parseLogQuery(q)
	if err != nil {
		return nil, err
	}
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	if query.Node != "" {
		if _, remote := settings.RemoteNodeByName(snap.CIB, query.Node); !remote {
			if _, err := s.findNode(ctx, snap.CIB, query.Node); err != nil {
				return nil, err
			}
		}
	}
	at, err := status.LocateLog(snap.CIB, s.planOf(ctx, snap, time.Now()), q.PathValue("resource"), query.Node)
	if err != nil {
		return nil, err
	}
	reply := &api.LogReply{Resource: at.Instance, Node: at.Node, Nodes: nonNil(at.Nodes)}
	own := settings.Of(&snap.CIB.Configuration)
	r := diagnostics.LogRequest{Resource: at.Instance, Agent: own.Agent(at.Primitive), Params: own.Params(at.Primitive), Query: output.Query{Lines: query.Lines}}
	// The file outlasts reboots and definitions, and may move or be shared, while a node masks only what it has handed out since its boot.
	if r.Agent.Type == "process" && r.Params["log_file"] != "" && permit(q.may, endpoint{right: rightWriteAll}, q) != nil {
		return nil, q.forbidden("the log_file of a process can hold secrets that %s does not know, and so cannot mask", at.Node).
			WithHint("this requires full write access; without log_file, paceline masks the output before it stores it")
	}
	if node, cursor, _ := strings.Cut(query.Cursor, " "); node == at.Node { // a cursor is valid only on the node that issued it
		r.Query.Cursor = cursor
	}
	var page output.Page
	if at.Node == s.node(ctx) {
		page, err = s.Logs.ResourceLog(ctx, r)
	} else {
		page, err = s.nodeLog(ctx, q, snap.CIB, at.Node, r)
	}
	if err != nil {
		return nil, withOtherNodes(api.AsError(err, q.what, ""), at)
	}
	reply.Source, reply.Lines, reply.Skipped, reply.Cursor = page.Source, nonNil(page.Lines), page.Skipped, at.Node+" "+page.Cursor
	return reply, nil
}

func parseLogQuery(q *request) (api.LogQuery, error) {
	v := q.URL.Query()
	query := api.LogQuery{Node: v.Get("node"), Cursor: v.Get("cursor"), Lines: api.LogLinesDefault}
	if text := v.Get("lines"); text != "" {
		var err error
		if query.Lines, err = strconv.Atoi(text); err != nil || query.Lines < 1 || query.Lines > api.LogLinesMax {
			return query, q.usageError("invalid number of lines %q: expected 1 to %d", text, api.LogLinesMax)
		}
	}
	return query, nil
}

// withOtherNodes points to another node's log if the chosen node is unreachable.
func withOtherNodes(e *api.Error, at status.LogLocation) *api.Error {
	other := slices.IndexFunc(at.Nodes, func(node string) bool { return node != at.Node })
	if e.Code != api.CodeUnreachable || e.Hint != "" || other < 0 {
		return e
	}
	return e.WithHint("each node keeps its own log; try --node %s", cib.ShellWord(at.Nodes[other]))
}

// hasState reports whether this node receives the commits.
func (s *handler) hasState(ctx context.Context) bool {
	snap, err := s.local.Snapshot(ctx)
	return err == nil && snap.Revision > 0 && !snap.Behind
}

// readLog answers a member's request at nodeLogsPath.
func readLog(r *http.Request, from Logs) (*output.Page, error) {
	var asked diagnostics.LogRequest
	if err := json.NewDecoder(io.LimitReader(r.Body, api.BodyMax)).Decode(&asked); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), api.RequestMax)
	defer cancel()
	page, err := from.ResourceLog(ctx, asked)
	return &page, err
}

// serveLogToMember serves nodeLogsPath on a member.
func (s *Server) serveLogToMember(w http.ResponseWriter, r *http.Request) {
	var page *output.Page
	c, err := s.member()
	if err == nil {
		page, err = readLog(r, c.Logs)
	}
	if err == nil {
		err = writeReply(w, page)
	}
	if err != nil {
		writeError(w, api.AsError(err, "read a log", s.node(r.Context())))
	}
}

// nodeLog fetches a log from another member or a remote node.
func (s *handler) nodeLog(ctx context.Context, q *request, c *cib.CIB, node string, r diagnostics.LogRequest) (page output.Page, err error) {
	route, err := s.reach(ctx, node)
	if err != nil {
		return page, err
	}
	for name, value := range r.Params { // the node need not know them: the lines are masked here
		if !secret.Is(value) {
			r.Params[name] = cib.MaskValue(name, value)
		}
	}
	body, err := json.Marshal(r)
	if err != nil {
		return page, err
	}
	resp, err := s.sendChecked(ctx, route, q.who, http.MethodPost, nodeLogsPath, body)
	if err != nil {
		return page, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, 8*output.PageMax)).Decode(&page); err != nil {
		return page, err
	}
	redact := cib.Redactor(c.Secrets())
	for i, line := range page.Lines {
		page.Lines[i] = string(redact([]byte(line)))
	}
	return page, nil
}

// withoutOutput returns a copy of the failures without their output, which cannot be filtered by permission.
func withoutOutput(failures []api.Failure) []api.Failure {
	failures = slices.Clone(failures)
	for i := range failures {
		failures[i].Output = ""
	}
	return failures
}
