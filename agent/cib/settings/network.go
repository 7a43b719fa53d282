package settings

import (
	"encoding/json"
	"net/netip"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
)

// LinkReport is what a node has found on an interface for virtual IPs.
type LinkReport struct {
	Name      string     `json:"name"`
	Resources []string   `json:"resources"`
	MACs      []string   `json:"macs,omitempty"`
	Address   netip.Addr `json:"address,omitzero"`
	// Obstacle says why a takeover without a coordinator would fail.
	Obstacle string `json:"obstacle,omitempty"`
	// Outage identifies a period in which none of the hosts in Silent has responded; empty if there is none.
	Outage string       `json:"outage,omitempty"`
	Silent []netip.Addr `json:"silent,omitempty"`
	// Confirms lists the outages of other nodes during which this one has reached the network.
	Confirms []string `json:"confirms,omitempty"`
}

// ParseLinkReports parses facts.Network. A malformed value has no reports.
func ParseLinkReports(text string) (out []LinkReport) {
	if text == "" || json.Unmarshal([]byte(text), &out) != nil {
		return nil
	}
	return out
}

// LinkReports returns what a node has published.
func LinkReports(st *cib.NodeState) []LinkReport {
	return ParseLinkReports(facts.Network.Of(st))
}

// HoldsAddress reports whether a primitive adds the virtual IP in its parameter ip when it starts.
func (s *Settings) HoldsAddress(p *cib.Resource) bool {
	name := ocfName(s.Agent(p))
	return name == "paceline:vip" || name == "paceline:balancer" && True(s.Params(p)["manage_ip"], true)
}
