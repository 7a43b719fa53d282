package member

import (
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paceline/resources/agents/balancer/pool/pooltest"
	"paceline/resources/cluster"
	"paceline/resources/nstest"
)

// HAProxy, configured as docs/how-to/load-balancing.md says, takes the node for what it says that it is.
func TestHAProxy(t *testing.T) {
	if testing.Short() {
		t.Skip("runs HAProxy: left out with -short")
	}
	nstest.Need(t)
	program, err := exec.LookPath("haproxy")
	if err != nil {
		t.Skip("needs haproxy (Debian: apt-get install haproxy): ", err)
	}
	page, err := os.ReadFile("../../../../docs/how-to/load-balancing.md")
	if err != nil {
		t.Fatal(err)
	}
	_, config, found := strings.Cut(string(page), "```haproxy\n")
	config, _, _ = strings.Cut(config, "```")
	if !found || !strings.Contains(config, "server node1 10.0.0.11:80") {
		t.Fatalf("the page has no configuration of HAProxy: %q", config)
	}
	dir := t.TempDir()
	socket, file := filepath.Join(dir, "stats"), filepath.Join(dir, "haproxy.cfg")
	config = "global\n  stats socket " + socket + " level admin\ndefaults\n  timeout connect 1s\n  timeout client 1m\n  timeout server 1m\n" +
		strings.ReplaceAll(config, "server node1 10.0.0.11:80", "server node1 127.0.0.1:80")
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		t.Fatal(err)
	}
	echo(t)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: pooltest.New("test", nil)})
	t.Cleanup(r.Close)
	params := map[string]string{"health_port": "8099", "ports": "80"}
	run(t, r, "start", 5*time.Second, params, 0, "")
	proxy := exec.CommandContext(t.Context(), program, "-db", "-f", file)
	var said strings.Builder
	proxy.Stderr = &said
	if err := proxy.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = proxy.Process.Kill(); _ = proxy.Wait() }()
	awaitState := func(want string) {
		t.Helper()
		state := ""
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			c, err := net.Dial("unix", socket)
			if err != nil {
				continue
			}
			_, _ = io.WriteString(c, "show stat\n")
			text, _ := io.ReadAll(c)
			c.Close()
			for line := range strings.Lines(string(text)) {
				if f := strings.Split(line, ","); strings.HasPrefix(line, "web,node1,") && len(f) > 18 {
					state = f[17] + " " + f[18]
				}
			}
			if state == want {
				return
			}
		}
		t.Fatalf("HAProxy takes the node for %q, want %q\n%s", state, want, said.String())
	}
	awaitState("UP 100")
	run(t, r, "reload-agent", 5*time.Second, map[string]string{"health_port": "8099", "ports": "80", "weight": "0"}, 0, "")
	awaitState("DRAIN (agent) 100")
	run(t, r, "reload-agent", 5*time.Second, params, 0, "")
	awaitState("UP 100")
	run(t, r, "stop", 20*time.Second, params, 0, "")
	awaitState("DRAIN (agent) 100")
}
