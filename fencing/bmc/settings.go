package bmc

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/fencing"
)

// settings are the checked parameters of a device, for one target.
type settings struct {
	agent              string
	address            string // host and port
	username, password string

	delay, settle, powerTimeout, loginTimeout time.Duration

	lanplus  bool
	ciphers  []uint8 // in the order in which they are tried
	operator bool    // the privilege level; otherwise administrator

	root, system                      string // paths
	insecure, legacyTLS, sessionLogin bool
	caFile                            string
}

func (s settings) connect() controller {
	if s.agent == fencing.IPMI {
		return &ipmi{settings: s}
	}
	return &redfish{settings: s}
}

// reader reads parameters by the table of their agent, and keeps the first error.
type reader struct {
	dev fencing.Device
	err error
}

func (r *reader) text(name string) string {
	for _, p := range parametersOf(r.dev.Agent) {
		if p.name == name {
			return cmp.Or(r.dev.Params[name], r.dev.Params[p.deprecated], p.defaultValue)
		}
	}
	return ""
}

func (r *reader) invalid(name, want string) {
	r.err = cmp.Or(r.err, fmt.Errorf("invalid %s %q: expected %s", name, r.text(name), want))
}

func (r *reader) flag(name string) bool {
	switch strings.ToLower(r.text(name)) {
	case "1", "yes", "y", "on", "true":
		return true
	case "", "0", "no", "n", "off", "false":
	default:
		r.invalid(name, "1 or 0")
	}
	return false
}

// duration reads seconds, with a fraction or without, or a time with a unit.
func (r *reader) duration(name string, least time.Duration) time.Duration {
	d, ok := fencing.ParseTime(r.text(name))
	if !ok {
		var err error
		d, err = time.ParseDuration(strings.TrimSuffix(r.text(name), "s") + "s")
		ok = err == nil
	}
	if !ok || d < least || d > time.Hour {
		r.invalid(name, fmt.Sprintf("a duration between %v and 1h, such as 5 or 500ms", least))
	}
	return d
}

// address returns the host and port of the target's BMC.
func (r *reader) address(target string) string {
	host := r.text("ip")
	if host == "" && fencing.Mapped(r.dev, target) {
		host = fencing.Plug(r.dev, target)
	}
	if port, err := strconv.ParseUint(r.text("ipport"), 10, 16); err != nil || port == 0 {
		r.invalid("ipport", "a port number")
	}
	host = strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
	if _, err := netip.ParseAddr(host); host == "" {
		r.err = cmp.Or(r.err, fmt.Errorf("no BMC address for %s: set ip, or add NODE:ADDRESS to pcmk_host_map", target))
	} else if err != nil && strings.ContainsAny(host, ":/@?#%\\[], \t") {
		r.err = cmp.Or(r.err, fmt.Errorf("invalid BMC address %q: expected an IP address or a host name; set the port with ipport", host))
	}
	return net.JoinHostPort(host, r.text("ipport"))
}

// unsupported are parameters of fence_ipmilan and fence_redfish that cannot be ignored: they select the machine, or are needed to log in.
var unsupported = []string{"target", "hexadecimal_kg", "password_script", "passwd_script", "port_as_ip"}

func parse(dev fencing.Device, target string) (settings, error) {
	for _, name := range unsupported {
		if dev.Params[name] != "" {
			return settings{}, fmt.Errorf("parameter %s is not supported: use fence_ipmilan or fence_redfish for this device", name)
		}
	}
	if arg := dev.Params["pcmk_host_argument"]; !slices.Contains([]string{"", "none", "ip", "ipaddr", "plug", "port"}, arg) {
		return settings{}, fmt.Errorf("pcmk_host_argument=%s is not supported: configure one device for each node", arg)
	}
	r := &reader{dev: dev}
	s := settings{
		agent: dev.Agent, address: r.address(target), username: r.text("username"), password: r.text("password"),
		delay: r.duration("delay", 0), settle: r.duration("power_wait", 0),
		powerTimeout: r.duration("power_timeout", 100*time.Millisecond), loginTimeout: r.duration("login_timeout", 100*time.Millisecond),
	}
	if dev.Agent == fencing.Redfish {
		s.root, s.system, s.caFile = r.text("redfish_uri"), r.text("systems_uri"), r.text("ssl_ca_file")
		s.insecure, s.legacyTLS, s.sessionLogin = r.flag("ssl_insecure"), r.flag("ssl_legacy"), r.flag("session_login")
		if s.insecure && (r.flag("ssl_secure") || s.caFile != "") {
			r.err = cmp.Or(r.err, errors.New("ssl_insecure contradicts ssl_secure and ssl_ca_file: remove one of them"))
		}
		return s, r.err
	}
	s.lanplus = r.flag("lanplus")
	if s.ciphers = map[string][]uint8{"": {17, 3}, "17": {17}, "3": {3}}[r.text("cipher")]; s.ciphers == nil {
		r.invalid("cipher", "3 or 17")
	}
	level := strings.ToLower(r.text("privlvl"))
	if s.operator = level == "operator"; !s.operator && level != "administrator" {
		r.invalid("privlvl", "operator or administrator; lower levels cannot switch the power")
	}
	return s, r.err
}
