package command

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/ctl/dashboard"
)

var dashboardCommand = command{
	path: "dashboard", short: "open the web UI in a browser", run: runDashboard,
	long: "Serves the web UI on this machine's loopback interface and prints a single-use login link, which opens automatically on\n" +
		"a desktop. The web UI has the permissions of the user who runs the command, or of the access token with --host. No port\n" +
		"is opened on the cluster network, and the server stops with the command (Ctrl-C). For a node without a browser, connect\n" +
		"with ssh -L 8642:127.0.0.1:8642 NODE and run the command there with --port 8642.",
	flags: []flag{
		numberFlag("port", "any free port", "loopback `PORT` to listen on"),
		boolFlag("no-browser", "print the link without opening a browser"),
	},
	examples: []string{"paceline dashboard", "paceline dashboard --port 8642 --no-browser"},
}

// dashboardGrace bounds the server's graceful shutdown.
const dashboardGrace = time.Second

func runDashboard(in *invocation) error {
	port := in.c.Int("port")
	if port < 0 || port > 65535 {
		return usagef("paceline dashboard: --port: invalid port %d", port)
	}
	if _, err := in.api.Health(in.ctx); err != nil {
		return err
	}
	l, err := (&net.ListenConfig{}).Listen(in.ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		return fmt.Errorf("serve the web UI: %w", err)
	}
	// Cookies are not scoped by port. A random path keeps this one from being sent to other local servers.
	page := dashboard.New(in.ctx, dashboard.Config{Shell: in.types, Base: "/" + strings.ToLower(rand.Text()[:8])})
	link := "http://" + l.Addr().String() + page.Link(in.api)
	in.printf("%s\n", link)
	in.note("the link works once and expires in ten minutes; press Ctrl-C to stop the web UI")
	if !in.c.Bool("no-browser") {
		in.browse(link)
	}
	server := page.HTTP()
	done := make(chan error, 1)
	go func() { done <- server.Serve(l) }()
	select {
	case err := <-done:
		return fmt.Errorf("serve the web UI: %w", err)
	case <-in.ctx.Done():
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(in.ctx), dashboardGrace)
	defer cancel()
	if server.Shutdown(ctx) != nil {
		server.Close()
	}
	if err := <-done; err != http.ErrServerClosed {
		return err
	}
	return nil
}

// browse opens a link in the desktop's browser, if there is a desktop.
func (in *invocation) browse(link string) {
	if !in.Terminal || in.Getenv("DISPLAY") == "" && in.Getenv("WAYLAND_DISPLAY") == "" {
		return
	}
	cmd := exec.Command("xdg-open", link)
	if cmd.Start() == nil {
		go func() { _ = cmd.Wait() }()
	}
}

// dashboardShell runs commands for the web UI. The UI handles confirmations, and ignores the terminal's shadow copy.
func dashboardShell(getenv func(string) string) dashboard.Shell {
	return func(ctx context.Context, c *api.Client, words []string, input string) dashboard.Result {
		var out, notes bytes.Buffer
		t := Streams{
			In: strings.NewReader(input), Out: &out, Err: &notes, Getenv: getenv, Terminal: true,
			no: true, display: "plain", chosen: liveCopy, as: c,
		}
		p := &program{Streams: t, name: "paceline"}
		err := p.once(ctx, t, words)
		return dashboard.Result{Out: out.String(), Notes: notes.String(), Err: err}
	}
}

// Page returns the web UI that nodes serve to users with an access token.
func Page(ctx context.Context, enter func(ctx context.Context, token, address string) (*api.Client, error), logins api.Logins, log *slog.Logger) http.Handler {
	nothing := func(string) string { return "" }
	return dashboard.New(ctx, dashboard.Config{Shell: dashboardShell(nothing), Secure: true, Enter: enter, Logins: logins, Log: log})
}
