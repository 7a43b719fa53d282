package keepalived

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// address is a virtual IP.
type address struct {
	Place
	id     string
	prefix netip.Prefix
	nic    string
}

// scope returns the interface of an address that is a different one on each; otherwise "".
func (a address) scope() string {
	if ip := a.prefix.Addr(); ip.Is6() && ip.IsLinkLocalUnicast() {
		return a.nic
	}
	return ""
}

// convertAddresses converts the virtual IPs of an instance on an interface.
func (c *converter) convertAddresses(block *statement, nic string) []address {
	announcements := c.announcements(block)
	var list []address
	for _, keyword := range []string{"virtual_ipaddress", "virtual_ipaddress_excluded"} {
		for _, entry := range block.entries(keyword) {
			prefix, ok := hostPrefix(entry.keyword())
			if !ok || prefix.Bits() == 0 || prefix.Addr().IsLoopback() {
				c.add(Refused, entry.Place, keyword+": expected an IP address with an optional prefix length")
				continue
			}
			ip := prefix.Addr()
			if keyword == "virtual_ipaddress" && len(list) > 0 && list[0].prefix.Addr().Is4() != ip.Is4() {
				c.leaveOut(Omitted, entry, keyword+": keepalived ignores an address of another family than the first")
				continue
			}
			a := address{Place: entry.Place, prefix: prefix, nic: nic}
			options := c.addressOptions(entry, &a)
			if i := slices.IndexFunc(list, func(o address) bool { return o.prefix.Addr() == ip && o.scope() == a.scope() }); i >= 0 {
				if list[i].nic == a.nic {
					c.leaveOut(Omitted, entry, keyword+": the address is repeated")
				} else {
					c.leaveOut(Lost, entry, keyword+": only a link-local IPv6 address can be on several interfaces")
				}
				continue
			}
			if a.nic != nic {
				c.add(Review, entry.Place, "dev: the network is tested on this interface if it has ARP or neighbor discovery, and not on that of the instance")
			}
			// Interfaces may have other names on other nodes, so they are identified by their order.
			c.scopes[ip] = lists.AppendNew(c.scopes[ip], a.scope())
			a.id = c.id("vip "+ip.String()+" "+strconv.Itoa(slices.Index(c.scopes[ip], a.scope())), "vip-"+ip.String())
			// keepalived adds an address whoever else responds for it.
			p := params{{"ip", ip.String()}, {"cidr_netmask", strconv.Itoa(prefix.Bits())}, {"nic", a.nic}, {"dad", "no"}}
			c.define(primitive{id: a.id, agent: "ocf:paceline:vip"}, slices.Concat(p, options, announcements))
			if list = append(list, a); c.full(entry.Place) {
				return list
			}
		}
	}
	return list
}

// hostPrefix parses ADDRESS[/LENGTH]. Without a length, keepalived adds a host address.
func hostPrefix(text string) (netip.Prefix, bool) {
	host, _, hasLength := strings.Cut(text, "/")
	ip, ok := hostAddress(host)
	if !hasLength {
		return netip.PrefixFrom(ip, ip.BitLen()), ok
	}
	prefix, err := netip.ParsePrefix(text)
	return prefix, ok && err == nil
}

// addressOptions converts the words after an address, and sets its interface.
func (c *converter) addressOptions(entry *statement, a *address) params {
	var label, lifetime string
	ipv6 := a.prefix.Addr().Is6()
	// A balancer's address must not become the source of its checks: with direct routing, the servers have it too.
	balanced := slices.ContainsFunc(c.root.peek("virtual_server"), func(s *statement) bool {
		ip, _ := hostAddress(s.arg(0))
		return ip == a.prefix.Addr()
	})
	if ipv6 && !a.prefix.IsSingleIP() && !balanced {
		lifetime = "forever"
	}
	for i := 0; i < len(entry.words)-1; i += 2 {
		switch option, value := entry.arg(i), entry.arg(i+1); {
		case option == "dev" && interfaceName.MatchString(value):
			a.nic = value
		case option == "dev":
			c.add(Refused, entry.Place, "dev: invalid interface name")
		case option == "label":
			label = value
		case option == "scope" && value == "global", option == "preferred_lft" && !ipv6:
		case option == "preferred_lft" && (value == "forever" || value == "0"):
			lifetime = value
		case slices.Contains([]string{"brd", "broadcast", "scope", "peer", "preferred_lft", "track_group"}, option):
			c.add(Lost, entry.Place, option+": this option of an address is not supported")
		default:
			c.add(Lost, entry.Place, "the address is converted without an option that is unknown or not supported")
			i--
		}
	}
	if name, ok := strings.CutPrefix(label, a.nic+":"); label != "" && (!ok || ipv6 || len(label) > 15 || !interfaceName.MatchString(name)) {
		c.add(Lost, entry.Place, "label: paceline needs the form INTERFACE:NAME, with at most 15 characters, on an IPv4 address")
		label = ""
	}
	return params{{"label", label}, {"preferred_lft", lifetime}}
}

// announcements converts the settings for gratuitous ARP.
func (c *converter) announcements(block *statement) params {
	setting := func(keyword string) time.Duration {
		return c.duration(c.setting(block, keyword), c.duration(c.setting(c.global, "vrrp_"+keyword), 0))
	}
	var p params
	if delay := setting("garp_master_delay"); delay > 5*time.Second { // by default, the last of four follows after 5 s
		p = append(p, param{"arp_interval", cib.FormatDuration(delay / 3)})
	}
	if refresh := setting("garp_master_refresh"); refresh > 0 {
		p = append(p, param{"announce_interval", cib.FormatDuration(max(refresh, time.Second))})
	}
	return p
}
