package cluster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"
)

// Config configures an agent that needs only its cluster.
type Config struct {
	RunDir string       // emptied by a reboot
	Host   Host         // nil outside the daemon, where start fails
	Logger *slog.Logger // nil: none
}

// Host is the daemon as a native agent sees it. It is nil on remote nodes, and where the agent runs as an OCF executable.
type Host interface {
	View
	Store
	// Committed returns what needs no plan, without waiting, and a channel that is closed when that changes. A voter reads its own store, so
	// it sees each commit at once; other nodes ask the coordinator every second. Every node sees a lost node at once.
	Committed() (Committed, <-chan struct{})
	// Configured reports whether a resource is in the configuration, in a committed state that is at least as new as a revision, such as that
	// of a request. It waits for such a state until ctx ends.
	Configured(ctx context.Context, resource string, revision uint64) (bool, error)
	// SetDampened sets a transient attribute of this node after a delay, and returns without waiting for the commit. An empty value removes it.
	SetDampened(ctx context.Context, name, value string, delay time.Duration) error
	// SetPrivate leaves a value on a node until that node reboots. It is never committed.
	SetPrivate(ctx context.Context, node, name, value string) error
	// Private returns this node's private value, or else those of the nodes that answer before ctx ends.
	Private(ctx context.Context, name string) ([]string, error)
	// LogLineage identifies the history of the cluster's log. A forced quorum changes it, and may reset the Store to an earlier state.
	LogLineage() string
	// ClusterName is the name of the cluster.
	ClusterName() string
	// Password returns a password that only the members of the cluster know.
	Password(purpose string) string
	// Dial connects to the extension.Server on another node. The connection is closed when that node is lost.
	Dial(ctx context.Context, node string) (net.Conn, error)
	// NodeName is the name of this node.
	NodeName() string
	// DialCoordinator connects to the extension.Coordinated on the coordinator. The connection is closed when that node is lost or replaced.
	DialCoordinator(ctx context.Context) (net.Conn, error)
	// Coordinating returns the present term if this node is the coordinator, and a channel that is closed when the answer may have changed.
	Coordinating(attribute string) (Term, <-chan struct{})
	// RequestFencing commits that the member with an ID has to be fenced for a blocked path of the DLM, or no longer. It fails unless this
	// node still coordinates in that term.
	RequestFencing(ctx context.Context, term uint64, id string, due bool) error
}

// Store holds what the instances of an agent must agree on. Reads go to the coordinator, and writes return after the commit.
//
// A text consists of words. When a node is renamed, the cluster updates the words "primary=NODE", "copies=NODE,...", "members=NODE,..." and
// "found.NODE=VALUE", and keeps them sorted by node. No other word may name a node.
type Store interface {
	// Get returns the short text that is committed under a key, or "". It survives the loss of any node and a power cut of all.
	Get(ctx context.Context, key string) (string, error)
	// CompareAndSwap replaces the text under a key if it is still old, and otherwise returns ErrChanged. After any other error the outcome
	// is unknown until a later CompareAndSwap of that key has succeeded.
	CompareAndSwap(ctx context.Context, key, old, text string) error
	// SetTransient sets an attribute that a node has until it leaves or reboots. An empty value removes it.
	SetTransient(ctx context.Context, node, name, value string) error
	// SetPermanent is SetTransient for an attribute in the configuration.
	SetPermanent(ctx context.Context, node, name, value string) error
	// Attribute returns a node's transient attribute, or else the permanent one, or "".
	Attribute(ctx context.Context, node, name string) (string, error)
}

// ErrChanged is returned by a CompareAndSwap that lost a race.
var ErrChanged = errors.New("the value was changed concurrently")

// Committed is the part of the cluster state that extensions publish to every node (extension.Share). It is never modified.
type Committed struct {
	Nodes []string `json:"nodes,omitempty"` // all configured nodes, sorted
	// Params are resolved parameters, by agent type and primitive.
	Params map[string]map[string]map[string]string `json:"params,omitempty"`
	// Attributes are transient attributes, by name and node.
	Attributes map[string]map[string]string `json:"attributes,omitempty"`
	// Lost are the nodes that have failed, whether or not that is committed yet. A node that shut down cleanly, or whose daemon announced a
	// restart, is not lost: its resources may still be running.
	Lost []string `json:"lost,omitempty"`
	// CutOff says that no coordinator renews this node's lease: the other fields may be out of date.
	CutOff bool `json:"-"`
	// PairCutOff replaces CutOff for the resources that one of a pair runs without a coordinator. It is true from the daemon's start until it
	// has a coordinator or acts alone. Then it is false: the other fields have this node's uncommitted attributes, and its peer as lost.
	PairCutOff map[string]bool `json:"-"`
}

// Sample is a value that an agent measures on one node. Samples change too often to be committed.
type Sample struct {
	Name   string   `json:"name"`
	Node   string   `json:"-"` // set by the node that gathers it
	Labels []string `json:"labels"`
	Value  float64  `json:"value"`
}

// ErrNoConsole says that a resource has no console on this node.
var ErrNoConsole = errors.New("the VM is not running on this node")

// CutOffFor reports whether the state may be out of date for the purposes of a resource.
func (c Committed) CutOffFor(resource string) bool {
	if cutOff, ok := c.PairCutOff[resource]; ok {
		return cutOff
	}
	return c.CutOff
}
