package frontends

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/ctl/ocftools"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
	"paceline/integration/testrun/suite"
)

func TestMain(m *testing.M) {
	labtest.Main(m, labtest.Weights{
		"TestPcs": labtest.Busy, "TestCrmsh": labtest.Busy, "TestAnsible": labtest.Busy, "TestGeneratedCalls": labtest.Busy,
		"TestAdoption": labtest.Sensitive, "TestAdoptionInterrupted": labtest.Sensitive,
	})
}

// install gives a node a /usr with the front ends and paceline's tools, and without the programs of Pacemaker and Corosync.
const install = `set -e
mount -t tmpfs tmpfs /media
mkdir /media/upper /media/work
mount -t overlay overlay -o lowerdir="$1/root/usr:/usr",upperdir=/media/upper,workdir=/media/work /usr
rm -rf /usr/sbin/crm_* /usr/sbin/corosync* /usr/sbin/pacemaker* /usr/lib/pacemaker
[ ! -d /etc/corosync ] || mount -t tmpfs tmpfs /etc/corosync
mkdir -p /usr/lib/pacemaker /var/log/crmsh /var/cache/crm
for tool in $2; do cp -P --remove-destination /run/paceline/tools/cibadmin "/usr/sbin/$tool"; done
mv /usr/sbin/pacemaker-* /usr/lib/pacemaker`

// session is a cluster of two nodes, with the front ends on node1.
type session struct {
	*cluster.Cluster
	t   *testing.T
	dir string
}

func start(t *testing.T) session {
	dir := suite.Input(t, "frontends")
	c := labtest.Start(t, cluster.Options{Lab: labtest.StoryLab(t, 2), Profile: "wan"})
	if out, err := c.Node("node1").Exec(t.Context(), "sh", "-c", install, "install", dir, strings.Join(ocftools.Names(), " ")); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return session{Cluster: c, t: t, dir: dir}
}

// step is a shell command, and what must hold after it.
type step struct {
	line   string
	fails  bool
	prints string // a regular expression
	has    string // a regular expression for `paceline configure show`
	lacks  string
	placed string // RESOURCE=NODE; without a node, it is stopped or deleted
}

func (s session) run(steps []step) {
	s.t.Helper()
	for _, k := range steps {
		out, err := s.Node("node1").Exec(s.t.Context(), "sh", "-c", "cd /root; "+k.line)
		if (err != nil) != k.fails || !regexp.MustCompile(k.prints).MatchString(out) {
			s.t.Errorf("%s: %v, want failure: %v, and output that matches %q\n%s", k.line, err, k.fails, k.prints, out)
			continue
		}
		conf, err := s.Run(s.t.Context(), "node2", "configure", "show")
		if err != nil {
			s.t.Fatal(err)
		}
		if !regexp.MustCompile(k.has).MatchString(conf) || k.lacks != "" && regexp.MustCompile(k.lacks).MatchString(conf) {
			s.t.Errorf("%s: want %q and not %q in the configuration:\n%s\n%s", k.line, k.has, k.lacks, conf, out)
		}
		if resource, node, ok := strings.Cut(k.placed, "="); ok {
			ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
			_, err := s.Await(ctx, k.placed, func(st *api.Status) bool { return cluster.Where(st, resource) == node })
			if cancel(); err != nil {
				s.t.Errorf("%s: %v", k.line, err)
			}
		}
	}
}

func TestPcs(t *testing.T) {
	start(t).run([]step{
		{line: "pcs property set stonith-enabled=false", has: "stonith-enabled=false"},
		{line: "pcs property set no-quorum-policy=never", fails: true, prints: "is not a valid", lacks: "never"},
		{line: "pcs resource defaults update resource-stickiness=100", has: "resource-stickiness=100"},
		{line: "pcs node standby node2", has: "standby=on"},
		{line: "pcs resource create web ocf:heartbeat:Dummy --group shop --wait=60", placed: "web=node1"},
		{line: "pcs node unstandby node2", lacks: "standby=on"},
		{line: "pcs resource create idle ocf:paceline:process command=sleep args=1000000 --disabled", has: "primitive idle"},
		{line: "pcs resource update web fake=blue", has: "fake=blue", placed: "web=node1"},
		{line: "pcs resource move shop node2", placed: "web=node2", lacks: "cli-"},
		{line: "pcs resource ban shop node2", placed: "web=node1"},
		{line: "pcs resource clear shop", lacks: "cli-"},
		{line: "pcs constraint order web then idle", has: "order "},
		{line: "pcs resource enable idle --wait=60", prints: "is running"},
		{line: "pcs resource disable shop --safe", fails: true, prints: "would have an effect on .*'idle'", placed: "web=node1"},
		{line: "pcs resource disable shop", placed: "web="},
		{line: "pcs resource enable shop --wait=60", prints: "is running"},
		{line: "pcs status", prints: `web\s+\(ocf:heartbeat:Dummy\):\s+Started`},
		{line: "pcs quorum status", prints: `Quorate:\s+Yes`},
		{line: "pcs stonith history show", prints: "0 events"},
		{line: "pcs cluster cib draft && cp draft saved && pcs -f draft resource create db ocf:heartbeat:Stateful promotable", lacks: "db-clone"},
		{line: "pcs cluster cib-push draft diff-against=saved", has: "db-clone"},
		{line: "pcs cluster cib-push saved", fails: true, has: "db-clone"},
		{line: "pcs resource ban db-clone node1 --promoted", has: "cli-ban-db-clone-on-node1.*Promoted"},
		{line: "pcs constraint location idle rule score=5 date gt 2020-01-01", has: "2020-01-01"},
		{line: "pcs resource delete db-clone", lacks: "db-clone"},
		{line: "pcs resource delete web", lacks: "web|shop", placed: "web="},
	})
}

func TestCrmsh(t *testing.T) {
	start(t).run([]step{
		{line: "crm configure property stonith-enabled=false", has: "stonith-enabled=false"},
		{line: "crm configure rsc_defaults resource-stickiness=100", has: "resource-stickiness=100"},
		{line: "crm node standby node2", has: "standby=on"},
		{line: "crm configure primitive web ocf:heartbeat:Dummy op monitor interval=10s", placed: "web=node1"},
		{line: "crm node online node2", lacks: "standby=on"},
		{line: "crm resource param web set fake blue", has: "fake=blue"},
		{line: "crm configure set web.fake green", has: "fake=green", placed: "web=node1"},
		{line: "crm resource move web node2", placed: "web=node2"},
		{line: "crm resource clear web", lacks: "cli-"},
		{line: "crm resource ban web node2", placed: "web=node1"},
		{line: "crm resource clear web", lacks: "cli-"},
		{line: "crm resource failcount web show node1", prints: "value=0"},
		{line: "crm status", prints: `web\s+\(ocf:heartbeat:Dummy\):\s+Started node1`},
		{line: "crm resource stop web", placed: "web="},
		{line: "crm resource start web", has: "target-role=Started"},
		{line: "crm cib new trial && crm -c trial configure primitive later ocf:heartbeat:Dummy", lacks: "later"},
		{line: "crm cib commit trial", has: "primitive later"},
		{line: "crm resource stop web", placed: "web="},
		{line: "crm configure delete web", lacks: "web"},
	})
}

func TestAnsible(t *testing.T) {
	s := start(t)
	module := func(name, args string) string {
		return fmt.Sprintf("%[1]s/ansible/bin/ansible localhost -e ansible_python_interpreter=%[1]s/ansible/bin/python -m community.general.%s -a '%s'", s.dir, name, args)
	}
	present := module("pacemaker_resource", `{"name": "web", "resource_type": {"resource_name": "ocf:heartbeat:Dummy"}, "resource_option": ["fake=blue"]}`)
	s.run([]step{
		{line: "pcs property set stonith-enabled=false && pcs node standby node2"},
		{line: present, prints: "CHANGED", has: "fake=blue", placed: "web=node1"},
		{line: present, prints: "SUCCESS"},
		{line: module("pacemaker_resource", "name=web state=disabled"), placed: "web="},
		{line: module("pacemaker_resource", "name=web state=enabled"), placed: "web=node1"},
		{line: module("pacemaker_cluster", "state=maintenance"), has: "maintenance-mode=true"},
		{line: "pcs property set maintenance-mode=false"},
		{line: module("pacemaker_cluster", "state=cleanup")},
		{line: module("pacemaker_resource", "name=web state=absent"), lacks: "web"},
	})
}
