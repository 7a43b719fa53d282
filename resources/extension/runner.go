package extension

import (
	"context"
	"io"
	"net"
	"net/netip"
	"time"

	"paceline/resources/cluster"
)

// The daemon finds the interfaces below on the runners of built-in agents.

// Sampler measures values for Share.Sample and for NodeMetrics.
type Sampler interface {
	// Sample returns the current samples with a name; none if the name is another agent's.
	Sample(name string) ([]cluster.Sample, error)
}

// Server accepts the connections of cluster.Host.Dial until ctx ends. There is one protocol for them, so only one agent can be a Server.
type Server interface {
	Serve(ctx context.Context, l net.Listener)
}

// Coordinated has a part that runs on the coordinator. Coordinate runs on every member until ctx ends, and accepts the connections of
// cluster.Host.DialCoordinator. There is one protocol for them, so only one agent can be Coordinated.
type Coordinated interface {
	Coordinate(ctx context.Context, l net.Listener)
}

// Blocker can make the operations of other resources hang while it waits for the cluster. Those that run out of time meanwhile are repeated.
// Only one agent can be a Blocker.
type Blocker interface {
	// Blocked says whether that is so now for an operation, and when it last ended.
	Blocked(operation string) (now bool, last time.Time)
}

// Consoles are the serial consoles of resources on this node. Both methods return cluster.ErrNoConsole if the resource has none here.
type Consoles interface {
	// Console writes what a resource prints until it or ctx ends. The first write, which may be empty, comes at once.
	Console(ctx context.Context, resource string, w io.Writer) error
	TypeOnConsole(ctx context.Context, resource string, keys []byte) error
}

// AddressChecker knows which virtual IPs this node can hold.
type AddressChecker interface {
	// CheckAddress returns why a start with only this address as its parameter would find no interface, or why no host can use it.
	CheckAddress(netip.Addr) error
}

// DefinitionReviewer compares all primitives of its agent before and after a configuration change.
type DefinitionReviewer interface {
	// Pins returns the parameters that the commit must set.
	Pins(old, next []cluster.Definition) []cluster.Pin
	// Conflicts describes what the operator must confirm.
	Conflicts(old, next []cluster.Definition) []string
}

// ChangeReviewer describes what the operator must confirm before the parameters of an active primitive change.
type ChangeReviewer interface {
	Risks(cluster.Change) []string
}

// Maintainer has work to do on every node, even if none of its resources runs there.
type Maintainer interface {
	// Maintain works until ctx ends.
	Maintain(ctx context.Context)
}
