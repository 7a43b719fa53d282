// Package explorer searches for faults in the product of four dimensions: configurations, operator commands, agent behavior and timing.
//
// Draw turns a seed into a Scenario, which is text. Run plays it in virtual time against the real API server, coordinator, scheduler,
// transitions and executors. Only the replicated log, gossip, the network, the agents and the power are models. Oracles that compute no
// placement compare what the cluster does with what really runs, and Shrink reduces a failing scenario to the lines that matter.
//
// A scenario always plays the same way; see loop. docs/contributing/explorer.md explains how to use the package.
package explorer
