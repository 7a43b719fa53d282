// Package clock provides the cancelable pause of agents that poll or retry.
package clock

import (
	"context"
	"time"
)

// Sleep waits for d. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool { return Await(ctx, nil, d) }

// Await is Sleep, but ends early on a signal.
func Await(ctx context.Context, signal <-chan struct{}, d time.Duration) bool {
	select {
	case <-signal:
	case <-time.After(d):
	case <-ctx.Done():
		return false
	}
	return true
}
