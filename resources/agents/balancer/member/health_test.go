package member

import (
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/resources/agents/balancer/pool/pooltest"
	"paceline/resources/cluster"
	"paceline/resources/nstest"
)

// ask says something to a port, and returns the answer.
func ask(t *testing.T, text string) string {
	t.Helper()
	c, err := net.Dial("tcp", "127.0.0.1:8099")
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(5 * time.Second))
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(c)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// HAProxy and HTTP checks see the node as up, and as draining once its stop begins.
func TestHealth(t *testing.T) {
	if testing.Short() {
		t.Skip("a drain takes five seconds: left out with -short")
	}
	nstest.Need(t)
	c := pooltest.New("test", nil)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: c})
	t.Cleanup(r.Close)
	params := map[string]string{"health_port": "8099", "ports": "80"}
	run(t, r, "start", 5*time.Second, params, 0, "")
	run(t, r, "start", 5*time.Second, params, 0, "") // a coordinator may repeat it
	run(t, r, "monitor", 5*time.Second, params, 0, "")
	const http = "GET /health HTTP/1.1\r\nHost: x\r\n\r\n"
	if got := ask(t, ""); got != "up ready 100%\n" {
		t.Errorf("an agent-check is told %q", got)
	}
	if got := ask(t, http); !strings.HasPrefix(got, "HTTP/1.1 200 OK\r\n") {
		t.Errorf("HTTP is told %q", got)
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	asking.Go(func() {
		got := ask(t, "")
		for end := time.Now().Add(time.Minute); strings.HasPrefix(got, "up ") && time.Now().Before(end); { // the stop has not begun yet
			got = ask(t, "")
		}
		if got != "drain\n" {
			t.Errorf("while it drains an agent-check is told %q", got)
		}
		if got := ask(t, http); !strings.HasPrefix(got, "HTTP/1.1 503 ") {
			t.Errorf("while it drains HTTP is told %q", got)
		}
	})
	run(t, r, "stop", 20*time.Second, params, 0, "")
	run(t, r, "monitor", 5*time.Second, params, 7, "")
	if got := ask(t, ""); !strings.Contains(got, "refused") {
		t.Errorf("after the stop the port says %q", got)
	}
	withoutHost := New(cluster.Config{RunDir: t.TempDir()}) // no DNS name can lead to it
	t.Cleanup(withoutHost.Close)
	run(t, withoutHost, "start", 5*time.Second, map[string]string{}, 6, "neither balancer nor health_port is set")
}

// A stop does not wait for the instance's loop, which may be about to update it once more.
func TestACanceledLoopLeavesTheHealthPortClosed(t *testing.T) {
	nstest.Need(t)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: pooltest.New("test", nil)})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := &instance{resource: "x", m: member{Health: 8099}}
	defer s.closeHealth()
	if err := r.reconcile(ctx, s); err == nil || s.health != nil {
		t.Errorf("the update returned %v, and the listener is %v", err, s.health)
	}
}
