package website

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"sync"
	"time"

	"paceline/agent/network/peer"
)

const (
	// certificateLifetime applies to certificates from the cluster's CA. One is reissued on demand after half of it.
	certificateLifetime = 90 * 24 * time.Hour
	// hostsMax bounds the cached certificates: unauthenticated clients may request any name.
	hostsMax = 50
)

// certificates finds the certificate for a browser.
type certificates struct {
	files string
	keys  func() peer.Key

	mu     sync.Mutex
	own    *tls.Certificate // the operator's
	read   [2]time.Time     // modification times of its files
	broken string           // why it cannot be used

	key    peer.Key // the key that ca is derived from
	ca     *peer.Browsers
	issued map[string]issued
}

type issued struct {
	*tls.Certificate
	until time.Time
}

func (c *certificates) get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	host := hello.ServerName
	if host == "" {
		host, _, _ = net.SplitHostPort(hello.Conn.LocalAddr().String())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.load()
	if c.own != nil {
		return c.own, nil
	}
	return c.issue(host, time.Now())
}

// load reads the operator's certificate if it has changed. If that fails, the previous one stays in use.
func (c *certificates) load() {
	var changed [2]time.Time
	for i, name := range []string{c.files + ".crt", c.files + ".key"} {
		info, err := os.Stat(name)
		if errors.Is(err, fs.ErrNotExist) && i == 0 {
			c.own, c.read, c.broken = nil, changed, ""
			return
		}
		if err != nil {
			c.broken = err.Error()
			return
		}
		changed[i] = info.ModTime()
	}
	if changed == c.read {
		return
	}
	c.read = changed
	own, err := tls.LoadX509KeyPair(c.files+".crt", c.files+".key")
	if err != nil {
		c.broken = fmt.Sprintf("%s.crt and its key cannot be used: %v", c.files, err)
		return
	}
	c.own, c.broken = &own, ""
}

func (c *certificates) issue(host string, now time.Time) (*tls.Certificate, error) {
	if key := c.keys(); c.ca == nil || key != c.key {
		by, err := key.Browsers()
		if err != nil {
			return nil, err
		}
		c.key, c.ca, c.issued = key, by, map[string]issued{}
	}
	if known, ok := c.issued[host]; ok && known.until.Sub(now) > certificateLifetime/2 && known.until.Sub(now) <= certificateLifetime {
		return known.Certificate, nil
	}
	made, err := c.ca.Issue(host, now, certificateLifetime)
	if err != nil {
		return nil, err
	}
	if len(c.issued) >= hostsMax {
		clear(c.issued)
	}
	c.issued[host] = issued{made, now.Add(certificateLifetime)}
	return made, nil
}

func (c *certificates) failure() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.load() // no browser may have connected since it changed
	if c.broken == "" && c.own != nil && time.Now().After(c.own.Leaf.NotAfter) {
		return c.files + ".crt expired on " + c.own.Leaf.NotAfter.Format(time.DateOnly)
	}
	return c.broken
}
