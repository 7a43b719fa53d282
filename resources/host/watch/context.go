package watch

import (
	"context"
	"io"
)

// CloseWhenDone closes c when ctx ends, which interrupts its blocked calls. stop is that of context.AfterFunc.
func CloseWhenDone(ctx context.Context, c io.Closer) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = c.Close() })
}

// Failed reports whether err is a failure of its own, and not an effect of the end of ctx.
func Failed(ctx context.Context, err error) bool { return err != nil && ctx.Err() == nil }
