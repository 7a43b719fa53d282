package cib

import (
	"strings"
)

// FenceAgentsAttribute is the transient node attribute that records how the configured fence agents work, according to their metadata.
// Power agents are "AGENT=power", or "AGENT=off" if they cannot reboot. Storage agents are "AGENT=any" or "AGENT=target", depending on
// which node may unfence. The coordinator writes it to all members, so that it outlives any of them. "AGENT:SCOPE" says how the agent
// selects a machine, and "AGENT/SWITCHING" whether it has off and on; older releases skip both.
const FenceAgentsAttribute = "#fence-agents"

// How an agent fences, in FenceAgentsAttribute.
const (
	FencesPower      = "power"
	FencesOff        = "off"
	UnfencedByAny    = "any"
	UnfencedByTarget = "target"
)

// MustRestart ends the state cause of a node that is still running after storage fencing: only a restart may unfence it.
const MustRestart = "restart the machine"

// FenceAgents returns the fencing method of each agent for which it is known.
func (c *CIB) FenceAgents() map[string]string { return c.fenceAgentWords("=") }

// FenceAgentFact joins how an agent fences and its scope, which may be empty, into one value of FenceAgentFacts.
func FenceAgentFact(how, scope string) string { return strings.TrimSpace(how + " " + scope) }

// WithSwitching adds to a value of FenceAgentFacts how the agent switches the power, which may be empty.
func WithSwitching(fact, switching string) string {
	if switching == "" {
		return fact
	}
	return fact + "/" + switching
}

// FenceAgentScopes returns the known scopes, by agent.
func (c *CIB) FenceAgentScopes() map[string]string { return c.fenceAgentWords(":") }

// FenceAgentSwitching returns the known ways of switching power, by agent.
func (c *CIB) FenceAgentSwitching() map[string]string { return c.fenceAgentWords("/") }

// fenceAgentWords returns, by agent, what follows the separator in the words that have it.
func (c *CIB) fenceAgentWords(separator string) map[string]string {
	out := map[string]string{}
	for _, st := range c.Status.Nodes {
		for _, set := range st.Attributes {
			text, _ := set.Get(FenceAgentsAttribute)
			for word := range strings.FieldsSeq(text) {
				if agent, value, ok := strings.Cut(word, separator); ok && (separator == "=" || !strings.Contains(word, "=")) {
					out[agent] = value
				}
			}
		}
	}
	return out
}

// FenceAgentFacts returns all that is known of each fence agent.
func (c *CIB) FenceAgentFacts() map[string]string {
	out, scopes, switching := c.FenceAgents(), c.FenceAgentScopes(), c.FenceAgentSwitching()
	for agent, how := range out {
		out[agent] = WithSwitching(FenceAgentFact(how, scopes[agent]), switching[agent])
	}
	return out
}

// FenceAgentsText returns the value of FenceAgentsAttribute for these facts.
func FenceAgentsText(facts map[string]string) string {
	var words []string
	for _, agent := range sortedKeys(facts) {
		fact, switching, switches := strings.Cut(facts[agent], "/")
		how, scope, scoped := strings.Cut(fact, " ")
		if words = append(words, agent+"="+how); scoped {
			words = append(words, agent+":"+scope)
		}
		if switches {
			words = append(words, agent+"/"+switching)
		}
	}
	return strings.Join(words, " ")
}
