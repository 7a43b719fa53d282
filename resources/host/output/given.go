package output

import (
	"context"
	"errors"
)

type givenKey struct{}

// WithGiven returns a context in which Hide masks the node's secrets: what given returns at that time.
func WithGiven(ctx context.Context, given func() []string) context.Context {
	return context.WithValue(ctx, givenKey{}, given)
}

// Hide masks the node's secrets and the caller's own in what a program or a device has answered. It serves what runs outside of an
// operation too, such as trackers, hooks, fencing and alerts.
func Hide(ctx context.Context, text string, own ...string) string {
	if given, _ := ctx.Value(givenKey{}).(func() []string); given != nil {
		own = append(given(), own...)
	}
	return Hider(own)(text)
}

// HideError is Hide for an error, which may be nil. One without a secret is returned as it is.
func HideError(ctx context.Context, err error, own ...string) error {
	if err != nil {
		if text := Hide(ctx, err.Error(), own...); text != err.Error() {
			return errors.New(text)
		}
	}
	return err
}
