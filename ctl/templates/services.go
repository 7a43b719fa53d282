package templates

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/resources/extension"
)

var (
	fieldUnit = api.AgentParameter{Name: "unit", Type: "string", Required: true, Short: "systemd unit, installed on every node"}
	fieldVIP  = api.AgentParameter{Name: "vip", Type: "string", Required: true, Short: "virtual IP: an unused address in the nodes' subnet, with an optional /PREFIX"}
	fieldName = api.AgentParameter{Name: "name", Type: "string", Short: "resource name; by default, that of the unit"}
)

const takesOverUnit = "The cluster takes over the unit: it disables it on every node, and only the cluster can start it."

var service = &Template{
	Name: "service", Command: "service add", Arg: "unit", write: writeService,
	Short: "add a systemd service behind a virtual IP",
	Long: "Creates a group that runs on one node at a time: an optional file system, the virtual IP, and the unit.\n" + takesOverUnit +
		"\nIf the unit is running on several nodes, it is stopped on all of them, and then started on one.",
	Fields: []api.AgentParameter{
		fieldUnit, fieldVIP, fieldName,
		{Name: "device", Type: "string", Short: "shared storage to mount before the service starts: a block device, LABEL=..., UUID=... or host:/export"},
		{Name: "directory", Type: "string", Short: "mount point of the device"},
		{Name: "fstype", Type: "string", Short: "file system type; ext, xfs and btrfs are detected automatically"},
		{Name: "check", Type: "string", Short: "health check: an http://, https:// or tcp://HOST:PORT URL; the service moves after two failures"},
	},
}

func writeService(b *builder) error {
	unit, err := b.unit()
	if err != nil {
		return err
	}
	name, err := b.name(unit, "-fs", "-ip", "-service")
	if err != nil {
		return err
	}
	address, prefix, err := b.vip()
	if err != nil {
		return err
	}
	members := []string{name + "-ip", name + "-service"}
	if b.values["device"]+b.values["directory"]+b.values["fstype"] != "" {
		if err := b.mount(name + "-fs"); err != nil {
			return err
		}
		members = slices.Insert(members, 0, name+"-fs")
	}
	b.primitive(name+"-ip", "ocf:paceline:vip", params("ip", address, "cidr_netmask", prefix), "op monitor interval=10s")
	b.unitPrimitive(name+"-service", unit)
	if b.values["check"] != "" {
		if err := b.check(name + "-check"); err != nil {
			return err
		}
		members = append(members, name+"-check")
	}
	b.Notes = append(b.Notes, "if "+unit+" is already running, it is stopped on every node, and then started on one")
	b.object("group " + name + " " + strings.Join(members, " "))
	b.goal = func(st *api.Status) string { return notRunning(st, members...) }
	return nil
}

func parseCheck(text string) (kind, target string, err error) {
	switch u, err := url.Parse(text); {
	case err != nil || u.Hostname() == "":
	case u.Scheme == "http" || u.Scheme == "https":
		return "http", text, nil
	case u.Scheme == "tcp" && u.Port() != "":
		return "tcp", u.Host, nil
	}
	return "", "", invalid("check", "expected a URL such as http://10.0.0.100/health or tcp://10.0.0.100:6379")
}

func (b *builder) check(id string) error {
	kind, target, err := parseCheck(b.values["check"])
	b.primitive(id, "ocf:paceline:check", params("kind", kind, "target", target), "meta migration-threshold=2 failure-timeout=10min",
		"op start timeout=60s", "op monitor interval=10s timeout=30s")
	return err
}

// unit returns the field "unit" as an agent's type, after checking that no resource runs it yet.
func (b *builder) unit() (string, error) {
	unit := strings.TrimSuffix(strings.TrimPrefix(b.values["unit"], "systemd:"), ".service")
	if unit == "" || unit[0] == '-' || strings.Trim(unit, unquoted+`\`) != "" || strings.ContainsAny(unit, ":/") {
		return "", invalid("unit", "%q is not a valid unit name", b.values["unit"])
	}
	for _, r := range b.base.Primitives() {
		a := settings.Of(b.base).Agent(r)
		if (a.Class == "systemd" || a.Class == "service") && strings.TrimSuffix(a.Type, ".service") == unit {
			return "", invalid("unit", "the resource %s already manages %s", r.ID, unit)
		}
	}
	return unit, nil
}

// unitPrimitive allows a unit a little more than systemd's default timeouts of 90 s. A monitor waits for a whole restart.
func (b *builder) unitPrimitive(id, unit string) {
	b.primitive(id, "systemd:"+unit, "meta "+cib.MetaDisableAtBoot+"=true "+cib.MetaClusterStartOnly+"=true",
		"op start timeout=100s", "op stop timeout=100s", "op monitor interval=10s timeout=200s")
	b.needs.unit = unit
}

func (b *builder) mount(id string) error {
	device, directory := b.values["device"], b.values["directory"]
	switch {
	case device == "":
		return invalid("device", "a value is required to mount a file system")
	case !path.IsAbs(directory):
		return invalid("directory", "an absolute path is required to mount a file system")
	}
	b.primitive(id, "ocf:paceline:mount", params("device", device, "directory", directory, "fstype", b.values["fstype"]),
		"op start timeout=60s", "op stop timeout=60s", "op monitor interval=20s timeout=40s")
	b.Notes = append(b.Notes, "the mount hides any files that are now in "+directory+"; they are not copied to "+device)
	file := device
	if kind, value, _ := strings.Cut(device, "="); kind == "LABEL" || kind == "UUID" {
		file = "/dev/disk/by-" + strings.ToLower(kind) + "/" + value
	}
	if path.IsAbs(file) { // a warning, because a logical volume or a mirror may appear only when it is activated
		b.needFile(api.SeverityWarning, "the device "+device+" was not found", "the service can run only on nodes that have the device",
			literal(file))
	}
	return nil
}

var farm = &Template{
	Name: "farm", Command: "service add-farm", Arg: "unit", write: writeFarm,
	Short: "add a web farm: a systemd service on every node, behind a load balancer",
	Long:  "The built-in load balancer holds the virtual IP, and drains a node before its service stops.\n" + takesOverUnit,
	Fields: []api.AgentParameter{
		fieldUnit, fieldVIP, fieldName,
		{Name: "ports", Type: TypeList, Default: "80", Short: "TCP ports to balance, separated by spaces or commas; 80:8080 maps port 80 to 8080"},
	},
}

func writeFarm(b *builder) error {
	unit, err := b.unit()
	if err != nil {
		return err
	}
	name, err := b.name(unit, "-service", "-member", "-backend", "-balancer")
	if err != nil {
		return err
	}
	address, prefix, err := b.vip()
	if err != nil {
		return err
	}
	ports := strings.Fields(strings.ReplaceAll(b.values["ports"], ",", " "))
	for _, pair := range ports {
		for _, port := range strings.SplitN(pair, ":", 2) {
			if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
				return invalid("ports", "%q is not a port, such as 80 or 80:8080", pair)
			}
		}
	}
	if len(ports) == 0 {
		return invalid("ports", "a value is required")
	}
	balancer := name + "-balancer"
	b.unitPrimitive(name+"-service", unit)
	b.primitive(name+"-member", "ocf:paceline:member", params("balancer", balancer),
		"op start timeout=60s", "op stop timeout=120s", "op monitor interval=10s")
	b.object("group " + name + "-backend " + name + "-service " + name + "-member")
	b.object("clone "+name+" "+name+"-backend", "meta interleave=true")
	b.primitive(balancer, "ocf:paceline:balancer", params("ip", address, "cidr_netmask", prefix, "ports", strings.Join(ports, " ")), "op monitor interval=10s")
	b.object("order " + name + "-first Optional: " + name + " " + balancer)
	b.goal = func(st *api.Status) string { return notRunning(st, name+"-service", name+"-member", balancer) }
	return nil
}

var postgres = &Template{
	Name: "postgres", Command: "service add-postgres", write: writePostgres,
	Short: "add a PostgreSQL cluster with synchronous replicas and a virtual IP",
	Long: "Runs PostgreSQL on every node, with the virtual IP on the primary. If no node has data, one initializes the database and\n" +
		"the others clone it. Install the server on every node first, and do not let systemd start it.",
	Fields: []api.AgentParameter{
		fieldVIP,
		{Name: "name", Type: "string", Default: "db", Short: "resource name"},
		{Name: "datadir", Type: "string", Default: "/var/lib/postgresql/data", Short: "data directory on every node"},
		{Name: "port", Type: "integer", Short: "PostgreSQL port, if not 5432"},
	},
}

func writePostgres(b *builder) error {
	name, err := b.name("", "-server")
	if err != nil {
		return err
	}
	address, prefix, err := b.vip()
	if err != nil {
		return err
	}
	datadir := path.Clean(b.values["datadir"])
	if !path.IsAbs(datadir) {
		return invalid("datadir", "%q is not an absolute path", datadir)
	}
	const agent = "ocf:paceline:postgres"
	for _, r := range b.base.Primitives() {
		s := settings.Of(b.base)
		switch other := s.Params(r); {
		case s.Agent(r).String() != agent:
		case path.Clean(other["datadir"]) == datadir:
			return invalid("datadir", "the resource %s already uses %s", r.ID, datadir)
		case cmp.Or(other["port"], "5432") == cmp.Or(b.values["port"], "5432"):
			return invalid("port", "the resource %s already uses port %s", r.ID, cmp.Or(other["port"], "5432"))
		}
	}
	b.primitive(name+"-server", agent, params("datadir", datadir, "ip", address, "cidr_netmask", prefix, "port", b.values["port"]),
		"op start timeout=60s", "op stop timeout=60s", "op promote timeout=60s", "op demote timeout=60s",
		"op monitor interval=10s role=Promoted", "op monitor interval=11s role=Unpromoted")
	b.object("clone "+name+" "+name+"-server", "meta promotable=true notify=true")
	b.needFile(api.SeverityError, "the PostgreSQL server is not installed", "install it on every node",
		"/usr/lib/postgresql/*/bin/postgres", "/usr/pgsql-*/bin/postgres", "/usr/lib/postgresql*/bin/postgres",
		"/usr/bin/postgres", "/usr/local/bin/postgres", "/usr/local/pgsql/bin/postgres")
	b.goal = func(st *api.Status) string { return cmp.Or(notRunning(st, name), notReplicating(st, name)) }
	return nil
}

// notRunning names the first of the resources that is not active.
func notRunning(st *api.Status, ids ...string) string {
	for _, id := range ids {
		r := extension.FindResource(st.Resources, id)
		if r == nil {
			return id + " is not running"
		}
		if len(r.Nodes) == 0 || r.Failed {
			return strings.TrimSuffix(id+" is not running: "+r.Why, ": ")
		}
	}
	return ""
}

// notReplicating says why a database does not yet have a primary, and synchronous replicas on the other nodes that run it.
func notReplicating(st *api.Status, id string) string {
	i := slices.IndexFunc(st.Data, func(d api.Data) bool { return d.Resource == id })
	if i < 0 || !slices.ContainsFunc(st.Data[i].Nodes, func(c api.DataCopy) bool { return c.State == "primary" }) {
		return id + " has no primary"
	}
	data := st.Data[i]
	for _, node := range extension.FindResource(st.Resources, id).Nodes {
		if !slices.ContainsFunc(data.Nodes, func(c api.DataCopy) bool { return c.Node == node && (c.State == "primary" || c.State == "sync") }) {
			return "the replica of " + id + " on " + node + " is not synchronous"
		}
	}
	return ""
}
