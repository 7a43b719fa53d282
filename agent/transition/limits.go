package transition

import "time"

// The limits of a transition, each with its reason.
const (
	// BatchDefault bounds orders in flight in the cluster: enough to keep 32 nodes busy, few enough that their results
	// fit into a handful of commits.
	BatchDefault = 128
	// rampNodes is how many idle nodes get orders at once. The next does when one of them is done, or after rampWindow. Where nodes share
	// CPUs, as virtual machines do, starts on all of them at once would starve the coordinator.
	rampNodes  = 16
	rampWindow = 2 * time.Second
	// PerNodeDefault bounds orders in flight per node, so that a mass start does not starve the node's own monitors.
	PerNodeDefault = 32
	// probesInARow is how many probes a node gets before the next node has its turn, when there are many. It is also the greatest width of a batch.
	probesInARow = 16
	// probesPerSlot bounds a batch by its width, and with it the probes in flight: a later plan has a gate for each.
	probesPerSlot = 64
	// batchBytesMax bounds the parameters in a batch, so that it fits into one message however they are escaped.
	batchBytesMax = 512 << 10
	// ProbeWindow is the time within which a probe of a batch must begin, or else be returned. It bounds how long a batch outlasts an abort.
	ProbeWindow = 2 * time.Second
	// Grace is added to an operation's own budget before the coordinator gives up on its result: executors enforce the
	// budget; this covers their killing a hung agent, the journal's sync and the network.
	Grace = 10 * time.Second
	// TimeoutDefault is the budget of an operation that has none (Pacemaker's default-action-timeout).
	TimeoutDefault = 20 * time.Second
)
