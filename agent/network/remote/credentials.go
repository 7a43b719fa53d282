package remote

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"paceline/agent/network/peer"
	"paceline/agent/sys/durable"
	"paceline/resources/host/statefile"
)

// ErrNoToken is the error of OpenCredentials on a machine that was never given a token.
var ErrNoToken = errors.New("this machine is not a remote node yet (hint: run `paceline node token NAME` on a cluster node, then `paceline cluster join TOKEN` here)")

// Credentials persists a remote node's credentials in a file that only its owner can read.
type Credentials struct {
	path string
	// Elsewhere says that the new token is from a different cluster than the previous credentials.
	Elsewhere bool

	mu  sync.Mutex
	now *peer.Credentials
}

// OpenCredentials reads the file. A token that it has not seen before replaces the credentials.
func OpenCredentials(path, token string) (*Credentials, error) {
	c := &Credentials{path: path}
	var kept peer.Credentials
	err := durable.ReadJSON(path, &kept)
	token = strings.TrimSpace(token)
	switch {
	case err == nil && (token == "" || token == kept.Token || peer.HashSecret(token) == kept.Used):
		c.now = &kept
		return c, nil
	case statefile.IsFailure(err) && token == "":
		return nil, fmt.Errorf("read %s: %w (hint: join with a new token to make this machine a remote node again)", path, err)
	case token == "":
		return nil, ErrNoToken
	}
	fresh, err := peer.NewCredentials(token)
	if err != nil {
		return nil, err
	}
	if t, err := peer.ParseRemoteToken(token); err == nil {
		c.Elsewhere = !slices.Contains(kept.Authorities(), t.CAFingerprint.Hex())
	}
	return c, c.replace(fresh)
}

// Now returns the current credentials. The caller must not modify them.
func (c *Credentials) Now() *peer.Credentials {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *Credentials) replace(next *peer.Credentials) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := durable.WriteJSON(c.path, 0o600, next); err != nil {
		return fmt.Errorf("save the remote node's credentials: %w", err)
	}
	c.now = next
	return nil
}

// install saves certificates that a member has issued.
func (c *Credentials) install(v *certUpdate) error {
	next, err := c.Now().WithCertificates(v.Cluster, v.Certificates)
	if err != nil {
		return err
	}
	return c.replace(next)
}
