package register

import (
	"slices"
	"time"
)

// Holder is a site's coordinator, as it gets one ticket and keeps it. It asks all members in rounds: Begin, an answer of each to Hear, and
// the requests that Hear returns.
type Holder struct {
	rules Rules
	site  string
	term  uint64

	kind   Kind // what the round under way asks for; "": it is decided
	round  uint64
	ends   Reading // until then the site holds the ticket, if the round succeeds
	needed int
	yes    []string // members
	ballot Ballot
	lease  Lease               // to be given by ballot
	newest Ballot              // of those by which the members that promised had accepted a lease
	found  Lease               // by newest
	change func(string) string // of the value
	count  uint64              // the highest that any ballot had
	told   Member              // the newest lease that any member told of

	given     Ballot // by which the ticket was given
	current   Lease
	until     Reading
	renews    bool // the next round prolongs what was given
	overtaken bool // some member has promised a higher ballot than the newest
	won       bool // the newest round gave the ticket, or prolonged it
}

// NewHolder returns the holder of a coordinator that was elected in a term. No two coordinators of a site have the same.
func NewHolder(site string, term uint64, r Rules) *Holder {
	return &Holder{rules: r, site: site, term: term}
}

// Holds returns what the site holds, and until when. Afterwards it holds nothing.
func (h *Holder) Holds(now Reading) (Lease, Reading, bool) { return h.current, h.until, now < h.until }

// Newest returns the site's own part as a member, or what another member answered if that knows of a later epoch: a site that was away does not
// know by itself that the ticket went elsewhere. No ticket is given by it.
func (h *Holder) Newest(own Member) Member {
	if own.Before(h.told.Record) && own.Lease.Epoch < h.told.Lease.Epoch {
		return h.told
	}
	return own
}

// Site is whose holder it is.
func (h *Holder) Site() string { return h.site }

// Won says that the newest round succeeded, and what it gave.
func (h *Holder) Won() (Lease, bool) { return h.current, h.won }

// Change has the next round change the ticket's value, if that succeeds. It gets the newest value that any holder left, which may be one of a
// change that was given up halfway.
func (h *Holder) Change(by func(value string) string) { h.change, h.renews = by, false }

// Follow has the holder go by other rules from the next lease on.
func (h *Holder) Follow(r Rules) {
	if r != h.rules {
		h.rules, h.renews = r, false
	}
}

// Begin begins a round among so many members: every one of them gets the request, this site's own, too. A round before it is given up. There
// is none while own, the site's part as a member, gives the ticket to another site: nobody is disturbed who has it. off is a site that a
// person has seen to be off, or "".
func (h *Holder) Begin(now Reading, own Member, members int, off string) (Request, bool) {
	h.kind, h.won = "", false
	if own.keepsFrom(now, h.site, off) {
		return Request{}, false
	}
	h.needed = members/2 + 1
	if h.renews {
		return h.ask(now, Accept), true
	}
	h.count = max(h.count, own.Promised.Count) + 1
	h.ballot, h.overtaken = Ballot{h.count, h.site, h.term}, false
	h.newest, h.found = Ballot{}, Lease{}
	q := h.ask(now, Prepare)
	q.Off = off
	return q, true
}

func (h *Holder) ask(now Reading, kind Kind) Request {
	h.kind, h.ends, h.yes = kind, now+h.rules.Lease, h.yes[:0]
	h.round++
	q := Request{Kind: kind, Round: h.round, Ballot: h.ballot}
	if kind == Accept {
		q.Lease = h.lease
	}
	return q
}

// Hear takes an answer in. If it decides the first half of an attempt, the request of the second is returned, which every member gets.
func (h *Holder) Hear(now Reading, a Answer) (Request, bool) {
	h.count = max(h.count, a.Promised.Count)
	if a.Accepted.compare(h.told.Accepted) >= 0 {
		h.told = Member{Record{Accepted: a.Accepted, Lease: a.Lease}, now + a.Left}
	}
	if a.Promised.compare(h.ballot) > 0 {
		h.renews, h.overtaken = false, true // the round may succeed with the others; the next one asks with a higher ballot
	}
	if a.Round != h.round || h.kind == "" || !a.Yes || slices.Contains(h.yes, a.Member) {
		return Request{}, false
	}
	h.yes = append(h.yes, a.Member)
	if h.kind == Prepare && a.Accepted.compare(h.newest) > 0 {
		h.newest, h.found = a.Accepted, a.Lease
	}
	if len(h.yes) < h.needed {
		return Request{}, false
	}
	if h.kind == Prepare {
		h.lease = Lease{Holder: h.site, Epoch: h.found.Epoch, Wait: h.rules.Wait(), Enforced: !h.rules.Loud, Value: h.found.Value}
		if h.change != nil {
			h.lease.Value = h.change(h.found.Value)
		}
		if h.found.Holder != h.site || h.found.Free {
			h.lease.Epoch++
		}
		return h.ask(now, Accept), true
	}
	h.kind = ""
	h.renews, h.won, h.change = !h.overtaken, true, nil
	h.given, h.current = h.ballot, h.lease
	h.until = max(h.until, h.ends)
	return Request{}, false
}

// Nobody is the holder of a ticket that no site is to have. As the site that is off, in Begin, it ends that.
const Nobody = "-"

// Release gives the ticket back, once the site is quiet: every member gets the request. Another site need not wait, and to, if there is
// one, comes before the others. There is nothing to ask for where the site never held it.
func (h *Holder) Release(now Reading, to string) (Request, bool) {
	h.kind, h.renews, h.won, h.until = "", false, false, now
	if h.given == (Ballot{}) {
		return Request{}, false
	}
	h.round++
	back := Lease{Holder: to, Epoch: h.current.Epoch, Free: true, Value: h.current.Value}
	switch to {
	case "":
	case Nobody:
		back.Wait = Forever
	default:
		back.Wait = h.rules.Wait()
	}
	return Request{Kind: Release, Round: h.round, Ballot: h.given, Lease: back}, true
}

// Left is for how long yet the site holds the ticket.
func (h *Holder) Left(now Reading) time.Duration { return max(h.until-now, 0) }
