package settings_test

import (
	"fmt"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/ctl/crm"
)

const twoNodes = "node 1: a\nnode 2: b\nproperty stonith-enabled=false\n"

// pairOf reads a configuration in which SAFE stands for the declaration, and which has the declared address ip.
func pairOf(t *testing.T, text string) settings.Pair {
	t.Helper()
	text = "primitive ip ocf:paceline:vip params ip=192.0.2.1 SAFE\n" + text
	c, err := crm.Parse(strings.NewReplacer("SAFE", "meta safe-to-duplicate=true", "; ", "\n").Replace(text))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return settings.PairOf(&cib.CIB{Configuration: *c})
}

func TestPairRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"primitive x ocf:paceline:mount; group g ip x SAFE":                "x: ocf:paceline:mount is not known to be harmless",
		"primitive x ocf:paceline:postgres; clone c x SAFE":                "x: ocf:paceline:postgres is not known",
		"primitive x ocf:paceline:vm; rsc_defaults safe-to-duplicate=true": "x: ocf:paceline:vm is not known",
		"rsc_template t ocf:heartbeat:Filesystem SAFE; primitive x @t":     "x: ocf:heartbeat:Filesystem is not known",
		"primitive x systemd:srv.mount; clone c x SAFE":                    "x: systemd:srv.mount is not known",
		"primitive x systemd:mariadb; group g ip x SAFE":                   "x: a service is allowed only in a clone",
		"primitive x systemd:mariadb; clone c x SAFE clone-max=1":          "x: a service is allowed only in a clone",
		"primitive x ocf:paceline:process; clone c x SAFE promotable=true": "x: the instances of a promotable",
		"clone c ip":                         "ip: a virtual IP cannot be cloned",
		"primitive x ocf:paceline:hook SAFE": "x: it is neither cloned nor placed with a virtual IP",
		"primitive x ocf:paceline:balancer params manage_ip=no SAFE":                   "x: it is neither cloned nor placed",
		"primitive x ocf:paceline:mount; group g x ip":                                 "ip: it is in a group after x",
		"primitive x ocf:paceline:mount; order o Mandatory: x ip":                      "ip: constraint o orders it with x",
		"primitive x ocf:paceline:mount; primitive y Dummy; order o Mandatory: x y ip": "ip: constraint o orders it with x",
		"primitive x ocf:paceline:mount; tag t x; colocation k inf: ip t":              "ip: constraint k places it with x",
		"primitive x ocf:paceline:mount; colocation k -inf: x ip":                      "ip: constraint k keeps it apart from x",
		"rsc_ticket k site: ip": "ip: it depends on ticket site",
		"primitive x ocf:paceline:balancer SAFE; primitive m ocf:paceline:member params balancer=x": "x: it balances over m",
	} {
		p := pairOf(t, twoNodes+text)
		if len(p.Faults) != 1 || !strings.HasPrefix(p.Faults[0].Resource+": "+p.Faults[0].Why, want) || p.Active() {
			t.Errorf("%s: active %v, faults %+v; want %q", text, p.Active(), p.Faults, want)
		}
	}
}

func TestPairUnits(t *testing.T) {
	p := pairOf(t, twoNodes+`primitive route ocf:heartbeat:Route SAFE; colocation k inf: route ip; order o Mandatory: ip route
primitive rules ocf:paceline:balancer params manage_ip=no; primitive other ocf:paceline:vip; group g rules other SAFE
primitive nginx systemd:nginx; clone web nginx SAFE; colocation with-web inf: g web
primitive db ocf:paceline:postgres; order after Mandatory: ip db; order before Optional: db g; colocation near 10: ip db`)
	const want = "[{ip false true ip []} {route false false ip [ip]} {rules false false rules []} {other false true rules [rules]} {nginx true false  []}]"
	if got := fmt.Sprint(p.Resources); got != want || !p.Active() {
		t.Errorf("got %s, %+v\nwant %s", got, p.Faults, want)
	}
}

func TestPairIsIgnored(t *testing.T) {
	for text, want := range map[string]string{
		"node 1: a; node 2: b":                       "fencing is enabled",
		twoNodes + "node c:remote":                   "only one node, or has remote",
		"node 1: a; property stonith-enabled=false":  "only one node, or has remote",
		twoNodes + "property no-quorum-policy=fence": "no-quorum-policy",
	} {
		if p := pairOf(t, text); p.Active() || !strings.Contains(p.Ignored, want) {
			t.Errorf("%s: %+v; want %q", text, p, want)
		}
	}
}
