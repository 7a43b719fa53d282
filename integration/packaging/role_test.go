package packaging

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

// controller runs the playbook of the manual against lab nodes, with the role that a package ships.
type controller struct {
	machines
	dir string
}

func newController(t *testing.T, nodes int) controller {
	t.Helper()
	deb := artifact(t, dist(t), nativeDeb)
	need(t, "ansible-playbook", "ansible-core")
	c := controller{boot(t, nodes), t.TempDir()}
	run(t, c.dir, "dpkg-deb", "--extract", deb, "package")
	_, play, _ := strings.Cut(read(t, top+"/docs/how-to/ansible.md"), "```yaml\n- hosts: paceline\n")
	play, _, _ = strings.Cut(play, "```")
	c.write("play.yml", "- hosts: paceline\n"+play)
	c.write("cluster.crm", shop)
	c.write("ansible.cfg", "[defaults]\ninventory = hosts\nroles_path = package/usr/share/paceline/ansible/roles\ngathering = explicit\n"+
		"interpreter_python = /usr/bin/python3\nlocal_tmp = "+c.dir+"/tmp\nremote_tmp = /tmp/ansible\n"+
		"[ssh_connection]\nssh_args =\npipelining = true\ntransfer_method = piped\ncontrol_path_dir = "+c.dir+"/tmp\n")
	for _, n := range c.Nodes() { // a replacement for ssh, whose last argument is the command
		argv, env, err := lab.EnterCommand(c.Status(), n.Name, []string{"sh", "-c"})
		must(t, err)
		c.write("ssh-"+n.Name, "#!/bin/sh\nfor last; do :; done\nexec env -i '"+strings.Join(slices.Concat(env, argv), "' '")+"' \"$last\"\n")
	}
	return c
}

func (c controller) write(name, text string) {
	c.t.Helper()
	must(c.t, os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o700))
}

// inventory lists the first nodes, with the package to install.
func (c controller) inventory(nodes int, pkg string) {
	c.t.Helper()
	text := "[paceline]\n"
	for _, n := range c.Nodes()[:nodes] {
		text += fmt.Sprintf("%s ansible_ssh_executable=%s/ssh-%[1]s paceline_address=%[3]s\n", n.Name, c.dir, n.Addr)
	}
	c.write("hosts", text+"[paceline:vars]\nansible_become=false\n")
	c.write("vars.yml", "paceline_package: "+pkg+"\nvault_bmc_password: sesame\npaceline_secrets: {bmc-password: sesame}\n")
}

var recap = regexp.MustCompile(`(?m)^(node\d) +: ok=\d+ +changed=(\d+)`)

// play runs the playbook, and returns its output and the nodes that it reports as changed.
func (c controller) play(args ...string) (out, changed string, err error) {
	c.t.Helper()
	text, err := command(c.t.Context(), c.dir, slices.Concat(
		[]string{"env", "LC_ALL=C.UTF-8", "ANSIBLE_CONFIG=ansible.cfg", "ansible-playbook", "play.yml", "-v", "--diff", "-e", "@vars.yml"}, args)...).CombinedOutput()
	out = string(text)
	if strings.Contains(out, "sesame") || strings.Contains(out, "paceline1.") {
		c.t.Errorf("the output contains a password or a token:\n%s", out)
	}
	var nodes []string
	for _, m := range recap.FindAllStringSubmatch(out, -1) {
		if m[2] != "0" {
			nodes = append(nodes, m[1])
		}
	}
	return out, strings.Join(nodes, " "), err
}

// changes runs the playbook, which must succeed and report changes on exactly these nodes.
func (c controller) changes(what, want string, args ...string) {
	c.t.Helper()
	out, changed, err := c.play(args...)
	if err != nil || changed != want || !recap.MatchString(out) {
		c.t.Fatalf("%s: changed %q, want %q: %v\n%s", what, changed, want, err, out)
	}
	c.t.Logf("%s: changed %q", what, changed)
}

// refuses runs the playbook, which must fail with a message before it changes anything.
func (c controller) refuses(message string, args ...string) {
	c.t.Helper()
	if out, changed, err := c.play(args...); err == nil || changed != "" || !strings.Contains(out, message) {
		c.t.Fatalf("%v: changed %q, want a refusal with %q: %v\n%s", args, changed, message, err, out)
	}
}

// untouched prints nothing on a node that the role has not changed.
const untouched = "find /var/cache /etc/paceline /var/lib/paceline /usr/sbin/pacelined ! -type d 2>/dev/null | grep paceline || :"

func TestRole(t *testing.T) {
	c := newController(t, 3)
	deb := artifact(t, dist(t), nativeDeb)
	c.inventory(2, deb)
	c.changes("check of new machines", "node1 node2", "--check")
	c.expect("node1", untouched, "")
	c.changes("first run", "node1 node2")
	c.expect("node2", "stat -c %a /etc/paceline/bmc-password; cat /etc/paceline/bmc-password", "600\nsesame")
	c.expect("node2", "paceline secret list | grep -c ^ipmi", "1")
	holder := c.awaitShop("node1", "node1", "node2")
	before := c.on(holder, servicePID)
	c.changes("second run", "")

	c.inventory(3, deb)
	c.write("cluster.crm", shop+"primitive extra ocf:paceline:process params command=sleep args=1000000 op monitor interval=10s\n")
	c.refuses("No host in this run belongs to a cluster", "--limit", "node3")
	c.refuses("belongs to the cluster shop, not to other", "-e", "paceline_cluster_name=other")
	c.changes("check of a new node and a new resource", "node1 node3", "--check")
	c.expect("node3", untouched, "")
	c.expect("node1", "paceline configure show | grep -c extra || :", "0")
	c.changes("new node and new resource", "node1 node3")
	c.await("node3", "three nodes and the new resource", func(s *api.Status) bool {
		return cluster.Online(s, "node1", "node2", "node3") && cluster.Where(s, "extra") != ""
	})

	c.inventory(3, artifact(t, nextRelease(t), nativeDeb))
	c.changes("upgrade", "node1 node2 node3")
	c.awaitVersion(nextVersion, "node1", "node2", "node3")
	c.expect(holder, servicePID, before)

	c.on("node1", "systemctl stop pacelined")
	c.changes("run with a stopped member", "")
	c.expect("node1", "systemctl is-active pacelined || :", "inactive")
}

// The role installs the RPM, and starts its daemon. An installation that fails on one node is not tried on the next.
func TestRoleWithRPM(t *testing.T) {
	c := newController(t, 2)
	need(t, "rpm", "rpm")
	c.inventory(2, artifact(t, dist(t), nativeRPM))
	c.on("node1", "mkdir -p /usr/sbin/pacelined/obstacle")
	if out, _, err := c.play(); err == nil {
		t.Fatalf("the installation over a directory succeeded:\n%s", out)
	}
	c.expect("node2", "rpm --query --all", "")
	c.on("node1", "rm -r /usr/sbin/pacelined")
	c.changes("first run", "node1 node2")
	c.awaitShop("node1", "node1", "node2")
	c.changes("second run", "")
	c.changes("check", "", "--check")
}
