package settings_test

import (
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/settings"
)

// A node that loses quorum stops whatever Unmanaged does not name, so it must name what the scheduler derives from a bundle.
func TestUnmanagedNamesTheContainersOfBundles(t *testing.T) {
	const (
		maintenance = `<meta_attributes id="m"><nvpair id="m1" name="maintenance" value="true"/></meta_attributes>`
		mode        = `<cluster_property_set id="o"><nvpair id="o1" name="maintenance-mode" value="true"/></cluster_property_set>`
		inner       = `<primitive id="app" class="ocf" provider="x" type="y"/>`
	)
	for name, x := range map[string]struct{ options, bundle, other, want, record string }{
		"managed":          {},
		"bundle":           {bundle: maintenance, want: "box-ip-10.0.0.1 box-podman-0", record: "box-ip-10.0.0.1 box-podman-0"},
		"with a primitive": {bundle: maintenance + inner, want: "app box-0 box-ip-10.0.0.1 box-podman-0", record: "app box-0 box-ip-10.0.0.1 box-podman-0"},
		"all but bundle":   {other: maintenance, want: "other", record: "other"},
		"cluster":          {options: mode, bundle: inner, want: "app box-0 box-ip-10.0.0.1 box-podman-0 other", record: "*"},
	} {
		c, _, err := cibxml.Decode(strings.NewReader(`<cib><configuration><crm_config>` + x.options + `</crm_config><nodes><node id="1" uname="n1"/></nodes><resources>
<bundle id="box"><podman image="shop:1"/><network ip-range-start="10.0.0.1"/>` + x.bundle + `</bundle>
<primitive id="other" class="ocf" provider="x" type="y">` + x.other + `</primitive></resources><constraints/></configuration><status/></cib>`))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(slices.Sorted(slices.Values(settings.Unmanaged(c, "n1"))), " "); got != x.want {
			t.Errorf("%s: unmanaged are %q, want %q", name, got, x.want)
		}
		if got := settings.LeftAlone(c, "n1"); got != x.record {
			t.Errorf("%s: the record is %q, want %q", name, got, x.record)
		}
	}
}

func TestARemoteNodeInheritsTheMaintenanceOfItsMember(t *testing.T) {
	for maintenance, want := range map[string]bool{"true": true, "false": false} {
		c, _, err := cibxml.Decode(strings.NewReader(`<cib><configuration><crm_config/><nodes><node id="1" uname="n1">
<instance_attributes id="a"><nvpair id="a1" name="maintenance" value="` + maintenance + `"/></instance_attributes></node></nodes><resources>
<primitive id="far" class="ocf" provider="pacemaker" type="remote"/><primitive id="db" class="ocf" provider="x" type="y"/></resources><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member"><lrm id="1"><lrm_resources>
<lrm_resource id="far" class="ocf" provider="pacemaker" type="remote"><lrm_rsc_op id="far_last_0" operation="start" call-id="1" rc-code="0" op-status="0" interval="0"/></lrm_resource>
</lrm_resources></lrm></node_state></status></cib>`))
		if err != nil {
			t.Fatal(err)
		}
		if got := settings.Unmanaged(c, "far"); slices.Contains(got, "db") != want {
			t.Errorf("maintenance=%s: unmanaged on the remote node are %v", maintenance, got)
		}
	}
}
