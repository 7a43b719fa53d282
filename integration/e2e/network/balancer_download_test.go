package network

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

// download is a large file that a visitor gets: the second half slowly, until there is no reason to wait any more.
type download struct {
	of      *visitor
	half    chan struct{} // closed when half of it has come
	hurry   chan struct{} // to be closed when the rest may come at once
	arrived chan error
}

func (v *visitor) fetch(size int64) *download {
	d := &download{of: v, half: make(chan struct{}), hurry: make(chan struct{}), arrived: make(chan error, 1)}
	go func() { d.arrived <- d.run(size) }()
	return d
}

func (d *download) run(size int64) error {
	_ = d.of.conn.SetDeadline(time.Now().Add(storyMax))
	if _, err := io.WriteString(d.of.conn, "GET /large HTTP/1.1\r\nHost: farm\r\n\r\n"); err != nil {
		return err
	}
	r, err := http.ReadResponse(d.of.in, nil)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK || r.ContentLength != size {
		return fmt.Errorf("%s, %d bytes", r.Status, r.ContentLength)
	}
	const parts = 64
	for i := range int64(parts) {
		_ = d.of.conn.SetDeadline(time.Now().Add(storyMax)) // a stall is a failure, a slow machine is not
		if n, err := io.CopyN(io.Discard, r.Body, size/parts); err != nil {
			return fmt.Errorf("after %d bytes of %d: %w", i*(size/parts)+n, size, err)
		}
		if i < parts/2 {
			continue
		}
		if i == parts/2 {
			close(d.half)
		}
		select {
		case <-d.hurry:
		case <-time.After(300 * time.Millisecond):
		}
	}
	return nil
}

// Files of 1 GiB are on their way, one from the node that has the address and one from another, when that node goes into standby. Both arrive.
// Then the next node with the address has its firewall restarted, which flushes all rules. Connections survive that.
func TestBalancerDownloads(t *testing.T) {
	const size = 1 << 30
	o := storyLab(t, 3)
	o.Systemd = lab.SystemdUsable() == nil
	c := startFarmIn(t, o)
	for _, n := range c.Nodes() {
		must(t, os.WriteFile(n.Disk("/srv/large"), nil, 0o644))
		must(t, os.Truncate(n.Disk("/srv/large"), size))
	}
	all, by := gather(t, c, 60) // so many that the hash leaves out no node
	front := holder(t, c)
	if len(by) != 3 {
		t.Fatalf("60 visitors went to %v", by)
	}
	var files []*download
	for _, node := range []string{front, other(front)} {
		for _, v := range all {
			if v.node == node {
				files = append(files, v.fetch(size))
				break
			}
		}
	}
	for _, d := range files {
		select {
		case <-d.half:
		case err := <-d.arrived:
			t.Fatalf("the download from %s ended before the move: %v", d.of.node, err)
		}
	}
	began := time.Now()
	says(t, c, front, []string{"node", "standby", front}, "")
	await(t, c, "the address to be elsewhere", func(s *api.Status) bool { w := cluster.Where(s, "front"); return w != "" && w != front })
	moved := time.Now()
	for _, d := range files {
		select {
		case err := <-d.arrived:
			t.Errorf("the download from %s ended before the address had moved: %v", d.of.node, err)
			continue
		default:
			close(d.hurry)
		}
		if err := <-d.arrived; err != nil {
			t.Errorf("the download from %s: %v", d.of.node, err)
		}
	}
	t.Logf("the address moved in %v, and %d files of %d MiB were there %v later", moved.Sub(began).Round(time.Millisecond), len(files), size>>20,
		time.Since(moved).Round(time.Millisecond))
	restartFirewall(t, c, holder(t, c))
	all.remain(t, front)
	audit(t, c)
}

// restartFirewall restarts Debian's nftables.service with the configuration that it comes with, or does what that does where a node has no
// systemd.
func restartFirewall(t *testing.T, c *cluster.Cluster, node string) {
	t.Helper()
	n := c.Node(node)
	if _, err := os.Stat(n.Disk("/etc/nftables.conf")); err != nil {
		t.Logf("nftables is not installed: no firewall is started anew: %v", err)
		return
	}
	// What the flush has to take, to be seen.
	_, err := n.Exec(t.Context(), "nft", "add table ip bystander")
	must(t, err)
	if lab.SystemdUsable() == nil {
		for _, verb := range []string{"start", "restart"} {
			_, err := n.Exec(t.Context(), "systemctl", verb, "nftables.service")
			must(t, err)
		}
	} else {
		for _, args := range [][]string{{"nft", "flush", "ruleset"}, {"nft", "-f", "/etc/nftables.conf"}} {
			_, err := n.Exec(t.Context(), args...)
			must(t, err)
		}
	}
	tables, err := n.Exec(t.Context(), "nft", "list", "tables")
	must(t, err)
	if strings.Contains(tables, "bystander") || !strings.Contains(tables, "inet filter") {
		t.Errorf("the firewall of %s was not started anew: it has\n%s", node, tables)
	}
}
