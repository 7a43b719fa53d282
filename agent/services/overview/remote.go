package overview

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync/atomic"

	"paceline/agent/network/nodeapi"
	"paceline/agent/services/overview/summary"
)

// ServeRemote answers a remote node's request for the shared state, and passes all others to rest. The node gets only the units, because
// parameters can contain passwords.
func (o *Overview) ServeRemote(rest http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != sharedCall.Path {
			rest.ServeHTTP(w, r)
		} else if s, err := sharedCall.Ask(r.Context(), o.c.Node, nodeapi.None{}); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else {
			_ = json.NewEncoder(w).Encode(summary.Shared{Units: s.Units, Owners: s.Owners}) // on failure, the node asks again
		}
	})
}

// Remote is what a remote node knows of the configured units.
type Remote struct {
	epoch  int64
	names  []string
	owners atomic.Value
}

// Units is Overview.Units for one goroutine. It asks the connected member whenever the configuration's epoch has changed.
func (r *Remote) Units(ctx context.Context, member http.RoundTripper, epoch int64) (names []string, ok bool) {
	if epoch != 0 && epoch != r.epoch {
		s, err := sharedCall.Over(ctx, member, "cluster", nodeapi.None{})
		if refusal, ok := errors.AsType[*nodeapi.Refusal](err); err == nil || ok && (refusal.Status == http.StatusForbidden || refusal.Status == http.StatusNotFound) {
			r.owners.Store(s.Owners) // none through a member of an earlier release, which would not report their removal
		}
		if err != nil {
			return nil, false
		}
		r.names = s.Units
	}
	r.epoch = epoch
	return r.names, epoch != 0
}

// UnitOwners returns the resources of Units, as last known.
func (r *Remote) UnitOwners() []summary.UnitOwner {
	owners, _ := r.owners.Load().([]summary.UnitOwner)
	return owners
}
