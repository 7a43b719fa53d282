package dnsupdate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"paceline/resources/agents/dns/names"
	"paceline/resources/cluster"

	"github.com/miekg/dns"
)

// roundsMax bounds the attempts when records change concurrently.
const roundsMax = 3

// server is a DNS server that accepts updates.
type server interface {
	read(ctx context.Context, spots []rrsetKey) (map[rrsetKey]records, error)
	update(ctx context.Context, m *dns.Msg) (changed bool, err error)
}

// syncer synchronizes the records of one server.
type syncer struct {
	ours   map[rrsetKey]written // what paceline wrote
	cached map[rrsetKey]records // cache of the server's records; nil if it must be queried
	save   func(map[rrsetKey]written) error
	// theirs holds records changed outside the cluster, including those seen by the previous node.
	theirs map[rrsetKey][]string
}

// sync brings a server up to date and returns the records changed outside the cluster. With refresh it ignores the cache.
func (k *syncer) sync(ctx context.Context, srv server, z *names.Zone, s cluster.State, refresh bool) ([]conflict, error) {
	w := desiredRecords(z, s)
	looks := looksOwn(z, s)
	own := func(at rrsetKey, is records) bool {
		if data, seen := k.theirs[at]; seen && slices.Equal(data, is.data) {
			return false
		}
		return looks(at, is)
	}
	for range roundsMax {
		if err := k.fetch(ctx, srv, w, refresh); err != nil {
			return nil, err
		}
		todo, others := plan(w, k.cached, k.ours, own)
		if len(todo) == 0 {
			return others, k.settle(w)
		}
		refresh = false
		for _, batch := range batches(todo) {
			changed, err := k.replace(ctx, srv, z.Origin, batch)
			if err != nil {
				return nil, err
			}
			if changed {
				k.cached = nil
				break
			}
		}
	}
	return nil, fmt.Errorf("the records keep changing during the update: check whether another cluster or resource manages the same names")
}

// fetch queries the relevant RRsets that are not cached, or all of them with refresh.
func (k *syncer) fetch(ctx context.Context, srv server, w desired, refresh bool) error {
	spots := map[rrsetKey]bool{}
	for at := range w.at {
		spots[at] = true
	}
	for at := range k.ours {
		spots[at] = true
	}
	if !refresh {
		for at := range k.cached {
			delete(spots, at)
		}
	}
	if len(spots) == 0 {
		return nil
	}
	seen, err := srv.read(ctx, slices.SortedFunc(maps.Keys(spots), compareKeys))
	if err != nil {
		k.cached = nil
		return err
	}
	if refresh || k.cached == nil {
		k.cached = map[rrsetKey]records{}
	}
	maps.Copy(k.cached, seen)
	return nil
}

// replace sends changes. It saves both the old and the new data first, so that after a crash either is recognized as paceline's.
func (k *syncer) replace(ctx context.Context, srv server, zone string, todo []change) (changed bool, err error) {
	m, err := message(zone, todo)
	if err != nil {
		return false, err
	}
	for _, c := range todo {
		k.ours[c.at] = written{Sets: [][]string{c.from.data, c.to.data}}
	}
	if err := k.save(k.ours); err != nil {
		return false, err
	}
	changed, err = srv.update(ctx, m)
	if err != nil || changed {
		k.cached = nil
		return changed, err
	}
	for _, c := range todo {
		k.cached[c.at], k.ours[c.at] = c.to, written{c.to.ttl, [][]string{c.to.data}}
	}
	return false, k.save(k.ours)
}

// settle records the RRsets that are as desired, and forgets those no longer needed.
func (k *syncer) settle(w desired) error {
	next := maps.Clone(k.ours)
	for at, want := range w.at {
		if k.cached[at].same(want) {
			next[at] = written{want.ttl, [][]string{want.data}}
		}
	}
	for at := range k.ours {
		if _, wanted := w.at[at]; !wanted && !w.stay[at.name] {
			delete(next, at) // deleted, or no longer ours
		}
	}
	if maps.EqualFunc(next, k.ours, func(a, b written) bool { return a.TTL == b.TTL && slices.EqualFunc(a.Sets, b.Sets, slices.Equal) }) {
		return nil
	}
	k.ours = next
	return k.save(next)
}

// describeConflicts formats conflicts as one line with a hint.
func describeConflicts(others []conflict) string {
	var list []string
	for _, c := range others {
		list = append(list, c.String())
	}
	return strings.Join(list, "; ") + ": delete the record on the server so that paceline can create its own, or remove the name from the records parameter"
}

// clear deletes the records that paceline wrote in a zone.
func (k *syncer) clear(ctx context.Context, srv server, z *names.Zone) error {
	_, err := k.sync(ctx, srv, &names.Zone{Origin: z.Origin, TTL: z.TTL}, cluster.State{}, true)
	return err
}
