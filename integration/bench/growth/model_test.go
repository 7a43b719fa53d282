package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/scheduler/whatif"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
	"paceline/agent/server/status"
	"paceline/ctl/command"
	"paceline/integration/bench/growth/shapes"
)

// model is a cluster of three nodes in memory, with the real server, scheduler, command line and web UI.
type model struct {
	*apitest.Cluster
	tb     testing.TB
	dir    string
	server *server.Server
	web    http.Handler
	login  []*http.Cookie
	states map[state]*cib.CIB
}

// state is a state of the model in which an operation begins.
type state int

const (
	running state = iota // everything is started
	empty                // no resource is configured
	cold                 // nothing is probed or started
	blocked              // nothing can run, because every node is in standby
)

// The sockets of a model: for root, and for shapes.User.
const rootSocket, userSocket = "root", "user"

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func newModel(tb testing.TB, shape shapes.Shape, size int) *model {
	dir, err := os.MkdirTemp("", "pl") // the path of a socket must be short
	must(tb, err)
	tb.Cleanup(func() { must(tb, os.RemoveAll(dir)) })
	m := &model{Cluster: apitest.New("node1", "node2", "node3"), tb: tb, dir: dir}
	m.prepare("property stonith-enabled=false\n" + shape.Text(size))
	m.serve()
	return m
}

func (m *model) prepare(text string) {
	xml, err := coldState(text)
	must(m.tb, err)
	for name, content := range map[string]string{"all.crm": text, oneFile: shapes.Line(extra), stateFile: xml} {
		must(m.tb, os.WriteFile(m.path(name), []byte(content), 0o600))
	}
	parsed, _, err := cibxml.DecodeString(xml)
	must(m.tb, err)
	unprobed := *m.Snap.CIB
	unprobed.Configuration, unprobed.Configuration.Nodes = parsed.Configuration, m.Snap.CIB.Configuration.Nodes
	now := time.Now()
	settle := func(c *cib.CIB) *cib.CIB {
		run, err := whatif.Play(c, now, nil)
		must(m.tb, err)
		if !run.Settled {
			m.tb.Fatal(run.Circles)
		}
		return run.Steps[len(run.Steps)-1].After
	}
	var events []whatif.Event
	for _, n := range unprobed.Configuration.Nodes {
		events = append(events, whatif.Event{Kind: whatif.Standby, Name: n.Uname})
	}
	standby, err := whatif.Apply(&unprobed, now, events...)
	must(m.tb, err)
	m.states = map[state]*cib.CIB{empty: m.Snap.CIB, cold: &unprobed, running: settle(&unprobed), blocked: settle(standby)}
}

func (m *model) serve() {
	quiet := slog.New(slog.DiscardHandler)
	m.server = server.New(server.Config{Daemon: m, Logger: quiet, Cluster: func() *server.Cluster {
		c := m.Services()
		c.State = m
		return c
	}})
	peers := m.server.PeerHandler()
	for socket, user := range map[string]string{rootSocket: "root", userSocket: shapes.User} {
		l, err := net.Listen("unix", m.path(socket))
		must(m.tb, err)
		s := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Set("Paceline-User", user+"@node2")
			r.Header.Set("Paceline-Caller", fmt.Sprintf(`{"name":%q,"super":%t}`, user, user == "root"))
			r.Header.Set("Paceline-Forwarded", "node2")
			peers.ServeHTTP(w, r)
		})}}
		s.Start()
		m.tb.Cleanup(s.Close)
	}
	enter := func(context.Context, string, string) (*api.Client, error) {
		return api.NewClient(m.path(rootSocket)), nil
	}
	m.web = command.Page(m.tb.Context(), enter, nil, quiet)
	response := httptest.NewRecorder()
	m.web.ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/login", nil))
	m.login = response.Result().Cookies()
}

func (m *model) path(name string) string { return filepath.Join(m.dir, name) }

// reset commits a state as a new revision, for which nothing is cached.
func (m *model) reset(s state) {
	c := *m.states[s]
	m.commit(&c)
}

func (m *model) commit(next *cib.CIB) (revision uint64) {
	m.Do(func(c *apitest.Cluster) {
		revision = c.Snap.Revision + 1
		c.Snap, c.State.Planned = status.Snapshot{Revision: revision, ConfigRevision: revision, CIB: next}, revision
	})
	return revision
}

// Apply commits a change, and carries out no plan.
func (m *model) Apply(ctx context.Context, cmd server.Command) (server.Applied, error) {
	snap, err := m.Snapshot(ctx)
	if err != nil {
		return server.Applied{}, err
	}
	next, err := cib.Apply(snap.CIB, cmd.Change)
	if err != nil {
		return server.Applied{}, err
	}
	revision := m.commit(next)
	return server.Applied{Revision: revision, ConfigRevision: revision}, nil
}

// run runs a command line, in which @NAME is a file of the model. It returns standard error as the error of a failed command.
func (m *model) run(socket, line string) error {
	var notes strings.Builder
	env := map[string]string{"PACELINE_SOCKET": m.path(socket), "HOME": m.dir}
	streams := command.Streams{In: strings.NewReader(""), Out: io.Discard, Err: &notes, Getenv: func(name string) string { return env[name] }}
	if command.Run(m.tb.Context(), strings.Fields("paceline "+strings.ReplaceAll(line, "@", m.dir+"/")), streams) != 0 {
		return errors.New(line + " failed: " + notes.String())
	}
	return nil
}

func (m *model) visit(path string) error {
	request, response := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
	for _, cookie := range m.login {
		request.AddCookie(cookie)
	}
	m.web.ServeHTTP(response, request)
	return checkPage(response.Code, response.Body.String())
}
