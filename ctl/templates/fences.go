package templates

import (
	"cmp"
	"net/netip"
	"path"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
)

var bmcFields = []api.AgentParameter{
	{Name: "bmcs", Type: TypeList, Required: true, Short: "NODE=ADDRESS of each node's BMC, separated by spaces"},
	{Name: "username", Type: "string", Required: true, Short: "account on the BMCs"},
	{Name: "password", Type: TypePassword, Short: "password of the account; stored as a secret with the name of each device"},
	{Name: "secret", Type: "string", Short: "existing secret to use instead of a new password"},
}

const onePerNode = "Creates one fence device per node, named fence-NODE, and stores the password in the cluster's secret store."

var fenceIPMI = &Template{
	Name: "fence-ipmi", Command: "fence add ipmi", Arg: "bmcs", write: writeIPMI,
	Short: "fence nodes through their BMCs, with IPMI", Long: onePerNode,
	Fields: append(slices.Clone(bmcFields),
		api.AgentParameter{
			Name: "agent", Type: "select", Default: "ipmi", Values: []string{"ipmi", "fence_ipmilan"},
			Short: "fence agent: the built-in ipmi, or fence_ipmilan from the fence-agents package",
		},
		api.AgentParameter{Name: "cipher", Type: "integer", Short: "cipher suite that the BMCs accept, usually 3 or 17"},
	),
}

func writeIPMI(b *builder) error {
	if b.values["agent"] == "fence_ipmilan" {
		b.needFile(api.SeverityError, "ipmitool, which fence_ipmilan runs, is not installed", "install it on every node", "/usr/bin/ipmitool")
	}
	return b.bmcs(b.values["agent"], "lanplus", "1", "cipher", b.values["cipher"])
}

var fenceRedfish = &Template{
	Name: "fence-redfish", Command: "fence add redfish", Arg: "bmcs", write: writeRedfish,
	Short: "fence nodes through their BMCs, with Redfish", Long: onePerNode,
	Fields: append(slices.Clone(bmcFields),
		api.AgentParameter{Name: "ca-file", Type: "string", Short: "PEM file on every node with the certificates of the BMCs or of their CA"},
		api.AgentParameter{Name: "insecure", Type: "boolean", Short: "do not verify the certificates of the BMCs"},
	),
}

func writeRedfish(b *builder) error {
	file, insecure := b.values["ca-file"], ""
	if isTrue(b.values["insecure"]) {
		insecure = "1"
	}
	switch {
	case file == "":
	case insecure != "":
		return invalid("insecure", "cannot be combined with a CA file")
	case !path.IsAbs(file):
		return invalid("ca-file", "%q is not an absolute path", file)
	default:
		b.needFile(api.SeverityError, file+" does not exist", "copy it to every node", literal(file))
	}
	return b.bmcs("redfish", "ssl_ca_file", file, "ssl_insecure", insecure)
}

// bmcs writes a device for each BMC. Each has its own secret, so that the password of a new node never replaces that of another.
func (b *builder) bmcs(agent string, more ...string) error {
	password, shared := b.values["password"], b.values["secret"]
	if password != "" && shared != "" {
		return invalid("secret", "give either a password or an existing secret")
	}
	owners := map[string]string{}
	for pair := range strings.FieldsSeq(b.values["bmcs"]) {
		node, address, err := b.bmc(pair)
		if err != nil {
			return err
		}
		id := "fence-" + identifier(node)
		switch {
		case slices.Contains(b.Devices, node):
			return invalid("bmcs", "%s is listed twice", node)
		case owners[address] != "":
			return invalid("bmcs", "%s and %s have the same address, but a BMC controls only one machine", owners[address], node)
		case b.base.Resource(id) != nil:
			return invalid("bmcs", "the device %s already exists; change it with `paceline configure edit %[1]s`, or its password with `paceline secret set`", id)
		}
		owners[address], b.Devices = node, append(b.Devices, node)
		secret := cmp.Or(shared, id)
		if err := cib.CheckSecretName(secret); err != nil {
			return invalid("secret", "%v", err)
		}
		if password == "" {
			b.needs.secrets = append(b.needs.secrets, secret)
		} else if users := b.base.SecretUsers()[secret]; len(users) > 0 {
			return invalid("password", "the password would replace the secret %s, which %s uses; store it under another name, and pass that as the secret", secret, users[0])
		} else {
			b.Secrets = append(b.Secrets, Secret{Name: secret, Value: password})
		}
		first := []string{"ip", address, "username", b.values["username"], "password", cib.SecretReference(secret)}
		all, login := slices.Concat(first, more, []string{"pcmk_host_list", node}), map[string]string{}
		b.primitive(id, "stonith:"+agent, params(all...), "op monitor interval=60s")
		for pair := range slices.Chunk(append(all, "password", password), 2) {
			if pair[1] != "" {
				login[pair[0]] = pair[1]
			}
		}
		b.needs.logins = append(b.needs.logins, api.FenceRequest{Node: node, Action: "test", Login: &api.BMCLogin{Agent: agent, Params: login}})
	}
	b.Message = strings.Join(b.Devices, " ")
	return nil
}

// bmc parses NODE=ADDRESS.
func (b *builder) bmc(pair string) (node, address string, err error) {
	node, address, _ = strings.Cut(pair, "=")
	if a, err := netip.ParseAddr(address); err == nil {
		address = a.String()
	} else if address == "" || address[0] == '-' || address != identifier(address) || strings.Trim(address, "0123456789.") == "" {
		return "", "", invalid("bmcs", "expected NODE=ADDRESS with an IP address or a host name, such as node1=10.0.1.1, but got %q", pair)
	}
	if nodes := b.base.NodeNames(); !slices.Contains(nodes, node) {
		return "", "", invalid("bmcs", "there is no node %q; the nodes are %s", node, strings.Join(nodes, ", "))
	}
	return node, strings.ToLower(address), nil
}

var fenceWatchdog = &Template{
	Name: "fence-watchdog", Command: "fence add watchdog", write: writeWatchdog,
	Short: "let unreachable nodes reset themselves with their watchdogs",
	Long: "Needs three voters, and an armed watchdog on every node. Every node that loses quorum then resets itself. Together\n" +
		"with fence devices, the watchdog is the last fencing level.",
}

const watchdogHint = "set `watchdog` in /etc/paceline/paceline.json on that node, and run `systemctl reload pacelined`"

func writeWatchdog(b *builder) error {
	if settings.WatchdogFencing(&cib.CIB{Configuration: *b.base}) {
		return api.Errorf(api.CodeRefused, "fence add watchdog", "watchdog fencing is already enabled").WithHint("`paceline status` shows the armed watchdogs")
	}
	b.object("property stonith-watchdog-timeout=-1")
	b.needs.node = func(c *cib.CIB, n *cib.NodeState, voters int) (what, hint string) {
		if !facts.Armed.Of(n) && !facts.PresumedDead.Has(n) {
			return "the watchdog is not armed", watchdogHint
		}
		return settings.WatchdogObstacle(c, n.Uname, voters), ""
	}
	b.goal = func(st *api.Status) string {
		switch w := st.Fencing.Watchdog; {
		case w == nil:
			return "watchdog fencing is not enabled"
		case len(w.Unarmed) > 0:
			return w.Unarmed[0] + " cannot be fenced by its watchdog: " + w.Why[w.Unarmed[0]]
		}
		return ""
	}
	return nil
}

var fenceSBD = &Template{
	Name: "fence-sbd", Command: "fence add sbd", write: writeSBD,
	Short: "fence nodes with poison pills on shared disks (SBD)",
	Long:  "Every node must already read the disks (`fence sbd create`, then --sbd for `cluster init` and `cluster join`).",
}

func writeSBD(b *builder) error {
	for _, r := range b.base.Primitives() {
		if a := settings.Of(b.base).Agent(r); a.Class == "stonith" && a.Type == settings.PillAgent {
			return api.Errorf(api.CodeRefused, "fence add sbd", "the device %s already sends poison pills", r.ID).WithHint("`paceline fence sbd list` shows the disks")
		}
	}
	b.primitive("fence-sbd", "stonith:"+settings.PillAgent, "op monitor interval=60s")
	b.needs.node = func(c *cib.CIB, n *cib.NodeState, _ int) (what, hint string) {
		if !facts.Pill.Has(n) {
			return "no shared disk is read, or the watchdog is not armed",
				"if the node has only just joined, try again in a few seconds; otherwise set `watchdog` and `sbd` in /etc/paceline/paceline.json on that node, and run `systemctl restart pacelined`, which moves its resources"
		}
		return "", ""
	}
	b.goal = func(st *api.Status) string {
		switch p := st.Fencing.Pills; {
		case p == nil:
			return "no device sends poison pills"
		case len(p.Unreached) > 0:
			return "a poison pill cannot fence " + p.Unreached[0]
		default:
			return p.Useless
		}
	}
	return nil
}
