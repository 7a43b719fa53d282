package peer

import (
	"sync"
	"time"

	"paceline/agent/sys/durable"
)

// Issued are the join tokens that this node issued: hashes of their secrets, each good once and until it expires. They
// are kept in a file, so that a restart does not void what was handed out.
type Issued struct {
	mu   sync.Mutex
	path string
	open map[string]time.Time // hash -> expiry
}

// OpenIssued reads the file; one that is not there, or cannot be read, is as if no token had been issued.
func OpenIssued(path string) *Issued {
	t := &Issued{path: path}
	if err := durable.ReadJSON(path, &t.open); err != nil || t.open == nil {
		t.open = map[string]time.Time{} // missing or unreadable: tokens can be issued anew
	}
	return t
}

func (t *Issued) save(now time.Time) error {
	for h, until := range t.open {
		if !now.Before(until) {
			delete(t.open, h)
		}
	}
	return durable.WriteJSON(t.path, 0o600, t.open)
}

// Add keeps the hash of a new token. After an error the token is good until the daemon ends.
func (t *Issued) Add(hash string, expires time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open[hash] = expires
	return t.save(time.Now())
}

// Redeem uses a token up. It reports false for one that was not issued here, was used, or has expired.
func (t *Issued) Redeem(hash string) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	until, ok := t.open[hash]
	if !ok || !now.Before(until) {
		return false, nil
	}
	delete(t.open, hash)
	return true, t.save(now)
}
