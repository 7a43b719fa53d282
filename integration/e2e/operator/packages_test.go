package operator

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
	"paceline/integration/testrun/suite"
)

// Scripts that wait until a node refuses starts of its one managed unit, or allows them.
const (
	gate        = " /run/systemd/system/*.d/only-paceline*"
	awaitGate   = "until ls" + gate + "; do sleep 0.1; done"
	awaitNoGate = "while ls" + gate + "; do sleep 0.1; done"
)

// shell runs a script on a node, and fails the test if it fails or hangs.
func shell(t *testing.T, c *cluster.Cluster, node, script string) string {
	t.Helper()
	out, err := c.Node(node).Exec(t.Context(), "timeout", strconv.Itoa(2*int(storyMax.Seconds())), "bash", "-ec", script)
	if err != nil {
		t.Fatalf("%s: %s: %v\n%s", node, script, err, out)
	}
	return strings.TrimSpace(out)
}

// needPackage returns the script that configures an installed Debian package.
func needPackage(t *testing.T, name string) []byte {
	t.Helper()
	script, err := os.ReadFile("/var/lib/dpkg/info/" + name + ".postinst")
	if err != nil {
		t.Skip("needs the Debian package " + name)
	}
	return script
}

// installPackage leaves a node as apt does, with the unit enabled and running. The programs are the host's; dir names the package's directories.
func installPackage(t *testing.T, c *cluster.Cluster, node, name, dir string) {
	t.Helper()
	if out, err := exec.Command("cp", "-a", "--parents", "/etc/"+dir, "/etc/init.d/"+name, c.Node(node).Disk("/")).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	must(t, os.WriteFile(c.Node(node).Disk("/root/"+name+".postinst"), needPackage(t, name), 0o700))
	shell(t, c, node, "name="+name+" dir="+dir+`
		if [ -e /usr/sbin/policy-rc.d ]; then mount --bind /bin/true /usr/sbin/policy-rc.d; fi # a container's forbids all starts
		mkdir -p /var/{lib,log}/$dir /var/lib/dpkg
		update-rc.d $name defaults; systemctl enable --now $name`)
}

// upgradePackage runs the package's own script, as a reinstallation does.
func upgradePackage(t *testing.T, c *cluster.Cluster, node, name string) {
	t.Helper()
	shell(t, c, node, "DPKG_MAINTSCRIPT_PACKAGE="+name+" DPKG_MAINTSCRIPT_NAME=postinst /root/"+name+".postinst configure 99:1")
}

// repack makes an archive of a package that the host has installed, so that no download is needed.
const repack = `cd "$1"; mkdir -m 755 DEBIAN
	dpkg -L "$0" | while read -r f; do if [ -f "$f" ]; then echo "$f"; fi; done | tar -c -T - | tar -x
	for f in /var/lib/dpkg/info/"$0".{p*,conffiles}; do cp -p "$f" "DEBIAN/${f##*.}"; done
	dpkg-query -W -f 'Package: ${Package}\nVersion: ${Version}\nArchitecture: ${Architecture}\nMaintainer: ${Maintainer}\nDescription: ${binary:Summary}\n' "$0" >DEBIAN/control
	dpkg-deb -Znone --build . "$2"`

// dpkgInstall installs that archive on a node. The node has its own /etc and /var, and an overlay takes the writes to the host's /usr.
const dpkgInstall = `mkdir -p /run/usr/{upper,work} /var/lib/dpkg/{info,updates}; unshare -m sh -ec '
	mount -t overlay -o lowerdir=/usr,upperdir=/run/usr/upper,workdir=/run/usr/work overlay /usr
	rm -f /usr/sbin/policy-rc.d; dpkg --force-confold -i /lab/shared/package.deb'`

// Debian's Redis on a shared disk runs once and keeps every acknowledged write, through all that an administrator does around it.
func TestRedisThroughDailyOperations(t *testing.T) {
	suite.Need(t, "daily")
	const unit = "redis-server"
	needPackage(t, unit)
	labtest.NeedPrograms(t, "ansible-playbook", "mkfs.ext4", "losetup")
	o := storyLab(t, 4)
	if err := lab.SystemdUsable(); err != nil {
		t.Skip(err)
	}
	o.Systemd = true
	o.Units = map[string]string{unit + ".service.d/test.conf": "[Service]\nExecStartPre=+/bin/sh -c 'echo %H >>/lab/shared/starts'\n"}
	out, err := exec.Command("sh", "-ec", `mkfs.ext4 -q -E root_owner=$(id -u redis):$(id -g redis) "$0" 32M >&2; losetup --find --show "$0"`, filepath.Join(t.TempDir(), "disk")).Output()
	must(t, err)
	device := strings.TrimSpace(string(out))
	t.Cleanup(func() { must(t, exec.Command("losetup", "--detach", device).Run()) })
	c, err := cluster.Boot(t.Context(), cluster.Options{Lab: o, Bin: binaries(t), Profile: "wan"})
	must(t, err)
	cleanUp(t, c)
	on := func(node, script string) string { t.Helper(); return shell(t, c, node, script) }
	nodes := []string{"node1", "node2", "node3", "node4"}
	if out, err := exec.Command("bash", "-ec", repack, unit, t.TempDir(), filepath.Join(c.Dir(), "shared/package.deb")).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, node := range nodes {
		on(node, "install -d -o redis -g redis /var/{lib,log}/redis; "+dpkgInstall+"; systemctl is-active redis-server")
		on(node, "mknod "+device+" b 7 "+strings.TrimPrefix(device, "/dev/loop")+`
			printf 'bind 0.0.0.0\nprotected-mode no\nappendonly yes\nappendfsync always\n' >>/etc/redis/redis.conf`)
	}
	on("node1", "paceline cluster init --profile wan --address "+c.Node("node1").Addr.String())
	must(t, c.Join(t.Context(), "node2"))
	must(t, c.Join(t.Context(), "node3"))
	await(t, c, "three nodes", func(s *api.Status) bool { return cluster.Online(s, nodes[:3]...) && s.Quorum.Total == 3 })
	on("node1", `paceline configure primitive power stonith:fence_lab pcmk_host_list="node1 node2 node3 node4" --wait; : >/lab/shared/starts
		paceline service add redis-server --name db --directory /var/lib/redis --wait --vip `+vip+" --device "+device)
	active := cluster.Where(await(t, c, "an idle cluster", cluster.Quiet), "db-service")
	passive := nodes[(slices.Index(nodes, active)+1)%3]
	// expect checks where Redis was started during a step, that it runs once without a failure, and that it takes writes.
	expect := func(step string, starts ...string) {
		t.Helper()
		s := await(t, c, step, func(s *api.Status) bool { return cluster.Quiet(s) && cluster.Where(s, "db-service") == active })
		if got := strings.Fields(on("node1", "cat /lab/shared/starts; : >/lab/shared/starts")); !slices.Equal(got, starts) || len(s.Failures) > 0 {
			t.Fatalf("%s: started on %v, want %v; failures %+v\n%s", step, got, starts, s.Failures, on("node1", "paceline history"))
		}
		for _, n := range s.Nodes {
			if state := on(n.Name, "systemctl show -P ActiveState "+unit); (state == "active") != (n.Name == active) {
				t.Fatalf("%s: Redis is %s on %s, and belongs on %s", step, state, n.Name, active)
			}
		}
		on("node1", `n=$(wc -l </run/acked); while [ $(wc -l </run/acked) = $n ]; do sleep 0.1; done`)
	}
	on("node1", `touch /run/acked; systemd-run -u writer bash -c 'while sleep 0.1; do timeout 2 redis-cli -h `+vip+` incr n | grep -x "[0-9]\+" >>/run/acked; done'`)
	expect("service add", active)

	for _, node := range nodes[:3] {
		if out := on(node, dpkgInstall); !strings.Contains(out, ") over (") || strings.Contains(out, "Could not execute") {
			t.Fatalf("the reinstallation on %s:\n%s", node, out)
		}
	}
	on(passive, "systemctl start redis-server; systemctl status redis-server | grep only-paceline; [ ! -L /etc/rc2.d/S01redis-server ]")
	on(passive, "until paceline status | grep 'on "+passive+" was skipped'; do sleep 0.5; done")
	expect("package upgrades", active)

	const awaitStop = "until [ $(systemctl show -P ActiveState redis-server) = inactive ]; do sleep 0.1; done"
	on("node1", "paceline service set db --dry-run --vip "+vip+"; paceline service set db --dry-run --vip "+c.Node("node4").Addr.String()+" 2>&1 | grep 'already in use'")
	must(t, c.Join(t.Context(), "node4"))
	on("node4", awaitStop+";"+awaitGate+"; systemctl start redis-server")
	expect("a fourth node")

	_, play, _ := strings.Cut(readManual(t, "how-to/ansible.md"), "```yaml\n- hosts: cluster")
	play, _, _ = strings.Cut(play, "```")
	must(t, os.WriteFile(c.Node("node1").Disk("/root/play.yml"), []byte("- hosts: all"+play), 0o600))
	if out := on("node1", `cd /root; paceline configure save cluster.crm; paceline node standby node4; paceline resource maintenance db on --wait
		ANSIBLE_GATHERING=explicit HOME=/tmp LC_ALL=C.UTF-8 ansible-playbook -i node1, -c local -e ansible_python_interpreter=/usr/bin/python3 play.yml`); !strings.Contains(out, "changed=0") {
		t.Fatalf("Ansible has changed the cluster:\n%s", out)
	}
	on("node4", "systemctl start redis-server; systemctl stop redis-server; paceline resource maintenance db off --wait;"+awaitGate)
	expect("maintenance", "node4")

	on("node1", `paceline node online node4 --wait; paceline node patch node4 --exec false 2>&1 | grep 'node4 failed'
		paceline status | grep 'patch --resume'; paceline doctor | grep 'patch --resume'`)
	on("node2", "paceline cluster patch --resume --exec true | grep 'finished node4'; if paceline status | grep 'patch --resume'; then exit 1; fi")
	expect("a resumed patch")

	on("node4", "systemctl stop pacelined;"+awaitNoGate+"; systemctl start pacelined;"+awaitGate)
	on(passive, "paceline resource meta db-service delete cluster-start-only; paceline doctor | grep cluster-start-only;"+awaitNoGate+
		"; systemctl start redis-server;"+awaitStop+"; until paceline status | grep 'outside the cluster on'; do sleep 0.5; done")
	expect("a stray copy", passive)

	active = passive
	on("node1", "paceline resource meta db-service set cluster-start-only true; paceline resource move db "+active+`
		paceline service set db --wait --check tcp://`+vip+`:6379; paceline service restart db --yes; paceline service logs db | grep -i redis
		paceline service list | grep 'db  *healthy'; paceline service show db | grep db-check; paceline configure delete db 2>&1 | grep 'service remove'`)
	expect("a move and a restart", active, active)

	on("node1", "paceline service remove db --yes --wait; systemctl stop writer; sort -nuc /run/acked") // a lost write would repeat a number
	last := on("node1", "tail -1 /run/acked")
	on(active, "if systemctl is-active redis-server || mountpoint /var/lib/redis; then exit 1; fi;"+awaitNoGate+"; mount "+device+` /var/lib/redis
		systemctl start redis-server; until redis-cli ping | grep PONG; do sleep 0.1; done; [ $(redis-cli get n) -ge `+last+" ]")
	labtest.NotFenced(t, c)
}
