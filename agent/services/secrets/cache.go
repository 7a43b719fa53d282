package secrets

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"paceline/agent/network/nodeapi"
	"paceline/agent/sys/durable"
	"paceline/resources/host/clock"
	"paceline/resources/host/statefile"
)

const (
	// cachedWait bounds the wait for a current value if an earlier one is known. It delays an operation, also a stop on a node that is cut off.
	cachedWait = time.Second
	// coordinatorWait is how long only the coordinator is asked.
	coordinatorWait = cachedWait / 2
	// retryAfter is how long known values are used without asking after the cluster has failed to respond.
	retryAfter = 5 * time.Second
	// firstWait bounds the wait for a value that is not known yet. It outlasts an election.
	firstWait = 5 * time.Second
	// firstPause separates the attempts during firstWait.
	firstPause = 250 * time.Millisecond
)

// Cache provides secrets on a node that has no log. It asks the cluster for each operation, and remembers the answers, so that monitors and
// stops still work when the node is cut off or its daemon restarts.
type Cache struct {
	ctx  context.Context
	path string
	ask  func(ctx context.Context, name string) (string, error)
	log  *slog.Logger

	mu     sync.Mutex
	values map[string]string
	quiet  time.Time // until when known values are used without asking
}

// NewCache returns a cache that asks until ctx ends. path is a file in the runtime directory, which is in memory and empty after a reboot.
func NewCache(ctx context.Context, path string, ask func(ctx context.Context, name string) (string, error), log *slog.Logger) *Cache {
	c := &Cache{ctx: ctx, path: path, ask: ask, log: log}
	if statefile.IsFailure(durable.ReadJSON(path, &c.values)) {
		log.Warn("ignoring the cached secrets, which cannot be read", "path", path) // the cause may quote the file
	}
	if c.values == nil {
		c.values = map[string]string{}
	}
	return c
}

// Lookup is a secret.Store.
func (c *Cache) Lookup(name string) (string, error) {
	c.mu.Lock()
	last, known := c.values[name]
	quiet := time.Now().Before(c.quiet)
	c.mu.Unlock()
	if known && quiet {
		return last, nil
	}
	value, err := c.fetch(name, known)

	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		if c.values[name] != value {
			c.values[name] = value
			c.save()
		}
		return value, nil
	case known && !isGone(err):
		if !isFinal(err) {
			c.quiet = time.Now().Add(retryAfter)
		}
		return last, nil
	case known:
		delete(c.values, name)
		c.save()
	}
	return "", fmt.Errorf("get secret %s from the cluster: %w", name, err)
}

func (c *Cache) fetch(name string, known bool) (string, error) {
	wait := firstWait
	if known {
		wait = cachedWait
	}
	ctx, cancel := context.WithTimeout(c.ctx, wait)
	defer cancel()
	for {
		value, err := c.ask(ctx, name)
		if err == nil || known || isFinal(err) || !clock.Sleep(ctx, firstPause) {
			return value, err
		}
	}
}

// isFinal reports whether the cluster has refused a request, so that a retry is pointless.
func isFinal(err error) bool {
	r, ok := errors.AsType[*nodeapi.Refusal](err)
	return ok && r.Status < 500
}

func (c *Cache) save() {
	if err := durable.WriteJSON(c.path, 0o600, c.values); err != nil {
		c.log.Warn("cannot cache the secrets for a restart of the daemon", "err", err)
	}
}
