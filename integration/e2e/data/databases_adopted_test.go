package data

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib/cibxml"
	"paceline/ctl/crm"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
	"paceline/integration/testrun/suite"
)

// ownPackages gives a node a /usr and a package database of its own, and the files of paceline's package that adoption uses.
const ownPackages = `mount -t tmpfs tmpfs /media; mkdir /media/upper /media/work
mount -t overlay overlay -o lowerdir=/usr,upperdir=/media/upper,workdir=/media/work /usr
cp -a /etc/alternatives /media; mount --bind /media/alternatives /etc/alternatives
cp /etc/lab-sbin/* /usr/sbin
mkdir -p /usr/lib/paceline/tools /var/lib/dpkg/info /var/lib/dpkg/updates
install /etc/link-tools /usr/lib/paceline
for tool in $(pacelined __tools); do ln -sf "$(command -v pacelined)" /usr/lib/paceline/tools/$tool; done`

var pacemakerPackages = []string{"pacemaker", "pacemaker-cli-utils", "corosync"}

// The node names differ from the host names and contain capitals, so an agent that falls back to the host name fails.
func TestAdoptedDatabases(t *testing.T) {
	suite.Need(t, "adopted-databases")
	for _, s := range []server{postgresPAF(), galera(), redis()} {
		t.Run(s.agent, s.survivesAdoption)
	}
}

func (s server) survivesAdoption(t *testing.T) {
	needAgent(t, s.provider, s.agent, s.pkg)
	c := labtest.BootPacemaker(t, []string{"DB1-ha", "DB2-ha", "DB3-ha"}, packageFiles(t))
	ctx, cancel := context.WithTimeout(t.Context(), 2*databaseWait)
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			out, _ := c.Node("node2").Exec(t.Context(), "sh", "-c", "crm_mon -1Arf; paceline status")
			t.Fatalf("%v\n%s\n%s", err, out, s.logTails(c))
		}
	}
	sh := func(node, line string) string {
		t.Helper()
		out, err := c.Node(node).Exec(ctx, "sh", "-ec", line)
		check(err)
		return out
	}
	handOver := func(flag string) {
		t.Helper()
		var wg sync.WaitGroup
		errs := make([]error, 3)
		for i, n := range c.Nodes() {
			wg.Go(func() { _, errs[i] = n.Exec(ctx, "paceline", "cluster", "adopt", flag) })
		}
		wg.Wait()
		check(errors.Join(errs...))
	}
	check(onAll(ctx, c, ownPackages))
	check(s.prepare(ctx, c))
	check(onAll(ctx, c, `for i in 1 2 3; do echo 10.77.0.1$i DB$i-ha; done >>/etc/hosts
[ ! -e /etc/postgres-node.conf ] || sed -i "s/=node$1/=DB$1-ha/" /etc/postgres-node.conf`))
	sh("node1", "until crm_attribute -n dc-deadtime -v 4s && crm_mon -1 | grep -q 'Online:.*DB1.*DB2.*DB3'; do sleep 1; done")
	check(os.WriteFile(c.Node("node1").Disk("/root/cib.xml"), s.forPacemaker(t), 0o600))
	sh("node1", "cibadmin --replace --scope=configuration --xml-file=/root/cib.xml")
	whole := fmt.Sprintf(`until [ $(crm_resource -W -r db | grep -c Promoted) = %d ] && [ $(cibadmin -Q | grep -cE '%s') = 3 ] && crm_resource --wait; do sleep 2; done`, s.primaries, fit)
	sh("node1", whole)

	w := &sqlWriter{server: s, client: c.Client().Node}
	w.start(ctx)
	defer w.wait()
	defer cancel()
	check(w.nothingLost(ctx))
	const processes = "pgrep -o -x 'postgres|mariadbd|redis-server'"
	check(onAll(ctx, c, processes+" >/root/before"))
	for _, m := range regexp.MustCompile(`On DB(.).*\n\n  (paceline cluster adopt \S+)`).FindAllStringSubmatch(sh("node1", "paceline cluster adopt"), -1) {
		sh("node"+m[1], m[2])
	}
	joined := func() {
		_, err := c.Await(ctx, "three voters", func(st *api.Status) bool { return st.Counts.Online == 3 && st.Quorum.Total == 3 })
		check(err)
	}
	joined()
	handOver("--take-over")
	if s.agent == "pgsqlms" { // once is enough for the way back
		handOver("--give-back")
		check(onAll(ctx, c, `test ! -L /usr/sbin/crm_attribute; test -z "$(dpkg-divert --list)"; systemctl enable --now pacelined`))
		joined()
		sh("node1", whole)
		handOver("--take-over")
	}
	check(onAll(ctx, c, "dpkg --force-depends --remove "+strings.Join(pacemakerPackages, " ")+`
test ! -e /usr/sbin/pacemakerd; test "$(/usr/sbin/crm_node -n)" = DB$1-ha; `+processes+" | cmp - /root/before"))
	check(s.serves(ctx, c, 3))
	sh("node1", whole)

	was := s.primary(ctx, c)
	check(c.Node("node" + was[2:3]).Kill())
	check(s.serves(ctx, c, 2))
	check(w.nothingLost(ctx))
	st, err := c.Await(ctx, "the cluster to settle", cluster.Quiet)
	check(err)
	if st.Counts.Online != 2 || strings.Contains(fmt.Sprint(st.Problems), "agent-call-rejected") {
		t.Errorf("%d nodes are online, want 2; problems: %v", st.Counts.Online, st.Problems)
	}
	t.Logf("%s failed over to %s; %d writes acknowledged, none lost", was, cluster.Where(st, "ip"), len(w.acknowledged()))
}

// packageFiles returns link-tools, and dpkg's records of Pacemaker's packages, without their scripts.
func packageFiles(t *testing.T) map[string]string {
	read := func(args ...string) string {
		out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).Output()
		must(t, err)
		return string(out)
	}
	files := map[string]string{"/etc/link-tools": read("cat", "../../packaging/link-tools")}
	for _, name := range pacemakerPackages {
		files["/var/lib/dpkg/status"] += read("dpkg-query", "--status", name) + "\n"
		files["/var/lib/dpkg/info/"+name+".list"] = read("grep", "-E", "^/usr/(sbin|lib/pacemaker)/", "/var/lib/dpkg/info/"+name+".list")
	}
	return files
}

// forPacemaker returns the configuration as XML, with the other node names.
func (s server) forPacemaker(t *testing.T) []byte {
	text := regexp.MustCompile(`node(\d)`).ReplaceAllString(databaseFencing+s.config, "DB$1-ha")
	text = strings.Replace(text, "pcmk_host_list", `pcmk_host_map="DB1-ha:node1;DB2-ha:node2;DB3-ha:node3" pcmk_host_list`, 1)
	conf, err := crm.Parse("node 11: DB1-ha\nnode 5: DB2-ha\nnode 8: DB3-ha\n" + text)
	must(t, err)
	var out bytes.Buffer
	must(t, cibxml.EncodeConfiguration(&out, conf))
	return out.Bytes()
}
