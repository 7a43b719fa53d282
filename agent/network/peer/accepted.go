package peer

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// accepted are the authorities of the keys that are accepted, the current one first, and this node's certificates of each. While keys
// are rotated each end says which authority it knows, and the other shows a certificate of that one, if it has it: so nodes that
// share one key understand each other, whichever is current on either.
type accepted struct {
	trusted []*authority
	own     []*tls.Certificate // of the same order
	pool    *x509.CertPool
	remotes func() ([]*authority, error) // of remote nodes, of the same order; made when first asked for
}

// SetKeys replaces the cluster keys that are accepted, the current one first. Connections that there are go on.
func (p *Peer) SetKeys(keys []Key) error {
	if len(keys) == 0 {
		return errors.New("peer: no cluster key")
	}
	own := slices.Clone(keys)
	next := &accepted{pool: x509.NewCertPool(), remotes: sync.OnceValues(func() ([]*authority, error) { return remoteAuthorities(own) })}
	for _, k := range keys {
		a, err := newAuthority(k)
		if err != nil {
			return fmt.Errorf("peer: %w", err)
		}
		cert, err := a.issue(p.config.Identity)
		if err != nil {
			return fmt.Errorf("peer: %w", err)
		}
		next.trusted, next.own = append(next.trusted, a), append(next.own, cert)
		next.pool.AddCert(a.cert)
	}
	p.keys.Store(next)
	return nil
}

// authoritySuffix makes the server name of TLS, by which a caller says whose certificates it knows, look like one.
const authoritySuffix = ".cluster.paceline"

func authorityName(f Fingerprint) string { return f.String() + authoritySuffix }

// forName returns the certificate of the authority that a caller names; the current one where it names none, or another.
func (a *accepted) forName(name string) *tls.Certificate {
	for i, t := range a.trusted {
		if authorityName(t.fingerprint) == name {
			return a.own[i]
		}
	}
	return a.own[0]
}

// forAuthorities returns the certificate of the first authority in a server's list; the current one where there is none.
func (a *accepted) forAuthorities(subjects [][]byte) *tls.Certificate {
	for i, t := range a.trusted {
		for _, s := range subjects {
			if bytes.Equal(s, t.cert.RawSubject) {
				return a.own[i]
			}
		}
	}
	return a.own[0]
}
