package status

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// ReportedSoftware returns the other cluster software that the nodes have reported, by node.
func ReportedSoftware(c *cib.CIB) map[string]cib.Software {
	out := map[string]cib.Software{}
	for _, st := range c.Status.Nodes {
		if settings.Online(st) {
			out[st.Uname] = st.Software()
		}
	}
	return out
}

// OtherManagers lists the cluster managers that may start the resources of a configuration a second time.
func OtherManagers(c *cib.Configuration, software map[string]cib.Software) []api.Problem {
	var out []api.Problem
	for _, node := range lists.SortedKeys(software) {
		add := func(what, hint string) {
			appendTo(&out)(api.ProblemOtherManager, api.SeverityError, node, what, hint)
		}
		s := software[node]
		switch {
		case s.Pacemaker != "" && c.Adopting():
			add("Pacemaker is "+s.Pacemaker+" on "+node+": `cluster adopt` has not finished a hand-over to paceline",
				"on every node, run `paceline cluster adopt --take-over`, or `paceline cluster adopt --give-back` to keep Pacemaker")
		case s.Pacemaker == cib.SoftwareRunning:
			add("Pacemaker is running on "+node+": a resource that both clusters manage can run twice",
				"set maintenance-mode=true in Pacemaker, so that it leaves the services running; then, on "+node+": `systemctl disable --now pacemaker`")
		case s.Pacemaker == cib.SoftwareEnabled:
			add("Pacemaker is enabled on "+node+": after the next boot a resource that both clusters manage can run twice",
				"on "+node+": `systemctl disable pacemaker`")
		}
		if shared := sharedAddresses(c, s.Addresses); s.Keepalived != "" && len(shared) > 0 {
			add(fmt.Sprintf("keepalived is %s on %s and also manages %s: the address can be on two nodes", s.Keepalived, node, List(shared)),
				"follow docs/how-to/from-keepalived.md to hand the address over: a normal stop of keepalived would remove it")
		}
	}
	return out
}

// sharedAddresses returns those of the addresses that a resource manages, as "ADDRESS (resource ID)".
func sharedAddresses(c *cib.Configuration, addresses []string) []string {
	if len(addresses) == 0 {
		return nil
	}
	var out []string
	s := settings.Of(c)
	for _, r := range c.Primitives() {
		for _, name := range []string{"ip", "ipv6addr"} {
			text, _, _ := strings.Cut(s.Params(r)[name], "/")
			if a, err := netip.ParseAddr(text); err == nil && s.Agent(r).Class != "stonith" && slices.Contains(addresses, a.String()) {
				out = append(out, a.String()+" (resource "+r.ID+")")
			}
		}
	}
	return out
}
