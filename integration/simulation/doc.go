// Package simulation runs whole clusters in one thread, in modelled time, from one seed: the program's own decisions
// (coordinator.Core and Takeover, the scheduler, transitions, fencing, quorum, and the CIB's changes) over a modelled
// network, log, executor and power, under faults that the seed draws.
//
// Guarantees: the same seed and options give the same run, event for event. In every run the safety invariants are checked
// at each event against what truly happened (what ran where, who had power, what was committed), not against what the
// program believed; after the last fault the cluster must come to rest with everything running.
//
// What is modelled instead of run: the raft log (elections, replication, terms and the takeover's ghost, in raft.go), gossip
// (who hears whom, after a delay; gossip.go), sessions (ordered messages that stall while a link is cut; session.go) and the
// executor (executor.go). The real ones are tested in their packages, in virtual time and in the lab.
// Log forks, watchdogs and earlier releases are not modeled. A node that stops its own resources uses the real stop order, and the
// survivor of two nodes holds its lease by the real takeover logic.
//
// # Faults
//
//   - Power and daemons: power failure of one node, the coordinator or all nodes; daemons killed at any time or at one of ten crash points;
//     announced restarts that are on time, late or never finish; graceful reboots; a full shutdown followed by a cold start.
//   - Network and time: total outages; one-way, long and flapping partitions, also while a node rejoins or becomes a voter; late,
//     duplicated and reordered messages; pauses; clock steps of up to an hour.
//   - Devices and agents: failures, hangs, slowness, responses up to 120 s late, successes reported as failures; starts that temporarily
//     fail everywhere; agents for which every operation fails.
//   - Operators: fence, move, ban, standby, maintenance at every level; a new parameter, agent or name for a running resource; a foreign
//     object in the place of a resource.
//
// Fence devices take 0.01 to 30 s, and in some runs one resource takes 5 s to 10 min to stop or start. Long waits cost CPU time, so they
// are rare. Without fencing, only partitions, power failures, service crashes, failed starts, moves and clock steps are injected, because
// there is then no guarantee for dead daemons or for failed stops on a partitioned node.
package simulation
