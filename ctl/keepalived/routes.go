package keepalived

import (
	"net/netip"
	"slices"
	"strconv"
)

// convertRoutes converts the virtual routes of an instance, and returns their IDs.
func (c *converter) convertRoutes(block *statement, key string, addresses []address) []string {
	var ids []string
	for _, entry := range block.entries("virtual_routes") {
		destination, p, ok := parseRoute(entry.words)
		if !ok {
			c.leaveOut(Lost, entry, "virtual_routes: only a destination with via, dev, src and a numeric table is supported")
			continue
		}
		connected := slices.ContainsFunc(addresses, func(a address) bool { return a.prefix.Masked() == destination })
		if p.get("table") == "" && (destination.Bits() == 0 || connected) {
			c.leaveOut(Lost, entry, "virtual_routes: ocf:heartbeat:Route cannot override an existing route; to choose a source address, set source_route on the vip")
			continue
		}
		c.add(Review, entry.Place, "virtual_routes: ocf:heartbeat:Route needs the package resource-agents, and fails if the node already has a route to this destination")
		id := c.id("route "+key+" "+destination.String()+" "+p.get("table"), "route-"+destination.String())
		if slices.Contains(ids, id) {
			c.leaveOut(Lost, entry, "virtual_routes: only one route to each destination is supported")
			continue
		}
		c.define(primitive{id: id, agent: "ocf:heartbeat:Route"}, p)
		if ids = append(ids, id); c.full(entry.Place) {
			break
		}
	}
	return ids
}

// parseRoute returns the destination of a route and its parameters for ocf:heartbeat:Route.
func parseRoute(words []string) (destination netip.Prefix, p params, ok bool) {
	s := &statement{words: words}
	for i := -1; i < len(words)-1; i++ {
		key, value := s.arg(i), s.arg(i+1)
		_, isAddress := hostAddress(value)
		_, err := strconv.ParseUint(value, 10, 32)
		switch {
		case key == "to":
			continue
		case (key == "via" || key == "gw") && isAddress:
			p = append(p, param{"gateway", value})
		case key == "src" && isAddress:
			p = append(p, param{"source", value})
		case key == "dev" && interfaceName.MatchString(value):
			p = append(p, param{"device", value})
		case key == "table" && err == nil:
			p = append(p, param{"table", value})
		case destination.IsValid():
			return destination, nil, false
		default:
			if key == "default" {
				key = "0.0.0.0/0"
			}
			if destination, err = netip.ParsePrefix(key); err != nil {
				if destination, ok = hostPrefix(key); !ok {
					return destination, nil, false
				}
			}
			continue
		}
		if i++; p.get(p[len(p)-1].name) != value {
			return destination, nil, false
		}
	}
	family := "ip6"
	if destination = destination.Masked(); destination.Addr().Is4() {
		family = "ip4"
	}
	return destination, append(params{{"destination", destination.String()}, {"family", family}}, p...), destination.IsValid() && p.get("gateway")+p.get("device") != ""
}
