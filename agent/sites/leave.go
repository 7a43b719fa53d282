package sites

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// errAlone is wrapped by Leave if no other site confirmed the removal.
var errAlone = errors.New("no other site confirmed the removal of this one")

// ErrAlone reports whether Leave failed only because no other site confirmed, so that it would succeed with alone.
func ErrAlone(err error) bool { return errors.Is(err, errAlone) }

// Leave removes the cluster from the roster and discards its site state; tickets are manual afterwards. With alone, it proceeds even if no
// other site confirms. The others then still count it as a member.
func (s *Sites) Leave(ctx context.Context, alone bool) error {
	kept := loadState(s.node.State())
	if kept.Self == "" {
		return errors.New("this cluster is not a site")
	}
	l, err := s.leading()
	if err != nil {
		return err
	}
	resume, err := l.suspend()
	if err != nil {
		return err
	}
	if err = requestRemoval(ctx, kept, s.send, alone); err == nil {
		err = s.discardState(ctx)
	}
	if err != nil {
		resume()
	}
	return err
}

// suspend stops requesting tickets until resume is called. It fails if the site holds one.
func (l *leader) suspend() (resume func(), err error) {
	l.leaving.Store(true)
	for name := range l.storage.Load().Records {
		if name == "" {
			continue
		}
		t := l.ticket(name)
		t.acquire() // wait for a round in progress
		holds := l.holds(t)
		t.release()
		if holds {
			l.leaving.Store(false)
			return nil, fmt.Errorf("this site holds ticket %s (hint: move it with `paceline ticket move %s SITE`, or revoke it with `paceline ticket revoke %s --auto`)", name, cib.ShellWord(name), cib.ShellWord(name))
		}
	}
	return func() { l.leaving.Store(false) }, nil
}

// requestRemoval asks another site to remove this member. It succeeds if there is no other site, and with alone in any case.
func requestRemoval(ctx context.Context, kept PersistentState, ask func(context.Context, Member, Request) (Reply, error), alone bool) error {
	if kept.Roster.Find(kept.Self) == nil { // the others have already removed it
		return nil
	}
	var failed []error
	for _, m := range kept.Roster.Members {
		if m.ID == kept.Self || m.Arbitrator {
			continue
		}
		_, err := ask(ctx, m, Request{Change: &Change{Remove: kept.Self}})
		if err == nil {
			return nil
		}
		failed = append(failed, err)
	}
	if alone || failed == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errAlone, joinErrors(failed))
}

// discardState deletes the site state, and makes all automatic tickets manual and revoked.
func (s *Sites) discardState(ctx context.Context) error {
	var batch []cib.Change
	for _, t := range s.node.State().Status.Tickets {
		if t.ID == selfTicket || t.ID == keyTicket || strings.HasPrefix(t.ID, recordTicket) {
			batch = append(batch, storeValue(t.ID, nil))
		} else if _, marked := settings.GivenBySites(t); marked {
			next := *t
			next.Granted = "false"
			next.Extra = withoutSites(t.Extra)
			batch = append(batch, cib.Change{SetTicket: &cib.SetTicket{ID: t.ID, State: &next}})
		}
	}
	if err := (cibStorage{node: s.node}).commit(ctx, batch...); err != nil {
		return fmt.Errorf("discard the site configuration: %w", err)
	}
	return nil
}

// Remove removes an arbitrator, or another site that holds no ticket.
func (s *Sites) Remove(ctx context.Context, name string) error {
	l, err := s.leading()
	if err != nil {
		return err
	}
	kept := l.storage.Load()
	if m := kept.Roster.Find(name); m != nil && m.ID == kept.Self {
		return errors.New("that is the local site (hint: use `paceline site leave`)")
	}
	_, err = l.changeRoster(ctx, Change{Remove: name})
	return err
}
