package cib

import (
	"maps"
	"slices"
	"strings"
)

// FenceAgentsAttribute is the transient attribute of a node that says how the configured fence agents fence, by their meta-data:
// "AGENT=power" of those that switch power, or "AGENT=off" where they cannot reboot; "AGENT=any" or "AGENT=target" of those that
// take a node's access to shared storage away, by who may give it back. The coordinator writes it to all members, so that it outlives any of them.
// A word "AGENT:SCOPE" says how the agent selects a machine; older releases skip it.
const FenceAgentsAttribute = "#fence-agents"

// How an agent fences, in FenceAgentsAttribute.
const (
	FencesPower      = "power"
	FencesOff        = "off"
	UnfencedByAny    = "any"
	UnfencedByTarget = "target"
)

// MustRestart ends the cause of a node's state that was fenced by taking its access away and runs on: only its next start may give it
// the access back.
const MustRestart = "restart the machine"

// FenceAgents returns how the fence agents fence of which that is known.
func (c *CIB) FenceAgents() map[string]string {
	out := map[string]string{}
	for _, st := range c.Status.Nodes {
		for _, set := range st.Attributes {
			text, _ := set.Get(FenceAgentsAttribute)
			for _, word := range strings.Fields(text) {
				if agent, how, ok := strings.Cut(word, "="); ok {
					out[agent] = how
				}
			}
		}
	}
	return out
}

// FenceAgentFact joins how an agent fences and its scope, which may be empty, into one value of FenceAgentFacts.
func FenceAgentFact(how, scope string) string { return strings.TrimSpace(how + " " + scope) }

// FenceAgentScopes returns the scopes of the fence agents of which that is known.
func (c *CIB) FenceAgentScopes() map[string]string {
	out := map[string]string{}
	for _, st := range c.Status.Nodes {
		for _, set := range st.Attributes {
			text, _ := set.Get(FenceAgentsAttribute)
			for word := range strings.FieldsSeq(text) {
				if agent, scope, ok := strings.Cut(word, ":"); ok && !strings.Contains(word, "=") {
					out[agent] = scope
				}
			}
		}
	}
	return out
}

// FenceAgentFacts returns all that is known of each fence agent.
func (c *CIB) FenceAgentFacts() map[string]string {
	out, scopes := c.FenceAgents(), c.FenceAgentScopes()
	for agent, how := range out {
		out[agent] = FenceAgentFact(how, scopes[agent])
	}
	return out
}

// FenceAgentsText returns the value of FenceAgentsAttribute for these facts.
func FenceAgentsText(facts map[string]string) string {
	var words []string
	for _, agent := range slices.Sorted(maps.Keys(facts)) {
		how, scope, scoped := strings.Cut(facts[agent], " ")
		if words = append(words, agent+"="+how); scoped {
			words = append(words, agent+":"+scope)
		}
	}
	return strings.Join(words, " ")
}
