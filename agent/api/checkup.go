package api

import (
	"context"
	"net/url"
	"strings"
	"time"
)

// Checkup is the result of `paceline doctor`.
type Checkup struct {
	Schema  int       `json:"schema"`
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"`
	OK      bool      `json:"ok"` // no errors were found; there may be warnings
	Checks  []Check   `json:"checks"`
}

// Check is the result of one health check.
type Check struct {
	Name     string    `json:"name"`     // stable name: fencing, quorum, nodes, clocks, timeouts, rules, agents, versions, failures, attention, configuration or daemons
	State    string    `json:"state"`    // ok, warning or error
	Text     string    `json:"text"`     // summary, if the check passed
	Findings []Problem `json:"findings"` // problems found, each with a command that fixes it, if there is one
}

// StateOK is the state of a check that found nothing.
const StateOK = "ok"

// Inspection is a node's self-report for health checks.
type Inspection struct {
	Schema  int       `json:"schema"`
	Node    string    `json:"node"`
	Version string    `json:"version"`
	Time    time.Time `json:"time"`              // the node's clock when it responded
	Agents  []string  `json:"agents"`            // installed agents, named as in AgentsReply
	Missing []string  `json:"missing,omitempty"` // requested agents that are not installed
	// MissingPaths lists the requested path patterns that match no file.
	MissingPaths []string `json:"missing_paths,omitempty"`
	// MissingSubnets lists the requested addresses that are in no subnet of the node.
	MissingSubnets []string `json:"missing_subnets,omitempty"`
	// UsedAddresses lists the requested addresses for which another host responds.
	UsedAddresses []string `json:"used_addresses,omitempty"`
	// Problems lists the problems of the requested agents, such as a unit that also starts at boot.
	Problems []Problem `json:"problems,omitempty"`
	// Machine lists the mistakes in the machine's own setup, if they were requested.
	Machine []Problem `json:"machine,omitempty"`
}

// InspectionsReply has the self-reports of the nodes that run resources. A node that did not respond is left out.
type InspectionsReply struct {
	Schema int          `json:"schema"`
	Nodes  []Inspection `json:"nodes"`
}

// Inspections looks for agents on every node, and for files that match path patterns if the caller has full write access.
func (c *Client) Inspections(ctx context.Context, agents, paths []string) (*InspectionsReply, error) {
	return c.Inspect(ctx, agents, paths, nil)
}

// Inspect is Inspections that also looks for the subnets of addresses, if the caller has full write access.
func (c *Client) Inspect(ctx context.Context, agents, paths, addresses []string) (*InspectionsReply, error) {
	return get[InspectionsReply](ctx, c, "/v1/inspections", url.Values{"agent": agents, "path": paths, "address": addresses})
}

// DisablingFixes reports whether the problem is only that the systemd unit is enabled.
func (p Problem) DisablingFixes(unit string) bool {
	_, enabled, ok := strings.Cut(p.Hint, ": systemctl disable ")
	return ok && p.Name == ProblemRival && (enabled == unit || enabled == unit+".service")
}
