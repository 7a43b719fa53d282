package settings

import (
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// Vitals are what a node needs in order to stay in the cluster. A resource that takes one of them over destroys the node when it starts or stops.
// The system's own directories and units count for every node, also for the zero value.
type Vitals struct {
	Node        string
	Addresses   []string // at which the cluster reaches it
	Directories []string // of the daemon
}

// Hazard is a resource that would take over something that a node needs.
type Hazard struct {
	Resource  string
	Parameter string // empty if it is the agent itself
	Why, Hint string
}

var (
	// addressParameters and mountParameters name, by provider and type of an OCF agent, the parameter with what the agent takes over.
	addressParameters = map[string]string{
		"paceline:vip": "ip", "paceline:balancer": "ip", "paceline:postgres": "ip",
		"heartbeat:IPaddr2": "ip", "heartbeat:IPaddr": "ip", "heartbeat:IPv6addr": "ipv6addr",
	}
	mountParameters = map[string]string{"paceline:mount": "directory", "heartbeat:Filesystem": "directory"}
	// systemDirectories hold the daemon, its agents and their view of the kernel.
	systemDirectories = []string{"/bin", "/dev", "/lib", "/proc", "/sbin", "/sys", "/usr/bin", "/usr/lib", "/usr/sbin"}
	systemUnits       = map[string]string{"pacelined": "the cluster's own daemon", "dbus": "the bus through which the cluster controls systemd"}
)

// Hazard says whether a resource of this agent, with these parameters, would take over something that the node needs.
func (v Vitals) Hazard(a cib.Agent, params map[string]string) (Hazard, bool) {
	name := claimedBy(a)
	if leavesAddress(a, params["manage_ip"]) {
		return Hazard{}, false
	}
	return v.hazard(a, name, params[name])
}

// leavesAddress reports whether a resource is a balancer that neither adds nor removes its address, given its parameter manage_ip.
func leavesAddress(a cib.Agent, manage string) bool {
	return a.Provider == "paceline" && a.Type == "balancer" && slices.Contains([]string{"no", "false", "off", "n", "0"}, strings.ToLower(manage))
}

// claimedBy returns the parameter that says what an agent takes over; empty if it has none.
func claimedBy(a cib.Agent) string {
	return addressParameters[ocfName(a)] + mountParameters[ocfName(a)]
}

func (v Vitals) hazard(a cib.Agent, parameter, value string) (Hazard, bool) {
	h := Hazard{Parameter: parameter}
	switch {
	case a.Class == "systemd" || a.Class == "service" || a.Class == "lsb":
		h.Hint = "leave this unit to systemd"
		if what := systemUnits[strings.TrimSuffix(a.Type, ".service")]; what != "" {
			h.Why = fmt.Sprintf("%s is %s: stopping it would get the node fenced", a.Type, what)
		} else if point, is := strings.CutSuffix(a.Type, ".mount"); is {
			h.Why = v.hides("/" + strings.ReplaceAll(point, "-", "/"))
		}
	case parameter == "":
	case addressParameters[a.Provider+":"+a.Type] != "":
		if ip := addressIn(value); ip.IsValid() && slices.ContainsFunc(v.Addresses, func(own string) bool { return addressIn(own) == ip }) {
			h.Why = fmt.Sprintf("%s is the cluster address of %s: moving it would get that node fenced", ip, v.Node)
			h.Hint = "choose an address that no node has, or give " + v.Node + " another address first"
		}
	case strings.HasPrefix(strings.TrimSpace(value), "/"):
		h.Why, h.Hint = v.hides(strings.TrimSpace(value)), "choose a directory that only the service uses"
	}
	return h, h.Why != ""
}

// addressIn parses an IP address with an optional prefix length; the zero value if it is invalid.
func addressIn(text string) netip.Addr {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "/")
	ip, _ := netip.ParseAddr(text) // the agent rejects invalid addresses
	return ip.WithZone("").Unmap()
}

// hides describes the vital directory that a mount at point would hide; empty if there is none.
func (v Vitals) hides(point string) string {
	point = path.Clean(point)
	if point == "/" {
		return "/ is the root file system: unmounting it would destroy the node"
	}
	resolved := point
	if rest, is := strings.CutPrefix(point+"/", "/var/run/"); is { // a link to /run
		resolved = path.Clean("/run/" + rest)
	}
	for _, dir := range slices.Concat(v.Directories, systemDirectories) {
		if dir = path.Clean(dir); strings.HasPrefix(dir+"/", resolved+"/") {
			return fmt.Sprintf("a mount on %s would hide %s, which pacelined needs", point, dir)
		}
	}
	return ""
}

// Hazards lists the primitives of a configuration that would destroy one of these nodes or a remote node. A parameter counts with every value that
// it can have, whatever its rules say.
func Hazards(c *cib.CIB, nodes []Vitals) []Hazard {
	nodes = append(slices.Clone(nodes), Vitals{})
	for _, r := range RemoteNodes(c) {
		if at, err := netip.ParseAddrPort(r.Address); err == nil && r.Guest == nil && !r.Former {
			nodes = append(nodes, Vitals{Node: r.Name, Addresses: []string{at.Addr().String()}})
		}
	}
	s := Of(&c.Configuration)
	var out []Hazard
	s.Primitives(func(r *cib.Resource, _ []*cib.Resource) {
		a := s.Agent(r)
		name := claimedBy(a)
		if a.Type == "balancer" && !slices.ContainsFunc(s.possibleValues(r, "manage_ip"), func(manage string) bool { return !leavesAddress(a, manage) }) {
			return
		}
		for _, value := range s.possibleValues(r, name) {
			for _, v := range nodes {
				if h, is := v.hazard(a, name, value); is {
					h.Resource = r.ID
					out = append(out, h)
					break
				}
			}
		}
	})
	return out
}

// AddressOwner returns the first primitive that adds and removes an IP address; empty if there is none.
func (s *Settings) AddressOwner(ip netip.Addr) (id string) {
	for _, r := range s.c.Primitives() {
		a := s.Agent(r)
		name := addressParameters[a.Provider+":"+a.Type]
		if name == "" || leavesAddress(a, s.Params(r)["manage_ip"]) {
			continue
		}
		for _, value := range s.possibleValues(r, name) {
			if addressIn(value) == ip.Unmap() {
				return r.ID
			}
		}
	}
	return ""
}

// possibleValues lists what a parameter of a primitive is without rules, and then under each rule.
func (s *Settings) possibleValues(r *cib.Resource, name string) []string {
	if name == "" {
		return []string{""}
	}
	out, sets := []string{s.Params(r)[name]}, r.Params
	if t := s.c.Template(r.Template); t != nil {
		sets = slices.Concat(sets, t.Params)
	}
	for _, set := range sets {
		if set = *s.set(&set); set.Rule == nil {
			continue
		}
		set.Rule = nil
		if value, ok := s.Value([]cib.NVSet{set}, name); ok {
			out = lists.AppendNew(out, value)
		}
	}
	return out
}
