package status

import (
	"slices"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/instance"
)

// The record of a removed resource is all that keeps it from starting a second time under a new name.
func TestOnlyARefreshByNameReleasesARemovedResource(t *testing.T) {
	c, _, err := cibxml.DecodeString(`<cib><configuration><crm_config/><nodes><node id="1" uname="n1"><instance_attributes id="a">
<nvpair id="m" name="maintenance" value="true"/></instance_attributes></node></nodes><resources/><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>
<lrm_resource id="old" class="ocf" provider="test" type="Dummy">
<lrm_rsc_op id="old_last_failure_0" operation="monitor" interval="10000" call-id="5" rc-code="1" op-status="0" transition-key="1:1:0:x"/>
<lrm_rsc_op id="old_last_0" operation="start" interval="0" call-id="7" rc-code="0" op-status="0" transition-key="1:2:0:x"/>
</lrm_resource></lrm_resources></lrm></node_state></status></cib>`)
	if err != nil {
		t.Fatal(err)
	}
	all, _ := ForgetAll(c, "", nil)
	failures, _, _ := ForgetFailures(c, "", nil)
	named, _ := ForgetAll(c, "", map[string]bool{"old": true})
	for _, x := range []struct {
		name    string
		batch   []cib.Change
		records int
	}{{"refresh", all, 1}, {"cleanup", failures, 1}, {"refresh by name", named, 0}} {
		next, err := cib.Apply(c, cib.Change{Batch: x.batch})
		if err != nil {
			t.Fatal(err)
		}
		records := 0
		for _, h := range next.NodeState("n1").Resources {
			records += len(slices.DeleteFunc(slices.Clone(h.Ops), instance.IsStaleMark))
		}
		if records != x.records {
			t.Errorf("%s leaves %d records, want %d", x.name, records, x.records)
		}
	}
}
