package ocftools

import (
	"bytes"
	"context"
	"encoding/xml"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
)

// fake is a daemon that notes what it is told.
type fake struct {
	have []api.Attribute
	told []string
	err  error

	cib       *cib.CIB
	pending   string // what is being done to the instance on alpha
	conflicts int    // changes that somebody else is faster than
}

func (f *fake) Attributes(_ context.Context, want api.Attribute) (*api.AttributesReply, error) {
	if want.Node == "" && want.Scope != api.ScopeOption {
		want.Node = "alpha"
	}
	out := &api.AttributesReply{}
	for _, a := range f.have {
		if a.Scope == want.Scope && (want.Node == "*" || a.Node == want.Node) && (want.Name == "" || a.Name == want.Name) && (want.Set == "" || a.Set == want.Set) {
			out.Attributes = append(out.Attributes, a)
		}
	}
	return out, f.err
}

func (f *fake) SetAttributes(_ context.Context, r api.AttributesRequest) error {
	for _, c := range r.Changes {
		text := strings.Join([]string{c.Scope, c.Node, c.Set, c.Name}, "/")
		if c.Value != nil {
			text += "=" + *c.Value
		}
		if r.Delay != nil {
			text += fmt.Sprintf(" delay %dns new %v", *r.Delay, r.NewDelay)
		}
		f.told = append(f.told, text+" for "+r.Origin)
	}
	return f.err
}

func (f *fake) Health(context.Context) (*api.Health, error) {
	return &api.Health{Node: "alpha", Cluster: "c", Quorate: true}, f.err
}

func (f *fake) Status(context.Context) (*api.Status, error) {
	return &api.Status{Coordinator: "alpha", Quorum: api.Quorum{Quorate: true}, Counts: api.Counts{Nodes: 3, Online: 2, Resources: 4},
		Nodes: []api.Node{{Name: "alpha", ID: "a1", Online: true}, {Name: "beta", ID: "b2"}, {Name: "gamma", ID: "c3", Online: true}},
		Resources: []api.Resource{{ID: "db-clone", Kind: "clone", Managed: true, Promotable: true, Children: []api.Resource{
			{ID: "db", Kind: "primitive", Agent: "ocf:pacemaker:Stateful", Managed: true, Role: "Promoted", Nodes: []string{"alpha", "gamma"}, Instances: []api.Instance{
				{Name: "db:0", Node: "alpha", Role: "Promoted", Pending: f.pending}, {Name: "db:1", Node: "gamma", Role: "Unpromoted"},
			}},
		}}, {ID: "ip", Kind: "primitive", Agent: "ocf:heartbeat:IPaddr2", Managed: true}},
	}, f.err
}

func (f *fake) NodeValue(_ context.Context, node string, r api.ValueRequest) (*api.ChangeReply, error) {
	text := "<deleted>"
	if r.Value != nil {
		text = *r.Value
	}
	f.told = append(f.told, fmt.Sprintf("%s of %s: %s=%s, %s", r.Section, node, r.Name, text, r.Message))
	return &api.ChangeReply{}, f.err
}

func (f *fake) Cleanup(_ context.Context, r api.CleanupRequest) (*api.ChangeReply, error) {
	f.told = append(f.told, "clean up "+r.Resource+" on "+r.Node)
	return &api.ChangeReply{}, f.err
}

func (f *fake) Failcount(_ context.Context, resource string, r api.FailcountRequest) (*api.ChangeReply, error) {
	f.told = append(f.told, fmt.Sprintf("fail count of %s on %s: %s every %s, value %v", resource, r.Node, r.Operation, r.Interval, r.Value))
	return &api.ChangeReply{}, f.err
}

func (f *fake) ResourceValue(_ context.Context, rsc string, r api.ValueRequest) (*api.ChangeReply, error) {
	text := "<deleted>"
	if r.Value != nil {
		text = *r.Value
	}
	f.told = append(f.told, fmt.Sprintf("%s of %s: %s=%s, %s", r.Section, rsc, r.Name, text, r.Message))
	return &api.ChangeReply{}, f.err
}

func (f *fake) Resource(_ context.Context, rsc, verb string, r api.ResourceRequest) (*api.ChangeReply, error) {
	f.told = append(f.told, fmt.Sprintf("%s %s, node %q, stay %v, until %v, wait %v", verb, rsc, r.Node, r.Stay, time.Duration(r.Until), time.Duration(r.Wait)))
	return &api.ChangeReply{Settled: true}, f.err
}

func (f *fake) Refresh(_ context.Context, r api.CleanupRequest) (*api.ChangeReply, error) {
	f.told = append(f.told, "refresh "+r.Resource+" on "+r.Node)
	return &api.ChangeReply{}, f.err
}

func (f *fake) Ticket(_ context.Context, ticket string, r api.TicketRequest) (*api.ChangeReply, error) {
	f.told = append(f.told, r.Action+" ticket "+ticket)
	return &api.ChangeReply{}, f.err
}

func (f *fake) Wait(context.Context, uint64, time.Duration) (*api.WaitReply, error) {
	return &api.WaitReply{Settled: true}, f.err
}

func (f *fake) Agents(context.Context) (*api.AgentsReply, error) {
	return &api.AgentsReply{Agents: []string{"ocf:heartbeat:Dummy", "ocf:heartbeat:IPaddr2", "ocf:pacemaker:Dummy", "systemd:cron"}}, f.err
}

func (f *fake) CIB(context.Context) (*api.CIBReply, error) {
	if f.cib == nil {
		f.cib = testCIB()
	}
	return &api.CIBReply{Revision: 7, ConfigRevision: 3, CIB: f.cib}, f.err
}

func (f *fake) LastCIB(ctx context.Context) (*api.CIBReply, error) { return f.CIB(ctx) }

func (f *fake) Change(_ context.Context, r api.ChangeRequest) (*api.ChangeReply, error) {
	if f.conflicts > 0 {
		f.conflicts--
		return nil, api.Errorf(api.CodeConflict, "change", "somebody was faster")
	}
	for _, d := range cibxml.Diff(&f.cib.Configuration, r.Configuration) {
		f.told = append(f.told, d.String())
	}
	return &api.ChangeReply{}, f.err
}

func (f *fake) Configuration(context.Context, uint64) (*api.ConfigurationReply, error) {
	if f.cib != nil {
		return &api.ConfigurationReply{Configuration: &f.cib.Configuration}, f.err
	}
	return &api.ConfigurationReply{Configuration: &testCIB().Configuration}, f.err
}

func (f *fake) LastConfiguration(ctx context.Context) (*api.ConfigurationReply, error) {
	return f.Configuration(ctx, 0)
}

// testCIB is a state with something of each kind that the tools read.
func testCIB() *cib.CIB {
	c, warnings, err := cibxml.Decode(strings.NewReader(`<cib><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="true"/></cluster_property_set></crm_config>
<nodes><node id="a1" uname="alpha"><instance_attributes id="na"><nvpair id="na-site" name="site" value="x"/></instance_attributes>
<utilization id="nu"><nvpair id="nu-m" name="memory" value="4096"/></utilization></node><node id="b2" uname="beta"/><node id="c3" uname="gamma"/></nodes>
<resources><template id="small" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="ti"><nvpair id="ti1" name="nic" value="eth1"/></instance_attributes>
<meta_attributes id="tm"><nvpair id="tm1" name="migration-threshold" value="4"/></meta_attributes></template>
<primitive id="ip" template="small"><instance_attributes id="ii"><nvpair id="ii1" name="ip" value="10.0.0.9"/></instance_attributes>
<meta_attributes id="im"><nvpair id="im1" name="target-role" value="Started"/></meta_attributes></primitive>
<clone id="db-clone"><meta_attributes id="dm"><nvpair id="dm1" name="promotable" value="true"/><nvpair id="dm2" name="notify" value="true"/></meta_attributes>
<primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></clone></resources>
<constraints><rsc_location id="near" rsc="ip" node="alpha" score="10"/></constraints>
<rsc_defaults><meta_attributes id="rd"><nvpair id="rd1" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults>
<op_defaults><meta_attributes id="od"><nvpair id="od1" name="timeout" value="30s"/></meta_attributes></op_defaults></configuration>
<status><node_state id="a1" uname="alpha" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="a1"><lrm_resources>
<lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="db_last_0" operation_key="db_promote_0" operation="promote" call-id="5" rc-code="0" op-status="0" interval="0"/></lrm_resource></lrm_resources></lrm></node_state>
<tickets><ticket_state id="T" granted="true" last-granted="1700000000"/></tickets></status></cib>`))
	if err != nil || len(warnings) > 0 {
		panic(fmt.Sprint(err, warnings))
	}
	return c
}

// What agents are seen to call, and what comes of it: the line, the exit code, what it prints, what the daemon is told.
func TestTools(t *testing.T) {
	have := []api.Attribute{
		{Scope: api.ScopePrivate, Node: "gamma", Name: "lsn", Value: "3"},
		{Scope: api.ScopePrivate, Node: "alpha", Name: "gone"},
		{Scope: api.ScopePermanent, Node: "alpha", Name: "master-old", Value: "9"},
		{Scope: api.ScopePermanent, Node: "gamma", Name: "master-db", Value: "9"},
		{Scope: api.ScopePermanent, Node: "alpha", Name: "site", Value: "x"},
		{Scope: api.ScopeTransient, Node: "alpha", Name: "master-db", Value: "100"},
		{Scope: api.ScopeTransient, Node: "gamma", Name: "master-db", Value: "5"},
		{Scope: api.ScopePermanent, Node: "alpha", Name: "db-data-status", Value: "LATEST"},
		{Scope: api.ScopeTransient, Node: "alpha", Name: "fail-count-db#monitor_10000", Value: "2"},
		{Scope: api.ScopeTransient, Node: "alpha", Name: "fail-count-db#start_0", Value: "1"},
		{Scope: api.ScopeTransient, Node: "gamma", Name: "fail-count-db#start_0", Value: "INFINITY"},
		{Scope: api.ScopeTransient, Node: "alpha", Name: "fail-count-db2#start_0", Value: "7"},
		{Scope: api.ScopeTransient, Node: "gamma", Name: "standby", Value: "on"},
		{Scope: api.ScopePermanent, Node: "gamma", Name: "standby", Value: "off"},
		{Scope: api.ScopeOption, Set: "redis_replication", Name: "db_REPL_INFO", Value: "gamma"},
		{Scope: api.ScopeOption, Set: "cib-bootstrap-options", Name: "stonith-enabled", Value: "true"},
	}
	for _, c := range []struct {
		line string
		code int
		out  string // standard output, or the beginning of standard error
		told string
	}{
		{"crm_master -l reboot -v 10", 0, "", "transient///master-db=10 for resource db"},
		{"crm_master -N gamma -l reboot -v -INFINITY", 0, "", "transient/gamma//master-db=-INFINITY for resource db"},
		{"crm_master -N alpha -l reboot -G --quiet", 0, "100\n", ""},
		{"crm_master -r old -Q", 0, "9\n", ""},
		{"crm_master -r old -v 1", 0, "", "permanent///master-old=1 for resource db"},
		{"crm_master -N gamma -D", 0, "", "permanent/gamma//master-db for resource db\ntransient/gamma//master-db for resource db"},
		{"crm_attribute -N nowhere -n x -d 1", 105, `crm_attribute: there is no node "nowhere"`, ""},
		{"crm_standby -N nowhere", 105, `crm_standby: there is no node "nowhere"`, ""},
		{"crm_standby -v on -Gq", 0, "off\n", ""},
		{"crm_attribute -P ^none -d 1", 105, "crm_attribute: Error performing operation", ""},
		{"crm_attribute -l reboot -P standby|gone|lsn -v 1", 0, "", "transient///standby=1 for resource db\ntransient///gone=1 for resource db"},
		{"crm_failcount -G -r db -n start", 0, "scope=status  name=fail-count-db#start_0 value=1\n", ""},
		{"crm_master -Q", 0, "100\n", ""},
		{"crm_master -Q -l reboot -v 7", 0, "", "transient///master-db=7 for resource db"},
		{"crm_master -l reboot -D", 0, "", "transient///master-db for resource db"},
		{"crm_master -l forever -v 1", 0, "", "permanent///master-db=1 for resource db"},
		{"crm_attribute --promotion -v 5", 0, "", "transient///master-db=5 for resource db"},
		{"crm_attribute --promotion other -v5", 0, "", "transient///master-other=5 for resource db"},
		{"crm_attribute -p other -Gq", 105, "crm_attribute: Error performing operation: No such device or address\n", ""},
		{"crm_attribute -n master-db --lifetime forever -l reboot -v 5", 0, "", "transient///master-db=5 for resource db"},
		{"crm_attribute -N alpha -n db-data-status -l forever -G -q", 0, "LATEST\n", ""},
		{"crm_attribute --node=alpha --name=db-data-status --query", 0, "scope=nodes  name=db-data-status value=LATEST\n", ""},
		{"crm_attribute -lforever -Nalpha -ndb-data-status -v DISCONNECT", 0, "", "permanent/alpha//db-data-status=DISCONNECT for resource db"},
		{"crm_attribute -l reboot -n master-db -G", 0, "scope=status  name=master-db value=100\n", ""},
		{"crm_attribute -N alpha -n none -G -q -d 7", 0, "7\n", ""},
		{"crm_attribute -N alpha -n none -G -d 7", 0, "scope=nodes  name=none value=7\n", ""},
		{"crm_attribute --type crm_config --name db_REPL_INFO -s redis_replication --query -q", 0, "gamma\n", ""},
		{"crm_attribute --type crm_config --name db_REPL_INFO -s redis_replication -v alpha -q", 0, "", "option//redis_replication/db_REPL_INFO=alpha for resource db"},
		{"crm_attribute -t crm_config -n stonith-enabled -G", 0, "scope=crm_config  name=stonith-enabled value=true\n", ""},
		{"crm_attribute -n stonith-enabled -G -q", 0, "true\n", ""},
		{"crm_attribute -n cluster-name -G -q", 0, "c\n", ""},
		{"crm_attribute -l reboot -P ^mas -G", 0, "scope=status  name=master-db value=100\n", ""},
		{"crm_attribute -l reboot -N alpha -P ^fail-count-db# -D", 0, "", "transient/alpha//fail-count-db#monitor_10000 for resource db\ntransient/alpha//fail-count-db#start_0 for resource db"},
		{"crm_attribute -l reboot -P ^none -v 1", 0, "", ""},
		{"crm_attribute -N alpha -P ^db -v 1", 64, "crm_attribute: --pattern requires --query or --lifetime reboot", ""},
		{"crm_attribute -P ( -G", 64, "crm_attribute: --pattern (: ", ""},
		{"crm_attribute -P x -n x -G", 64, "crm_attribute: only one of --name, --pattern and --promotion is allowed, got 2", ""},
		{"crm_attribute -z -n memory -G -q", 0, "4096\n", ""},
		{"crm_attribute -z -N alpha -n memory -G", 0, "scope=nodes  name=memory value=4096\n", ""},
		{"crm_attribute --utilization -N gamma -n memory -G -q", 105, "crm_attribute: Error performing operation", ""},
		{"crm_attribute --utilization -N gamma -n memory -v 512", 0, "", "utilization of gamma: memory=512, set by resource db"},
		{"crm_attribute -z -n memory -D", 0, "", "utilization of alpha: memory=<deleted>, set by resource db"},
		{"crm_attribute -t rsc_defaults -n resource-stickiness -G -q", 0, "100\n", ""},
		{"crm_attribute -t op_defaults -n timeout -G", 0, "scope=op_defaults  name=timeout value=30s\n", ""},
		{"crm_failcount -G -r db", 0, "scope=status  name=fail-count-db value=3\n", ""},
		{"crm_failcount -G", 0, "scope=status  name=fail-count-db value=3\n", ""},
		{"crm_failcount --query --resource db:0 --node gamma --quiet", 0, "INFINITY\n", ""},
		{"crm_failcount -G -r db -n monitor -I 10s -q", 0, "2\n", ""},
		{"crm_failcount -G -r ip -q", 0, "0\n", ""},
		{"crm_failcount -D -r db", 0, "", "clean up db on alpha"},
		{"crm_failcount -D -r db -N gamma -n monitor -I 10", 0, "", "fail count of db on gamma: monitor every 10s, value <nil>"},
		{"crm_failcount -r db", 64, "crm_failcount: exactly one of --query and --delete is required, got 0", ""},
		{"crm_failcount -G -I 10 -r db", 64, "crm_failcount: --interval requires --operation", ""},
		{"crm_failcount -G -n monitor -I soon -r db", 64, "crm_failcount: invalid --interval soon: expected a duration", ""},
		{"crm_failcount -v 3 -r db", 64, "crm_failcount: unknown option -v", ""},
		{"crm_standby -G", 0, "scope=nodes  name=standby value=off\n", ""},
		{"crm_standby -G -N gamma", 0, "scope=status  name=standby value=on\n", ""},
		{"crm_standby -G -N gamma -l forever -q", 0, "off\n", ""},
		{"crm_standby -v on", 0, "", "permanent///standby=on for resource db"},
		{"crm_standby -v off -l reboot -N gamma", 0, "", "transient/gamma//standby=off for resource db"},
		{"crm_standby -D", 0, "", "permanent///standby for resource db\ntransient///standby for resource db"},
		{"crm_standby -v maybe", 64, "crm_standby: invalid --update maybe: expected on or off", ""},
		{"crm_attribute -N alpha -v 3", 64, "crm_attribute: --name is required", ""},
		{"crm_attribute -n", 64, "crm_attribute: -n needs a value", ""},
		{"crm_attribute --bogus", 64, "crm_attribute: unknown option --bogus", ""},
		{"crm_attribute stray -v 3 more --promotion", 0, "", "transient///master-db=3 for resource db"},
		{"crm_resource --cleanup ip", 64, `crm_resource: unexpected argument "ip"`, ""},
		{"crm_attribute -N GAMMA -n master-db -l forever -t Reboot -q", 0, "5\n", ""},
		{"crm_attribute --node= -n cluster-infrastructure -q", 0, "corosync\n", ""},
		{"crm_attribute -t bogus -n x", 3, "crm_attribute: unsupported --type bogus", ""},
		{"crm_attribute -l bogus -n x", 64, "crm_attribute: invalid --lifetime bogus", ""},
		{"crm_attribute -N localhost -n site -q", 0, "x\n", ""},
		{"crm_attribute -n cluster-infrastructure -q", 0, "corosync\n", ""},
		{"crm_master --no Gamma --qui", 0, "5\n", ""},
		{"crm_master --qu", 64, "crm_master: unknown option --qu", ""},
		{"pacemakerd -$", 0, "Pacemaker 2.1.5\n", ""},
		{"attrd_updater -n lsn -N GAMMA", 0, "name=\"lsn\" host=\"GAMMA\" value=\"3\"\n", ""},
		{"pacemakerd", 3, "pacemakerd: only --version", ""},
		{"attrd_updater -n pingd -U 300 -d 5s", 0, "", "transient///pingd=300 delay 5000000000ns new false for resource db"},
		{"attrd_updater -n pingd -B 300 -d 10", 0, "", "transient///pingd=300 delay 10000000000ns new true for resource db"},
		{"attrd_updater -n master-db -Y -d 1", 0, "", "transient///master-db=100 delay 1000000000ns new true for resource db"},
		{"attrd_updater -D -n pingd -q", 0, "", "transient///pingd for resource db"},
		{"attrd_updater -n master-db -Q", 0, "name=\"master-db\" host=\"alpha\" value=\"100\"\n", ""},
		{"attrd_updater -n master-db -QA", 0, "name=\"master-db\" host=\"alpha\" value=\"100\"\nname=\"master-db\" host=\"gamma\" value=\"5\"\n", ""},
		{"attrd_updater -n none -Q", 105, "attrd_updater: Could not query value of none", ""},
		{"attrd_updater -n x -U 1 -d week", 64, "attrd_updater: invalid --delay week: expected a duration", ""},
		{"attrd_updater --private --lifetime reboot --name lsn --update 7", 0, "", "private///lsn=7 for resource db"},
		{"attrd_updater -p -n lsn -D -N gamma", 0, "", "private/gamma//lsn for resource db"},
		{"attrd_updater -p -n lsn -Q -N gamma", 0, "name=\"lsn\" host=\"gamma\" value=\"3\"\n", ""},
		{"attrd_updater -n lsn", 0, "name=\"lsn\" host=\"alpha\" value=\"\"\n", ""},
		{"attrd_updater -n lsn -QA", 0, "name=\"lsn\" host=\"gamma\" value=\"3\"\n", ""},
		{"attrd_updater -n gone -Q", 0, "name=\"gone\" host=\"alpha\" value=\"\"\n", ""},
		{"attrd_updater -n x -B 1", 0, "Warning: --update-both was given without --delay; the delay is unchanged\n", "transient///x=1 for resource db"},
		{"attrd_updater -n none -Y -d 1", 0, "", ""},
		{"attrd_updater -P ^master -U 9", 0, "", "transient///master-db=9 for resource db"},
		{"attrd_updater -d 0s -S status -n arch -v x86", 0, "", "transient///arch=x86 delay 0ns new false for resource db"},
		{"attrd_updater -Q", 64, "attrd_updater: --name is required", ""},
		{"attrd_updater -R", 0, "", ""},
		{"crm_attribute -N alpha -l forever --name db-data-status --quiet", 0, "LATEST\n", ""},
		{"crm_attribute --quiet -t nodes --node alpha -z -n memory", 0, "4096\n", ""},
		{"crm_attribute -N alpha -n x -v 1 -D", 0, "", "permanent/alpha//x for resource db"},
		{"crm_attribute -i na-site", 0, "scope=nodes id=na-site name=site value=x\n", ""},
		{"crm_attribute -i na-site -v y", 0, "", "permanent/alpha//site=y for resource db"},
		{"crm_attribute -i none", 105, "crm_attribute: no attribute has the ID none", ""},
		{"crm_attribute -t tickets -n x -v 1", 3, "crm_attribute: unsupported --type tickets", ""},
		{"crm_attribute -t op_defaults -n timeout -v 5", 0, "", `~ op_defaults "od": timeout: 30s -> 5`},
		{"crm_attribute -t rsc_defaults -n is-managed -v false", 0, "", `+ rsc_defaults "rd": is-managed false`},
		{"crm_attribute --version", 0, "Pacemaker 2.1.5 (the tools of paceline)\n", ""},
		{"crm_standby", 0, "scope=nodes  name=standby value=off\n", ""},
		{"crm_node", 64, "crm_node: one of --name", ""},
		{"crm_node -N 7", 68, "crm_node: no such node", ""},
		{"crm_node -R beta", 3, "crm_node: -R is not supported: ", ""},
		{"crm_resource --meta -g notify -r db", 0, "true\n", ""},
		{"crm_resource --meta -g resource-stickiness -r db:0", 0, "100\n", ""},
		{"crm_resource --meta -g migration-threshold -r ip", 0, "4\n", ""},
		{"crm_resource -g nic -r ip", 0, "eth1\n", ""},
		{"crm_resource -m -g is-managed -r ip", 0, "Attribute 'is-managed' not found for 'ip'\n", ""},
		{"crm_resource -g ip", 64, "crm_resource: Must supply a resource id with -r", ""},
		{"crm_resource -l", 0, "db:0\ndb:1\nip\n", ""},
		{"crm_resource --list-agents ocf:heartbeat", 0, "Dummy\nIPaddr2\n", ""},
		{"crm_resource --list-ocf-alternatives Dummy", 0, "heartbeat\npacemaker\n", ""},
		{"crm_resource -r ip -p nic -v eth2", 0, "", "param of ip: nic=eth2, set by resource db"},
		{"crm_resource -r ip -z -p hv_memory -v 512", 0, "", "utilization of ip: hv_memory=512, set by resource db"},
		{"crm_resource -r ip -m -d target-role", 0, "", "meta of ip: target-role=<deleted>, set by resource db"},
		{"crm_resource --cleanup -r ip -N alpha", 0, "", "clean up ip on alpha"},
		{"crm_resource -R -r db:1", 0, "", "refresh db on "},
		{"crm_resource -r ip -M -N beta -u PT1H", 0, "", `move ip, node "beta", stay true, until 1h0m0s, wait 0s`},
		{"crm_resource -r ip --restart -T 30", 0, "", `restart ip, node "", stay false, until 0s, wait 30s`},
		{"crm_resource --wait", 0, "", ""},
		{"crm_resource -D -r ip -t primitive", 0, "", `- primitive "ip" @small meta target-role=Started params ip=10.0.0.9`},
		{"crm_resource --force-stop -r ip", 3, "crm_resource: --force-stop is not supported: ", ""},
		{"cibadmin -Q -o constraints", 0, "<constraints>\n  <rsc_location id=\"near\" rsc=\"ip\" node=\"alpha\" score=\"10\"/>\n</constraints>\n", ""},
		{"cibadmin -Ql -t 1 -A //nvpair[@name='notify']", 0, "<nvpair id=\"dm2\" name=\"notify\" value=\"true\"/>\n", ""},
		{"cibadmin -Q -A //rsc_location/@node", 0, "<rsc_location id=\"near\" rsc=\"ip\" node=\"alpha\" score=\"10\"/>\n", ""},
		{"cibadmin -Qe -A //clone/primitive", 0, "/cib/configuration/resources/clone[@id='db-clone']/primitive[@id='db']\n", ""},
		{"cibadmin -Qn", 0, `<cib admin_epoch="0" epoch="0" num_updates="0" validate-with="` + cibxml.SchemaName + `" crm_feature_set="3.1.0"/>` + "\n", ""},
		{"cibadmin -Q -A //nothing", 105, "cibadmin: Call failed: No such device or address", ""},
		{"cibadmin -Q -o tags", 105, "cibadmin: Call failed: No such device or address", ""},
		{"cibadmin -Q -o nonsense", 64, "cibadmin: invalid --scope nonsense: expected one of ", ""},
		{"cibadmin -C -o constraints -X <rsc_location\u00a0id='far'\u00a0rsc='ip'\u00a0node='beta'\u00a0score='-5'/>", 0, "", `+ location "far" rsc=ip node=beta score=-5`},
		{"cibadmin -C -o constraints -X <rsc_location\u00a0id='near'/>", 108, "cibadmin: <rsc_location> near already exists", ""},
		{"cibadmin -C -o constraints -X <nonsense\u00a0id='x'/>", 78, "cibadmin: ", ""},
		{"cibadmin -C -X <rsc_location\u00a0id='x'/>", 105, "cibadmin: --scope is required", ""},
		{"cibadmin -M -X <rsc_location\u00a0id='near'\u00a0score='7'/>", 0, "", `~ location "near": score: 10 -> 7`},
		{"cibadmin -M -o constraints -X <rsc_location\u00a0id='new'/>", 105, "cibadmin: <rsc_location> new does not exist", ""},
		{"cibadmin -R -o constraints -X <constraints/>", 0, "", `- location "near" rsc=ip node=alpha score=10`},
		{"cibadmin -D -X <rsc_location\u00a0id='near'/>", 0, "", `- location "near" rsc=ip node=alpha score=10`},
		{"cibadmin -D -X <rsc_location\u00a0id='near'\u00a0score='3'/>", 0, "", ""},
		{"cibadmin -D -A //rsc_location", 0, "", `- location "near" rsc=ip node=alpha score=10`},
		{"cibadmin -d -A //rsc_location", 107, "cibadmin: --delete-all can delete many objects", ""},
		{"cibadmin -R -o status -X <status/>", 3, "cibadmin: the status section is read-only", ""},
		{"cibadmin --erase", 3, "cibadmin: --erase is not supported: ", ""},
		{"cibadmin -C -o constraints -x /nonexistent", 66, "cibadmin: --xml-file: ", ""},
		{"crm_ticket -t T -G granted", 0, "true\n", ""},
		{"crm_ticket -t T -r", 4, "crm_ticket: --force is required", ""},
		{"crm_ticket -t T -r --force", 0, "", "revoke ticket T"},
		{"crm_ticket -t T -S standby -v true", 0, "", "standby ticket T"},
		{"crm_ticket -w", 0, "T\n", ""},
		{"crm_verify -X <cib><configuration/></cib>", 0, "", ""},
		{"crm_mon -1 -d", 3, "crm_mon: -d is not supported: ", ""},
		{"crm_node -n", 0, "alpha\n", ""},
		{"crm_node --list", 0, "a1 alpha member\nb2 beta lost\nc3 gamma member\n", ""},
		{"crm_node -p", 0, "alpha gamma \n", ""},
		{"crm_node -q", 0, "1\n", ""},
		{"crm_node -i", 0, "a1\n", ""},
		{"crm_node -N b2", 0, "beta\n", ""},
		{"crm_resource -W -r db", 0, "resource db is running on: alpha Promoted\nresource db is running on: gamma\n", ""},
		{"crm_resource --locate --resource db-clone -Q", 0, "alpha\ngamma\n", ""},
		{"crm_resource -W -r db:1 -Q", 0, "gamma\n", ""},
		{"crm_resource -W -r ip", 0, "resource ip is NOT running\n", ""},
		{"crm_resource -W -r none", 105, "crm_resource: Resource 'none' not found", ""},
		{"crm_resource -r ip -g ip", 0, "10.0.0.9\n", ""},
		{"crm_resource -r ip:0 --meta --get-parameter target-role", 0, "Started\n", ""},
	} {
		var stdout, stderr bytes.Buffer
		f := &fake{have: have}
		words := strings.FieldsFunc(c.line, func(r rune) bool { return r == ' ' })
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "\u00a0", " ") // within one argument
		}
		env := func(k string) string { return map[string]string{"OCF_RESOURCE_INSTANCE": "db"}[k] }
		code := run(&call{ctx: t.Context(), name: words[0], args: words[1:], env: env, daemon: f, stdout: &stdout, stderr: &stderr})
		out := stdout.String()
		if out == "" {
			out = stderr.String()
		}
		if told := strings.Join(f.told, "\n"); code != c.code || !strings.HasPrefix(out, c.out) || c.code == 0 && out != c.out || told != c.told {
			t.Errorf("%s:\ngot  %d %q, told %q\nwant %d %q, told %q", c.line, code, out, told, c.code, c.out, c.told)
		}
	}
}

// The codes that agents see when the daemon cannot do it.
func TestExitCodes(t *testing.T) {
	for code, want := range map[api.Code]int{
		api.CodeUnreachable: 102, api.CodeNoCoordinator: 69, api.CodeTimeout: 124, api.CodeForbidden: 4, api.CodeNotFound: 105, api.CodeFailed: 1,
	} {
		var stdout, stderr bytes.Buffer
		f := &fake{err: api.Errorf(code, "reach it", "because")}
		got := run(&call{ctx: t.Context(), name: "crm_attribute", args: []string{"-n", "x", "-l", "reboot", "-v", "1"},
			env: func(string) string { return "" }, daemon: f, stdout: &stdout, stderr: &stderr})
		if got != want || stderr.String() != "crm_attribute: reach it: because\n" {
			t.Errorf("%s: got %d %q, want %d", code, got, stderr.String(), want)
		}
	}
}

// Agents look in the XML of crm_mon for who is promoted where.
func TestMonitorXML(t *testing.T) {
	var stdout, stderr bytes.Buffer
	code := run(&call{ctx: t.Context(), name: "crm_mon", args: []string{"-1", "--output-as=xml"}, env: func(string) string { return "" },
		daemon: &fake{}, stdout: &stdout, stderr: &stderr})
	var d struct {
		Nodes []struct {
			Name   string `xml:"name,attr"`
			Online bool   `xml:"online,attr"`
		} `xml:"nodes>node"`
		Clone struct {
			ID        string `xml:"id,attr"`
			Resources []struct {
				ID   string `xml:"id,attr"`
				Role string `xml:"role,attr"`
				Node struct {
					Name string `xml:"name,attr"`
				} `xml:"node"`
			} `xml:"resource"`
		} `xml:"resources>clone"`
	}
	if err := xml.Unmarshal(stdout.Bytes(), &d); err != nil || code != 0 {
		t.Fatalf("%d %v %s", code, err, stderr.String())
	}
	if got := fmt.Sprint(d); got != "{[{alpha true} {beta false} {gamma true}] {db-clone [{db Promoted {alpha}} {db Unpromoted {gamma}} {db Stopped {}}]}}" {
		t.Errorf("got %s in\n%s", got, stdout.String())
	}
	if !regexp.MustCompile(`resource.*id="db".* role="Promoted".* active="true".* orphaned="false".* failed="false"`).MatchString(stdout.String()) {
		t.Errorf("what agents look for is not there:\n%s", stdout.String())
	}
}

// A change that somebody else's came before is made again, on what there is then.
func TestEditBeginsAnew(t *testing.T) {
	for _, k := range []struct{ conflicts, code int }{{editTries - 1, 0}, {editTries, 103}} {
		var stdout, stderr bytes.Buffer
		f := &fake{conflicts: k.conflicts}
		code := run(&call{ctx: t.Context(), name: "cibadmin", args: []string{"-D", "-X", `<rsc_location id="near"/>`}, env: func(string) string { return "" },
			daemon: f, stdout: &stdout, stderr: &stderr})
		if code != k.code {
			t.Errorf("after %d conflicts: %d %s, want %d", k.conflicts, code, stderr.String(), k.code)
		}
	}
}

// What Pacemaker's tools publish as the schema of their XML holds for ours.
func TestXMLFollowsTheSchema(t *testing.T) {
	const schema = "/usr/share/pacemaker/api/api-result.rng"
	lint, err := exec.LookPath("xmllint")
	if _, none := os.Stat(schema); err != nil || none != nil {
		t.Skip("needs xmllint and Pacemaker's schemas (Debian: apt-get install libxml2-utils pacemaker-common)")
	}
	for _, line := range []string{
		"crm_mon --output-as=xml", "crm_mon --output-as=xml -n", "crm_attribute -t crm_config -n stonith-enabled --output-as=xml", "crm_attribute -n none --output-as=xml",
		"crm_resource -L --output-as=xml", "crm_resource -W -r db --output-as=xml", "crm_resource -m -g notify -r db --output-as=xml",
		"crm_resource -l --output-as=xml", "crm_resource -O --output-as=xml", "crm_resource --list-ocf-providers --output-as=xml",
		"crm_resource --list-agents ocf --output-as=xml", "crm_resource -q -r ip --output-as=xml", "crm_resource -Y --output-as=xml", "crm_resource -a -r ip --output-as=xml",
		"crmadmin -D --output-as=xml", "attrd_updater -n master-db -Q --output-as=xml",
	} {
		var stdout, stderr bytes.Buffer
		f := &fake{have: []api.Attribute{{Scope: api.ScopeTransient, Node: "alpha", Name: "master-db", Value: "5"},
			{Scope: api.ScopeOption, Set: "o", Name: "stonith-enabled", Value: "true"}}}
		words := strings.Fields(line)
		run(&call{ctx: t.Context(), name: words[0], args: words[1:], env: func(string) string { return "" }, daemon: f, stdout: &stdout, stderr: &stderr})
		check := exec.Command(lint, "--noout", "--relaxng", schema, "-")
		check.Stdin = &stdout
		text := stdout.String()
		if out, err := check.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s%s%s", line, err, out, text, stderr.String())
		}
	}
}

// The text of crm_mon is what monitoring programs and scripts look into. What is being promoted is not promoted.
func TestMonitorText(t *testing.T) {
	for _, k := range []struct {
		line, pending string
		want          []string
		never         string
	}{
		{"crm_mon -1", "", []string{"  * Current DC: alpha (version ) - partition with quorum\n", "  * Online: [ alpha gamma ]\n  * OFFLINE: [ beta ]\n",
			"  * Clone Set: db-clone [db] (promotable):\n    * Promoted: [ alpha ]\n    * Unpromoted: [ gamma ]\n"}, "ip\t"},
		{"crm_mon -1r", "", []string{"Full List of Resources:\n", "  * ip\t(ocf:heartbeat:IPaddr2):\t Stopped\n"}, "Active"},
		{"crm_mon -1", "promote", []string{"    * db\t(ocf:pacemaker:Stateful):\t Promoting alpha\n"}, "Promoted"},
		{"crm_mon -1n", "", []string{"  * Node alpha: online:\n    * Resources:\n      * db\t(ocf:pacemaker:Stateful):\t Promoted\n"}, "Clone Set"},
		{"crm_mon -1 --exclude=all --include=nodes", "", []string{"Node List:\n"}, "Summary"},
		{"crm_mon -1A", "", []string{"Node Attributes:\n  * Node: alpha:\n    * site"}, "Tickets"},
		{"crm_resource -L", "promote", []string{"Promoting alpha"}, "Promoted"},
	} {
		var stdout, stderr bytes.Buffer
		words := strings.Fields(k.line)
		code := run(&call{ctx: t.Context(), name: words[0], args: words[1:], env: func(string) string { return "" }, daemon: &fake{pending: k.pending},
			stdout: &stdout, stderr: &stderr})
		for _, w := range k.want {
			if code != 0 || !strings.Contains(stdout.String(), w) || strings.Contains(stdout.String(), k.never) {
				t.Errorf("%s (pending: %s): %d, want %q and no %q in\n%s%s", k.line, k.pending, code, w, k.never, stdout.String(), stderr.String())
			}
		}
	}
}

// A parameter that rules choose by node has the value of the calling node, or of the one that is named.
func TestGetParameterOfNode(t *testing.T) {
	state, _, err := cibxml.Decode(strings.NewReader(`<cib><configuration><nodes><node id="b2" uname="beta"/><node id="a1" uname="alpha"/></nodes>
<resources><primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
<instance_attributes id="b" score="2"><rule id="r" score="0"><expression id="e" attribute="#uname" operation="eq" value="beta"/></rule>
<nvpair id="b1" name="nic" value="eth2"/></instance_attributes>
<instance_attributes id="d" score="1"><nvpair id="d1" name="nic" value="eth0"/></instance_attributes></primitive></resources></configuration></cib>`))
	if err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{"-r ip -g nic": "eth0\n", "-r ip -g nic -N beta": "eth2\n"} {
		var out bytes.Buffer
		env := func(string) string { return "" }
		run(&call{ctx: t.Context(), name: "crm_resource", args: strings.Fields(args), env: env, daemon: &fake{cib: state}, stdout: &out, stderr: &out})
		if out.String() != want {
			t.Errorf("crm_resource %s on alpha: got %q, want %q", args, &out, want)
		}
	}
}
