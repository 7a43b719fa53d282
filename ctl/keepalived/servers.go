package keepalived

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
)

// backendsMax is the limit of ocf:paceline:balancer.
const backendsMax = 256

const noLoopback = "clients cannot be forwarded to a loopback address; for a local server, use the virtual IP or the node's address"

// virtualServer is a virtual_server.
type virtualServer struct {
	block     *statement
	ip        netip.Addr
	port      int // 0: all
	protocol  string
	method    string
	scheduler string
}

// convertVirtualServers adds a balancer for each virtual server: to the role that holds its address, or else to every node.
func (c *converter) convertVirtualServers(holders map[netip.Addr]*role) {
	var ids []string
	for _, block := range c.root.all("virtual_server") {
		if block.arg(0) == "fwmark" || block.arg(0) == "group" {
			c.leaveOut(Lost, block, "virtual_server: firewall marks and groups are not supported; write one virtual_server for each address and port")
			continue
		}
		vs := virtualServer{block: block}
		vs.ip, vs.port = c.endpoint(block)
		vs.method = c.choice(c.setting(block, "lvs_method", "lb_kind"), "NAT", "NAT", "DR", "TUN")
		protocol := strings.ToLower(c.choice(c.setting(block, "protocol"), "TCP", "TCP", "UDP", "SCTP", "tcp", "udp", "sctp"))
		if vs.method == "TUN" || protocol == "sctp" {
			c.leaveOut(Lost, block, "virtual_server: TUN and SCTP are not supported")
			continue
		}
		vs.protocol = protocol
		id := c.id(fmt.Sprint("balancer ", vs.ip, vs.port, protocol), fmt.Sprintf("lb-%s-%s%d", vs.ip, protocol, vs.port))
		if slices.Contains(ids, id) {
			c.leaveOut(Lost, block, "virtual_server: its address, port and protocol are repeated")
			continue
		}
		ports := "1-65535"
		if vs.port != 0 {
			ports = strconv.Itoa(vs.port)
		}
		p := params{{"ip", vs.ip.String()}, {"manage_ip", "no"}, {"ports", ports + "/" + protocol}}
		if vs.method == "NAT" {
			p = append(p, param{"way", "nat"}, param{"snat", "no"})
			c.remark(Review, block, "NAT needs IP forwarding on every node (net.ipv4.ip_forward=1), also for local real servers; without it, the address does not start")
		}
		p = append(p, c.scheduling(&vs)...)
		backends := c.backends(vs, id)
		if backends == nil {
			c.leaveOut(Lost, block, fmt.Sprintf("virtual_server: a balancer needs 1 to %d real servers", backendsMax))
			continue
		}
		holder := holders[vs.ip]
		if holder == nil {
			c.remark(Review, block, "no vrrp_instance has its address, so the balancer runs on every node and does not add the address")
		} else {
			holder.balancers = append(holder.balancers, id)
		}
		c.define(primitive{id: id, agent: "ocf:paceline:balancer", cloned: holder == nil}, append(p, backends...))
		if ids = append(ids, id); c.full(block.Place) {
			return
		}
	}
}

// endpoint parses the arguments ADDRESS [PORT].
func (c *converter) endpoint(s *statement) (netip.Addr, int) {
	ip, ok := hostAddress(s.arg(0))
	if !ok {
		c.remark(Refused, s, "expected an IP address")
	}
	c.extraWords(s, 2)
	return ip, c.port(s)
}

// port returns the second argument, or 0 if there is none.
func (c *converter) port(s *statement) int {
	port, err := strconv.ParseUint(cmp.Or(s.arg(1), "0"), 10, 16)
	if err != nil {
		c.remark(Refused, s, "expected a port number after the address")
	}
	return int(port)
}

// scheduling converts the scheduler and the persistence, and records the scheduler in vs.
func (c *converter) scheduling(vs *virtualServer) params {
	s := c.setting(vs.block, "lvs_sched", "lb_algo")
	vs.scheduler = c.choice(s, "wlc", "rr", "wrr", "lc", "wlc", "lblc", "sh", "mh", "dh", "fo", "ovf", "lblcr", "sed", "nq", "twos")
	var p params
	switch vs.scheduler {
	case "rr", "wrr":
		c.remark(Review, s, "connections get the same shares, but are assigned by a hash instead of in turn")
	case "sh", "mh":
		p = params{{"persist", "source"}, {"persist_timeout", "0"}}
	default:
		c.add(Lost, placeOr(s, vs.block), "scheduler "+vs.scheduler+": connections are distributed by weight alone")
	}
	if s := c.setting(vs.block, "persistence_timeout"); s != nil {
		timeout := 6 * time.Minute
		if s.arg(0) != "" {
			timeout = c.duration(s, 0)
		}
		if timeout > 0 {
			p = params{{"persist", "source"}, {"persist_timeout", cib.FormatDuration(timeout)}}
		}
	}
	return p
}

// backends converts the real servers, their checks and the sorry server. It returns nil if there are none, or too many.
func (c *converter) backends(vs virtualServer, id string) params {
	servers := vs.block.all("real_server")
	if len(servers) == 0 || len(servers) > backendsMax {
		return nil
	}
	var list []string
	var check params
	for i, server := range servers {
		ip, port := c.endpoint(server)
		if ip.IsLoopback() {
			c.remark(Refused, server, noLoopback)
		}
		weight := c.integer(c.setting(server, "weight"), 0, 65535, 1)
		if vs.scheduler == "rr" || vs.scheduler == "lc" {
			weight = min(weight, 1)
		}
		backend := c.backend(vs, server, ip, port)
		if slices.ContainsFunc(list, func(b string) bool { return strings.HasPrefix(b, backend+"/") }) {
			c.leaveOut(Omitted, server, "real_server: it is repeated")
			continue
		}
		list = append(list, fmt.Sprintf("%s/%d", backend, weight))
		if s := c.setting(server, "lvs_method", "lb_kind"); s != nil && s.arg(0) != vs.method {
			c.remark(Lost, s, "all backends of a balancer use the method of the virtual server")
		}
		own := c.convertCheck(vs, server, ip, port, id)
		if i == 0 {
			check = own
		} else if !slices.Equal(own, check) {
			c.remark(Lost, server, "its check differs from that of the first real server, which is used for all")
		}
		if own.get("check") != "none" {
			c.convertMail(c.setting(server, "smtp_alert"), "smtp_alert_checker", true)
		}
	}
	c.convertMail(c.setting(vs.block, "smtp_alert"), "smtp_alert_checker", false)
	if s := c.setting(vs.block, "quorum"); c.integer(s, 0, 1<<30, 1) > 1 {
		c.remark(Lost, s, "the balancer serves as long as any backend does")
	}
	p := params{{"servers", strings.Join(list, " ")}}
	if s := c.setting(vs.block, "sorry_server"); s != nil {
		if ip, port := c.endpoint(s); ip.IsLoopback() {
			c.remark(Lost, s, noLoopback)
		} else {
			p = append(p, param{"sorry_server", c.backend(vs, s, ip, port)})
		}
	}
	return append(p, check...)
}

// backend formats the address of a server. Direct routing cannot change the port.
func (c *converter) backend(vs virtualServer, s *statement, ip netip.Addr, port int) string {
	if ip.Is4() != vs.ip.Is4() {
		c.remark(Refused, s, "its address family differs from that of the virtual server")
	}
	if port == 0 || vs.method == "DR" {
		return ip.String()
	}
	return netip.AddrPortFrom(ip, uint16(port)).String()
}
