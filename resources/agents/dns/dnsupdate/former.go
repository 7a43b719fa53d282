package dnsupdate

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"paceline/agent/sys/lists"
	"paceline/resources/cluster"
	"paceline/resources/host/clock"

	"github.com/miekg/dns"
)

// removalRetry is the pause between attempts to remove records from the previous server.
const removalRetry = 10 * time.Second

// place holds the parameters that say which records are kept where. It is shared with other nodes, so it has no key.
type place map[string]string

func placeOf(params map[string]string) place {
	p := place{}
	for _, name := range placeParams {
		if value := params[name]; value != "" {
			p[name] = value
		}
	}
	return p
}

// former is the server and zone that the resource used before its parameters changed.
type former struct {
	config config
	ours   map[rrsetKey]written  // what paceline wrote there
	theirs map[rrsetKey][]string // records changed outside the cluster
}

// isElsewhere reports whether two configurations differ in server or zone.
func isElsewhere(a, b config) bool { return a.server != b.server || a.zone.Origin != b.zone.Origin }

// formerOf returns the records' previous location, from this node's last run and the shared memo, or nil if they have not moved. The memo
// has no key, so the current key is assumed.
func formerOf(c config, last *former, known memo) *former {
	if len(known.place) > 0 && (last == nil || !maps.Equal(placeOf(last.config.params), known.place)) {
		params := maps.Clone(c.params)
		for _, name := range placeParams {
			delete(params, name)
		}
		maps.Copy(params, known.place)
		was, err := readConfig(params)
		if err != nil {
			return nil // written by another release
		}
		last = &former{config: was, theirs: known.theirs}
	}
	if last == nil || !isElsewhere(last.config, c) {
		return nil
	}
	return last
}

// hasMoved reports whether the records are in their new location and may remain in the old one.
func (v *updater) hasMoved() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.former != nil && v.synced
}

// removeFormer removes the records from their previous location. It runs once they are in the new one, so that none is missing in between.
// Errors degrade the resource until it succeeds or the resource is restarted.
func (v *updater) removeFormer(ctx context.Context) {
	for !v.tryRemoveFormer(ctx) {
		if !clock.Sleep(ctx, removalRetry) {
			return
		}
	}
}

// tryRemoveFormer makes one attempt, and reports whether the removal is complete.
func (v *updater) tryRemoveFormer(ctx context.Context) bool {
	v.mu.Lock()
	f, c := v.former, v.config
	v.mu.Unlock()
	s, _ := v.view.Now()
	if s.MayAnswer() != "" {
		return false
	}
	within, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	done, err := f.remove(within, c, s)
	if ctx.Err() != nil { // canceled: the outcome is unknown
		return false
	}
	behind := ""
	if err != nil {
		behind = fmt.Sprintf("%s may still exist on the previous server %s: %v. Removal is retried automatically; if that server is permanently gone, `paceline resource restart %s` clears this message", f.config.listed(), f.config.server, err, cluster.Base(v.resource))
	}
	v.change(func() {
		v.removalError = behind
		if done {
			v.former = nil
		}
	})
	return done
}

// remove deletes the records, unless the new location is the same one under another name. done reports that nothing is left to do.
func (f *former) remove(ctx context.Context, c config, s cluster.State) (done bool, err error) {
	old, now := clientFor(f.config), clientFor(c)
	if f.config.zone.Origin == c.zone.Origin {
		if sameHost(ctx, f.config.server, c.server) {
			return true, nil
		}
		if same, err := sameZone(ctx, old, now); err != nil || same {
			return false, err
		}
	}
	err = f.clear(ctx, old, s)
	return err == nil, err
}

// listed joins the full names for a message.
func (c config) listed() string {
	var out []string
	for _, n := range c.zone.Names {
		out = append(out, strings.TrimSuffix(c.zone.Full(n.Label), "."))
	}
	return strings.Join(out, ", ")
}

// clear removes the records, except those changed outside the cluster.
func (f *former) clear(ctx context.Context, srv server, s cluster.State) error {
	there, err := srv.read(ctx, f.config.rrsets())
	if err != nil {
		return err
	}
	k := syncer{ours: map[rrsetKey]written{}, save: func(map[rrsetKey]written) error { return nil }}
	maps.Copy(k.ours, f.ours)
	looks := looksOwn(f.config.zone, s)
	for at, is := range there { // another node may have changed them since
		if len(is.data) > 0 && !k.ours[at].has(is) && !slices.Equal(f.theirs[at], is.data) && looks(at, is) {
			k.ours[at] = written{Sets: [][]string{is.data}}
		}
	}
	return k.clear(ctx, srv, f.config.zone)
}

// rrsets lists all RRsets that the configuration may have created.
func (c config) rrsets() []rrsetKey {
	var out []rrsetKey
	for _, n := range c.zone.Names {
		out = append(out, rrsetKey{c.zone.Full(n.Label), dns.TypeA}, rrsetKey{c.zone.Full(n.Label), dns.TypeAAAA})
	}
	for _, p := range c.zone.Ports {
		out = append(out, rrsetKey{p.Service + "." + c.zone.Full(p.Of), dns.TypeSRV})
	}
	return out
}

// sameZone reports whether two servers have the same zone, as aliases or by replication. Every change alters the SOA record, so the old
// server's is read twice: a change in between must not make one zone look like two.
func sameZone(ctx context.Context, old, now client) (bool, error) {
	var seen []records
	for _, c := range []client{old, now, old} {
		at := rrsetKey{c.zone.Origin, dns.TypeSOA}
		got, err := c.read(ctx, []rrsetKey{at})
		if err != nil {
			return false, err
		}
		seen = append(seen, got[at])
	}
	return seen[0].same(seen[1]) || !seen[0].same(seen[2]), nil
}

// sameHost says whether two servers, given with their ports, have an address in common.
func sameHost(ctx context.Context, a, b string) bool {
	hostA, portA, _ := net.SplitHostPort(a)
	hostB, portB, _ := net.SplitHostPort(b)
	if portA != portB {
		return false
	}
	at, err := net.DefaultResolver.LookupHost(ctx, hostA)
	if err != nil {
		return false
	}
	bt, err := net.DefaultResolver.LookupHost(ctx, hostB)
	return err == nil && lists.Overlap(at, bt)
}

// placeParams are the parameters that make up a place.
var placeParams = []string{"server", "zone", "records", "ttl"}
