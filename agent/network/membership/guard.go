package membership

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/serf/serf"

	"paceline/agent/sys/lists"
)

// Kinds of problems.
const (
	NameCollision    = "name-collision"    // two nodes of one name
	IDCollision      = "id-collision"      // two nodes of one node ID, with names of their own
	AddressCollision = "address-collision" // two names at one address
	ForeignCluster   = "foreign-cluster"   // packets of a cluster of another name
	WrongKey         = "wrong-key"         // packets that our key does not open
	PortClosed       = "port-closed"       // a member that answers over TCP alone
)

// Problem is something in the gossip that a person has to put right.
type Problem struct {
	Kind   string    `json:"kind"`
	Remote string    `json:"remote"` // address it comes from
	Text   string    `json:"text"`   // a sentence that names both parties
	Count  int       `json:"count"`
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`

	// patience is how long it must have been seen before it is one: until then it may pass by itself.
	patience time.Duration
}

func (p Problem) real() bool { return p.Last.Sub(p.First) >= p.patience }

// problems remembers what was seen lately.
type problems struct {
	mu   sync.Mutex
	list []Problem
	// report is called, without the lock, for a problem that is new or was last reported logGap ago.
	report   func(Problem)
	reported map[string]time.Time // by kind, remote and text
	// lines were reported since window began: who makes up something new all the time does not fill the log.
	window time.Time
	lines  int
}

func newProblems(report func(Problem)) *problems {
	return &problems{report: report, reported: map[string]time.Time{}}
}

// add notes a sighting, and reports whether the problem has outlasted its patience.
func (p *problems) add(kind, remote, text string, patience time.Duration) bool {
	now := time.Now()
	p.mu.Lock()
	p.expire(now)
	i := slices.IndexFunc(p.list, func(o Problem) bool { return o.Kind == kind && o.Remote == remote && o.Text == text })
	if i < 0 {
		if len(p.list) >= problemsMax {
			p.list = slices.Delete(p.list, 0, 1) // sorted by Last: the quietest
		}
		p.list = append(p.list, Problem{Kind: kind, Remote: remote, Text: text, First: now, patience: patience})
		i = len(p.list) - 1
	}
	found := p.list[i]
	found.Count++
	found.Last = now
	p.list = append(slices.Delete(p.list, i, i+1), found)
	key := kind + " " + remote + " " + text
	due := found.real() && now.Sub(p.reported[key]) >= logGap
	if due {
		if now.Sub(p.window) >= logGap {
			p.window, p.lines = now, 0
		}
		p.lines++
		if due = p.lines <= reportsMax; due {
			p.reported[key] = now
		}
	}
	p.mu.Unlock()
	if due && p.report != nil {
		p.report(found)
	}
	return found.real()
}

func (p *problems) expire(now time.Time) {
	p.list = slices.DeleteFunc(p.list, func(o Problem) bool { return now.Sub(o.Last) > problemKeep })
	for key, at := range p.reported {
		if now.Sub(at) > problemKeep {
			delete(p.reported, key)
		}
	}
}

// settled forgets collisions over a name or a node ID with an address that has been let in since.
func (p *problems) settled(remote string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.list = slices.DeleteFunc(p.list, func(o Problem) bool { return (o.Kind == NameCollision || o.Kind == IDCollision) && o.Remote == remote })
}

// udpWorks withdraws the report of a closed port for a member that has answered over UDP: the earlier probes were only lost or late.
func (p *problems) udpWorks(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.list = slices.DeleteFunc(p.list, func(o Problem) bool { return o.Kind == PortClosed && o.Remote == name })
}

// all returns the problems of the last minutes, by kind, remote and text.
func (p *problems) all() []Problem {
	p.mu.Lock()
	p.expire(time.Now())
	list := lists.Filter(p.list, Problem.real)
	p.mu.Unlock()
	slices.SortFunc(list, func(a, b Problem) int {
		return cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Remote, b.Remote), strings.Compare(a.Text, b.Text))
	})
	return list
}

// guard decides whose messages are heard. Memberlist asks it, with locks held, before it believes that somebody is
// alive: it answers at once, and never calls back.
type guard struct {
	self     Member
	learn    func(Member) // told of who is let in; may be nil
	collided func(Member) // told of who is refused; may be nil
	table    *table
	problems *problems
	// patience is how long two of one name and node ID must be seen before they are taken for two machines: a node
	// that restarted at another address is told from its former self once that is missed.
	patience time.Duration
	twin     atomic.Bool            // see SawTwin
	rival    atomic.Pointer[Member] // see RespondingTwin
	// admitted has each ID and endpoint that was let in. A copy at any other is reported without patience, because it withdraws at once.
	admitted sync.Map

	mu sync.Mutex
	// claims are names that were let in and are not in the table yet, by name.
	claims map[string]Member
	// taken says that our own name is in use by another node.
	taken string
}

// NotifyMerge implements serf.MergeDelegate. Serf calls it with one member for each message that says somebody is alive,
// and with all that a joining node knows; of these the dead are not told from the living, so they are judged one by one
// when memberlist gets to them.
func (g *guard) NotifyMerge(members []*serf.Member) error {
	if len(members) != 1 {
		return nil
	}
	m := fromSerf(*members[0]).Member
	if m.ID == "" || m.Incarnation == "" {
		return fmt.Errorf("%s at %s is not a paceline node: it has no node ID", m.Name, endpoint(m))
	}
	if m.ID == g.self.ID && m.Name != g.self.Name && shared(m, g.self) != "" {
		return fmt.Errorf("%s is this node's previous name", m.Name)
	}
	kind, text, holder := g.judge(m)
	if kind == "" {
		if g.learn != nil && m.Name != g.self.Name {
			g.learn(m)
		}
		g.problems.settled(endpoint(m))
		g.admitted.LoadOrStore(m.ID+endpoint(m), true)
		return nil
	}
	if g.collided != nil {
		g.collided(m)
	}
	patience := time.Duration(0)
	if _, former := g.admitted.Load(m.ID + endpoint(m)); m.ID == holder.ID && (former || m.ID == g.self.ID) {
		patience = g.patience
	}
	if holder.ID == g.self.ID && shared(m, g.self) == "" {
		g.rival.Store(&m)
	}
	if g.problems.add(kind, endpoint(m), text, patience) && m.ID == g.self.ID {
		g.twin.Store(true)
	}
	return fmt.Errorf("%s", text)
}

// judge compares a newcomer with those that are alive, and names the one that it collides with. The same name at the same endpoint is a
// restart even with a new ID: that daemon answers its predecessor's probes, which would therefore never fail.
func (g *guard) judge(m Member) (kind, text string, holder Member) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if m.Name == g.self.Name {
		if endpoint(m) == endpoint(g.self) || m.Incarnation == g.self.Incarnation {
			return "", "", holder
		}
		g.taken = collision(m, g.self)
		return NameCollision, g.taken, g.self
	}
	if m.ID == g.self.ID {
		g.taken = collision(m, g.self)
		return IDCollision, g.taken, g.self
	}
	if at := shared(m, g.self); at != "" {
		return AddressCollision, addressCollision(m, g.self, at), g.self
	}
	known := g.known(m)
	for _, k := range known {
		if k.Name == m.Name && endpoint(k) != endpoint(m) {
			return NameCollision, collision(m, k), k
		}
		at := shared(m, k)
		switch {
		case k.Name == m.Name || k.ID == m.ID && at != "": // itself, or what the same machine was called until it started again
		case k.ID == m.ID:
			return IDCollision, collision(m, k), k
		case at != "":
			return AddressCollision, addressCollision(m, k, at), k
		}
	}
	if len(known) == 0 {
		g.claims[m.Name] = m
	}
	return "", "", holder
}

// known returns the living that have the name, the node ID or the address.
func (g *guard) known(m Member) []Member {
	var found []Member
	g.table.mu.Lock()
	defer g.table.mu.Unlock()
	for name, c := range g.claims {
		if _, in := g.table.members[name]; in {
			delete(g.claims, name) // the table knows better by now
		} else if c.Name == m.Name || c.ID == m.ID || shared(c, m) != "" {
			found = append(found, c)
		}
	}
	// Nearly every message repeats what is known. That was judged when it was let in, and so was everybody after it.
	if e := g.table.members[m.Name]; len(found) == 0 && e.Status == Alive && e.ID == m.ID && e.Addr == m.Addr && e.Port == m.Port && e.Links == m.Links {
		return []Member{e.Member}
	}
	for _, e := range g.table.members {
		if e.Status == Alive && (e.Name == m.Name || e.ID == m.ID || shared(e.Member, m) != "") {
			found = append(found, e.Member)
		}
	}
	slices.SortFunc(found, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return found
}

// shared returns an endpoint that two have, on whatever link; "" if there is none.
func shared(a, b Member) string {
	if a.Port != b.Port || a.Links == "" && b.Links == "" && a.Addr != b.Addr {
		return ""
	}
	for _, at := range a.Addresses() {
		if slices.Contains(b.Addresses(), at) {
			return net.JoinHostPort(at, strconv.Itoa(a.Port))
		}
	}
	return ""
}

func endpoint(m Member) string { return net.JoinHostPort(m.Addr, strconv.Itoa(m.Port)) }

func collision(newcomer, holder Member) string {
	if newcomer.ID == holder.ID && newcomer.Name != holder.Name {
		return fmt.Sprintf("two nodes have the same node ID %s: %s at %s is a member, %s at %s is refused (if a machine was cloned, remove the file node-id on the clone)", holder.ID, holder.Name, endpoint(holder), newcomer.Name, endpoint(newcomer))
	}
	if newcomer.ID == holder.ID {
		return fmt.Sprintf("two nodes are named %s and have the same node ID %s: one at %s is a member, another at %s is refused (if a machine was cloned, remove the file node-id on the clone)", holder.Name, holder.ID, endpoint(holder), endpoint(newcomer))
	}
	return fmt.Sprintf("two nodes are named %s: node %s at %s is a member, node %s at %s is refused (give it another name)",
		holder.Name, holder.ID, endpoint(holder), newcomer.ID, endpoint(newcomer))
}

func addressCollision(newcomer, holder Member, at string) string {
	return fmt.Sprintf("two nodes have the address %s: %s (node %s) is a member, %s (node %s) is refused",
		at, holder.Name, holder.ID, newcomer.Name, newcomer.ID)
}

// SawTwin reports whether another machine with this node's ID was seen since the last call, and not just briefly.
func (m *Membership) SawTwin() bool { return m.guard.twin.Swap(false) }

// RespondingTwin returns the ID of a daemon that responds at another address, which gossip has named for this node's ID or name; or "".
func (m *Membership) RespondingTwin() string {
	if rival := m.guard.rival.Swap(nil); rival != nil {
		if _, err := m.serf.Memberlist().Ping(rival.Name, &net.UDPAddr{IP: net.ParseIP(rival.Addr), Port: rival.Port}); err == nil {
			return rival.ID
		}
	}
	return ""
}

// resetTaken forgets that our name was found in use.
func (g *guard) resetTaken() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.taken = ""
}

// nameTaken returns the sentence about our name being in use elsewhere, or nothing.
func (g *guard) nameTaken() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.taken
}
