package explorer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	guestNode     = "guest"
	outsidePrefix = "out" // of the constraints that keep resources out of the guest
	monitorOps    = " op monitor interval=10s"
)

func (d *drawer) configuration() {
	for i := range d.members {
		d.nodes = append(d.nodes, "n"+strconv.Itoa(i+1))
		if d.has("rules") || d.has("utilization") || d.has("attribute") {
			d.conf("node n%d attributes zone=%s rank=%d%s", i+1, d.of("east", "west"), d.IntN(3)*50,
				d.word("utilization", 1, "utilization cpu=4", "utilization cpu=6", "utilization cpu=10"))
		}
	}
	d.options()
	d.devices()
	if d.has("template") {
		d.conf("rsc_template tpl ocf:x:S")
	}
	if d.has("remote") {
		d.conf("primitive %s ocf:pacemaker:remote params server=10.0.0.9%s%s", remoteNode, d.word("expiry", .5, "reconnect_interval=10s"), monitorOps)
		d.nodes = append(d.nodes, remoteNode)
	}
	resources, constraints := 2+d.IntN(4), 1+d.IntN(4)
	if d.has("database") { // a promotable clone that most steps are about, and perhaps a guest that uses it
		d.tops = append(d.tops, d.clone("p", true))
		if d.oneIn(2) {
			d.tops = append(d.tops, d.guest("q"))
		}
		resources, constraints = d.IntN(2), d.IntN(2)
	} else if d.has("vms") {
		d.virtualMachines()
		resources, constraints = d.IntN(2), 0
	}
	for i := range resources {
		d.resource(string(rune('a' + i)))
	}
	for range constraints {
		for _, statement := range d.constraint() {
			d.conf("%s", statement)
		}
	}
	if first := d.tops[0]; d.has("remote") && d.has("tunnel") && first.kind <= groupTop { // no other resource precedes the first
		d.conf("order %s Mandatory: %s %s", d.constraintID(), first.id, remoteNode)
	}
	for _, t := range d.tops {
		if d.has("optin") {
			d.conf("location in%s %[1]s rule 10: defined #uname", t.id)
		}
	}
	if d.has("ticket") {
		d.ticket()
	}
}

func (d *drawer) options() {
	options := []string{
		d.word("nofencing", 1, "stonith-enabled=false"),
		d.word("lock", 1, "shutdown-lock=true", "shutdown-lock=true shutdown-lock-limit=30s"),
		d.word("optin", 1, "symmetric-cluster=false"),
		d.word("utilization", 1, "placement-strategy=utilization", "placement-strategy=balanced", "placement-strategy=minimal"),
		d.word("limits", 1, "batch-limit=1", "batch-limit=2", "node-action-limit=1", "migration-limit=1"),
		d.word("threshold", .3, "start-failure-is-fatal=false"),
		d.word("health", 1, "node-health-strategy=migrate-on-red", "node-health-strategy=only-green", "node-health-strategy=custom",
			"node-health-strategy=progressive node-health-base=10 node-health-green=5 node-health-yellow=-50 node-health-red=-INFINITY"),
		d.word("patience", 1, "node-timeout=40s"),
		d.word("priority", .5, "priority-fencing-delay=2s"),
		d.word("tuning", .4, "concurrent-fencing=false"),
		d.word("tuning", .7, "stonith-action=off", "stonith-timeout=30s", "cluster-name=test", "cluster-delay=20s",
			"cluster-recheck-interval=20s", "transition-delay=200ms", "node-pending-timeout=60s"),
	}
	if !d.has("nofencing") { // without fencing, only stop keeps an isolated node from running a second copy
		options = append(options, d.word("network", .3, "no-quorum-policy=freeze", "no-quorum-policy=demote", "no-quorum-policy=ignore"))
	}
	for _, option := range options {
		if option != "" {
			d.conf("property%s", option)
		}
	}
	const initial = "1 failure-backoff=1s failure-move-after=3" // as in a new cluster
	if stickiness := d.of("", initial, initial, "100", "INFINITY"); stickiness != "" {
		d.conf("rsc_defaults resource-stickiness=%s", stickiness)
	}
	if d.with("rules", .2) {
		d.conf(`xml <op_defaults><meta_attributes id="od"><rule id="odr" score="INFINITY">%s</rule><nvpair id="odv" name="timeout" value="30s"/></meta_attributes></op_defaults>`,
			d.of(`<op_expression id="ode" name="monitor" interval="10s"/>`, `<rsc_expression id="ode" class="ocf" type="S"/>`))
	}
}

func (d *drawer) devices() {
	if d.has("levels") {
		d.conf("primitive spare stonith:fence_x params %s", d.of("pcmk_host_check=none", "pcmk_host_check=none pcmk_delay_base=1s", "pcmk_host_list=n1,n2 op monitor interval=30s"))
		d.conf("fencing_topology %s", d.of("power spare", "spare power", "power,spare power", "n1: spare power", "pattern:n.* spare power"))
	}
	if d.has("unfencing") && !d.has("nofencing") {
		d.conf("primitive fabric stonith:fence_x params pcmk_host_check=none meta provides=unfencing")
	}
}

func (d *drawer) primitive(id, agent, meta string, cloned bool) {
	d.ids[id] = id
	meta += d.word("threshold", .4, "migration-threshold=1", "migration-threshold=2") + d.word("priority", .4, "priority=5", "priority=10") +
		d.word("expiry", .4, "failure-timeout=30s", "failure-backoff=2s", "failure-backoff=2s failure-backoff-max=3s") +
		d.word("multiple", .4, "multiple-active=stop_unexpected", "multiple-active=stop_only", "multiple-active=block") +
		d.word("influence", .3, "critical=false") + d.word("health", .2, "allow-unhealthy-nodes=true")
	if !d.has("nofencing") {
		meta += d.word("unfencing", .3, "requires=unfencing")
	}
	if !cloned && !slices.Contains(vmAgents, agent) {
		meta += d.word("migrate", .5, "allow-migrate=true")
	}
	onFail := d.word("onfail", .3, "on-fail=stop", "on-fail=block", "on-fail=standby", "on-fail=fence", "on-fail=ignore", "on-fail=restart")
	ops := monitorOps + onFail + d.word("operations", .4, "timeout=15s", "record-pending=false", "start-delay=1s", "interval-origin=2000-01-01T00:00:03Z")
	if agent == promotableAgent {
		ops = monitorOps + " role=Unpromoted" + onFail + " op monitor interval=9s role=Promoted" + d.word("onfail", .3, "on-fail=demote")
	}
	ops += d.word("onfail", .25, "op stop interval=0 on-fail=block", "op stop interval=0 on-fail=block", "op start interval=0 on-fail=block",
		"op start interval=0 on-fail=stop", "op start interval=0 on-fail=standby") + d.word("operations", .2, "op monitor interval=30s enabled=false", "op monitor interval=30s role=Stopped")
	migrates := strings.Contains(meta, "allow-migrate")
	if migrates {
		ops += d.word("onfail", .3, "op migrate_to interval=0 on-fail=stay")
	}
	params := ""
	switch {
	case slices.Contains(vmAgents, agent):
		params = " disk=/" + id
	case migrates && d.oneIn(2):
		agent, params = d.of(vmAgents...), " disk=/"+id
	case agent == "S" && d.with("template", .5):
		agent = "@tpl"
	default:
		agent = "ocf:x:" + agent
	}
	if meta != "" {
		meta = " meta" + meta
	}
	d.conf("primitive %s %s params svc=%[1]s%[3]s%s%s%s", id, agent, params, meta, d.word("utilization", .8, "utilization cpu=1", "utilization cpu=2"), ops)
}

// primitiveOrGroup returns the ID and the services of what it has added.
func (d *drawer) primitiveOrGroup(name, agent string, cloned, group bool) (id string, services []string) {
	if !group {
		d.primitive(name, agent, "", cloned)
		return name, []string{name}
	}
	for i := range 2 + d.IntN(2) {
		services = append(services, name+strconv.Itoa(i+1))
		d.primitive(services[i], agent, "", cloned)
	}
	d.conf("group g%s %s", name, words(services...))
	return "g" + name, services
}

func (d *drawer) resource(name string) {
	t := &top{}
	switch promotable := d.with("promotable", .3); {
	case promotable || d.with("clone", .35):
		t = d.clone(name, promotable)
	case d.with("bundle", .35):
		t = d.bundle(name)
	case !slices.Contains(d.nodes, guestNode) && d.with("guest", .5):
		t = d.guest(name)
	default:
		if t.id, t.services = d.primitiveOrGroup(name, "S", false, d.with("group", .4)); len(t.services) > 1 {
			t.kind = groupTop
		}
	}
	d.tops = append(d.tops, t)
}

func (d *drawer) guest(name string) *top {
	agent, meta := "S", ""
	if d.with("migrate", .5) {
		agent, meta = d.of(vmAgents...), " allow-migrate=true"
	}
	d.primitive(name, agent, meta+" remote-node="+guestNode+" remote-addr=10.0.0.8"+d.word("tuning", .8, "remote-port=3122", "remote-connect-timeout=30s", "remote-allow-migrate=false"), false)
	for _, earlier := range d.tops { // the guest may depend on them
		d.conf("location %s%s %[2]s%s -inf: %s", outsidePrefix, earlier.id, d.of("", " resource-discovery=never"), guestNode)
		if earlier.kind == promotableTop && d.oneIn(2) {
			d.conf("order %s Mandatory: %s:promote %s:start", d.constraintID(), earlier.id, name)
		}
	}
	d.nodes = append(d.nodes, guestNode)
	return &top{name, guestTop, []string{name}}
}

func (d *drawer) clone(name string, promotable bool) *top {
	t, agent, meta := &top{id: "c" + name, kind: cloneTop}, "S", d.of(" interleave=true", " interleave=true", " interleave=false")
	if promotable {
		t.kind, agent, meta = promotableTop, promotableAgent, meta+" promotable=true"+d.word("few", .15, "promoted-max=2", "promoted-max=2 promoted-node-max=2")
	}
	meta += d.word("notify", .6, "notify=true") + d.word("ordered", .5, "ordered=true") + d.word("few", .5, "clone-max=2", "clone-max=2", "clone-max=1", "clone-min=2") +
		d.word("unique", .5, "globally-unique=true", "globally-unique=true clone-node-max=2")
	var child string
	child, t.services = d.primitiveOrGroup(name, agent, true, d.with("group", .3))
	d.conf("clone %s %s meta%s", t.id, child, meta)
	return t
}

func (d *drawer) bundle(name string) *top {
	agent, roles, meta := "S", "", d.word("notify", .5, "notify=true")+d.word("tuning", .5, "container-attribute-target=host")
	if d.oneIn(2) {
		agent, roles = promotableAgent, " promoted-max=1"
	}
	d.primitive(name, agent, "", true)
	network := fmt.Sprint("network=host replicas=2", roles, " network control-port=", 3130+len(d.tops))
	if d.oneIn(3) {
		network = fmt.Sprintf("replicas=2%s network ip-range-start=10.1.%d.1 host-netmask=24 port-mapping port=80 storage storage-mapping source-dir-root=/srv target-dir=/data", roles, len(d.tops))
	}
	if meta != "" {
		meta = " meta" + meta
	}
	d.conf("bundle b%s %s image=x %s%s primitive %[1]s", name, d.of("podman", "docker"), network, meta)
	return &top{"b" + name, bundleTop, []string{name}}
}

// virtualMachines adds three machines that belong together, and may add their storage.
func (d *drawer) virtualMachines() {
	var storage *top
	switch d.IntN(4) {
	case 0:
		d.primitive("s", "S", "", true)
		storage = &top{"s", primitiveTop, []string{"s"}}
	case 1, 2:
		id, services := d.primitiveOrGroup("s", "S", true, d.oneIn(2))
		d.conf("clone cs %s meta interleave=%s", id, d.of("true", "true", "false"))
		storage = &top{"cs", cloneTop, services}
	}
	agent := d.of(vmAgents...)
	for _, id := range []string{"u", "v", "w"} {
		d.primitive(id, agent, " allow-migrate="+strconv.FormatBool(!d.oneIn(8)), false)
	}
	machines := d.tieMachines()
	if storage != nil {
		d.tops = append(d.tops, storage)
		d.putOnStorage(machines, storage.id)
	}
	d.tops, d.tied = append(d.tops, machines...), append(machines, storage)
}

func (d *drawer) putOnStorage(machines []*top, storage string) {
	for _, t := range machines {
		d.conf("order after%s Mandatory: %s %[1]s", t.id, storage)
		d.conf("colocation on%s inf: %[1]s %s", t.id, storage)
	}
}

// tieMachines groups or colocates u, v and w.
func (d *drawer) tieMachines() []*top {
	u, v, w := &top{"u", primitiveTop, []string{"u"}}, &top{"v", primitiveTop, []string{"v"}}, &top{"w", primitiveTop, []string{"w"}}
	shapes := []struct {
		statements string
		tops       []*top
	}{
		{"group gv u v w", []*top{{"gv", groupTop, []string{"u", "v", "w"}}}},
		{"group gv u v ; colocation v1 inf: w gv ; order v2 Mandatory: gv w", []*top{{"gv", groupTop, []string{"u", "v"}}, w}},
		{"group gv v w ; colocation v1 inf: gv u ; order v2 Mandatory: u gv", []*top{u, {"gv", groupTop, []string{"v", "w"}}}},
		{"colocation v1 inf: v u ; colocation v2 inf: w v", []*top{u, v, w}},
		{"colocation v1 inf: v u ; colocation v2 inf: w v ; order v3 Mandatory: u v w", []*top{u, v, w}},
		{"colocation v1 inf: v u ; colocation v2 inf: w u", []*top{u, v, w}},
	}
	shape := shapes[d.IntN(len(shapes))]
	for statement := range strings.SplitSeq(shape.statements, " ; ") {
		d.conf("%s", statement)
	}
	return shape.tops
}
