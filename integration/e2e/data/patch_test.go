package data

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
	"paceline/resources/host/clock"
)

const (
	farmVIP   = "10.77.0.201"
	farmNginx = `daemon off; pid /run/web.pid; error_log stderr; events {}
http { access_log off; client_body_temp_path /run; proxy_temp_path /run; fastcgi_temp_path /run; uwsgi_temp_path /run; scgi_temp_path /run;
server { listen 80; return 200 $hostname; } }
`
	// requestReboot stands in for ssh. On the node where it runs, the reboot ends it.
	requestReboot = `touch /var/tmp/reboot-$PACELINE_NODE; test $PACELINE_NODE != node1 || sleep 600`
)

// Three nodes reboot in turn under a web client and a database writer, with services made from the templates. The last reboot ends the
// command, and another node resumes it.
func TestRollingReboot(t *testing.T) {
	suite.Need(t, "rolling")
	needPostgres(t)
	if _, err := os.Stat("/usr/sbin/nginx"); err != nil {
		t.Skip("needs nginx")
	}
	o := storyLab(t, 3)
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	o.Systemd = true
	o.Units = map[string]string{"web.service": "[Service]\nExecStart=/usr/sbin/nginx -e stderr -c /etc/web.conf\n"}
	c := start(t, cluster.Options{Lab: o})
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	for _, n := range c.Nodes() {
		must(t, os.WriteFile(n.Disk("/etc/web.conf"), []byte(farmNginx), 0o644))
		_, err := n.Exec(ctx, "install", "-d", "-o", "postgres", "-g", "postgres", "/var/lib/postgresql", "/var/log/postgresql")
		must(t, err)
	}
	run := func(node string, args ...string) {
		t.Helper()
		out, err := c.Run(ctx, node, args...)
		if err != nil {
			t.Fatalf("%v\n%s\n%s", err, out, pgLogs(c))
		}
		t.Logf("paceline %s\n%s", strings.Join(args, " "), out)
	}
	must(t, c.Load(ctx, databaseFencing))
	run("node1", "service", "add-farm", "web", "--vip", farmVIP, "--wait")
	run("node1", "service", "add-postgres", "--name", "dbs", "--vip", vip, "--wait")
	_, err := pgReady(ctx, c)
	must(t, err)
	await(t, c, "protection", func(s *api.Status) bool { return s.Protected.Yes && cluster.Quiet(s) })

	writer, web := &pgWriter{dial: c.Client().Dial}, &webClient{}
	load, stopLoad := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stopLoad()
	clients.Go(func() { writer.run(load) })
	clients.Go(func() { web.run(load, c) })
	must(t, writer.nothingLost(ctx))

	var output string
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		output, _ = c.Run(ctx, "node1", "cluster", "patch", "--reboot", "--exec", requestReboot) // it ends with its node
	}()
	var rebooted []string
	for len(rebooted) < 3 {
		select {
		case <-ended:
			t.Fatalf("the command ended after the reboots of %v:\n%s", rebooted, output)
		case <-time.After(100 * time.Millisecond):
		}
		for _, n := range c.Nodes() {
			if os.Remove(c.Node("node1").Disk("/var/tmp/reboot-"+n.Name)) != nil {
				continue
			}
			if len(rebooted) == 0 {
				refusesASecondNode(ctx, t, c, n.Name)
			}
			must(t, reboot(ctx, n))
			rebooted = append(rebooted, n.Name)
		}
	}
	<-ended
	t.Log(output)
	run("node2", "cluster", "patch", "--resume")

	client, err := c.API("node2")
	must(t, err)
	st, err := client.Status(ctx)
	must(t, err)
	if !st.Protected.Yes || !cluster.Online(st, "node1", "node2", "node3") || st.Data[0].Copies != 3 || len(st.Failures) > 0 {
		t.Errorf("the command returned with %+v, %s, and the failures %v", st.Protected, st.Data[0].Text(), st.Failures)
	}
	if len(st.Fencing.Last) > 0 || slices.ContainsFunc(c.Switch().Events(), func(e lab.PowerEvent) bool { return e.What == "cut" && e.By != "operator" }) {
		t.Errorf("a node was fenced: %+v, %+v", st.Fencing.Last, c.Switch().Events())
	}
	must(t, writer.nothingLost(ctx))
	stopLoad()
	clients.Wait()
	t.Logf("rebooted %v; %d writes; %d requests, %d of them retried", rebooted, len(writer.acknowledged()), web.requests, web.retried)
	if len(web.failed) > 0 || web.requests < 100 {
		t.Errorf("%d of %d requests failed twice: %v", len(web.failed), web.requests, web.failed)
	}
	audit(t, c)
}

// refusesASecondNode is another operator, who wants node1 while a different node is drained.
func refusesASecondNode(ctx context.Context, t *testing.T, c *cluster.Cluster, drained string) {
	t.Helper()
	for verb, want := range map[string]string{"patch": "another run has not finished", "standby": drained + " is being patched"} {
		if out, err := c.Run(ctx, drained, "node", verb, "node1"); err == nil || !strings.Contains(out+err.Error(), want) {
			t.Fatalf("node %s: %v\n%s", verb, err, out)
		}
	}
}

// reboot has systemd shut the node down, and then powers it on.
func reboot(ctx context.Context, n *lab.Node) error {
	if _, err := n.Exec(ctx, "systemctl", "--no-block", "poweroff"); err != nil {
		return err
	}
	for n.On() {
		if _, err := n.Exec(ctx, "true"); err != nil {
			break // its first process has exited
		}
		if !clock.Sleep(ctx, 200*time.Millisecond) {
			return fmt.Errorf("%s has not shut down", n.Name)
		}
	}
	if err := n.Kill(); err != nil {
		return err
	}
	return n.Boot(ctx)
}

// webClient sends requests on new connections, and retries each one once, immediately.
type webClient struct {
	requests, retried int
	failed            []error
}

func (w *webClient) run(ctx context.Context, c *cluster.Cluster) {
	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: c.Client().Dial, DisableKeepAlives: true}}
	get := func() error {
		resp, err := client.Get("http://" + farmVIP + "/")
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }()
		if body, err := io.ReadAll(resp.Body); err != nil || !strings.HasPrefix(string(body), "node") {
			return fmt.Errorf("%s: %q, %w", resp.Status, body, err)
		}
		return nil
	}
	for clock.Sleep(ctx, 20*time.Millisecond) {
		if w.requests++; get() == nil {
			continue
		}
		w.retried++
		if err := get(); err != nil {
			w.failed = append(w.failed, fmt.Errorf("%s: %w", time.Now().Format(time.StampMilli), err))
		}
	}
}
