package api

import (
	"context"
	"net/http"
)

// HeaderOccasion carries the Occasion of a request. Older releases ignore it.
const HeaderOccasion = "Paceline-Occasion"

// Occasion says in what circumstances a change is requested. It grants no rights.
type Occasion string

// The occasions.
const (
	AtTerminal Occasion = "terminal" // an operator can confirm what a script is only warned of
	Restoring  Occasion = "restore"  // the configuration is from a backup, and may predate a check of its parameters
)

type occasionKey struct{}

// WithOccasion returns a context whose requests have the occasion, unless they are Restoring.
func WithOccasion(ctx context.Context, o Occasion) context.Context {
	if ctx.Value(occasionKey{}) == Restoring {
		return ctx
	}
	return context.WithValue(ctx, occasionKey{}, o)
}

// SetOccasion gives a request the occasion of its context.
func SetOccasion(r *http.Request) {
	if o, _ := r.Context().Value(occasionKey{}).(Occasion); o != "" {
		r.Header.Set(HeaderOccasion, string(o))
	}
}
