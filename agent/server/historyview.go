package server

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/access"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
)

// historyView is what one limited user may read of the stored revisions. Its parts are computed on demand.
type historyView struct {
	rights    access.Rights // with every deny that the user's roles had in those revisions
	revisions []uint64      // ascending
	full      map[uint64]*cib.Configuration

	mu            sync.Mutex
	seen          map[uint64]*cib.Configuration
	hidden        []string // names and values that are hidden in any revision
	values        []string
	hiddenIsKnown bool
}

// historyCache caches the history views of a few users until the configuration changes.
type historyCache struct {
	mu     sync.Mutex
	newest uint64
	byUser map[string]*historyView
}

func (s *handler) historyViewOf(ctx context.Context, r *authorizer) *historyView {
	key := fmt.Sprint(r.who.Name, r.who.Groups, r.who.Scope)
	s.pasts.mu.Lock()
	defer s.pasts.mu.Unlock()
	if s.pasts.byUser == nil || s.pasts.newest != r.revision || len(s.pasts.byUser) > historyViewsMax {
		s.pasts.newest, s.pasts.byUser = r.revision, map[string]*historyView{}
	}
	if p := s.pasts.byUser[key]; p != nil {
		return p
	}
	p := &historyView{full: map[uint64]*cib.Configuration{}, seen: map[uint64]*cib.Configuration{}}
	var list []*cib.Configuration
	for rev := r.revision - min(r.revision, originMax); rev <= r.revision; rev++ {
		if c, err := s.State.At(ctx, rev); err == nil && c != nil { // else it is no longer stored
			p.revisions, p.full[rev], list = append(p.revisions, rev), c, append(list, c)
		}
	}
	p.rights = r.ForPast(r.cib, list)
	s.pasts.byUser[key] = p
	return p
}

// filter filters the configuration of any revision.
func (p *historyView) filter(c *cib.Configuration) (*cib.Configuration, error) {
	seen, err := p.rights.Read(&cib.CIB{Configuration: *c})
	if err != nil {
		return nil, err
	}
	return &seen.Configuration, nil
}

// at returns the filtered revision at index i, or an empty configuration for i < 0. The caller holds p.mu.
func (p *historyView) at(i int) (*cib.Configuration, error) {
	if i < 0 {
		return &cib.Configuration{}, nil
	}
	rev := p.revisions[i]
	if p.seen[rev] == nil {
		seen, err := p.filter(p.full[rev])
		if err != nil {
			return nil, err
		}
		p.seen[rev] = seen
	}
	return p.seen[rev], nil
}

// filterCommit reduces a commit to the difference between the readable parts of two revisions. The message is dropped if any change is.
func (p *historyView) filterCommit(c api.Commit) (api.Commit, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := len(c.Changes)
	c.Changes = []api.Change{}
	if i := slices.Index(p.revisions, c.Revision); i >= 0 {
		before, err := p.at(i - 1)
		if err != nil {
			return c, err
		}
		after, err := p.at(i)
		if err != nil {
			return c, err
		}
		c.Changes = status.Differences(before, after)
	}
	if len(c.Changes) < all {
		c.Message = ""
	}
	return c, nil
}

// hiddenTerms returns the names and values that are hidden in any stored revision.
func (p *historyView) hiddenTerms() (hidden, values []string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.hiddenIsKnown {
		return p.hidden, p.values, nil
	}
	for i, rev := range p.revisions {
		c, err := p.at(i)
		if err != nil {
			return nil, nil, err
		}
		full, seen := &cib.CIB{Configuration: *p.full[rev]}, &cib.CIB{Configuration: *c}
		hidden, values = append(hidden, access.Hidden(full, seen)...), append(values, access.Values(full, seen)...)
	}
	p.hidden, p.values, p.hiddenIsKnown = lists.SortUnique(hidden), lists.SortUnique(values), true
	return p.hidden, p.values, nil
}

// commits returns the newest n commits, filtered for the caller. Handlers must get commits only from here, so that the names of deleted
// objects are masked in the rest of the response too.
func (s *handler) commits(ctx context.Context, q *request, n int) ([]api.Commit, error) {
	list, err := s.State.History(ctx, n)
	if err != nil || !q.may.limited {
		return list, err
	}
	q.may.coverHistory()
	out := make([]api.Commit, len(list))
	for i, c := range list {
		if out[i], err = q.may.history().filterCommit(c); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// dropUnfilterable drops, for a limited user, the events before the oldest stored commit: what was hidden then is no longer known.
func (s *handler) dropUnfilterable(ctx context.Context, q *request, events []api.TimelineEvent) ([]api.TimelineEvent, error) {
	if !q.may.limited {
		return events, nil
	}
	q.may.coverHistory()
	if p := q.may.history(); len(p.revisions) == 0 || p.revisions[0] <= 1 {
		return events, nil
	}
	commits, err := s.State.History(ctx, originMax)
	if err != nil || len(commits) == 0 {
		return events, err
	}
	oldest := commits[len(commits)-1].Time
	return slices.DeleteFunc(events, func(e api.TimelineEvent) bool { return e.Time.Before(oldest) }), nil
}
