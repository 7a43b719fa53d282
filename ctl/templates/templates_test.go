package templates

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/ctl/crm"
)

func configuration(t *testing.T, text string) *cib.Configuration {
	t.Helper()
	c, err := crm.Parse("node 1: node1\nnode 2: node2\nnode 3: node3\n" + text)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

var examples = map[string]Values{
	"service":        {"unit": "shop@eu.service", "vip": "10.0.0.100/24", "device": "LABEL=shop", "directory": "/srv/shop"},
	"farm":           {"unit": "nginx", "vip": "10.0.0.100", "ports": "80,443:8443"},
	"postgres":       {"vip": "fd00::110"},
	"fence-ipmi":     {"bmcs": "node1=10.0.1.1\nnode2=bmc2.example.com", "username": "admin", "password": "hunter 2", "agent": "fence_ipmilan"},
	"fence-redfish":  {"bmcs": "node3=10.0.1.3", "username": "admin", "password": "hunter 2", "insecure": "true"},
	"fence-watchdog": {},
	"fence-sbd":      {},
}

func with(name string, more Values) Values {
	v := maps.Clone(examples[name])
	maps.Copy(v, more)
	return v
}

func TestEveryTemplateAddsOnce(t *testing.T) {
	for _, tmpl := range All() {
		r, err := tmpl.Render(examples[tmpl.Name], configuration(t, ""))
		if err != nil {
			t.Fatalf("%s: %v", tmpl.Name, err)
		}
		if shown := r.Text + r.Message + strings.Join(tmpl.CommandLine(examples[tmpl.Name]), " "); strings.Contains(shown, "hunter") {
			t.Errorf("%s shows the password: %s", tmpl.Name, shown)
		}
		if r.Missing(&api.Status{}) == "" && len(r.Devices) == 0 {
			t.Errorf("%s counts as done in an empty cluster", tmpl.Name)
		}
		if again, err := tmpl.Render(examples[tmpl.Name], r.needs.next); err == nil {
			t.Errorf("%s would replace its own objects:\n%s", tmpl.Name, again.Text)
		}
	}
}

func TestServiceText(t *testing.T) {
	r, err := service.Render(examples["service"], configuration(t, ""))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`params device="LABEL=shop" directory=/srv/shop`, "params ip=10.0.0.100 cidr_netmask=24", "primitive shop-eu-service systemd:shop@eu",
		"meta disable-at-boot=true", "group shop-eu shop-eu-fs shop-eu-ip shop-eu-service",
	} {
		if !strings.Contains(r.Text, want) {
			t.Errorf("no %q in:\n%s", want, r.Text)
		}
	}
}

func TestTextStaysText(t *testing.T) {
	for _, text := range []string{
		`a" ip=10.9.9.9 x="`, `a' b`, `DOMAIN\`, `\\ \"`, "op monitor", "#x", "$id=x", "@ref", "a; delete node1", "“a” – b", "a=b", "[", "ü",
	} {
		r, err := fenceRedfish.Render(with("fence-redfish", Values{"username": text}), configuration(t, ""))
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		c := r.needs.next
		got := settings.Of(c).Params(c.Resource("fence-node3"))
		want := map[string]string{"ip": "10.0.1.3", "username": text, "password": cib.SecretReference("fence-node3"), "ssl_insecure": "1", "pcmk_host_list": "node3"}
		if !maps.Equal(got, want) || len(c.Resources) != 1 {
			t.Errorf("%q: got %v", text, got)
		}
	}
}

func TestInvalidFields(t *testing.T) {
	base := configuration(t, "primitive web systemd:apache2\nprimitive pdu stonith:fence_apc params password="+cib.SecretReference("fence-node3")+"\n"+
		"primitive pg ocf:paceline:postgres params datadir=/data port=5433")
	for _, c := range []struct{ template, field, value string }{
		{"service", "vip", ""}, {"service", "vip", "10.0.0.300"}, {"service", "vip", "fe80::1%eth0"},
		{"service", "unit", "a b"}, {"service", "unit", "apache2.service"}, {"service", "unit", "ocf:heartbeat:x"},
		{"service", "name", "web"}, {"service", "name", "a b"}, {"service", "directory", "srv"}, {"service", "device", ""},
		{"service", "fstype", "xfs\ndelete web"}, {"service", "cipher", "3"},
		{"farm", "ports", "80 http"}, {"farm", "ports", "65536"}, {"farm", "ports", ","},
		{"postgres", "datadir", "/data/"}, {"postgres", "port", "5433"}, {"postgres", "port", "x"},
		{"fence-ipmi", "bmcs", "node1=10.0.1.1 node2=10.0.1.1"}, {"fence-ipmi", "bmcs", "node1=10.0.1.1 node1=10.0.1.2"},
		{"fence-ipmi", "bmcs", "node4=10.0.1.4"}, {"fence-ipmi", "bmcs", "node1"}, {"fence-ipmi", "bmcs", "node1=10.0.1.300"},
		{"fence-ipmi", "agent", "fence_apc"}, {"fence-ipmi", "secret", "bmc"}, {"fence-ipmi", "password", "hunter\n2"},
		{"fence-redfish", "password", "hunter2"},
	} {
		_, err := Find(c.template).Render(with(c.template, Values{c.field: c.value}), base)
		if e, ok := errors.AsType[*FieldError](err); !ok || e.Field != c.field || strings.Contains(e.Text, "hunter") {
			t.Errorf("%s with %s=%q: %v", c.template, c.field, c.value, err)
		}
	}
}

// fakeCluster has three nodes and a witness.
type fakeCluster struct {
	Cluster
	state   *cib.CIB
	inspect func(node string, agents, paths []string) *api.Inspection
}

func (f fakeCluster) CIB(context.Context) (*api.CIBReply, error) {
	return &api.CIBReply{CIB: f.state}, nil
}

func (fakeCluster) Status(context.Context) (*api.Status, error) {
	return &api.Status{Quorum: api.Quorum{Total: 3}, Nodes: []api.Node{
		{Name: "node1", ID: "1"}, {Name: "node2", ID: "2"}, {Name: "node3", ID: "3"}, {Name: "tiebreaker", Role: api.RoleWitness},
	}}, nil
}

func (f fakeCluster) Inspect(_ context.Context, agents, paths, _ []string) (*api.InspectionsReply, error) {
	out := &api.InspectionsReply{}
	for _, node := range []string{"node1", "node2", "node3"} {
		if x := f.inspect(node, agents, paths); x != nil {
			x.Node = node
			out.Nodes = append(out.Nodes, *x)
		}
	}
	return out, nil
}

func TestPrepareChecksEveryNode(t *testing.T) {
	state := &cib.CIB{Configuration: *configuration(t, "")}
	for _, n := range state.Configuration.Nodes {
		ns := &cib.NodeState{ID: n.ID, Uname: n.Uname}
		if n.Uname != "node2" {
			ns.Attributes = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "#watchdog-armed", Value: "true"}, {Name: cib.PillAttribute, Value: "set 22000"}}}}
		}
		state.Status.Nodes = append(state.Status.Nodes, ns)
	}
	rival := func(unit string) api.Problem {
		return api.Problem{Name: api.ProblemRival, Severity: api.SeverityWarning, Object: unit, Hint: "on node1: systemctl disable " + unit}
	}
	cluster := fakeCluster{state: state}
	for _, c := range []struct {
		template string
		node2    func(agents, paths []string) *api.Inspection
		want     string
	}{
		{"farm", func(_, _ []string) *api.Inspection { return &api.Inspection{} }, ""},
		{"farm", func(_, _ []string) *api.Inspection { return nil }, "warning node2 node-unchecked"},
		{"farm", func(agents, _ []string) *api.Inspection { return &api.Inspection{Missing: agents[:1]} }, "error node2 agent-missing"},
		{"farm", func(_, _ []string) *api.Inspection {
			return &api.Inspection{Problems: []api.Problem{rival("nginx.service"), rival("nginx.socket")}}
		}, "warning nginx.socket starts-at-boot"},
		{"service", func(_, paths []string) *api.Inspection { return &api.Inspection{MissingPaths: paths} }, "warning node2 requirement-missing"},
		{"postgres", func(_, paths []string) *api.Inspection { return &api.Inspection{MissingPaths: paths} }, "error node2 requirement-missing"},
		{"postgres", func(_, paths []string) *api.Inspection { return &api.Inspection{MissingPaths: paths[1:]} }, ""},
		{"fence-watchdog", func(_, _ []string) *api.Inspection { return &api.Inspection{} }, "error node2 requirement-missing"},
		{"fence-sbd", func(_, _ []string) *api.Inspection { return &api.Inspection{} }, "error node2 requirement-missing"},
	} {
		cluster.inspect = func(node string, agents, paths []string) *api.Inspection {
			if node == "node2" {
				return c.node2(agents, paths)
			}
			return &api.Inspection{}
		}
		r, err := Find(c.template).Prepare(t.Context(), cluster, examples[c.template])
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range r.Problems {
			got = append(got, p.Severity, p.Object, p.Name)
		}
		if strings.Join(got, " ") != c.want || (r.Refusal() != nil) != slices.Contains(got, api.SeverityError) {
			t.Errorf("%s: got %+v and %v, want %q", c.template, r.Problems, r.Refusal(), c.want)
		}
	}
}

func TestAVirtualIPNeedsASubnet(t *testing.T) {
	for lacking, want := range map[string]string{"": "", "node2": "warning node2", "node1 node2 node3": "error node1, node2, node3"} {
		for _, name := range []string{"service", "farm", "postgres"} {
			cluster := fakeCluster{state: &cib.CIB{Configuration: *configuration(t, "")}, inspect: func(node string, _, _ []string) *api.Inspection {
				if strings.Contains(lacking, node) {
					return &api.Inspection{MissingSubnets: []string{"192.0.2.9"}}
				}
				return &api.Inspection{}
			}}
			r, err := Find(name).Prepare(t.Context(), cluster, with(name, Values{"vip": "192.0.2.9/24"}))
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, p := range r.Problems {
				got += p.Severity + " " + p.Object
			}
			if got != want {
				t.Errorf("%s, no subnet on %q: got %+v, want %q", name, lacking, r.Problems, want)
			}
		}
	}
}

func TestAVirtualIPMustBeFree(t *testing.T) {
	for seeing, refused := range map[string]bool{"": false, "node1 node2": false, "node1 node2 node3": true} {
		cluster := fakeCluster{state: &cib.CIB{Configuration: *configuration(t, "")}, inspect: func(node string, _, _ []string) *api.Inspection {
			if strings.Contains(seeing, node) {
				return &api.Inspection{UsedAddresses: []string{"192.0.2.9"}}
			}
			return &api.Inspection{}
		}}
		r, err := service.Prepare(t.Context(), cluster, with("service", Values{"vip": "192.0.2.9/24"}))
		if err != nil {
			t.Fatal(err)
		}
		check := func(before, after string) error {
			const vip = "primitive ip ocf:paceline:vip params ip="
			return CheckAddress(t.Context(), cluster, configuration(t, vip+before), configuration(t, vip+after), "192.0.2.9/24")
		}
		if own, proxied := check("192.0.2.9", "192.0.2.9"), check("192.0.2.8 dad=no", "192.0.2.9 dad=no"); own != nil || proxied != nil {
			t.Errorf("the service's own address: %v; with dad=no: %v", own, proxied)
		}
		if err := check("192.0.2.8", "192.0.2.9"); (r.Refusal() != nil) != refused || (err != nil) != refused {
			t.Errorf("another host responds to %q: %v, %v", seeing, r.Problems, err)
		}
	}
}

func TestAUnitThatStartsAtBootIsNotDone(t *testing.T) {
	r, err := farm.Render(examples["farm"], configuration(t, ""))
	if err != nil {
		t.Fatal(err)
	}
	for unit, want := range map[string]string{"nginx.service": "nginx is still enabled at boot on node1", "nginx.socket": ""} {
		got, err := r.StillEnabled(t.Context(), fakeCluster{inspect: func(string, []string, []string) *api.Inspection {
			return &api.Inspection{Problems: []api.Problem{{Name: api.ProblemRival, Hint: "on node1: systemctl disable " + unit}}}
		}})
		if got != want || err != nil {
			t.Errorf("%s is enabled: got %q, %v", unit, got, err)
		}
	}
}

func (fakeCluster) Secrets(context.Context) (*api.SecretsReply, error) {
	return &api.SecretsReply{Secrets: []api.Secret{{Name: "bmc"}}}, nil
}

func TestAnExistingSecretMustExist(t *testing.T) {
	cluster := fakeCluster{state: &cib.CIB{Configuration: *configuration(t, "")}, inspect: func(string, []string, []string) *api.Inspection { return &api.Inspection{} }}
	for secret, exists := range map[string]bool{"bmc": true, "bcm": false, "": false} {
		r, err := fenceIPMI.Prepare(t.Context(), cluster, with("fence-ipmi", Values{"password": "", "secret": secret}))
		if err != nil || (r.Refusal() == nil) != exists || len(r.Secrets) > 0 {
			t.Errorf("%q: %+v, %v", secret, r, err)
		}
	}
}

func TestPostgresIsDoneWithSynchronousReplicas(t *testing.T) {
	r, err := postgres.Render(examples["postgres"], configuration(t, ""))
	if err != nil {
		t.Fatal(err)
	}
	for states, want := range map[string]string{"stopped stopped": "no primary", "primary copying": "node2 is not synchronous", "primary sync": ""} {
		s := strings.Fields(states)
		got := r.Missing(&api.Status{
			Resources: []api.Resource{{ID: "db", Nodes: []string{"node1", "node2"}}},
			Data:      []api.Data{{Resource: "db", Nodes: []api.DataCopy{{Node: "node1", State: s[0]}, {Node: "node2", State: s[1]}}}},
		})
		if !strings.HasSuffix(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", states, got, want)
		}
	}
}

func TestAddressInUse(t *testing.T) {
	for _, owner := range []string{
		"ocf:paceline:vip params ip=10.0.0.100", "ocf:heartbeat:IPaddr2 params ip=10.0.0.100 cidr_netmask=24",
		"ocf:paceline:postgres params datadir=/data port=5433 ip=10.0.0.100", "ocf:paceline:balancer params ip=10.0.0.100 ports=25",
	} {
		base := configuration(t, "primitive old "+owner)
		for _, name := range []string{"service", "farm", "postgres"} {
			_, err := Find(name).Render(with(name, Values{"vip": "10.0.0.100/24"}), base)
			if e, ok := errors.AsType[*FieldError](err); !ok || e.Field != "vip" || !strings.Contains(e.Text, "old") {
				t.Errorf("%s beside %s: %v", name, owner, err)
			}
			if _, err := Find(name).Render(with(name, Values{"vip": "10.0.0.101"}), base); err != nil {
				t.Errorf("%s with another address beside %s: %v", name, owner, err)
			}
		}
	}
}
