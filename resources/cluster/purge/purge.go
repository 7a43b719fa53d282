// Package purge is the replicated state of cache purges: numbered requests (orders), and each cache's progress through them.
//
// Guarantee: a cache that applies After's result misses no order, however long its node was down: if it is behind the retained orders, it
// is emptied. The same holds between sites that Merge each other's orders.
package purge

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// PathMax bounds a path in bytes.
	PathMax = 1000
	// keptMax and bytesMax bound the retained orders, which are all committed again with each new one.
	keptMax  = 100
	bytesMax = 16 << 10
)

// Order is one purge request.
type Order struct {
	Number int64  `json:"n"`
	Path   string `json:"path"`
	From   string `json:"from,omitempty"`   // its origin; "" if it replaces missed orders
	Serial int64  `json:"serial,omitempty"` // its number among those of that origin
}

// Orders are the purge requests of one cache resource.
type Orders struct {
	Since int64   `json:"since,omitempty"` // Unix milliseconds of the first; differs from an earlier resource of the same name
	Last  int64   `json:"last,omitempty"`  // number of the newest; 0: there was none
	Kept  []Order `json:"kept,omitempty"`  // oldest first
	// Origin distinguishes local orders from those of other sites, and of an earlier resource of the same name.
	Origin string `json:"origin,omitempty"`
	Seen   Seen   `json:"seen,omitempty"`
}

// Done is the last order that a cache has applied.
type Done struct {
	Since int64 `json:"since"`
	Last  int64 `json:"last"`
}

// Check validates a path to purge.
func Check(path string) error {
	switch {
	case !strings.HasPrefix(path, "/"):
		return errors.New("the path must start with / and must not include a host name")
	case len(path) > PathMax:
		return fmt.Errorf("the path must not exceed %d bytes", PathMax)
	case strings.ContainsFunc(path, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return errors.New("the path must not contain control characters")
	}
	return nil
}

// Add appends an order. origin must be globally unique; only that of the first local order is used.
func (o Orders) Add(path, origin string, now time.Time) Orders {
	o.Origin = cmp.Or(o.Origin, origin)
	return o.append(Order{Path: path, From: o.Origin, Serial: o.Seen[o.Origin] + 1}, now)
}

// append numbers an order and drops the oldest ones.
func (o Orders) append(k Order, now time.Time) Orders {
	if o.Last == 0 {
		o.Since = now.UnixMilli()
	}
	o.Last++
	k.Number = o.Last
	o.Kept, o.Seen = append(slices.Clone(o.Kept), k), o.Seen.with(k.From, k.Serial)
	size := 0
	for i, order := range slices.Backward(o.Kept) {
		size += len(order.Path) + len(order.From)
		if len(o.Kept)-i > keptMax || size > bytesMax {
			o.Kept = o.Kept[i+1:]
			break
		}
	}
	return o
}

// Done returns the progress of a cache that has applied all orders.
func (o Orders) Done() Done { return Done{o.Since, o.Last} }

// After returns the paths that a cache has yet to purge, or that it is to be emptied.
func (o Orders) After(d Done) (paths []string, all bool) {
	switch {
	case d == o.Done() || o.Last == 0:
		return nil, false
	case d.Since != o.Since && d.Since != 0, d.Last > o.Last, len(o.Kept) == 0, o.Kept[0].Number > d.Last+1:
		return nil, true
	}
	for _, k := range o.Kept {
		if k.Number > d.Last {
			paths = append(paths, k.Path)
		}
	}
	return paths, false
}
