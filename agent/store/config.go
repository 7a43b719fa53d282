package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"paceline/agent/cib"
)

// Config is what a store is opened with.
type Config struct {
	// ID is the node's ID: raft's server ID. It must not change as long as Dir keeps its content.
	ID string
	// Name is the node's name, for logs only.
	Name string
	// Dir is the data directory: raft.db and snapshots/ are made in it, readable by its owner only.
	Dir string
	// Stream carries raft between the voters. Its Addr must be the address at which the others reach this node
	// ("host:peerport"), unless Address says it. An opened store owns it and closes it.
	Stream raft.StreamLayer
	// Address overrides Stream.Addr().
	Address string
	// Resolve gives the present addresses of a node, one for each link, the best first; for members that came back with another
	// address than the voter set says, too. nil, or an empty answer, means the voter set's address. It must not block.
	Resolve func(id string) []string
	// FormatOf returns the newest log format that another node reads, or 0 if that is unknown. It must not block, and may be nil.
	FormatOf func(id string) int
	// StallIsShared is asked, with the IDs of the other voters, while a write has stalled: see quorum.StallIsShared. nil means no.
	StallIsShared func(ctx context.Context, others []string) bool
	// BeforeWrite lets tests fail or stall the disk; nil otherwise.
	BeforeWrite func() error
	// Timings derive from the cluster's profile.
	Timings Timings
	// Compaction bounds the log; zero means Compact.
	Compaction Compaction
	// Bootstrap makes a store without any state a cluster of one voter: for "cluster init" only. It is ignored when
	// there is state. Without it an empty store waits until a leader admits it.
	Bootstrap bool
	// Apply is the pure function that applies a change; nil means cib.Apply.
	Apply applyFunc
	// Logger may be nil.
	Logger *slog.Logger

	database *bbolt.Options // nil but in tests
}

// Timings are raft's times.
type Timings struct {
	Heartbeat time.Duration // a follower that hears nothing for one to two times of it asks for votes
	Election  time.Duration // a candidate that did not win tries again after one to two times of it
	Lease     time.Duration // a leader that does not hear a majority for it steps down
	Beat      time.Duration // a leader sends a heartbeat to each follower this often: see heartbeater
	Rest      time.Duration // and this often while nothing happens: a whole number of beats; 0 means one
	Commit    time.Duration // a leader without news tells each follower its log's end again after one to two times of it; see sendCommitIndex
	RPC       time.Duration // bound of one exchange with a peer, including its fsync
}

// Compaction says when the log is cut behind a snapshot.
type Compaction struct {
	After uint64        // this many entries are there since the last snapshot; it also bounds the replay at a start
	Keep  uint64        // entries that stay, so that a node that was away for a reboot catches up by entries
	Every time.Duration // how often it is looked at (raft draws from once to twice of it)
}

// Compact is what a cluster runs with.
var Compact = Compaction{After: 2048, Keep: 1024, Every: 30 * time.Second}

// The profiles. A leader's death is followed by the next election within 0.6 s in LAN, 0.3 s in Fast and 3 s in WAN, unless votes are split.
var (
	LAN = Timings{
		Heartbeat: 400 * time.Millisecond, Election: 400 * time.Millisecond, Lease: 300 * time.Millisecond,
		Beat: 75 * time.Millisecond, Rest: 150 * time.Millisecond, Commit: 300 * time.Millisecond, RPC: 600 * time.Millisecond,
	}
	Fast = Timings{
		Heartbeat: 100 * time.Millisecond, Election: 100 * time.Millisecond, Lease: 75 * time.Millisecond,
		Beat: 15 * time.Millisecond, Commit: 100 * time.Millisecond, RPC: 200 * time.Millisecond,
	}
	WAN = Timings{
		Heartbeat: time.Second, Election: time.Second, Lease: 750 * time.Millisecond,
		Beat: 200 * time.Millisecond, Commit: time.Second, RPC: 2 * time.Second,
	}
)

// Profile returns the timings of a named profile: lan (also ""), fast or wan.
func Profile(name string) (Timings, error) {
	switch name {
	case "", "lan":
		return LAN, nil
	case "fast":
		return Fast, nil
	case "wan":
		return WAN, nil
	}
	return Timings{}, fmt.Errorf("unknown profile %q: expected lan, fast or wan", name)
}

func (c *Config) complete() error {
	switch {
	case c.ID == "":
		return errors.New("no node ID given")
	case c.Dir == "":
		return errors.New("no data directory given")
	case c.Stream == nil:
		return errors.New("no stream layer given")
	}
	if c.Address == "" {
		c.Address = c.Stream.Addr().String()
	}
	c.Timings = cmp.Or(c.Timings, LAN)
	c.Compaction = cmp.Or(c.Compaction, Compact)
	if c.Apply == nil {
		c.Apply = cib.Apply
	}
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Name != "" {
		c.Logger = c.Logger.With("node", c.Name)
	}
	return nil
}

func (c *Config) databasePath() string { return filepath.Join(c.Dir, "raft.db") }
func (c *Config) asideDir() string     { return filepath.Join(c.Dir, "set-aside") }
func (c *Config) snapshotDir() string  { return filepath.Join(c.Dir, "snapshots") }
