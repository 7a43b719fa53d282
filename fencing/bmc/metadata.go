package bmc

import (
	"context"
	"fmt"
	"html"
	"slices"

	"paceline/fencing"
)

// parameter is named as in fence_ipmilan or fence_redfish; deprecated is its deprecated name there.
type parameter struct{ name, deprecated, kind, defaultValue, text string }

var (
	sharedParameters = []parameter{
		{"ip", "ipaddr", "string", "", "IP address or host name of the BMC; if unset, pcmk_host_map supplies the address for each node"},
		{"username", "login", "string", "", "User name on the BMC"},
		{"password", "passwd", "string", "", "Password of that user; secret:cluster:NAME keeps it out of the configuration"},
		{"power_timeout", "", "string", "20", "Seconds within which the BMC must report the requested power state"},
		{"power_wait", "", "string", "0", "Settle time: seconds for which the BMC must report the power as off before fencing is confirmed"},
		{"delay", "", "string", "0", "Seconds to wait before the power is cut; prefer pcmk_delay_base"},
	}
	ipmiParameters = []parameter{
		{"ipport", "", "integer", "623", "UDP port of the BMC"},
		{"login_timeout", "", "string", "5", "Seconds to wait for each reply from the BMC"},
		{"lanplus", "", "boolean", "1", "Use IPMI 2.0; 0 selects IPMI 1.5, which is not encrypted"},
		{"cipher", "", "string", "", "Cipher suite, 3 or 17; by default 17 is tried first"},
		{"privlvl", "", "string", "administrator", "Privilege level of the session: operator or administrator"},
	}
	redfishParameters = []parameter{
		{"ipport", "", "integer", "443", "HTTPS port of the BMC"},
		{"login_timeout", "", "string", "15", "Seconds to wait for each reply from the BMC"},
		{"redfish_uri", "redfish-uri", "string", "/redfish/v1", "Path of the service root"},
		{"systems_uri", "systems-uri", "string", "", "Path of the system, such as /redfish/v1/Systems/1; required if the BMC has several"},
		{"ssl_ca_file", "", "string", "", "PEM file with the CA certificate, or with the BMC's own certificate; by default the system's CAs are trusted"},
		{"ssl_insecure", "", "boolean", "0", "Do not verify the BMC's certificate"},
		{"ssl_legacy", "", "boolean", "0", "Also offer TLS 1.0 and 1.1, RSA key exchange and other weak cipher suites, for old firmware"},
		{"session_login", "", "boolean", "0", "Log in with a Redfish session, for a BMC that has basic authentication disabled"},
		{"ssl_secure", "", "boolean", "", "Verify the BMC's certificate, which is the default"},
		{"ssl", "", "boolean", "1", "Has no effect: HTTPS is always used"},
	}
)

func parametersOf(agent string) []parameter {
	if agent == fencing.IPMI {
		return slices.Concat(sharedParameters, ipmiParameters)
	}
	return slices.Concat(sharedParameters, redfishParameters)
}

// MetaData returns an agent's meta-data.
func (Driver) MetaData(_ context.Context, agent string) ([]byte, error) {
	protocol := map[string]string{fencing.IPMI: "IPMI", fencing.Redfish: "Redfish"}[agent]
	if protocol == "" {
		return nil, fmt.Errorf("unknown BMC agent %q", agent)
	}
	b := fmt.Appendf(nil, `<?xml version="1.0"?>
<resource-agent name="%s" shortdesc="Power fencing through a BMC, using %[2]s">
<longdesc>Cuts the power of a node through its BMC, using %[2]s, and polls the power state until it is off. Built into the daemon.</longdesc>
<parameters>
`, agent, protocol)
	for _, p := range parametersOf(agent) {
		write := func(name, attribute string) {
			preset := ""
			if p.defaultValue != "" {
				preset = ` default="` + p.defaultValue + `"`
			}
			b = fmt.Appendf(b, `<parameter name="%s" required="0"%s><shortdesc lang="en">%s</shortdesc><content type="%s"%s/></parameter>`+"\n",
				name, attribute, html.EscapeString(p.text), p.kind, preset)
		}
		if p.deprecated == "" {
			write(p.name, "")
			continue
		}
		write(p.name, ` obsoletes="`+p.deprecated+`"`)
		write(p.deprecated, ` deprecated="1"`)
	}
	b = append(b, "</parameters>\n<actions>\n"...)
	for _, action := range []string{fencing.On, fencing.Off, fencing.Reboot, fencing.Status, fencing.Monitor, fencing.MetaData} {
		b = fmt.Appendf(b, "<action name=%q/>\n", action)
	}
	return append(b, "</actions>\n</resource-agent>\n"...), nil
}
