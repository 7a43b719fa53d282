package names

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paceline/resources"

	"github.com/miekg/dns"
)

const (
	// Hosts is the subdomain with the nodes' own names: node1.nodes.ha.example.com.
	Hosts = "nodes"
	// AnswersMax is the most addresses in one answer: what fits in 512 bytes with room to spare.
	AnswersMax = 8
	// ttlMax is the longest TTL in seconds.
	ttlMax = 86400
)

// Parameters are the agent parameters that define a zone. Read parses them.
var Parameters = []resources.Parameter{
	{Name: "zone", Required: true, Unique: true, ShortDesc: "DNS zone to serve, such as ha.example.com"},
	{Name: "records", Required: true, Reloadable: true, ShortDesc: "DNS names and their resources, as NAME=RESOURCE separated by spaces: www=web db=db-ip pg=pg:promoted",
		LongDesc: "RESOURCE is a primitive, a group or a clone. A group with virtual IPs stands for its first IPv4 and its first IPv6 address, and a name that is " +
			"listed several times for the addresses of all its resources. The name @ is the zone apex. _postgresql._tcp.pg=5432 adds an SRV record with that port for " +
			"the name pg. Across sites, cdn=nearest:web resolves to the nearest site where web is active, shop=ticket:shop to the resources that depend " +
			"on the ticket shop at the site that holds it, and shop=ticket:shop:web to the resource web at that site."},
	{Name: "ttl", Type: "integer", Default: "5", Reloadable: true, ShortDesc: "TTL of the records: how many seconds resolvers may cache an address"},
	{Name: "answers", Type: "integer", Default: "8", Reloadable: true, ShortDesc: "Maximum number of addresses in a response, 1 to 8; the addresses rotate (round robin)",
		LongDesc: "Use 1 to distribute clients that are in the servers' own subnet. Given several addresses, such clients sort them and all pick the same one."},
}

// Empty is a parameter of the dns agent only.
var Empty = resources.Parameter{Name: "empty", Default: "none", Reloadable: true, ShortDesc: "Addresses to return for a name whose resource is not active on any node: none or all",
	LongDesc: "With all, the name resolves to every reachable node. Connections are refused there until the service is back, but clients need no new lookup to find it."}

// Zone holds the parsed parameters.
type Zone struct {
	Origin  string // in lower case, with its final dot
	Names   []Name
	Ports   []Port
	Static  []dns.RR // fixed records, with names in lower case
	TTL     uint32   // seconds for which resolvers may keep an address
	Answers int      // most addresses in one answer
	Always  bool     // return all nodes for a name whose service is not active anywhere
}

// Name stands for the addresses of a resource. Several local names may have the same label.
type Name struct {
	Label    string // "www"; "@" is the zone apex
	Resource string
	Role     string // Promoted or Unpromoted; "" is any
	Nearest  bool   // resolve across all sites
	Ticket   string // resolve at the site that holds this ticket; without Resource, to its dependent resource
}

// Port is an SRV record for the instances of a name.
type Port struct {
	Service string // "_postgresql._tcp"
	Of      string // label of the name
	Port    uint16
}

var (
	labelForm   = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$`)
	serviceForm = regexp.MustCompile(`^(_[a-z0-9-]+\._(?:tcp|udp))(?:\.(.+))?$`)
)

// Read parses a zone's parameters and ignores all others. Errors name the parameter.
func Read(params map[string]string) (*Zone, error) {
	v := resources.NewValues(&resources.MetaData{Name: "dns", Parameters: append(slices.Clone(Parameters), Empty, Static)}, params)
	z := &Zone{TTL: uint32(v.Int("ttl", 1, ttlMax)), Answers: v.Int("answers", 1, AnswersMax)}
	var err error
	if z.Origin, err = ReadOrigin(v.String("zone")); err != nil {
		v.Failf("zone", "%v", err)
	}
	if z.Names, z.Ports, err = ReadRecords(z.Origin, v.String("records")); err != nil {
		v.Failf("records", "%v", err)
	}
	if z.Static, err = z.readStatic(v.String("static")); err != nil {
		v.Failf("static", "%v", err)
	}
	switch empty := v.String("empty"); empty {
	case "all":
		z.Always = true
	case "none":
	default:
		v.Failf("empty", "invalid value %q: use none or all", empty)
	}
	return z, v.Err()
}

// ReadOrigin makes a domain the origin of a zone: in lower case, with its final dot.
func ReadOrigin(text string) (string, error) {
	zone := strings.ToLower(strings.TrimSuffix(text, "."))
	if !labelForm.MatchString(zone) || !fits(zone) {
		return dns.Fqdn(zone), fmt.Errorf("invalid domain name %q", zone)
	}
	return dns.Fqdn(zone), nil
}

// ReadRecords reads "www=web pg=pg:promoted _postgresql._tcp.pg=5432".
func ReadRecords(origin, text string) (names []Name, ports []Port, err error) {
	known := map[string]bool{}
	for _, entry := range strings.Fields(text) {
		label, value, ok := strings.Cut(entry, "=")
		label = strings.ToLower(label)
		if !ok || value == "" {
			return nil, nil, fmt.Errorf("invalid record %q: use NAME=RESOURCE", entry)
		}
		repeated := known[label]
		known[label] = true
		if m := serviceForm.FindStringSubmatch(label); m != nil {
			if repeated {
				return nil, nil, fmt.Errorf("%s is listed twice", label)
			}
			n, err := strconv.ParseUint(value, 10, 16)
			if err != nil || n == 0 {
				return nil, nil, fmt.Errorf("%s: invalid port %q", label, value)
			}
			ports = append(ports, Port{Service: m[1], Of: cmp.Or(m[2], "@"), Port: uint16(n)})
			continue
		}
		n, err := readName(label, value)
		if err != nil {
			return nil, nil, err
		}
		if !fits(label + "." + origin) {
			return nil, nil, fmt.Errorf("%s is too long for a name in %s", label, origin)
		}
		if repeated && slices.Contains(names, n) {
			return nil, nil, fmt.Errorf("%s is listed twice", label)
		}
		if repeated && slices.ContainsFunc(names, func(o Name) bool { return o.Label == label && o.Service()+n.Service() != "" }) {
			return nil, nil, fmt.Errorf("%s is listed twice, which nearest: and ticket: do not allow: put the resources in one group", label)
		}
		names = append(names, n)
	}
	for _, p := range ports {
		if !known[p.Of] {
			return nil, nil, fmt.Errorf("%s.%s is an SRV record for %s, which has no record of its own (add %s=RESOURCE)", p.Service, p.Of, p.Of, p.Of)
		}
		if !fits(p.Service + "." + p.Of + "." + origin) {
			return nil, nil, fmt.Errorf("%s.%s is too long for a name in %s", p.Service, p.Of, origin)
		}
	}
	return names, ports, nil
}

func readName(label, value string) (Name, error) {
	n := Name{Label: label}
	if label != "@" && !labelForm.MatchString(label) {
		return n, fmt.Errorf("invalid name %q: use letters, digits and -, or @ for the zone apex", label)
	}
	if label == Hosts || strings.HasSuffix(label, "."+Hosts) {
		return n, errors.New("names in " + Hosts + " are reserved for the nodes")
	}
	if kind, rest, ok := strings.Cut(value, ":"); ok && !isRole(rest) { // a resource may be called ticket, too
		switch kind + ":" {
		case nearestService:
			if n.Nearest, value = true, rest; rest == "" {
				return n, fmt.Errorf("%s: nearest: needs a resource, as in nearest:web", label)
			}
		case ticketService:
			if n.Ticket, value, ok = strings.Cut(rest, ":"); n.Ticket == "" {
				return n, fmt.Errorf("%s: ticket: needs a ticket, as in ticket:shop", label)
			}
			if !ok {
				return n, nil
			}
		}
	}
	resource, role, given := strings.Cut(value, ":")
	n.Resource = resource
	switch strings.ToLower(role) {
	case "":
	case "promoted":
		n.Role = "Promoted"
	case "unpromoted":
		n.Role = "Unpromoted"
	default:
		return n, fmt.Errorf("%s: invalid role %q: use promoted or unpromoted", label, role)
	}
	if resource == "" || given && role == "" {
		return n, fmt.Errorf("%s: invalid target %q: use RESOURCE or RESOURCE:promoted", label, value)
	}
	return n, nil
}

func isRole(text string) bool {
	return strings.EqualFold(text, "promoted") || strings.EqualFold(text, "unpromoted")
}

// fits reports whether a name is within the DNS limits: 63 bytes per label, 255 in all.
func fits(name string) bool {
	_, ok := dns.IsDomainName(name)
	return ok
}

// Full returns a label's fully qualified name.
func (z *Zone) Full(label string) string {
	if label == "@" {
		return z.Origin
	}
	return label + "." + z.Origin
}

// Host returns a node's name in the zone, or "" if that would be invalid.
func (z *Zone) Host(node string) string {
	node = strings.ToLower(node)
	if full := node + "." + Hosts + "." + z.Origin; labelForm.MatchString(node) && fits(full) {
		return full
	}
	return ""
}
