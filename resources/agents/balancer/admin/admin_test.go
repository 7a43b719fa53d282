package admin

import (
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources/agents/balancer/pool"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

func params(text string) map[string]string {
	out := map[string]string{"ip": "10.0.0.100"}
	for _, word := range strings.Fields(text) {
		name, value, _ := strings.Cut(word, "=")
		out[name] = value
	}
	return out
}

func whats(problems []api.Problem) (text string) {
	for _, p := range problems {
		text += p.Name + ": " + p.What + "\n"
	}
	return text
}

func TestClashes(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{"ports=80", "ports=443", "a and b both manage 10.0.0.100"},
		{"", "ports=443", "a and b both manage 10.0.0.100"},
		{"ports=70-90", "ports=80 manage_ip=no", "a and b both balance port 80 of 10.0.0.100"},
		{"ports=80", "ports=80/udp manage_ip=no", ""},
		{"", "ports=80 manage_ip=no", ""},
		{"ports=80", "ports=80 ip=10.0.0.101", ""},
		{"ports=80 nic=red", "ports=80 nic=blue", ""},
	} {
		first := extension.Primitive{ID: "a", Agent: balancerAgent, Params: params(c.a)}
		if c.a == "" {
			first.Agent = vipAgent
		}
		got := clashes([]extension.Primitive{first, {ID: "b", Agent: balancerAgent, Params: params(c.b)}})
		if len(got) != min(len(c.want), 1) || !strings.Contains(whats(got), c.want) {
			t.Errorf("%q and %q: got %q, want %q", c.a, c.b, whats(got), c.want)
		}
	}
}

// Status shows what the holder has found, and not what an earlier holder has left behind.
func TestFaultsInStatus(t *testing.T) {
	faults := pool.FormatFaults([]pool.Fault{
		{Backend: "n1", Cause: pool.CauseRefuses, Port: 80, Out: true},
		{Backend: "n1", Cause: pool.CausePath, Port: 81},
		{Backend: "n1", Cause: pool.CauseSilent, Port: 81},
		{Backend: "n1", Cause: pool.CauseOutput, Port: 81},
		{Backend: "n1", Cause: pool.CauseForward},
		{Backend: "n1", Cause: "of a later release"},
		{Backend: "gone", Cause: pool.CauseSilent, Port: 80, Out: true},
		{Backend: "10.0.0.5", Cause: pool.CauseCheck, Detail: "status 500", Out: true},
	})
	st := &api.Status{Resources: []api.Resource{{ID: "front", Nodes: []string{"n2"}}}}
	st.Transition.Idle = true
	in := extension.Input{CIB: &cib.CIB{}, Status: st, Committed: cluster.Committed{
		Params: map[string]map[string]map[string]string{pool.BalancerType: {"front": params("way=nat ports=80:8080,81 servers=10.0.0.5 sorry_server=10.0.0.6")}},
		Attributes: map[string]map[string]string{
			pool.Attribute("front"):       {"n1": "weight=100 address=10.0.0.1", "n2": "weight=0 address=10.0.0.2 unmet=web-ok exposed"},
			pool.FaultsAttribute("front"): {"n2": faults, "n1": pool.FormatFaults([]pool.Fault{{Backend: "n2", Cause: pool.CauseSilent, Out: true}})},
		},
	}}
	report(in)
	want := "front 10.0.0.100: 80:8080, 81 on n2 | n1 is failing: no new connections | n2 needs web-ok: no new connections | " +
		"10.0.0.5 is failing: no new connections | 10.0.0.6 100 % (sorry server)"
	if got := st.Balancers[0].Text(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	got := whats(problems(in))
	lines := []string{
		"firewall-bypassed: the firewall of n2 does not apply",
		"member-refuses: front has the backend 10.0.0.1:8080 on n1, but nothing is listening there; it gets no new connections\n",
		"member-silent: n1 responds at 10.0.0.1:81, but not to clients of front at 10.0.0.100:81\n",
		"member-silent: front has the backend 10.0.0.1:81 on n1, which does not respond",
		"balancer-blocked: the firewall on n2 drops what front sends to n1\n",
		"balancer-blocked: n2 has forwarded none of the recent connections of front to n1\n",
		"server-fails: server 10.0.0.5 of front fails its check (status 500)",
		"clients of 10.0.0.100 get the sorry server",
	}
	for _, line := range lines {
		if !strings.Contains(got, line) || strings.Count(got, "\n") != len(lines) {
			t.Fatalf("want %d problems with %q, got:\n%s", len(lines), line, got)
		}
	}
}
