package parameters

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/nodeapi/nodeapitest"
	"paceline/agent/server/status"
	"paceline/ctl/crm"
	"paceline/resources/builtin"
)

func newReview(t *testing.T) *Review {
	node := new(nodeapitest.Cluster).Add("node1")
	return New(builtin.Registry(builtin.Config{StateDir: t.TempDir(), OCFRoot: t.TempDir()}), node, node.Server)
}

func parse(t *testing.T, text string) *cib.Configuration {
	t.Helper()
	c, err := crm.Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return c
}

// x configures a primitive of that name, given what follows "ocf:paceline:".
func x(t *testing.T, rest string) *cib.Configuration {
	t.Helper()
	return parse(t, "primitive x ocf:paceline:"+rest)
}

func text(problems []api.Problem) string {
	var lines []string
	for _, p := range problems {
		lines = append(lines, p.What)
	}
	return strings.Join(lines, "\n")
}

func expect(t *testing.T, what, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

// The valid parameters name programs, users and paths that this machine does not have: another node may.
func TestEveryAgentChecksItsParameters(t *testing.T) {
	cases := map[string]struct{ valid, invalid string }{
		"balancer":    {"ip=192.0.2.1", `ports="80 8010-8000"`},
		"cache":       {"", "path=cache"},
		"check":       {"kind=tcp", "target=db"},
		"diskmonitor": {"", "paths=var"},
		"dlm":         {"", "allow_stonith_disabled=perhaps"},
		"dns":         {"zone=example.com records=www=x", "listen=0.0.0.0"},
		"dns-update":  {"zone=example.com records=www=x", "server=ns1:port"},
		"file":        {"content=text", "path=file"},
		"filelease":   {"", "directory=leases"},
		"hook":        {"start=/no/script user=no-user", "fault=/no/script"},
		"job":         {"command=/no/backup user=no-user schedule=daily", "env=PATH"},
		"loadmonitor": {"", "yellow=high"},
		"member":      {"balancer=front", "ports=http"},
		"mount":       {"device=/dev/none", "directory=srv"},
		"ping":        {"", "host_list=tcp:router"},
		"postgres":    {"datadir=/no/data", "ip=192.0.2.300"},
		"process":     {"command=/no/server user=no-user", "stop_signal=TREM"},
		"vip":         {"ip=192.0.2.1 nic=none0", "cidr_netmask=33"},
		"vm":          {"disk=/no/g.raw bridge=none0", "memory=0.1G"},
	}
	fixes := map[string]string{
		"balancer": "ports=80", "cache": "path=/no/cache", "check": "target=db:5432", "dns-update": "server=ns1", "filelease": "directory=/no/leases",
		"mount": "directory=/no/srv", "ping": "host_list=router", "file": "path=/no/file",
	}
	r := newReview(t)
	agents, _ := r.registry.Agents(t.Context()) // systemd may be missing
	for _, a := range agents {
		if a.Provider != "paceline" {
			continue
		}
		c, listed := cases[a.Type]
		if !listed {
			t.Errorf("%s has no case here", a)
			continue
		}
		valid := x(t, a.Type)
		if params := c.valid + " " + fixes[a.Type]; params != " " {
			valid = x(t, a.Type+" params "+params)
		}
		expect(t, a.Type+", valid", text(r.NewProblems(&cib.Configuration{}, valid)), "")
		name, _, _ := strings.Cut(c.invalid, "=")
		expect(t, a.Type+", invalid", text(r.NewProblems(valid, x(t, a.Type+" params "+c.valid+" "+c.invalid))), name)
	}
}

func TestWhatAChangeIntroduces(t *testing.T) {
	r := newReview(t)
	const leased = "vm params disk=/a lease=/l meta allow-migrate=true"
	for _, c := range []struct{ old, next, want string }{
		{"vm params disk=/a lease=/l", leased, "cannot be live-migrated"},
		{leased, leased + " target-role=Stopped", ""},
		{leased, "vm params disk=/a lease=/l cpus=2 meta allow-migrate=true", ""},
		{leased, "vm params disk=/a lease=/l cpus=0 meta allow-migrate=true", "parameter cpus"},
		{"vm params disk=/a", "vm params disk=/a.vmdk", "qemu-img convert"},
		{"vm params disk=/a", "vm params disk=/a options=secret:file:/etc/options", "visible in the process list"},
		{"vm params disk=/a", "vm params disk=secret:file:/etc/disk", "visible in the process list"},
		{"vm params disk=/a", `vm params disk="/a /./a"`, "listed twice"},
		{"vm params disk=/a", "vm params disk=rbd:pool/img", "not an absolute path"},
		{"vm params disk=/a", "vm params disk=/a memroy=2G", "did you mean memory?"},
		{"vm params disk=/a memroy=2G", "vm params disk=/a memroy=2G cpus=2", ""},
		{"vip params ip=192.0.2.1", "vip params nic=eth0", "parameter ip: is required"},
		{"vip params ip=192.0.2.1", "vip params ip=secret:file:/etc/ip", ""},
		{"vip params ip=192.0.2.1", "vip params rule #uname eq a ip=192.0.2.1 params rule #uname eq b ip=192.0.2.2", ""},
		{"vip params ip=192.0.2.1", "vip params ip=192.0.2.1 params rule #uname eq a ip=192.0.2.x", "192.0.2.x"},
		{"process params command=a", "process params command=a env=secret:file:/etc/env", ""},
		{"process params command=a", "process params command=a args=secret:file:/etc/args", "visible in the process list"},
		{"cache params path=/a", "dns-update params zone=example.com records=www=x server=ns1 secret=secret:file:/etc/key", ""},
	} {
		expect(t, c.next, text(r.NewProblems(x(t, c.old), x(t, c.next))), c.want)
	}
	expect(t, "the status", text(r.Problems(x(t, leased))), "x has an invalid parameter lease")
	const template = "primitive x @t\nrsc_template t ocf:paceline:vm params disk=/a "
	expect(t, "a template", text(r.NewProblems(parse(t, template), parse(t, template+"cpus=0"))), "parameter cpus")
}

func TestRisksForActiveResources(t *testing.T) {
	r := newReview(t)
	there := []status.Placement{{Resource: "x", Node: "node1", Role: "Started"}}
	file := filepath.Join(t.TempDir(), "env")
	if err := os.WriteFile(file, []byte("PASSWORD=hunter22"), 0o600); err != nil {
		t.Fatal(err)
	}
	env := " env=secret:file:" + file
	restarts := status.Plan{Wanted: there, Actions: []api.Action{{Operation: "stop", Resource: "x"}}}
	for _, c := range []struct {
		old, next string
		active    []status.Placement
		want      string
	}{
		{"process params command=/bin/sleep", "process params command=/bin/slepe", there, "x would fail to start on node1: command /bin/slepe"},
		{"process params command=/bin/sleep", "process params command=/bin/slepe", nil, ""},
		{"process params command=/bin/sleep", "process params command=/bin/sleep args=9", there, ""},
		{"process params command=/bin/gone", "process params command=/bin/gone args=9", there, ""},
		{"process params command=/bin/sleep", "process params command=/bin/sleep" + env, there, ""},
		{"process params command=/bin/sleep" + env, "process params command=/bin/slepe" + env, there, "command /bin/slepe"},
		{"process params command=/bin/sleep" + env, "process params command=/bin/sleep" + env + "x", there, "the secret file " + file + "x is missing"},
		{"process params command=/bin/sleep", "process params command=/bin/sleep log_file=/vra/log/x", there, "directory /vra/log does not exist"},
		{"process params command=/bin/sleep", "process params command=/bin/sleep log_file=" + file + ".log", there, ""},
		{"vip params ip=192.0.2.1 nic=lo", "vip params ip=192.0.2.1 nic=eht0", there, "interface eht0 does not exist on this node"},
		{"balancer params ip=192.0.2.1 ports=80 nic=lo", "balancer params ip=192.0.2.1 ports=80 nic=eht0", there, "interface eht0"},
		{"mount params device=/usr options=bind directory=/a", "mount params device=/urs options=bind directory=/a", there, "source /urs does not exist"},
		{"member params balancer=front", "member params balancer=frnot", there, "there is no balancer frnot"},
		{"vm params disk=/a", "vm params disk=/a cpus=2", there, "x would be rebooted"}, // an earlier release started it
	} {
		p := status.Preview{Old: x(t, c.old), Next: x(t, c.next), Before: status.Plan{Active: c.active}, After: restarts}
		expect(t, c.next, strings.Join(r.Risks(t.Context(), p), "\n"), c.want)
	}
}

func TestRenamedMachineKeepsItsIdentity(t *testing.T) {
	r := newReview(t)
	old := x(t, "vm params disk=/a")
	next, notes, err := r.Preserve(old, parse(t, "primitive y ocf:paceline:vm params disk=/a"))
	if err != nil || len(notes) != 1 || settings.Of(next).Params(next.Resource("y"))["identity"] != "x" {
		t.Fatalf("%v, %v: %s", notes, err, crm.Print(next))
	}
	if same, notes, err := r.Preserve(next, next); same != next || len(notes) > 0 || err != nil {
		t.Errorf("an unrelated change gets %v, %v", notes, err)
	}
}

// A second owner of an address is refused, but one that is committed already blocks no other change.
func TestJointFaults(t *testing.T) {
	r := newReview(t)
	const one = "primitive a ocf:paceline:vip params ip=192.0.2.1\n"
	const two = one + "primitive b ocf:paceline:balancer params ip=192.0.2.1 ports=80"
	expect(t, "added", text(r.NewProblems(parse(t, one), parse(t, two))), "a and b both manage 192.0.2.1")
	expect(t, "shared", text(r.NewProblems(parse(t, one), parse(t, two+" manage_ip=no"))), "")
	expect(t, "known", text(r.NewProblems(parse(t, two), parse(t, two+" persist=source"))), "")
	expect(t, "in status", text(r.Problems(parse(t, two))), "a and b both manage 192.0.2.1")
}

func TestTheNewValueOfASecretIsChecked(t *testing.T) {
	r := newReview(t)
	const database = "postgres params datadir=/no/data password=secret:cluster:"
	const updater = "dns-update params zone=example.com records=www=x server=ns1 key=k secret=secret:cluster:s"
	for _, c := range []struct{ primitive, value, want string }{
		{database + "s", "Passw0rd", ""},
		{database + "s", "Passw0rd\n", "only printable ASCII"},
		{database + "other", "Passw0rd\n", ""},
		{database + "s port=0", "Passw0rd", ""},
		{updater, "UGFzc3cwcmQ=", ""},
		{updater, "Passw0rd!", "neither base64"},
		{"process params command=/no/server env=secret:cluster:s", "my Passw0rd", "parameter env"},
		{"process params command=/no/server env=secret:cluster:s", "# comment\r\nA=my Passw0rd\r\n", ""},
	} {
		got := text(r.SecretProblems(x(t, c.primitive), "s", c.value))
		if expect(t, c.primitive, got, c.want); strings.Contains(got, "Passw0rd") {
			t.Errorf("the value is shown: %s", got)
		}
	}
}

func TestClonedLocalFileSystem(t *testing.T) {
	r := newReview(t)
	const refused = "corrupts a local file system on /dev/a"
	for params, want := range map[string]string{
		"": refused, "fstype=xfs": refused, "fstype=gfs2": "", "fstype=gfs2 options=lockproto=lock_nolock": refused,
		"options=ro": "", "options=bind": "", "separate_disks=true": "",
	} {
		single := "primitive x ocf:paceline:mount params device=/dev/a directory=/a " + params
		cloned := parse(t, single+"\nclone c x")
		expect(t, params, text(r.NewProblems(parse(t, single), cloned)), want)
		expect(t, params, text(r.Problems(cloned)), want)
		expect(t, params, text(r.NewProblems(cloned, cloned)), "")
	}
}

// Each way to make a clone safe is also tried behind a rule, where it does not hold on every node or at all times.
func TestACloneMustBeSafeUnderEveryRule(t *testing.T) {
	r := newReview(t)
	const refused, mount = "corrupts a local file system", "primitive x ocf:paceline:mount "
	cases := map[string]string{
		mount + "params device=/dev/a directory=/a\nclone c x meta clone-max=1":                                                                           "",
		mount + "params device=/dev/a directory=/a\nclone c x meta 2: rule date gt 2020-01-01 clone-max=2 meta 1: clone-max=1":                            refused,
		mount + "params device=/dev/a directory=/a\nclone c x meta 2: rule date gt 2020-01-01 interleave=true meta 1: clone-max=1":                        "",
		mount + "params device=secret:cluster:d directory=/a\nclone c x":                                                                                  refused,
		mount + "params device=secret:file:/d directory=/a\nclone c x":                                                                                    refused,
		mount + "params device=secret:file:/d directory=/a fstype=nfs\nclone c x":                                                                         "",
		mount + "params device=/dev/a directory=secret:cluster:d\nclone c x":                                                                              refused,
		mount + "params device=/dev/a directory=/a\nclone c x\nrsc_defaults 2: rule date gt 2020-01-01 clone-max=3\nrsc_defaults 1: clone-max=1":          refused,
		mount + "params 3: rule #uname ne n options=rw params 2: rule #uname ne n device=/dev/a params 1: device=none directory=/a options=ro\nclone c x": refused,
	}
	for _, safe := range []string{"fstype=gfs2", "options=ro", "separate_disks=true"} {
		cases[mount+"params 2: rule #uname eq n "+safe+" params 1: device=/dev/a directory=/a\nclone c x"] = refused
		cases[mount+"params 2: rule #uname eq n device=/dev/a params 1: directory=/a "+safe+"\nclone c x"] = ""
	}
	for config, want := range cases {
		expect(t, config, text(r.Problems(parse(t, config))), want)
	}
}
