package pool

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"paceline/agent/sys/lists"
	"paceline/resources"
)

// Service is what a balancer offers to clients.
type Service struct {
	Address netip.Addr
	Ports   []Port
	Source  bool          // persist=source: hash only the client's address, not its port
	Persist time.Duration // with Source, how long an idle client keeps its backend; 0: the hash alone decides
	NAT     bool          // way=nat: the holder rewrites addresses, and replies pass through it
	NoSNAT  bool          // with NAT, backends see the client's address
	Shared  bool          // manage_ip=no: something else holds the address
	Servers []Member      // configured backends, including the sorry server
	Check   Check
}

// DefaultPersist is the default of persist_timeout.
const DefaultPersist = "5m"

// ReadService reads a balancer's parameters. Its errors begin with the name of the parameter that is wrong.
func ReadService(params map[string]string) (Service, error) {
	s := Service{}
	address, err := netip.ParseAddr(strings.TrimSpace(params["ip"]))
	if err != nil {
		return s, fmt.Errorf("ip: invalid IP address %q", params["ip"])
	}
	s.Address = address.Unmap().WithZone("")
	manage, err := readBool(params, "manage_ip")
	if err != nil {
		return s, err
	}
	s.Shared = !manage
	if s.Ports, err = ReadPorts(params["ports"], params["protocol"]); err != nil {
		return s, err
	}
	switch params["persist"] {
	case "", "connection":
		if params["persist_timeout"] != "" {
			return s, errors.New("persist_timeout: requires persist=source")
		}
	case "source":
		s.Source = true
		if s.Persist, err = readDuration(params, "persist_timeout", DefaultPersist, 0); err != nil {
			return s, err
		}
	default:
		return s, fmt.Errorf("persist: invalid value %q: use connection or source", params["persist"])
	}
	snat, err := readBool(params, "snat")
	if err != nil {
		return s, err
	}
	switch params["way"] {
	case "", "direct":
	case "nat":
		s.NAT, s.NoSNAT = true, !snat
	default:
		return s, fmt.Errorf("way: invalid value %q: use direct or nat", params["way"])
	}
	if s.Servers, err = s.readServers(params); err != nil {
		return s, err
	}
	s.Check, err = s.readCheck(params)
	return s, err
}

// Serves reports whether clients reach the service on a port.
func (s Service) Serves(protocol uint8, port uint16) bool {
	return slices.ContainsFunc(s.Ports, func(p Port) bool { return p.Contains(protocol, port) })
}

// HasUDP reports whether any port is for UDP.
func (s Service) HasUDP() bool {
	return slices.ContainsFunc(s.Ports, func(p Port) bool { return p.Protocol == UDP })
}

// SingleTCP returns the TCP ports that are not ranges. Only on those must a healthy backend listen.
func (s Service) SingleTCP() []Port {
	return lists.WithoutFunc(s.Ports, func(p Port) bool { return p.Protocol != TCP || p.Last != 0 })
}

// Overlap returns a port that both services have on the same address.
func (s Service) Overlap(o Service) (Port, bool) {
	for _, p := range s.Ports {
		if i := slices.IndexFunc(o.Ports, p.overlaps); i >= 0 && s.Address == o.Address {
			n := max(p.Port, o.Ports[i].Port)
			return Port{Protocol: p.Protocol, Port: n, Target: n}, true
		}
	}
	return Port{}, false
}

// readBool reads a parameter that is true by default.
func readBool(params map[string]string, name string) (bool, error) {
	b, err := resources.ParseBool(cmp.Or(params[name], "yes"))
	if err != nil {
		return false, fmt.Errorf("%s: invalid value %q: use yes or no", name, params[name])
	}
	return b, nil
}

// durationMax keeps timeouts within what every kernel accepts.
const durationMax = 24 * 24 * time.Hour

func readDuration(params map[string]string, name, fallback string, least time.Duration) (time.Duration, error) {
	d, err := resources.ParseDuration(cmp.Or(params[name], fallback))
	if err != nil || d < least || d > durationMax {
		return 0, fmt.Errorf("%s: invalid duration %q: use %v to 24 days, such as %s", name, params[name], least, fallback)
	}
	return d, nil
}
