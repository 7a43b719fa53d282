package explorer

import (
	"context"
	"fmt"
	"hash/fnv"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/resources/host/watch"
)

const (
	nodeLease  = 20 * time.Second
	detectTime = 700 * time.Millisecond // how long gossip takes to report a failure
	remoteNode = "far"                  // a scenario has this remote node if it configures a connection of that name
)

// world is the cluster of one run. Apart from the fields that never change, it belongs to the events of its loop.
type world struct {
	loop
	seed    uint64
	dir     string // for the executors' operation logs
	began   time.Time
	ctx     context.Context // ends with the run
	end     context.CancelFunc
	api     http.Handler
	changed watch.Signal // wakes API requests that wait for the cluster

	machines []*machine // by name
	members  []*machine
	view     membership.View
	voters   []string
	terms    uint64
	term     *term // nil while there is no coordinator

	states         []*cib.CIB // the log, by revision
	configRevision uint64
	revisions      map[uint64]*cib.Configuration // by their revision
	configurations []cib.Configuration           // before each edit, for undo
	layouts        map[int64]*layout             // by epoch
	lastNode       string                        // see node

	services map[string]*service
	ghosts   []ghost
	devices  map[string]*device
	pace     uint64 // one operation in so many takes seconds; 0: none does
	observed

	options   Options
	trace     []string
	violation *Violation
}

func newWorld(s Scenario, dir string, options Options) *world {
	w := &world{
		wake: make(chan struct{}, 1), seed: s.Seed, dir: dir, began: time.Now(), options: options, configRevision: 1,
		revisions: map[uint64]*cib.Configuration{}, layouts: map[int64]*layout{}, services: map[string]*service{}, devices: map[string]*device{},
	}
	w.ctx, w.end = context.WithCancel(context.Background())
	w.api = newAPI(w)
	c := &cib.CIB{}
	for i := range s.Nodes {
		m := w.machine("n" + strconv.Itoa(i+1))
		m.member = true
		w.members, w.voters = append(w.members, m), append(w.voters, m.name)
		c.Configuration.Nodes = append(c.Configuration.Nodes, &cib.Node{ID: m.name, Uname: m.name})
	}
	w.states = []*cib.CIB{c, c}
	if slices.ContainsFunc(s.Configuration, func(line string) bool { return strings.HasPrefix(line, "primitive "+remoteNode+" ") }) {
		w.machine(remoteNode)
	}
	for _, m := range w.machines {
		m.powerOn()
	}
	return w
}

// close ends every goroutine of the run.
func (w *world) close() {
	w.end()
	for _, m := range w.machines {
		m.powerOff("the run has ended")
	}
	w.runUntil(time.Hour, func() bool { return false })
}

// machine returns the machine of that name, which it creates if necessary.
func (w *world) machine(name string) *machine {
	i, found := slices.BinarySearchFunc(w.machines, name, func(m *machine, name string) int { return strings.Compare(m.name, name) })
	if !found {
		w.machines = slices.Insert(slices.Clone(w.machines), i, &machine{w: w, name: name})
	}
	return w.machines[i]
}

// findMachine returns nil if there is no machine of that name.
func (w *world) findMachine(name string) *machine {
	if i := slices.IndexFunc(w.machines, func(m *machine) bool { return m.name == name }); i >= 0 {
		return w.machines[i]
	}
	return nil
}

// hash stands in for a random number. It depends only on the seed and its arguments, so deleting a line does not change the rest of a run.
func (w *world) hash(parts ...string) uint64 { return hashOf(w.seed, parts...) }

func hashOf(seed uint64, parts ...string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(strconv.FormatUint(seed, 10) + " " + strings.Join(parts, " ") + "\n")) // a hash accepts every write
	return h.Sum64() >> 8
}

func (w *world) uptime() time.Duration { return time.Since(w.began) }

// logf adds a line to the trace.
func (w *world) logf(format string, args ...any) {
	if w.options.Detail > NoTrace && w.violation == nil && w.ctx.Err() == nil {
		w.trace = append(w.trace, fmt.Sprintf("%8.3f ", w.uptime().Seconds())+fmt.Sprintf(format, args...))
	}
}

// sleep lets time pass, unless a rule is violated first.
func (w *world) sleep(d time.Duration) { w.await(d, func() bool { return false }) }

// await lets time pass until done reports true, at most for limit.
func (w *world) await(limit time.Duration, done func() bool) {
	w.runUntil(limit, func() bool { return w.violation != nil || done() })
}
