package network

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

const (
	keepalivedProgram = "/usr/sbin/keepalived"
	keepalivedFile    = "/etc/keepalived/keepalived.conf"

	// Stand-ins for the scripts of a configuration. The check fails while checkFails exists, and records its first failure.
	checkScript  = "/etc/keepalived/check"
	notifyScript = "/etc/keepalived/notify"
	checkFails   = "/var/lib/check-fails"
	checkFailed  = "/var/lib/check-failed"
	notifyLog    = "/var/lib/notified"
)

func needKeepalived(t *testing.T) {
	t.Helper()
	if _, err := os.Stat(keepalivedProgram); err != nil {
		t.Skip("needs Debian's keepalived")
	}
}

// installKeepalivedFiles gives a node a configuration and the stand-in scripts.
func installKeepalivedFiles(t *testing.T, n *lab.Node, conf string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(n.Disk(keepalivedFile)), 0o755))
	must(t, os.WriteFile(n.Disk(keepalivedFile), []byte(conf), 0o644))
	must(t, os.WriteFile(n.Disk(checkScript), fmt.Appendf(nil, "#!/bin/sh\n[ -e %s ] || exit 0\n[ -e %[2]s ] || : >%[2]s\nexit 1\n", checkFails, checkFailed), 0o755))
	must(t, os.WriteFile(n.Disk(notifyScript), fmt.Appendf(nil, "#!/bin/sh\necho $1 $2 $3 $4 >>%s\n", notifyLog), 0o755))
}

// holders returns the powered nodes that have an address, joined by "+".
func holders(t *testing.T, l *lab.Lab, address string) string {
	t.Helper()
	var names []string
	for _, n := range l.Nodes() {
		if !n.On() {
			continue
		}
		out, err := n.Exec(t.Context(), "ip", "-o", "address", "show", "to", address)
		must(t, err)
		if out != "" {
			names = append(names, n.Name)
		}
	}
	return strings.Join(names, "+")
}

// retry calls attempt until it succeeds.
func retry(t *testing.T, limit time.Duration, attempt func() error) {
	t.Helper()
	for deadline := time.Now().Add(limit); ; time.Sleep(250 * time.Millisecond) {
		if err := attempt(); err == nil {
			return
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

func awaitHolder(t *testing.T, l *lab.Lab, limit time.Duration, node string) {
	t.Helper()
	retry(t, limit, func() error {
		if got := holders(t, l, vip); got != node {
			return fmt.Errorf("the address is on %q, want %s", got, node)
		}
		return nil
	})
}

// The commands of docs/how-to/from-keepalived.md move a running pair to paceline. The address never leaves its node, and fails over afterwards.
func TestFromKeepalived(t *testing.T) {
	needKeepalived(t)
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	page, err := os.ReadFile("../../../docs/how-to/from-keepalived.md")
	must(t, err)
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(blocks) != 5 {
		t.Fatalf("the page has %d blocks of commands, want 5", len(blocks))
	}
	convert, load, kill, check, manage := blocks[0][1], blocks[1][1], blocks[2][1], blocks[3][1], blocks[4][1]
	shell := func(n *lab.Node, commands string) error {
		_, err := n.Exec(t.Context(), "sh", "-exc", "cd /root\n"+commands)
		return err
	}
	conf := func(priority int) string {
		return fmt.Sprintf(`vrrp_script service {
	script %s
}
vrrp_instance VI_1 {
	interface eth0
	virtual_router_id 7
	priority %d
	virtual_ipaddress {
		%s
	}
	track_script {
		service
	}
	notify "%s notify"
}
`, checkScript, priority, vip, notifyScript)
	}

	o := storyLab(t, 2)
	o.Systemd = true
	c := start(t, cluster.Options{Lab: o})
	master, backup := c.Node("node1"), c.Node("node2")
	installKeepalivedFiles(t, master, conf(150))
	installKeepalivedFiles(t, backup, conf(100))
	must(t, os.WriteFile(master.Disk("/root/node2.conf"), []byte(conf(100)), 0o644))
	for _, n := range c.Nodes() {
		must(t, shell(n, "systemctl enable --now keepalived"))
	}
	awaitHolder(t, c.Lab, storyMax, master.Name)
	// Both keepalived and paceline run the notify script in the background.
	awaitNotified := func(suffix string) {
		t.Helper()
		retry(t, storyMax, func() error {
			if log, err := os.ReadFile(master.Disk(notifyLog)); err != nil || !strings.HasSuffix(string(log), suffix) {
				return fmt.Errorf("the notify script has logged %q (%v), want %q at the end", log, err, suffix)
			}
			return nil
		})
	}
	awaitNotified("MASTER\n")
	// The kernel's own record is exact even if a loaded machine loses pings.
	addressEvents := func() string {
		out, err := master.Exec(t.Context(), "cat", "/run/address-events")
		must(t, err)
		return out
	}
	must(t, shell(master, "systemd-run --property StandardOutput=file:/run/address-events ip -4 monitor address"))
	ping, err := c.Client().Ping(t.Context(), netip.MustParseAddr(vip), 20*time.Millisecond)
	must(t, err)
	defer ping.Stop()

	must(t, shell(master, convert))
	must(t, shell(master, load))
	must(t, shell(backup, kill))
	must(t, shell(master, kill))
	retry(t, storyMax, func() error { return shell(master, check) })
	for _, n := range c.Nodes() {
		retry(t, storyMax, func() error {
			out, err := c.Run(t.Context(), master.Name, "node", "status-attr", n.Name, "show")
			if len(regexp.MustCompile(`(track-service|link-eth0)\W+1`).FindAllString(out, -1)) != 2 {
				return fmt.Errorf("the checks of %s do not pass: %q (%v)", n.Name, out, err)
			}
			return nil
		})
	}
	must(t, shell(master, manage))
	await(t, c, "the address to be adopted", func(s *api.Status) bool { return cluster.Quiet(s) && cluster.Where(s, "vip-"+vip) == master.Name })
	ctx, cancel := context.WithTimeout(t.Context(), storyMax)
	defer cancel()
	_, err = ping.Await(ctx, time.Now(), func(r lab.Reply) bool { return r.From == master.Name })
	must(t, err)
	report := ping.Report()
	t.Logf("%d of %d pings were answered; the longest gap was %v", len(report.Replies), report.Sent, report.Longest().Length())
	if events := addressEvents(); strings.Contains(events, "Deleted") {
		t.Errorf("the address was removed during the migration:\n%s", events)
	}
	awaitNotified("MASTER\nnotify INSTANCE VI_1 MASTER\n") // from keepalived, and then from paceline

	must(t, os.WriteFile(master.Disk(checkFails), nil, 0o644))
	awaitHolder(t, c.Lab, storyMax, backup.Name)
	retry(t, storyMax, func() error {
		if !strings.Contains(addressEvents(), "Deleted") {
			return errors.New("the removal of the address was not recorded, so an earlier one would have been missed")
		}
		return nil
	})
}

// An imported virtual server balances over the real servers that pass their check, also on the survivor of a power cut.
func TestKeepalivedVirtualServer(t *testing.T) {
	suite.Need(t, "keepalived")
	conf := "vrrp_instance web {\nstate MASTER\ninterface eth0\nvirtual_router_id 7\nvirtual_ipaddress { " + vip + "/24 }\n}\n" +
		"vrrp_instance more {\nstate MASTER\ninterface eth0\nvirtual_router_id 8\nvirtual_ipaddress {\n10.77.0.201\n10.77.0.202\n}\n}\n" +
		"virtual_server " + vip + " 80 {\nlb_algo rr\ndelay_loop 1\n"
	o := storyLab(t, 2)
	for _, port := range []string{"8080", "8081", "8082"} { // the last is down
		conf += "real_server " + vip + " " + port + " { TCP_CHECK { } }\n"
		o.Services = append(o.Services, lab.Service{Name: "web" + port, Manual: port == "8082", Args: []string{"python3", "-c",
			"import socket\ns = socket.create_server(('', " + port + "))\nwhile True:\n c, _ = s.accept()\n try: c.send(b'" + port + "')\n except OSError: pass\n c.close()"}})
	}
	c := start(t, cluster.Options{Lab: o})
	for _, n := range c.Nodes() {
		_, err := n.Exec(t.Context(), "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
		must(t, err)
	}
	installKeepalivedFiles(t, c.Node("node1"), conf+"}\n")
	_, err := c.Node("node1").Exec(t.Context(), "sh", "-c", "paceline configure import "+keepalivedFile+" >/root/pair.crm && paceline configure load update /root/pair.crm")
	must(t, err)
	balanced := func() error {
		served := map[string]int{}
		for range 30 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			conn, err := c.Client().Dial(ctx, "tcp", vip+":80")
			cancel()
			if err != nil {
				return err
			}
			must(t, conn.SetDeadline(time.Now().Add(storyMax)))
			port, err := io.ReadAll(conn)
			if err := errors.Join(err, conn.Close()); err != nil {
				return err
			}
			served[string(port)]++
		}
		if len(served) != 2 {
			return fmt.Errorf("served by %v, want 8080 and 8081", served)
		}
		return nil
	}
	await(t, c, "all addresses on node1", func(s *api.Status) bool {
		return cluster.Quiet(s) && cluster.Together(s, "vip-"+vip, "vip-10.77.0.201", "vip-10.77.0.202") == "node1"
	})
	retry(t, storyMax, balanced)
	must(t, c.Node("node1").Kill())
	retry(t, storyMax, balanced)
	retry(t, storyMax, func() error {
		if got := holders(t, c.Lab, "10.77.0.201") + " " + holders(t, c.Lab, "10.77.0.202"); got != "node2 node2" {
			return fmt.Errorf("the addresses of the second instance are on %q, want node2", got)
		}
		return nil
	})
}
