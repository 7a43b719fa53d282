package settings

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/fencing"
)

func TestAnOutletHasOneDigestInAllSpellings(t *testing.T) {
	digest := func(params map[string]string) string {
		return AddressDigest(fencing.Device{Agent: "fence_pdu", Params: params}, "a")
	}
	want := digest(map[string]string{"ip": "pdu", "plug": "3"})
	for _, params := range []map[string]string{
		{"ipaddr": "pdu", "port": "3"}, {"ip": "pdu", "pcmk_host_map": "a:3"}, {"ip": "pdu", "plug": "3", "ipport": "161", "pcmk_host_argument": "plug"},
	} {
		if digest(params) != want {
			t.Errorf("%v counts as another outlet", params)
		}
	}
	if digest(map[string]string{"ip": "pdu", "plug": "4"}) == want {
		t.Error("another plug counts as the same outlet")
	}
}

func TestAVerdictOutlastsRemovalsAndReplacements(t *testing.T) {
	random, c, wrong := rand.New(rand.NewPCG(1, 2)), &cib.CIB{}, facts.WrongDevice.For("outlet")
	apply := func(batch ...cib.Change) {
		t.Helper()
		var err error
		if c, err = cib.Apply(c, cib.Change{Batch: batch}); err != nil {
			t.Fatal(err)
		}
	}
	join := func(name, id string) {
		apply(append([]cib.Change{
			{PutNode: &cib.PutNode{ID: id, Uname: name, Replace: true}}, {NodeStatus: &cib.NodeStatus{ID: id, Uname: name}},
		}, InheritVerdicts(c, name, id)...)...)
	}
	join("a", "first")
	apply(wrong.Set("first", "it reports off"), facts.Match.For("ipmi").Set("first", "serial=S"))
	for step := range 300 {
		name, holder := string(rune('a'+random.IntN(3))), c.Status.Nodes[random.IntN(len(c.Status.Nodes))]
		if c.NodeByName(name) != nil && holder.Uname != name && random.IntN(3) > 0 {
			apply(Removal(c, name, holder.ID)...)
		} else {
			join(name, strconv.Itoa(step))
		}
		for _, st := range c.Status.Nodes {
			if wrong.Has(st) != (st.Uname == "a") || facts.Match.For("ipmi").Has(st) != wrong.Has(st) {
				t.Fatalf("step %d: %s has %+v", step, st.Uname, st.Attributes)
			}
		}
	}
}

func TestABMCHasOneDigestUnderAnyNameOfItsNode(t *testing.T) {
	digest := func(node, ip, hosts string) string {
		return AddressDigest(fencing.Device{Agent: "fence_ipmilan", Scope: fencing.SingleMachine, Params: map[string]string{"ip": ip, "pcmk_host_map": hosts}}, node)
	}
	if want := digest("a", "bmc1", ""); digest("b", "bmc1", "") != want || digest("b", "bmc1", "b:a") != want || digest("a", "bmc2", "") == want {
		t.Error("the digest does not follow the address alone")
	}
	if digest("a", "", "a:bmc1") == digest("a", "", "a:bmc2") {
		t.Error("an address in pcmk_host_map does not count")
	}
	c, err := cib.Apply(&cib.CIB{}, cib.Change{Batch: []cib.Change{
		{NodeStatus: &cib.NodeStatus{ID: "1", Uname: "a"}}, facts.WrongDevice.For(digest("a", "bmc1", "")).Set("1", "it is wrong"),
	}})
	if err != nil {
		t.Fatal(err)
	}
	c.Status.Nodes[0].Uname = "b"
	found, renamed := "", fencing.Device{ID: "bmc-b", Agent: "fence_ipmilan", Params: map[string]string{"ip": "bmc1"}} // its metadata is unknown
	WrongDevices(c, []fencing.Device{renamed}, func(_ *fencing.Device, _, why string) { found = why })
	if found != "bmc-b is not used for b: it is wrong" {
		t.Errorf("after a rename, the verdict is %q", found)
	}
}
