package sites

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sites/register"
	"paceline/agent/sys/lists"
	"paceline/resources/host/clock"
)

// View is one member's status report for the operator.
type View struct {
	Self    string // its name; "" if the others have removed it
	Rules   register.Rules
	Members []Contact
	Tickets []Ticket
}

// Contact is a member and its reachability from the reporting member.
type Contact struct {
	Member
	Self  bool
	Ago   time.Duration // since its last response; 0 with a Fault: never
	Took  time.Duration // duration of the latest request
	Fault string        // error of the latest request, or ""
	// Version and ClockOff are as in Reachability.
	Version  string
	ClockOff time.Duration
}

// Ticket is the status of an automatic ticket.
type Ticket struct {
	Name   string
	Holder string        // name of the holding site, or ""
	Here   bool          // the reporting site holds it
	Idle   bool          // the operator revoked it: no site requests it
	Epoch  uint64        // increases with each new holder
	Left   time.Duration // remaining lease time at the holder; remaining reservation time elsewhere
	Stays  string        // why there is no automatic takeover if the holder fails, or ""
	Within time.Duration // duration of an automatic takeover
	// RestsOn is what makes the holder stop before another site takes over automatically.
	RestsOn string
}

// statusInterval is how often a site polls the members' status. No lease depends on it.
const statusInterval = 5 * time.Second

// memberReports holds the members' latest status replies.
type memberReports map[string]promises // by ID

// promises are Reply.Hangs, Reply.RestsOn and Reply.Maintenance of a site.
type promises struct {
	hangs, restsOn map[string]string
	maintenance    []string
}

// pollMembers polls the members' status, and announces changes of this site's addresses.
func (l *leader) pollMembers(ctx context.Context) {
	moved := 0 // consecutive polls in which the addresses differed from the roster
	for {
		kept := l.storage.Load()
		heard, all, pause := memberReports{}, true, statusInterval
		records := map[string]map[string]register.Record{}
		results := l.proposer.callAll(ctx, kept.Self, Request{Roster: kept.Roster})
		for range kept.Roster.Members {
			r := <-results
			if all = all && r.err == nil; r.err == nil {
				heard[r.from.ID], records[r.from.ID] = promises{r.Hangs, r.RestsOn, r.Maintenance}, r.Records
			} else if errors.Is(r.err, errOutdated) {
				pause = pollInterval
			}
		}
		heard[kept.Self] = l.promises()
		l.mu.Lock()
		maps.Copy(l.reports, heard)
		l.mu.Unlock()
		l.proposer.relayMissed(ctx, kept, records)
		if moved++; !all || !l.addressesChanged(kept) {
			moved = 0
		}
		if moved > 2 { // debounce nodes that start or stop in sequence
			l.announceAddresses(ctx, kept)
			moved = 0
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

// addressesChanged reports whether the roster needs this site's current node addresses. It keeps the address of a node that is offline,
// because it cannot change while a member is down, and that node may then return and be the only one left.
func (l *leader) addressesChanged(kept PersistentState) bool {
	self := kept.Roster.Find(kept.Self)
	if self == nil || self.Given {
		return false
	}
	current, c := l.s.node.Addresses(), l.s.node.State()
	if slices.ContainsFunc(c.Configuration.Nodes, func(n *cib.Node) bool { return n.Type != cib.NodeRemote && !settings.Online(c.NodeState(n.ID)) }) {
		return len(lists.Without(current, self.Addresses...)) > 0
	}
	return !slices.Equal(slices.Sorted(slices.Values(self.Addresses)), slices.Sorted(slices.Values(current)))
}

// announceAddresses updates this site's addresses in the roster.
func (l *leader) announceAddresses(ctx context.Context, kept PersistentState) {
	self := *kept.Roster.Find(kept.Self)
	self.Addresses = l.s.node.Addresses()
	_, err := l.changeRoster(ctx, Change{Enter: &self})
	l.s.log.Info("announcing this site's addresses", "addresses", self.Addresses, "err", err)
}

func (l *leader) promises() promises {
	out, c := promises{hangs: map[string]string{}, restsOn: map[string]string{}}, l.s.node.State()
	hangs := settings.TicketDependencies(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range hangs {
		if _, done := out.hangs[h.Ticket]; done {
			continue
		}
		if inMaintenance(c, h.Ticket) {
			out.maintenance = append(out.maintenance, h.Ticket)
		}
		var offer takeover
		if t := l.tickets[h.Ticket]; t != nil {
			offer = t.offered
		}
		out.hangs[h.Ticket], out.restsOn[h.Ticket] = offer.manualReason(), offer.restsOn
	}
	return out
}

// View returns the multi-site status, or nil if the cluster is not a site. Only the coordinator reports more than the member list.
func (s *Sites) View() *View {
	kept := loadState(s.node.State())
	v := kept.view()
	if v == nil {
		return nil
	}
	l, err := s.leading()
	now := s.c.Uptime()
	for i := range v.Members {
		if c := &v.Members[i]; c.Self {
			c.Version = s.c.Version
		} else if err == nil {
			c.setReachability(l.proposer.Reachability(c.ID), now)
		}
	}
	if err == nil {
		v.Tickets = l.overview(kept, v.Members, now)
	}
	return v
}

// view lists the members. It returns nil if this one has not joined.
func (kept PersistentState) view() *View {
	if kept.Self == "" {
		return nil
	}
	v := &View{Rules: register.Rules{Lease: kept.Roster.Lease, Quiet: kept.Roster.Quiet}}
	for _, m := range kept.Roster.Members {
		if m.ID == kept.Self {
			v.Self = m.Name
		}
		v.Members = append(v.Members, Contact{Member: m, Self: m.ID == kept.Self})
	}
	return v
}

func (c *Contact) setReachability(h Reachability, now register.Reading) {
	c.Took, c.Fault, c.Version, c.ClockOff = h.Took, h.Fault, h.Version, h.ClockOff
	if h.At != 0 {
		c.Ago = now - h.At
	} else if c.Fault == "" {
		c.Fault = "it has not been contacted yet"
	}
}

func (l *leader) overview(kept PersistentState, members []Contact, now register.Reading) []Ticket {
	var out []Ticket
	rules := l.rules()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range lists.SortedKeys(l.tickets) {
		t := l.tickets[name]
		x := Ticket{Name: name, Epoch: max(t.epoch, t.vote.Lease.Epoch), Within: rules.Wait() + rules.Pause()*12/10}
		holder := t.vote.Lease.Holder
		if x.Epoch == 0 {
			continue // requested, but never granted
		}
		switch {
		case t.until > now:
			x.Here, x.Left, holder = true, t.until-now, kept.Self
		case t.vote.Lease.Free, holder == kept.Self, t.vote.Left(now) == 0:
			x.Idle = holder == register.Nobody
			holder = ""
		default:
			x.Left = t.vote.Left(now)
		}
		if m := kept.Roster.Find(holder); m != nil {
			x.Holder = m.Name
			manual, restsOn := l.reports[m.ID].hangs[name], l.reports[m.ID].restsOn[name]
			if x.Here {
				manual, restsOn = t.offered.manualReason(), t.offered.restsOn
			}
			x.Stays = takeoverObstacle(name, m.ID, manual, members, l.reports)
			if x.Left >= register.Forever/2 { // reserved indefinitely for that site
				x.Left = 0
				x.Stays = cmp.Or(x.Stays, m.Name+" has not guaranteed that it stops in time: it may run an earlier release of paceline")
			}
			if x.Stays == "" {
				x.RestsOn = cmp.Or(restsOn, "the watchdogs of the nodes at "+m.Name)
			}
		}
		out = append(out, x)
	}
	return out
}

// takeoverObstacle returns why no site would take over automatically if the holder failed, or "". manual is the holder's own reason.
func takeoverObstacle(ticket, holder, manual string, members []Contact, told memberReports) string {
	answer, others, silent := 0, 0, ""
	name, maintained := "", ""
	for _, m := range members {
		said, known := told[m.ID]
		_, hangs := said.hangs[ticket]
		switch {
		case m.ID == holder:
			name = m.Name
		case !m.Self && m.Fault != "":
			silent = m.Name
		case slices.Contains(said.maintenance, ticket):
			answer, maintained = answer+1, m.Name
		default:
			answer++
			if hangs || !known && !m.Arbitrator { // assume that a site not yet polled needs the ticket
				others++
			}
		}
	}
	switch {
	case manual != "":
		return "at " + name + " " + manual
	case answer < len(members)/2+1 && silent != "":
		return silent + " is unreachable, and without it and " + name + " there is no majority"
	case answer < len(members)/2+1:
		return "without " + name + " there is no majority: three sites or arbitrators are required"
	case others == 0 && silent != "":
		return silent + " is unreachable"
	case others == 0 && maintained != "":
		return maintained + " is in maintenance"
	case others == 0:
		return "no resource at any other site depends on it"
	}
	return ""
}

// isManuallyGranted reports whether the operator granted a ticket to this site and the sites do not manage it.
func isManuallyGranted(c *cib.CIB, ticket string) bool {
	t := settings.Ticket(c, ticket)
	_, marked := settings.GivenBySites(t)
	return !marked && settings.True(t.Granted, false)
}
