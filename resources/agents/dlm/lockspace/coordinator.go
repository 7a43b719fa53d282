package lockspace

import (
	"maps"
	"reflect"
	"slices"

	"paceline/agent/sys/lists"
	"paceline/resources/agents/dlm/plock"
	"paceline/resources/cluster"
)

// Facts is what the cluster has committed about a node, and whether it is reachable.
// Its Attribute is the token of its controller; a fencing or a reboot removes it.
type Facts = cluster.Member

// Conn identifies a connection from a node. It is never zero.
type Conn uint64

// Output is a message for a connection, or its end.
type Output struct {
	Conn    Conn
	Message Down
	Close   bool
}

// link is a connection that has said Hello.
type link struct {
	token string
	node  string // set by the Welcome
}

// session is a controller that has reported in this term. It outlives its connection: a node that is disconnected gains no lockspace and no
// lock, so its last report remains an upper bound.
type session struct {
	self   Member
	conn   Conn // 0: disconnected
	report Report
	sent   uint64 // orders on that connection
	told   Notice

	earlier, paths Paths // its last two answers
}

// current reports whether the node has answered every order.
func (s *session) current() bool { return s.report.Seen == s.sent }

// Coordinator changes the members of lockspaces and arbitrates POSIX locks, for one term.
type Coordinator struct {
	term, seq uint64
	facts     map[string]Facts
	fencing   bool
	links     map[Conn]*link
	sessions  map[string]*session // by node ID
	changes   map[string]*change  // by lockspace
	locks     *plock.Arbiter
	survey    survey
	out       []Output
}

// NewCoordinator returns a coordinator that knows no node yet.
func NewCoordinator(term uint64) *Coordinator {
	return &Coordinator{term: term, links: map[Conn]*link{}, sessions: map[string]*session{}, changes: map[string]*change{}, locks: plock.NewArbiter()}
}

// SetFacts takes the state of all nodes, by ID. It must contain every commit of earlier terms, and none of later ones.
func (c *Coordinator) SetFacts(facts map[string]Facts, fencing bool) {
	if c.fencing = fencing; !maps.Equal(c.facts, facts) {
		c.facts = facts
		c.advance()
	}
}

// Receive takes a message from a node.
func (c *Coordinator) Receive(conn Conn, m Up) {
	l := c.links[conn]
	switch s := c.sessionOf(conn); {
	case m.Lock != nil && s != nil:
		c.locks.Receive(s.self.Number, *m.Lock)
		c.sendReplies()
		return
	case m.Report != nil && s != nil:
		s.report = *m.Report
	case m.Paths != nil && s != nil:
		s.earlier, s.paths = s.paths, *m.Paths
	case m.Sync != nil && l != nil && l.node == m.Sync.Self.Node:
		c.sessions[l.node] = &session{self: m.Sync.Self, conn: conn, report: m.Sync.Report}
		c.locks.SetOpen(false) // until advance has seen the report, which may name a node that nobody knew of
		c.locks.Load(m.Sync.Self.Number, m.Sync.Locks)
	case m.Hello != "" && m.Hello != Off && l == nil:
		c.links[conn] = &link{token: m.Hello}
	default:
		return
	}
	c.advance()
}

// Closed says that a connection has ended.
func (c *Coordinator) Closed(conn Conn) {
	c.detach(conn)
	c.advance()
}

// Drain returns what to send.
func (c *Coordinator) Drain() []Output {
	out := c.out
	c.out = nil
	return out
}

func (c *Coordinator) sessionOf(conn Conn) *session {
	if l := c.links[conn]; l != nil {
		if s := c.sessions[l.node]; s != nil && s.conn == conn {
			return s
		}
	}
	return nil
}

func (c *Coordinator) detach(conn Conn) {
	if s := c.sessionOf(conn); s != nil {
		s.conn = 0
		c.locks.Disconnect(s.self.Number)
	}
	delete(c.links, conn)
}

// disconnect closes the connection of a node, if it has one.
func (c *Coordinator) disconnect(node string) {
	for conn, l := range c.links {
		if l.node == node {
			c.detach(conn)
			c.out = append(c.out, Output{Conn: conn, Close: true})
		}
	}
}

func (c *Coordinator) send(s *session, m Down) {
	if s.conn != 0 {
		c.out = append(c.out, Output{Conn: s.conn, Message: m})
	}
}

func (c *Coordinator) order(s *session, o Order) {
	s.sent++
	c.send(s, Down{Order: &o})
}

func (c *Coordinator) sendReplies() {
	for _, r := range c.locks.Drain() {
		for _, s := range c.sessions {
			if s.self.Number == r.Node {
				c.send(s, Down{Lock: &r})
			}
		}
	}
}

// gone reports whether a controller, and the lockspaces that it had, have certainly ended. A missing attribute proves nothing, because an
// operator can delete it. Neither does the record of a lost node: after a forced quorum it may be older than the member.
func (c *Coordinator) gone(m Member) bool {
	f, known := c.facts[m.Node]
	if !known || f.Fenced {
		return true
	}
	return (f.Left || !f.Lost) && (f.Boot != m.Boot || f.Attribute != "" && f.Attribute != m.Token)
}

// advance does whatever the present state allows.
func (c *Coordinator) advance() {
	c.locks.SetOpen(false)
	for _, node := range slices.Sorted(maps.Keys(c.sessions)) {
		if s := c.sessions[node]; c.gone(s.self) {
			c.disconnect(node)
			c.locks.Load(s.self.Number, nil)
			delete(c.sessions, node)
		}
	}
	c.welcome()
	unknown := c.unknown()
	c.locks.SetOpen(len(unknown) == 0)
	c.sendReplies()

	notice, names := Notice{Tokens: c.tokens()}, c.spaceNames()
	maps.DeleteFunc(c.changes, func(name string, _ *change) bool { return !slices.Contains(names, name) })
	for _, name := range names {
		if waits := append(c.reconcile(name, unknown), c.blockedPaths(name)...); len(waits) > 0 {
			if notice.Waits == nil {
				notice.Waits = map[string][]Wait{}
			}
			notice.Waits[name] = waits
		}
	}
	for _, s := range c.sorted() {
		if !reflect.DeepEqual(s.told, notice) {
			s.told = notice
			c.send(s, Down{Notice: &notice})
		}
	}
}

// welcome admits the connections whose tokens are registered.
func (c *Coordinator) welcome() {
	for _, conn := range slices.Sorted(maps.Keys(c.links)) {
		l := c.links[conn]
		if l == nil || l.node != "" {
			continue
		}
		for node, f := range c.facts {
			if f.Attribute != l.token || f.Fenced || !f.Address.IsValid() {
				continue
			}
			c.disconnect(node)
			l.node = node
			self := Member{Node: node, Boot: f.Boot, Token: f.Attribute, Number: f.Number, Address: f.Address}
			c.out = append(c.out, Output{Conn: conn, Message: Down{Welcome: &Welcome{Term: c.term, Self: self, Fencing: c.fencing}}})
		}
	}
}

// unknown lists the nodes that may have any lockspace and any lock: they are registered or are members, and have not reported.
func (c *Coordinator) unknown() (nodes []string) {
	reported := func(node, token string) bool { s := c.sessions[node]; return s != nil && s.self.Token == token }
	for node, f := range c.facts {
		if f.Attribute != "" && f.Attribute != Off && !f.Fenced && !reported(node, f.Attribute) {
			nodes = append(nodes, node)
		}
	}
	for _, m := range c.named() {
		if !c.gone(m) && !reported(m.Node, m.Token) {
			nodes = append(nodes, m.Node)
		}
	}
	return lists.SortUnique(nodes)
}

// named lists the members that any node has in any lockspace, in no order.
func (c *Coordinator) named() (members []Member) {
	for _, s := range c.sessions {
		for _, space := range s.report.Spaces {
			members = append(members, space.Members...)
		}
	}
	return members
}

func (c *Coordinator) tokens() (tokens []string) {
	for _, f := range c.facts {
		if f.Attribute != "" && f.Attribute != Off {
			tokens = append(tokens, f.Attribute)
		}
	}
	for _, s := range c.sessions {
		tokens = append(tokens, s.self.Token)
	}
	return lists.SortUnique(tokens)
}

func (c *Coordinator) spaceNames() (names []string) {
	for _, s := range c.sessions {
		names = slices.AppendSeq(names, maps.Keys(s.report.Spaces))
	}
	return lists.SortUnique(names)
}

// sorted returns the sessions by node ID.
func (c *Coordinator) sorted() (out []*session) {
	for _, node := range slices.Sorted(maps.Keys(c.sessions)) {
		out = append(out, c.sessions[node])
	}
	return out
}
