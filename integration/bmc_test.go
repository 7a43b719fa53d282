package integration

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"paceline/integration/cluster"
	"paceline/integration/lab"
)

// bmcPrefix and the number of a node are the address of its simulated BMC.
const bmcPrefix = "10.77.0.15"

const bmcPassword = "s3cret"

// bmcChassis is what ipmi_sim runs to read or set the power. It passes that on to the test, through two named pipes.
const bmcChassis = `#!/bin/sh
cd "$(dirname "$0")"
ask() { echo "$1" >request; read -r power <reply; }
case "$2 $3 $4" in
"get power"*) ask status; echo "power:$power";;
"set power 0") ask off;;
"set power 1") ask on;;
esac
`

const bmcLAN = `name "bmc"
set_working_mc 0x20
  startlan 1
    addr %s 623
    priv_limit admin
    allowed_auths_admin md5
    guid a123456789abcdefa123456789abcdef
  endlan
  chassis_control "%s/chassis 0x20"
  user 2 true "%s" "%s" admin 10 md5
`

// simulateBMCs gives each node a BMC that switches its power: openipmi's simulator, on the lab's client machine. The password is put into
// /etc/paceline/ipmi-password on the nodes.
func simulateBMCs(t *testing.T, c *cluster.Cluster, user string, nodes ...string) {
	t.Helper()
	for _, program := range []string{"ipmi_sim", "ipmitool", "/usr/sbin/fence_ipmilan"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("needs Debian's openipmi, ipmitool and fence-agents: %v", err)
		}
	}
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	for _, node := range nodes {
		_, err := c.Node(node).Exec(t.Context(), "sh", "-ec", "mkdir -p /etc/paceline; umask 077; echo "+bmcPassword+" >/etc/paceline/ipmi-password")
		must(t, err)
		address, dir := bmcPrefix+strings.TrimPrefix(node, "node"), "/var/bmc-"+node
		onHost := c.Client().Disk(dir)
		must(t, os.MkdirAll(onHost, 0o755))
		for name, text := range map[string]string{
			"lan.conf": fmt.Sprintf(bmcLAN, address, dir, user, bmcPassword),
			"commands": "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr\nmc_enable 0x20\n",
			"chassis":  bmcChassis,
		} {
			must(t, os.WriteFile(filepath.Join(onHost, name), []byte(text), 0o755))
		}
		requests, replies := namedPipe(t, filepath.Join(onHost, "request")), namedPipe(t, filepath.Join(onHost, "reply"))
		wg.Go(func() {
			for lines := bufio.NewScanner(requests); lines.Scan(); {
				power := "1\n"
				if c.Switch().Do(t.Context(), lab.PowerRequest{Action: lines.Text(), Plug: node}, "bmc").Status == "off" {
					power = "0\n"
				}
				if _, err := replies.WriteString(power); err != nil {
					return
				}
			}
		})
		_, err = c.Client().Exec(t.Context(), "ip", "address", "add", address+"/32", "dev", "lo")
		must(t, err)
		wg.Go(func() {
			_, err := c.Client().Exec(t.Context(), "ipmi_sim", "-c", dir+"/lan.conf", "-f", dir+"/commands", "-n", "-s", dir)
			if t.Context().Err() == nil {
				t.Errorf("the BMC of %s has exited: %v", node, err)
			}
		})
		// ipmitool retries until the simulator listens.
		_, err = c.Node(node).Exec(t.Context(), "ipmitool", "-I", "lanplus", "-C", "3", "-H", address, "-U", user, "-P", bmcPassword, "power", "status")
		must(t, err)
	}
}

// namedPipe creates a FIFO, and keeps both its ends open until the test ends.
func namedPipe(t *testing.T, path string) *os.File {
	t.Helper()
	must(t, syscall.Mkfifo(path, 0o600))
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	t.Cleanup(func() { _ = f.Close() })
	return f
}
