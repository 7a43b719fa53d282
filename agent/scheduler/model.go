package scheduler

import (
	"fmt"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/transition"
)

// world is everything Plan knows while it decides. It is built by unpack and filled by the later stages.
type world struct {
	compact map[*cib.ResourceHistory]*record // see compactReader; nil for a history that takes the general path
	cib     *cib.CIB
	now     time.Time
	opts    options
	index   *cib.Index

	nodes  []*node // in the order of the configuration; guests and bundle nodes follow
	byName map[string]*node
	byID   map[string]*node

	top     []*rsc // top-level resources, by descending priority
	all     []*rsc // every resource and instance, parents first
	byRsc   map[string]*rsc
	former  map[string]*rsc // removed ones whose names collections have now
	tags    map[string][]string
	tickets map[string]*ticket

	locations   []*location
	colocations []*colocation
	orderings   []*ordering // between resources, before their actions exist
	ordered     map[orderKey]*ordering

	promotedAt map[*rsc][]int // the positions in locations of those for the promoted role
	whyIndex   whyIndex

	tied *ties // see cachedTies

	actions []*action
	byKey   map[actionKey]*action
	fences  map[*node]*action

	unsettled []*action // the queue of propagate

	quorum    bool
	unfencing bool // some device provides unfencing
	// fenceAgents says how fence agents fence, as far as the cluster knows.
	fenceAgents map[string]string

	problems []string
	seen     map[string]bool // problems already noted
	policies []cib.Change    // see limitPolicy
	reasons  []Reason
	recheck  time.Time
	rating   bool // merged scores are for promotion, where even a bad one counts

	inMaintenance bool // some resource is unmanaged, and not because of a failure

	timeless bool // there is no time to evaluate date expressions against

	lessons
}

func (w *world) problemf(format string, args ...any) { w.problem(fmt.Sprintf(format, args...)) }

// problem notes something wrong with the input, once.
func (w *world) problem(text string) {
	if !w.seen[text] {
		w.seen[text] = true
		w.problems = append(w.problems, text)
	}
}

// isAhead reports whether a time is still to come, and if so asks for a plan just after it.
func (w *world) isAhead(due time.Time) bool {
	if w.now.Before(due) {
		w.recheckAt(due.Add(recheckGrace))
	}
	return w.now.Before(due)
}

// awaits reports whether a time is still to come, and if so asks for a plan then.
func (w *world) awaits(due time.Time) bool {
	if w.now.Before(due) {
		w.recheckAt(due)
	}
	return w.now.Before(due)
}

// recheckAt asks for a new plan at that time, if no earlier one was asked for.
func (w *world) recheckAt(t time.Time) {
	if w.recheck.IsZero() || t.Before(w.recheck) {
		w.recheck = t
	}
}

// node is one place where resources may run.
type node struct {
	idx  int // position in world.nodes and in every score table
	id   string
	name string
	kind nodeKind
	conf *cib.Node
	stat *cib.NodeState

	instances map[instanceOf]bool // the primitives of clones in running

	online      bool
	pending     bool // joining: alive, but not to be used yet
	unclean     bool // its state is unknown and it must be fenced
	uncleanWhy  string
	standby     bool
	standbyFail bool // standby by a failure with on-fail=standby
	maintenance bool
	shutdown    bool // asked to leave
	expectedUp  bool
	vanished    bool // it is unreachable, and was not released; set only where markUnreachable looks
	unseen      bool // nothing was ever heard of it
	score       int
	discovery   bool // probes are allowed
	failCounts  bool // some attribute counts failures
	unpacked    bool // its history has been read

	attrs     map[string]string
	capacity  map[string]int // utilization left
	offered   map[string]int // utilization at first; nil if none
	unmanaged []*rsc         // active primitives that keep their utilization, because they are unmanaged or cannot stop

	conn       *rsc // remote and guest nodes: the resource that connects to it
	needsReset bool // remote: the connection failed so that the node must be fenced
	fencedOnce bool // remote: it has been fenced, and not been in use since
	running    []*rsc
	count      int // instances placed on it
	health     int
	bundle     bool // it is a container of a bundle
	draining   bool // remote: its connection cannot start, so its resources are stopped through the session that it still has
	wasOnline  bool // remote: it was up before connections were placed
}

type nodeKind uint8

const (
	kindMember nodeKind = iota
	kindRemote
	kindGuest
	kindPing
)

func (n *node) remote() bool { return n.kind == kindRemote || n.kind == kindGuest }

// container returns the resource that a guest node runs in, or nil.
func (n *node) container() *rsc {
	if n.conn == nil {
		return nil
	}
	return n.conn.container
}

// lost tells whether nothing that was done from a node goes on.
func (n *node) lost() bool { return !n.online || n.unclean }

// reached tells whether a node takes orders now, a remote one by the connection that it has.
func (n *node) reached() bool { return n.online && (!n.remote() || n.wasOnline) }

// operable reports whether operations can run on a node: it has joined, and need not be fenced.
func (n *node) operable() bool { return n != nil && n.online && !n.pending && !n.unclean }

// usable tells whether anything may be placed on the node at all.
func (n *node) usable() bool { return n.inService() && !n.maintenance }

// inService reports whether the node may keep its resources.
func (n *node) inService() bool { return n.operable() && !n.shutdown && !n.standby }

// role is what an instance is or shall be.
type role uint8

const (
	roleUnknown role = iota
	roleStopped
	roleStarted
	roleUnpromoted
	rolePromoted
)

func (r role) String() string {
	return [...]string{"Unknown", "Stopped", "Started", "Unpromoted", "Promoted"}[r]
}

// rsc is a primitive instance, a group, a clone or a bundle.
type rsc struct {
	id     string // instance name: "ip:1" in a clone
	base   string // without instance number
	conf   *cib.Resource
	kind   cib.ResourceKind
	agent  cib.Agent
	parent *rsc
	kids   []*rsc
	ops    []*cib.Op // after templates

	meta      map[string]string
	params    []cib.NVSet // in order of precedence: own, template, parents
	util      map[string]int
	priority  int
	sticky    int
	ifManaged int // of an unmanaged resource: the score that its node would have otherwise

	dependencies []transition.Dependency // as configured

	clone  *cloneSpec
	bundle *bundleSpec

	managed     bool
	formerWhy   string // why it waits for a removed resource that the cluster does not stop
	leftOn      *node  // is gone, was told to leave it running, and may still run it: but for that it would be managed
	heldFor     *node  // see holdFor
	arrived     bool   // leftOn was not told, but has received it by a migration
	maintenance bool
	blocked     bool // a failure with on-fail=block
	frozen      bool // it goes on without its ticket, and only where it is
	blockedWhy  string
	failed      bool
	removed     bool // in the history only: no longer configured
	filler      bool // extra instance made for what the history holds beyond clone-max
	critical    bool
	recovery    recoveryType
	requires    requirement
	target      role          // target-role; roleUnknown when not given
	threshold   int           // migration-threshold; 0 means never
	backoff     time.Duration // failure-backoff; 0 means that what failed is tried again at once
	moveAfter   int           // failure-move-after; 0 is never
	backoffMax  time.Duration // failure-backoff-max
	failTimeout int64
	reconnect   int64 // connection: milliseconds to wait until a lost one is made again; 0: none
	migratable  bool
	colocated   bool // group: members share a node
	ordered     bool
	isRemote    bool // connection to a remote node
	guest       *node
	container   *rsc // what this one runs inside of (guest connections, bundle contents)
	fills       []*rsc
	lockNode    *node
	lockSince   int64

	role     role
	next     role
	pendingT string // operation in flight: "start", "stop", ...
	running  []*node
	known    nodeSet // nodes whose history has been probed or run
	stale    nodeSet // nodes whose history needs a probe all the same

	scores       []int // per node; absent where the node is not considered
	discover     map[*node]string
	exclusive    bool
	withheldFrom nodeSet // remote nodes that its location constraints rule out, and that get no credentials

	with       []*colocation // this one is the dependent
	dependents []*colocation // this one is the primary
	assigned   *node
	placed     bool
	placing    bool
	merging    bool
	content    bool   // apart from colocations, it may stay on its node
	mayStay    bool   // only its dependents can have ruled out its node
	isBestOff  bool   // no node is better than its own, but for the preferences of optional dependents
	fed        bool   // its prerequisites have been placed ahead of it
	turns      []*rsc // clone: its instances in the order in which they were placed, and promoted
	stopWhy    string

	acts                   []*action
	promoScore             int
	partialTo, partialFrom *node // migration under way
	restart                bool  // it has to be restarted where it is
	restartWhy             string
	hist                   past
	tickets                []*rscTicket
	migrating              bool
	number                 int // instance number in a clone, or replica number
	failedOn               map[*node]bool
	startPending           bool
	claimed                *node // instance of an anonymous clone: the node whose history it was given
	containerRemoved       bool
	bans                   map[*node]string // why nodes are forbidden
	failedWhy, failedTask  string
	demoteOnly             bool    // its failure calls for a demotion only
	unfit                  bool    // it could not be promoted: another instance is
	promotedOn             nodeSet // where it is promoted; role is the highest role of all its copies
	probed                 nodeSet // nodes that this transition probes
	withAll, dependentAll  []*colocation
	noted                  []int  // scores when it was placed
	prospects              []int  // instance of a promotable clone: see notePromotionProspects
	noPromotion            string // clone: why nothing in it may be promoted
	bannedFor              nodeSet
	otherAgent             []*node             // nodes with history of another agent
	formerAgent            cib.Agent           // the agent that left it
	reschedule             map[recurrence]bool // recurring operations whose parameters have changed
	reloadOn               nodeSet             // its parameters have changed, but only such as can be reloaded
	changedOn              nodeSet             // where its history has another definition than the configured one
	histName               string              // instance of an anonymous clone: its name in a history that still numbers instances
	due                    nodeSet             // remote and guest nodes whose probe after an operator's work is on record as due, or as failed
	unanswered             []*node             // unreachable, and it may be active there unobserved
	knownAs                map[*node]string    // where it is active under another name than it would get today
	keptForHandover        bool                // it is assigned where it runs until a migration is complete
	dangling               []*node             // nodes with the remainder of a migration
	stayWhy                string              // why it does not migrate
	refused                *record             // its last live migration failed and left it where it was
	kept                   string              // why it stays on a node that it should leave
}

// primitive tells whether operations run on it.
func (r *rsc) primitive() bool { return r.kind == cib.KindPrimitive }

// isConnection reports whether r connects to a remote or guest node.
func (r *rsc) isConnection() bool { return r.isRemote || r.guest != nil }

// isDevice reports whether r is a fence device.
func (r *rsc) isDevice() bool { return r.agent.Class == "stonith" }

// isGroup reports whether r is a group. r may be nil.
func (r *rsc) isGroup() bool { return r != nil && r.kind == cib.KindGroup }

// isClone reports whether r is a clone. r may be nil.
func (r *rsc) isClone() bool { return r != nil && r.kind == cib.KindClone }

// isBundle reports whether r is a bundle. r may be nil.
func (r *rsc) isBundle() bool { return r != nil && r.kind == cib.KindBundle }

// earlierMembers returns the members that precede r in its group.
func (r *rsc) earlierMembers() []*rsc { return r.parent.kids[:slices.Index(r.parent.kids, r)] }

// uber returns the outermost collection, bundles included.
func (r *rsc) uber() *rsc {
	for r.parent != nil {
		r = r.parent
	}
	return r
}

// inClone returns the clone that r is, or is inside of.
func (r *rsc) inClone() *rsc {
	for ; r != nil; r = r.parent {
		if r.isClone() {
			return r
		}
	}
	return nil
}

// hasInstances reports whether r is a clone or a bundle. r may be nil.
func (r *rsc) hasInstances() bool { return r != nil && (r.clone != nil || r.bundle != nil) }

// instances returns those of a clone. Those of a bundle are what runs in its containers, or else the containers.
func (r *rsc) instances() (out []*rsc) {
	switch {
	case r.bundle == nil:
		return r.kids
	case r.bundle.inner != nil:
		return r.bundle.inner.kids
	}
	for _, p := range r.bundle.replicas {
		out = append(out, p.container)
	}
	return out
}

// exchangeable tells whether r is an instance of a clone whose instances cannot be told apart.
func (r *rsc) exchangeable() bool {
	c := r.inClone()
	return c != nil && !c.clone.unique
}

// equivalents returns r and, in an anonymous clone, its counterparts in the other instances.
func (r *rsc) equivalents() []*rsc {
	if r.exchangeable() {
		return r.likes()
	}
	return []*rsc{r}
}

// leaves calls f for every primitive in r.
func (r *rsc) leaves(f func(*rsc)) {
	if r.primitive() {
		f(r)
	}
	for _, k := range r.kids {
		k.leaves(f)
	}
}

// anyLeaf reports whether a primitive in r passes a test.
func (r *rsc) anyLeaf(test func(*rsc) bool) (found bool) {
	r.leaves(func(l *rsc) { found = found || test(l) })
	return found
}

// isRunningOn tells whether the primitive is active there.
func (r *rsc) isRunningOn(n *node) bool { return slices.Contains(r.running, n) }

// current returns the node it is active on, the first when there are several.
func (r *rsc) current() *node {
	if len(r.running) == 0 {
		return nil
	}
	return r.running[0]
}

// active tells whether any (or every) primitive in it is active.
func (r *rsc) active(every bool) bool {
	if r.primitive() {
		return len(r.running) > 0
	}
	for _, k := range r.kids {
		if k.active(every) != every {
			return !every
		}
	}
	return every && len(r.kids) > 0
}

// cloneSpec holds what makes a clone.
type cloneSpec struct {
	max, nodeMax       int
	promotedMax        int
	promotedNodeMax    int
	min                int
	unique, promotable bool
	interleave         bool
	ordered            bool
	notify             bool
	template           *cib.Resource
	reserved           nodeSet // in maintenance, and promoted when that began
	withheld           nodeSet // may have an instance that is not known to be active, which counts against clone-max
}

// recoveryType is what to do with a resource active on several nodes.
type recoveryType uint8

const (
	multiStopStart recoveryType = iota
	multiStopOnly
	multiBlock
	multiStopUnexpected
)

// requirement is what must hold before a resource may start.
type requirement uint8

const (
	requireNothing requirement = iota
	requireQuorum
	requireFencing
	requireUnfencing
)

// ticket is the state of a multi-site ticket here.
type ticket struct {
	id      string
	granted bool
	standby bool
	// shared says that the sites grant it, and enforced that another site may take it over automatically.
	shared, enforced bool
}

// rscTicket ties a resource to a ticket.
type rscTicket struct {
	ticket *ticket
	role   role
	loss   string
}

// location is one location constraint on one resource, with its scores by node.
type location struct {
	id       string
	rsc      *rsc
	role     role // roleUnknown: any
	scores   map[*node]int
	discover string
}

// colocation is one colocation between two resources.
type colocation struct {
	id        string
	dep, pri  *rsc
	depRole   role
	priRole   role
	score     int
	attr      string
	influence bool
}
