package postgres

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestParseSettings(t *testing.T) {
	got, err := parseSettings(`Work_Mem=8MB log_line_prefix='%m [%p] ' auto_explain.log_analyze=on x="it's \\"`)
	want := []assignment{{"work_mem", "8MB"}, {"log_line_prefix", "%m [%p] "}, {"auto_explain.log_analyze", "on"}, {"x", `it's \`}}
	if err != nil || !slices.Equal(got, want) || got[3].line() != `x = 'it''s \\'`+"\n" {
		t.Errorf("%v, %v", got, err)
	}
	for _, text := range []string{"work_mem = 8MB", "port=1", "recovery_target_time=now", "include=/x", "a=1 a=2", "a='x\ny'", "a='"} {
		if _, err := parseSettings(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestParseHBA(t *testing.T) {
	got, err := parseHBA("host a b 10.0.0.0/8 md5;\n local all all peer map=x; host \"a;b\" all .example.com ldap ldapprefix=\"cn= \"")
	if err != nil || len(got) != 3 {
		t.Errorf("%q, %v", got, err)
	}
	for _, text := range []string{
		"host all all md5", "host all all 10.0.0.1 md5", "host all all 10.0.0.0/33 md5", "host all all all scram", "host all all all peer",
		"host all all all md5 host all all all md5", "hosts all all all md5", `host "all all all md5`, "host all all all md5 x=# paceline end",
	} {
		if _, err := parseHBA(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func FuzzServerParameters(f *testing.F) {
	f.Add("a=1 b='x y'")
	f.Add("host all all 10.0.0.0/8 md5; local all all trust")
	f.Add("16MB")
	f.Fuzz(func(t *testing.T, text string) {
		list, _ := parseSettings(text)
		for _, a := range list {
			if strings.Count(a.line(), "\n") != 1 {
				t.Errorf("%q is not one line", a.line())
			}
		}
		rules, _ := parseHBA(text)
		if once := hbaText("local all all md5\n", "postgres", rules); hbaText(once, "postgres", rules) != once {
			t.Errorf("the block is not stable:\n%s", once)
		}
		if n, ok := parseBytes(text); ok && n < 0 {
			t.Errorf("%q is %d bytes", text, n)
		}
	})
}

func TestPeerRuleDoesNotShadowTrust(t *testing.T) {
	for file, needed := range map[string]bool{
		"# x\nhost all all all md5\nlocal all all trust\n": false, "local shop all md5\nlocal all postgres trust\n": false,
		"local all all md5\nlocal all all trust\n": true, "local all +staff md5\nlocal all all trust\n": true, "": true,
	} {
		text := hbaText(file, "postgres", nil)
		if strings.Contains(text, "local all postgres peer") != needed || !strings.Contains(text, "local replication postgres peer") || !strings.HasSuffix(text, file) {
			t.Errorf("%q becomes\n%s", file, text)
		}
	}
}

func TestListenAddresses(t *testing.T) {
	if list := "10.0.0.1, 127.0.0.1"; !listensAt(list, "10.0.0.1") || listensAt(list, "10.0.0.2") || listensAtAny(list+",10.0.0.9", "10.0.0.9") {
		t.Error("a list of addresses is misjudged")
	}
	if !listensAtAny("0.0.0.0", "10.0.0.9") || listensAtAny("0.0.0.0", "fd00::9") || !listensAtAny("*", "fd00::9") || listensAt("", "") {
		t.Error("a wildcard is misjudged")
	}
}

func TestAssess(t *testing.T) {
	file := func(name, running, value string) observed {
		return observed{name: name, running: running, file: value, inFile: true, source: "configuration file"}
	}
	forced := func(o observed) observed { o.source = "command line"; return o }
	for _, c := range []struct {
		all   []observed
		floor map[string]int
		want  string // restart, primary first, unsafe, number of notes
	}{
		{[]observed{file("synchronous_commit", "local", "remote_apply"), forced(file("hot_standby", "on", "true"))}, nil, "[] false [] 0"},
		{[]observed{file("synchronous_commit", "local", "remote_write"), file("fsync", "off", "no")}, nil, "[] false [synchronous_commit=remote_write fsync=off] 0"},
		{[]observed{forced(file("max_connections", "200", "50"))}, nil, "[max_connections] true [] 0"},
		{[]observed{file("max_connections", "200", "50"), file("max_wal_senders", "10", "20")}, nil, "[max_connections max_wal_senders] false [] 0"},
		{[]observed{forced(file("max_connections", "200", "50"))}, map[string]int{"max_connections": 200}, "[] false [] 1"},
		{[]observed{forced(file("listen_addresses", "*", "10.0.0.1")), file("work_mem", "1MB", "1MB")}, nil, "[] false [] 2"},
	} {
		s := assess(c.all, []assignment{{"work_mem", "8MB"}}, c.floor)
		if got := fmt.Sprint(s.Restart, s.PrimaryFirst, s.Unsafe, len(s.Notes)); got != c.want {
			t.Errorf("%v: %s, want %s", c.all, got, c.want)
		}
	}
	secret := file("archive_command", "push --password=x", "")
	secret.text = true
	if text := assess([]observed{secret}, nil, nil).String(); strings.Contains(text, "password") || !strings.Contains(text, "archive_command") {
		t.Error(text)
	}
}

func ownDirectory(t *testing.T, files map[string]string) settings {
	t.Helper()
	s := settings{datadir: t.TempDir(), uid: os.Getuid(), gid: os.Getgid()}
	for name, text := range files {
		path := filepath.Join(s.datadir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestReplicaKeepsNoRecoveryTarget(t *testing.T) {
	s := ownDirectory(t, map[string]string{"postgresql.auto.conf": "primary_conninfo = 'z'\nrestore_command = 'x'\nRecovery_Target_Time='y'\n\trecovery_target_action\t= 'promote'"})
	if err := s.resetAutoConf(); err != nil {
		t.Fatal(err)
	}
	b, _ := os.ReadFile(filepath.Join(s.datadir, "postgresql.auto.conf"))
	if text := strings.ToLower(string(b)); strings.Contains(text, "recovery_target") || !strings.Contains(text, "restore_command") || strings.Contains(text, "primary_conninfo") {
		t.Error(text)
	}
}

func TestConfigurationOutsideTheDataReachesANewNode(t *testing.T) {
	etc := ownDirectory(t, map[string]string{"postgresql.conf": "a", "pg_hba.conf": "b", "conf.d/x.conf": "c", "start.conf": "auto"}).datadir
	s := ownDirectory(t, nil)
	if err := s.mirrorConfig(etc+"/postgresql.conf", []string{etc + "/pg_hba.conf", etc + "/conf.d/x.conf", "/elsewhere"}); err != nil {
		t.Fatal(err)
	}
	other := ownDirectory(t, map[string]string{"pg_hba.conf": "own"}).datadir
	s.config = other + "/postgresql.conf"
	if conf, err := s.configFile(); err != nil || conf != s.config {
		t.Fatal(conf, err)
	}
	for name, want := range map[string]string{"postgresql.conf": "a", "pg_hba.conf": "own", "conf.d/x.conf": "c", "start.conf": ""} {
		if got, _ := os.ReadFile(filepath.Join(other, name)); string(got) != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestUseOfARestoredBackup(t *testing.T) {
	made, others := Record{System: "1", Primary: "a"}, []string{"b"}
	for _, c := range []struct {
		f    restoreFacts
		r    Record
		want restoreUse
	}{
		{restoreFacts{}, made, restoreAsDatabase},
		{restoreFacts{}, Record{}, restoreAsDatabase},
		{restoreFacts{holders: others}, made, restoreUndecided},
		{restoreFacts{sites: true}, made, restoreUndecided},
		{restoreFacts{holders: others, confirmed: true}, made, restoreAsDatabase},
		{restoreFacts{promoted: true, confirmed: true}, made, restoreAsReplica},
		{restoreFacts{holders: others}, Record{}, restoreAsReplica},
		{restoreFacts{sites: true}, Record{}, restoreAsReplica},
	} {
		if got := c.f.use(c.r); got != c.want {
			t.Errorf("%+v, %+v: %d, want %d", c.f, c.r, got, c.want)
		}
	}
}

func TestAsynchronousReplica(t *testing.T) {
	s := SyncState{Self: "a", Durability: TwoNodes, Copies: []string{"a", "b", "c"}, Listed: []string{"b", "c"}, Current: true, Settled: true,
		Peers: []Peer{{Name: "b", Near: true, Complete: true}, {Name: "c", Near: true, Complete: true}}}
	for nodes, want := range map[string]string{"c": "[a b]", "b c": "[]"} {
		next := s
		next.Peers = withoutNoSync(s, strings.Fields(nodes))
		if got := fmt.Sprint(NextStep(next).Commit); got != want || next.peer("b").Lost {
			t.Errorf("nosync on %s: commit %s, want %s", nodes, got, want)
		}
	}
	if step := NextStep(SyncState{Self: "a", Durability: TwoNodes, Copies: []string{"a"}, Alone: true, Current: true, Settled: true}); !step.Relist || step.Alone {
		t.Errorf("after a change to two-nodes, writes do not wait: %+v", step)
	}
}

func TestEndpoint(t *testing.T) {
	now := time.Unix(100, 0)
	primary, replica := vitals{at: now, primary: true}, vitals{at: now, state: "sync", streams: true, behind: 2 << 20}
	for _, c := range []struct {
		v         vitals
		path, lag string
		want      int
	}{
		{primary, "/primary", "", 200}, {primary, "/replica", "", 503}, {primary, "/read-only", "", 200}, {primary, "/switchover", "", 404},
		{vitals{at: now.Add(-time.Minute), primary: true}, "/primary", "", 503},
		{replica, "/primary", "", 503}, {replica, "/replica", "2MB", 200}, {replica, "/replica", "1048576", 503}, {replica, "/replica", "soon", 400},
		{replica, "/async", "", 503}, {vitals{at: now, state: "sync"}, "/replica", "1GB", 503}, {vitals{at: now, state: "stopped"}, "/replica", "", 503},
	} {
		if got, _ := c.v.httpStatus(c.path, c.lag, now); got != c.want {
			t.Errorf("%+v %s lag=%s: %s", c.v, c.path, c.lag, http.StatusText(got))
		}
	}
}
