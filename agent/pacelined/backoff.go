package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"paceline/resources/host/statefile"
)

const (
	// stableAfter is the uptime after which a start counts as successful.
	stableAfter = 10 * time.Second
	// backoffFirst is the delay after the third consecutive early exit. It doubles up to backoffMax, because the service manager restarts
	// the daemon immediately and without limit.
	backoffFirst = time.Second
	backoffMax   = 10 * time.Second
	// backoffFree is the number of early exits that cause no delay.
	backoffFree = 2
)

// delayRestart waits if the daemon is in a crash loop. Call the result on a clean exit to reset the count, which is kept in dir.
func delayRestart(dir string, log *slog.Logger, stop, leave, restart <-chan struct{}) (good func()) {
	path := filepath.Join(dir, "failed-starts")
	failed, _ := strconv.Atoi(statefile.Text(path)) // a missing or invalid file counts as 0
	if wait := restartDelay(failed); wait > 0 {
		log.Warn("the daemon exited shortly after each of its recent starts: waiting before the next attempt", "starts", failed, "wait", wait)
		select {
		case <-stop:
		case <-leave:
		case <-restart:
		case <-time.After(wait):
		}
	}
	forget := func() { _ = os.Remove(path) }
	if os.MkdirAll(dir, 0o755) == nil {
		_ = os.WriteFile(path, []byte(strconv.Itoa(failed+1)), 0o644) // a failure only disables the delay
	}
	timer := time.AfterFunc(stableAfter, forget)
	return func() {
		timer.Stop()
		forget()
	}
}

func restartDelay(failed int) time.Duration {
	if failed <= backoffFree {
		return 0
	}
	return min(backoffFirst<<min(failed-backoffFree-1, 10), backoffMax)
}
