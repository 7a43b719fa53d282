package dnsupdate

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"paceline/agent/sys/lists"
	"paceline/resources/cluster"
	"paceline/resources/host/parallel"
	"paceline/resources/host/watch"
)

const (
	// shareTimeout bounds writing the memo to other nodes.
	shareTimeout = 3 * time.Second
	// recallMax bounds reading it, which delays the first update. The local copy is available at once.
	recallMax = time.Second
)

// memo is what the next node to run the resource cannot learn from the servers.
type memo struct {
	place  place
	theirs map[rrsetKey][]string // external records, which would pass for paceline's if they point only to the cluster
}

// register replicates the memo in private node attributes.
type register struct {
	host     cluster.Host
	resource string
	log      *slog.Logger

	mu        sync.Mutex
	published memo
	upToDate  []string // nodes that have it and have been reachable since
	lastError string   // the last error, to log it only once
}

// Attribute names of the memo's two parts.
func (r *register) placeName() string  { return "dns-update-in-" + r.resource }
func (r *register) theirsName() string { return Agent.Type + "-" + r.resource }

// publish writes the memo to the reachable nodes that lack it: at once if the external records changed, otherwise only with refresh.
func (r *register) publish(ctx context.Context, s cluster.State, m memo, refresh bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var reachable []string
	for _, n := range s.Nodes {
		if n.Heard {
			reachable = append(reachable, n.Name)
		}
	}
	r.upToDate = slices.DeleteFunc(r.upToDate, func(n string) bool { return !slices.Contains(reachable, n) })
	others := !maps.EqualFunc(m.theirs, r.published.theirs, slices.Equal)
	if others || !maps.Equal(m.place, r.published.place) {
		r.upToDate = nil
	}
	missing := lists.Without(reachable, r.upToDate...)
	if len(missing) == 0 || !refresh && !others {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	err := r.share(ctx, r.placeName(), m.place, missing)
	if others || len(m.theirs) > 0 {
		err = errors.Join(err, r.share(ctx, r.theirsName(), m.theirs, missing))
	}
	silent := ""
	if err == nil {
		r.published, r.upToDate = m, append(r.upToDate, missing...)
	} else if silent = err.Error(); silent != r.lastError {
		r.log.Warn("cannot share the list of externally changed DNS records with all nodes", "res", r.resource, "err", err)
	}
	r.lastError = silent
}

func (r *register) share(ctx context.Context, name string, value any, nodes []string) error {
	b, err := json.Marshal(value)
	if err != nil {
		return err
	}
	errs := make([]error, len(nodes))
	parallel.Each(nodes, func(i int, node string) {
		errs[i] = r.host.SetPrivate(ctx, node, name, base64.RawURLEncoding.EncodeToString(b))
	})
	return errors.Join(errs...)
}

// recall reads the memo from all nodes.
func (r *register) recall(ctx context.Context) memo {
	m := memo{theirs: map[rrsetKey][]string{}}
	ctx, cancel := context.WithTimeout(ctx, recallMax)
	defer cancel()
	var both sync.WaitGroup
	both.Go(func() {
		for _, one := range recall[place](ctx, r, r.placeName()) {
			m.place = one
		}
	})
	both.Go(func() {
		for _, one := range recall[map[rrsetKey][]string](ctx, r, r.theirsName()) {
			maps.Copy(m.theirs, one)
		}
	})
	both.Wait()
	r.published.theirs = m.theirs
	return m
}

// recall decodes an attribute's value on every node.
func recall[V any](ctx context.Context, r *register, name string) []V {
	values, err := r.host.Private(ctx, name)
	if watch.Failed(ctx, err) {
		r.log.Warn("cannot read the saved state of the DNS records from any node", "attribute", name, "err", err)
	}
	var out []V
	for _, v := range values {
		var one V
		if b, err := base64.RawURLEncoding.DecodeString(v); err == nil && json.Unmarshal(b, &one) == nil {
			out = append(out, one)
		}
	}
	return out
}

// theirs returns the external records of conflicts.
func theirs(others []conflict) map[rrsetKey][]string {
	out := map[rrsetKey][]string{}
	for _, c := range others {
		out[c.at] = c.there.data
	}
	return out
}
