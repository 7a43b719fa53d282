package api

import (
	"context"
	"net/http"
	"strings"
)

// HeaderOccasion carries the Occasion of a request. Older releases ignore it.
const HeaderOccasion = "Paceline-Occasion"

// Occasion says in what circumstances a request is made. It grants no rights.
type Occasion string

// The occasions.
const (
	AtTerminal Occasion = "terminal" // an operator can confirm what a script is only warned of
	ByAgent    Occasion = "agent"    // a resource agent asks: a read waits for a coordinator, unless it must stop on an isolated node
	Restoring  Occasion = "restore"  // the configuration is from a backup, and may predate a check of its parameters
)

type occasionKey struct{}

func occasionOf(ctx context.Context) Occasion {
	o, _ := ctx.Value(occasionKey{}).(Occasion)
	return o
}

// Has reports whether an occasion includes another.
func (o Occasion) Has(part Occasion) bool { return strings.Contains(string(o), string(part)) }

// WithOccasion returns a context whose requests have the occasion. Those that are Restoring remain so.
func WithOccasion(ctx context.Context, o Occasion) context.Context {
	if occasionOf(ctx).Has(Restoring) {
		o += " " + Restoring
	}
	return context.WithValue(ctx, occasionKey{}, o)
}

// SetOccasion gives a request the occasion of its context.
func SetOccasion(r *http.Request) {
	if o := occasionOf(r.Context()); o != "" {
		r.Header.Set(HeaderOccasion, string(o))
	}
}
