package register

import "slices"

// Holder is the proposer with which a site's coordinator acquires and renews one ticket. A round starts with Begin. The caller passes each
// answer to HandleAnswer, and broadcasts any request that it returns.
type Holder struct {
	rules Rules
	site  string
	term  uint64

	kind     Kind // phase of the current round; "" once it is decided
	round    uint64
	ends     Reading // end of the lease if the round succeeds
	needed   int
	yes      []string // members
	ballot   Ballot
	lease    Lease               // proposed with ballot
	newest   Ballot              // highest accepted ballot among the promises
	found    Lease               // the lease accepted with newest
	change   func(string) string // of the value
	count    uint64              // highest ballot count seen
	reported Member              // the newest lease that any member reported

	given     Ballot // the ballot that won the current lease
	current   Lease
	until     Reading
	renews    bool // the next round is a renewal
	overtaken bool // a member has promised a higher ballot
	unused    bool // no lease has been proposed with ballot
	won       bool // the latest round acquired or renewed the lease
}

// NewHolder returns the holder for the coordinator of a term. No two coordinators of a site share a term.
func NewHolder(site string, term uint64, r Rules) *Holder {
	return &Holder{rules: r, site: site, term: term}
}

// Holds returns the site's lease, its deadline, and whether it is still valid.
func (h *Holder) Holds(now Reading) (Lease, Reading, bool) { return h.current, h.until, now < h.until }

// Newest returns own, the local acceptor's state, unless another member reported a later epoch: a site that was unreachable may have missed
// a move. The result is never used to grant a ticket.
func (h *Holder) Newest(own Member) Member {
	if own.Before(h.reported.Record) && own.Lease.Epoch < h.reported.Lease.Epoch {
		return h.reported
	}
	return own
}

// Site returns the ID of the holder's site.
func (h *Holder) Site() string { return h.site }

// Won returns the current lease, and whether the latest round succeeded.
func (h *Holder) Won() (Lease, bool) { return h.current, h.won }

// Change makes the next successful round update the lease's value. by receives the newest value that any holder left, which may come from
// an abandoned change.
func (h *Holder) Change(by func(value string) string) { h.change, h.renews = by, false }

// SetRules changes the rules, starting with the next lease.
func (h *Holder) SetRules(r Rules) {
	if r != h.rules {
		h.rules, h.renews = r, false
	}
}

// Begin abandons any previous round and starts a new one. The caller sends the request to all members, including the local one. No round
// starts while own, the local acceptor's state, reserves the ticket for another site, so that its holder is not disturbed. off is a site
// that the operator has confirmed to be off, or "".
func (h *Holder) Begin(now Reading, own Member, members int, off string) (Request, bool) {
	h.kind, h.won = "", false
	if own.isReservedAgainst(now, h.site, off) {
		return Request{}, false
	}
	h.needed = members/2 + 1
	if h.renews {
		return h.newRequest(now, Accept), true
	}
	// A site that is only refused keeps its ballot. Its own acceptor promises each one, so a rising ballot would stay ahead of the holder's
	// and deny the holder this site's vote.
	if !h.unused || h.overtaken || own.Promised.compare(h.ballot) > 0 {
		h.count = max(h.count, own.Promised.Count) + 1
		h.ballot, h.overtaken, h.unused = Ballot{h.count, h.site, h.term}, false, true
	}
	h.newest, h.found = Ballot{}, Lease{}
	q := h.newRequest(now, Prepare)
	q.Off = off
	return q, true
}

func (h *Holder) newRequest(now Reading, kind Kind) Request {
	h.kind, h.ends, h.yes = kind, now+h.rules.Lease, h.yes[:0]
	h.round++
	q := Request{Kind: kind, Round: h.round, Ballot: h.ballot}
	if kind == Accept {
		q.Lease, h.unused = h.lease, false
	}
	return q
}

// HandleAnswer processes an answer. If that completes the prepare phase, it returns the accept request for all members.
func (h *Holder) HandleAnswer(now Reading, a Answer) (Request, bool) {
	h.count = max(h.count, a.Promised.Count)
	if a.Accepted.compare(h.reported.Accepted) >= 0 {
		h.reported = Member{Record{Accepted: a.Accepted, Lease: a.Lease}, now + a.Left}
	}
	if a.Promised.compare(h.ballot) > 0 {
		h.renews, h.overtaken = false, true // this round may still succeed; the next one uses a higher ballot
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
		h.lease = Lease{Holder: h.site, Epoch: h.found.Epoch, Wait: h.rules.Wait(), Enforced: !h.rules.Unenforced, Value: h.found.Value}
		if h.change != nil {
			h.lease.Value = h.change(h.found.Value)
		}
		if h.found.Holder != h.site || h.found.Free {
			h.lease.Epoch++
		}
		return h.newRequest(now, Accept), true
	}
	h.kind = ""
	h.renews, h.won, h.change = !h.overtaken, true, nil
	h.given, h.current = h.ballot, h.lease
	h.until = max(h.until, h.ends)
	return Request{}, false
}

// Nobody is the holder of a revoked ticket. Passing it to Begin as off ends the revocation.
const Nobody = "-"

// Release returns the request that releases the ticket, or false if the site never held it. The caller sends it to all members once the
// site is quiet. The next site need not wait, and to, if set, has priority.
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
	default: // only a priority, so it always expires: to runs nothing until a majority has accepted a lease of its own
		back.Wait = Rules{Lease: h.rules.Lease, Quiet: h.rules.Quiet}.Wait()
	}
	return Request{Kind: Release, Round: h.round, Ballot: h.given, Lease: back}, true
}
