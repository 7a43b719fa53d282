package vm

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"paceline/integration/testrun/suite"
)

func output(t *testing.T, name string, args ...string) []byte {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		t.Skip("needs e2fsprogs, dosfstools and mtools: ", err)
	} else if err != nil {
		t.Fatalf("%s: %v: %s", name, err, out)
	}
	return out
}

// Other implementations of FAT find the label and the files, and no fault.
func TestFAT(t *testing.T) {
	dir := t.TempDir()
	files := map[string][]byte{"empty": nil, "network-config": []byte("{}"), "thirteen-char": bytes.Repeat([]byte{1}, clusterSize), "pacelined": bytes.Repeat([]byte("program"), 100_000)}
	for name, b := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
	}
	image := t.TempDir() + "/disk"
	must(t, writeFAT(image, dir, seedLabel))
	const offset = "32256" // of the partition
	if found := string(output(t, "blkid", "-p", "-O", offset, "-o", "export", image)); !strings.Contains(found, "\nLABEL=CIDATA\n") || !strings.Contains(found, "TYPE=vfat\n") {
		t.Errorf("the file system is %s", found)
	}
	for name, want := range files {
		if got := output(t, "mtype", "-i", image+"@@"+offset, "::"+name); !bytes.Equal(got, want) {
			t.Errorf("%s has %d bytes, want %d", name, len(got), len(want))
		}
	}
	output(t, "dd", "if="+image, "of="+image+"1", "bs=1M", "count=2", "iflag=skip_bytes", "skip="+offset)
	must(t, os.Truncate(image+"1", (diskSectors-partitionStart)*sectorSize))
	output(t, "fsck.fat", "-n", image+"1")
}

func TestNetworkConfig(t *testing.T) {
	s, err := parseSettings("demo", "g", map[string]string{
		"disk": "/a", "bridge": "br0 br1", "mac": "52:54:00:00:00:01 52:54:00:00:00:02",
		"address": "10.0.0.50/24,2001:db8::50/64 dhcp", "gateway": "10.0.0.1 fe80::1", "dns": "10.0.0.2",
	})
	must(t, err)
	files, err := s.seedFiles(nil)
	must(t, err)
	const want = `{"version":1,"config":[{"type":"physical","name":"eth0","mac_address":"52:54:00:00:00:01","subnets":[` +
		`{"type":"static","address":"10.0.0.50/24","gateway":"10.0.0.1","dns_nameservers":["10.0.0.2"]},{"type":"static6","address":"2001:db8::50/64","gateway":"fe80::1"}]},` +
		`{"type":"physical","name":"eth1","mac_address":"52:54:00:00:00:02","subnets":[{"type":"dhcp4"}]}]}`
	if got := string(files["network-config"]); got != want || !s.cloudInit {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// Debian's cloud-init configures the address, and a changed one at the next boot. The guest's only network is a bridge in the test's namespace.
func TestCloudInit(t *testing.T) {
	guest := suite.Input(t, "cloudinit")
	host, err := netlink.ParseAddr("192.0.2.1/24")
	must(t, errors.Join(err, netlink.AddrAdd(addBridge(t, "br0"), host)))
	m := newMachine(t, "memory", "1400M", "bridge", "br0", "gateway", "192.0.2.1", "dns", "192.0.2.53", "user", "nobody",
		"options", "-kernel "+guest+"/vmlinuz -initrd "+guest+"/initrd -append 'console=ttyS0 no_timer_check quiet'")
	must(t, os.Truncate(m.req.Params["disk"], 16<<20))
	output(t, "mkfs.ext4", "-q", m.req.Params["disk"])
	m.req.Params["seed"] = filepath.Dir(m.r.dir) + "/user-data"
	must(t, os.WriteFile(m.req.Params["seed"], []byte(`#cloud-config
bootcmd:
  - ip route; cat /etc/network/interfaces.d/*
  - setsid perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(LocalPort => 7, Listen => 9); sleep' >/dev/null 2>&1 &
`), 0o600))
	m.req.Timeout = 8 * time.Minute
	for _, address := range []string{"192.0.2.50", "192.0.2.51"} {
		m.req.Params["address"], m.req.Params["ready"] = address+"/24", ""
		m.run("start", 0, "")
		screen := m.prints("guest: booted", m.req.Timeout)
		for _, want := range []string{"address " + address, "default via 192.0.2.1", "dns-nameservers 192.0.2.53"} {
			if !strings.Contains(screen, want) {
				t.Fatalf("the guest lacks %q:\n%s", want, screen)
			}
		}
		m.req.Params["ready"] = "tcp:" + address + ":7"
		m.run("start", 0, "") // waits for the connection
		m.end()
		must(t, os.Remove(filepath.Join(m.r.runDir("shopdb"), consoleLog)))
	}
}
