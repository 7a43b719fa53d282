package sites

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/peer"
	"paceline/agent/sites/register"
	"paceline/agent/store"
	"paceline/agent/sys/lists"
	"paceline/resources/host/clock"
)

// Automatic is the number of members that automatic tickets require. With two, losing either would stop the dependent resources.
const Automatic = 3

// newMember returns a roster entry for this cluster. The addresses default to those of its nodes.
func (s *Sites) newMember(name string, addresses []string) Member {
	m := Member{ID: peer.NewID(), Name: name, Addresses: addresses, Given: len(addresses) > 0}
	if !m.Given {
		m.Addresses = s.node.Addresses()
	}
	return m
}

// Init makes the cluster the first site. addresses, if given, replace the node addresses in the roster.
func (s *Sites) Init(ctx context.Context, name string, addresses []string, r register.Rules) error {
	if err := s.checkNotSite(); err != nil {
		return err
	}
	if err := r.Check(); err != nil {
		return err
	}
	self := s.newMember(name, addresses)
	roster, err := Roster{Lease: r.Lease, Quiet: r.Quiet}.With(self)
	if err != nil {
		return err
	}
	return s.commitMembership(ctx, PersistentState{Self: self.ID, Group: peer.NewID(), Roster: roster}, peer.NewKey())
}

func (s *Sites) checkNotSite() error {
	kept := loadState(s.node.State())
	if m := kept.Roster.Find(kept.Self); m != nil {
		return fmt.Errorf("this cluster is already site %s", m.Name)
	} else if kept.Self != "" {
		return errors.New("this cluster was a site, but the other sites have removed it (hint: run `paceline site leave` to clear its site state)")
	}
	return nil
}

// commitMembership commits the initial site state and the sealed key.
func (s *Sites) commitMembership(ctx context.Context, k PersistentState, key peer.Key) error {
	err := cibStorage{node: s.node}.commit(ctx, storeValue(selfTicket, k), storeValue(keyTicket, seal(key, s.node.Keys())))
	if err != nil {
		return fmt.Errorf("save the site configuration: %w", err)
	}
	return nil
}

// Reseal encrypts the inter-site key with every cluster key that this node accepts.
func (s *Sites) Reseal(ctx context.Context) error {
	key, ok, err := loadKey(s.node.State(), s.node.Keys())
	if err != nil || !ok {
		return err
	}
	_, err = s.node.Commit(ctx, store.Command{User: "sites", Change: storeValue(keyTicket, seal(key, s.node.Keys()))})
	return err
}

// Token issues a join token for a cluster or an arbitrator. It is valid once, and only at this node.
func (s *Sites) Token(ctx context.Context, life time.Duration) (peer.Token, error) {
	key, ok := s.linked()
	for !ok {
		if loadState(s.node.State()).Self == "" {
			return peer.Token{}, errNoSite
		}
		if !clock.Sleep(ctx, pollInterval) { // the cluster has just become a site
			return peer.Token{}, fmt.Errorf("this node is not connected to the other sites yet: %w", ctx.Err())
		}
		key, ok = s.linked()
	}
	t, err := peer.NewToken(s.node.Addresses(), key, time.Now().Add(life))
	if err != nil {
		return t, err
	}
	return t, s.tokens.Add(t.SecretHash(), t.Expires)
}

// admit redeems a token for the inter-site key.
func (s *Sites) admit(r peer.JoinRequest) (peer.JoinReply, error) {
	key, ok := s.linked()
	kept := loadState(s.node.State())
	if !ok || kept.Self == "" {
		return peer.JoinReply{}, errNoMember
	}
	if m := kept.Roster.Find(r.Name); m != nil && m.ID != r.ID {
		return peer.JoinReply{}, fmt.Errorf("%s already exists: give the new one another name; if it is the same one and has lost its state, run `paceline site remove %s` at a site first", r.Name, r.Name)
	}
	if good, err := s.tokens.Redeem(peer.HashSecret(r.Secret)); err != nil || !good {
		return peer.JoinReply{}, errors.Join(err, errors.New("the token was not issued here, has already been used, or has expired"))
	}
	return peer.JoinReply{Cluster: kept.Group, Key: key.Hex(), Node: r.Name}, nil
}

// fetchKey redeems a token at the site that issued it.
func fetchKey(ctx context.Context, t peer.Token, name, id string, dial dialer) (group string, key peer.Key, err error) {
	r, err := peer.JoinSites(ctx, t, peer.JoinRequest{Name: name, ID: id}, dial)
	if err == nil {
		key, err = peer.ParseKey(r.Key)
	}
	return r.Cluster, key, err
}

// Join adds the cluster to the sites that issued the token. addresses are as for Init.
func (s *Sites) Join(ctx context.Context, t peer.Token, name string, addresses []string) error {
	if err := s.checkNotSite(); err != nil {
		return err
	}
	self := s.newMember(name, addresses)
	group, key, err := fetchKey(ctx, t, name, self.ID, s.c.Dial)
	if err != nil {
		return err
	}
	if err := s.commitMembership(ctx, PersistentState{Self: self.ID, Group: group}, key); err != nil {
		return err
	}
	err = s.enterRoster(ctx, t, self)
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout) // roll back: no other member knows this site
		defer cancel()
		err = errors.Join(err, s.discardState(ctx))
	}
	return err
}

// enterRoster asks the token's site to add this one. It first waits until this site can answer, because its vote counts from then on.
func (s *Sites) enterRoster(ctx context.Context, t peer.Token, self Member) error {
	changed := s.c.Changed(ctx)
	for {
		_, linked := s.linked()
		l, err := s.leading()
		if linked && err == nil {
			r, err := s.send(ctx, Member{Name: "the site that issued the token", Addresses: t.Addresses}, Request{Change: &Change{Enter: &self}})
			if err != nil {
				return err
			}
			return l.acceptor.learn(ctx, r.Roster)
		}
		if !clock.Await(ctx, changed, pollInterval) {
			return fmt.Errorf("this node is not the coordinator of its cluster: %w", ctx.Err())
		}
	}
}

// changeRoster applies a roster change for another member or for the local operator.
func (l *leader) changeRoster(ctx context.Context, ch Change) (Roster, error) {
	if ch.Enter != nil {
		return l.proposer.ChangeRoster(ctx, "", func(r Roster) (Roster, error) { return r.With(*ch.Enter) })
	}
	roster := l.storage.Load().Roster
	m := roster.Find(ch.Remove)
	if m == nil {
		return Roster{}, fmt.Errorf("unknown site or arbitrator %s", ch.Remove)
	}
	for _, ticket := range lists.SortedKeys(l.storage.Load().Records) {
		if part := l.acceptor.Snapshot(ticket); ticket != "" && part.Lease.Holder == m.ID && !part.Lease.Free && part.Left(l.s.c.Uptime()) > 0 {
			return Roster{}, stillHoldsError(m.Name, ticket)
		}
	}
	return l.proposer.ChangeRoster(ctx, m.ID, func(r Roster) (Roster, error) { return r.Without(m.ID) })
}

func stillHoldsError(site, ticket string) error {
	return fmt.Errorf("%[1]s holds ticket %[2]s (hint: run `paceline ticket move %[3]s SITE` there to move it; if you have verified that %[1]s is permanently off: `paceline "+
		"ticket grant %[3]s --auto --confirmed-off %[1]s`)", site, ticket, cib.ShellWord(ticket))
}

// Grant acquires a ticket for this site and makes it automatic. off is a site that the operator has confirmed to be off, or "".
func (s *Sites) Grant(ctx context.Context, ticket, off string) error {
	l, err := s.leading()
	if err != nil {
		return err
	}
	roster := l.storage.Load().Roster
	switch {
	case len(roster.Members) < Automatic:
		return fmt.Errorf("there are %d sites and arbitrators, but %d are required: with two, losing either would stop the resources that depend on a ticket (hint: add an arbitrator)", len(roster.Members), Automatic)
	case len(settings.DependenciesOn(s.node.State(), ticket)) == 0:
		return fmt.Errorf("no resource depends on ticket %s here: no rsc_ticket constraint refers to it", ticket)
	}
	if off == "" {
		off = register.Nobody
	} else if m := roster.Find(off); m == nil || m.Arbitrator {
		return fmt.Errorf("unknown site %s", off)
	} else if err := l.checkOff(ctx, *m, ticket); err != nil {
		return err
	} else {
		off = m.ID
	}
	t := l.ticket(ticket)
	t.acquire()
	defer t.release()
	if l.acceptor.Snapshot(ticket).Lease.Epoch == 0 {
		if err := l.claimAll(ctx, ticket, off); err != nil {
			return err
		}
	}
	for range 2 { // the first round may only discover a higher ballot
		if offer := l.round(ctx, ticket, t, off); l.holds(t) {
			// Wait for the nodes to confirm their watchdogs, so that the response can say whether takeover is automatic.
			for i := 0; i < freedTries && offer.awaited != "" && ctx.Err() == nil; i++ {
				time.Sleep(pollInterval)
				offer = l.round(ctx, ticket, t, "")
			}
			return nil
		}
	}
	part := l.acceptor.Snapshot(ticket)
	if m := roster.Find(part.Lease.Holder); m != nil && m.ID != off && part.Left(s.c.Uptime()) > 0 {
		return fmt.Errorf("%s holds ticket %s (hint: run `paceline ticket move %s SITE` there to move it; if you have verified that %s is off, add --confirmed-off %s)",
			m.Name, ticket, cib.ShellWord(ticket), m.Name, m.Name)
	}
	return fmt.Errorf("no majority of the sites and arbitrators granted ticket %s to this site (hint: `paceline site status` shows which are reachable)", ticket)
}

// checkOff returns an error if a site that the operator has confirmed to be off responds and has the ticket. A site that failed its latest
// request is not asked again, because that would delay the takeover.
func (l *leader) checkOff(ctx context.Context, m Member, ticket string) error {
	kept := l.storage.Load()
	if m.ID == kept.Self || l.proposer.Reachability(m.ID).Fault != "" {
		return nil
	}
	r, err := l.proposer.call(ctx, kept.Self, m, Request{Roster: kept.Roster})
	if lease := r.Records[ticket].Lease; err != nil || lease.Holder != m.ID || lease.Free {
		return nil
	}
	return fmt.Errorf("%[1]s is not off: it responds and holds ticket %[2]s (hint: run `paceline ticket move %[3]s SITE` there to move it)",
		m.Name, ticket, cib.ShellWord(ticket))
}

// claimAll disables manual grants of a ticket at every other site, before its first automatic grant.
func (l *leader) claimAll(ctx context.Context, ticket, off string) error {
	kept := l.storage.Load()
	for _, m := range kept.Roster.Members {
		if m.ID == kept.Self || m.ID == off || m.Arbitrator {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		_, err := l.s.send(ctx, m, Request{Claim: ticket})
		cancel()
		if err != nil {
			return fmt.Errorf("every site must agree before ticket %s is granted automatically for the first time, and %s does not: %w",
				ticket, m.Name, err)
		}
	}
	return nil
}

// claim disables manual grants of a ticket at this site.
func (l *leader) claim(ctx context.Context, ticket string) error {
	if isManuallyGranted(l.s.node.State(), ticket) {
		return fmt.Errorf("ticket %s is granted manually there (hint: grant it with --auto at the site that holds it, or revoke it there first)", ticket)
	}
	if _, known := l.storage.Load().Records[ticket]; known {
		return nil // already automatic, and this site may hold it
	}
	if err := l.checkStopped(ticket); err != nil { // a manual revocation does not wait for the stops
		return err
	}
	return l.commitState(ctx, ticket, revoked)
}

// Release stops a ticket's resources here, and hands the ticket to another site, or to none if to is empty.
func (s *Sites) Release(ctx context.Context, ticket, to string) error {
	l, err := s.leading()
	if err != nil {
		return err
	}
	whom := register.Nobody
	if to != "" {
		roster := l.storage.Load().Roster
		m := roster.Find(to)
		if m == nil || m.Arbitrator {
			return fmt.Errorf("unknown site %s", to)
		}
		obstacle, err := l.checkTarget(ctx, *m, ticket)
		if err != nil {
			return fmt.Errorf("%w; nothing was stopped", err)
		}
		if obstacle != "" && !s.node.Inactive(ctx, ticket) { // otherwise the move interrupts nothing
			return fmt.Errorf("%s cannot run the resources of ticket %s: %s; nothing was stopped (hint: fix that at %[1]s, or stop the resources here to move the ticket anyway)",
				m.Name, ticket, obstacle)
		}
		whom = m.ID
	}
	if err := l.releaseTicket(ctx, ticket, whom); err != nil || to == "" {
		return err
	}
	if !l.awaitAcquired(ctx, ticket, whom) {
		return fmt.Errorf("this site has stopped the resources and released ticket %s, but %s has not acquired it yet; if it does not, another site will (hint: check `paceline site status`)", ticket, to)
	}
	return nil
}

// checkTarget returns an error unless another site would acquire a ticket that is released to it. obstacle is why that site would then not
// run the ticket's resources, or "".
func (l *leader) checkTarget(ctx context.Context, m Member, ticket string) (obstacle string, err error) {
	kept := l.storage.Load()
	r, err := l.proposer.call(ctx, kept.Self, m, Request{Roster: kept.Roster, Offered: ticket})
	if err != nil {
		return "", fmt.Errorf("%s does not respond: %w", m.Name, err)
	}
	if _, hangs := r.Hangs[ticket]; !hangs {
		return "", fmt.Errorf("no resource depends on ticket %s at %s: no rsc_ticket constraint refers to it there", ticket, m.Name)
	}
	return r.Obstacle, nil
}

// awaitAcquired waits up to two renewal intervals for the target site to acquire a released ticket, and reports whether it did.
func (l *leader) awaitAcquired(ctx context.Context, ticket, whom string) bool {
	t := l.ticket(ticket)
	for end := time.Now().Add(2 * l.rules().Pause()); ; {
		part := l.acceptor.Snapshot(ticket)
		l.mu.Lock()
		t.vote = part
		l.mu.Unlock()
		if part.Lease.Holder == whom && !part.Lease.Free {
			return true
		}
		if time.Now().After(end) || !clock.Sleep(ctx, pollInterval) {
			return false
		}
	}
}
