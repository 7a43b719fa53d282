package peer

import (
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"time"
)

// The protocols of remote nodes, which have no cluster key.
const (
	ALPNRemote  = "paceline-remote/1"     // served by a remote node: the control connection from a member
	ALPNReverse = "paceline-remote-api/1" // served by a remote node: a reverse connection, on which it is the HTTP client
	ALPNRelay   = "paceline-relay/1"      // served by members: relays a connection to a remote node
)

// labelRemotes derives the key of the remote nodes' CA. Its certificates are never accepted as a member's.
const labelRemotes = "paceline remote nodes' certificate authority v1"

const (
	// remoteLife is the validity of a remote node's certificate, and so how long it may be off. Renewal starts at half of it.
	remoteLife = 30 * 24 * time.Hour
	remoteKind = "remote" // in the place of "node" in a certificate's identity
)

// remotes derives the remote nodes' CA.
func (k Key) remotes() (*authority, error) {
	private := ed25519.NewKeyFromSeed(k.derive(labelRemotes, ed25519.SeedSize))
	cert, err := selfSignedCA("remote nodes of cluster "+k.CAFingerprint().String(), private, nil)
	if err != nil {
		return nil, fmt.Errorf("create the certificate authority for remote nodes: %w", err)
	}
	return &authority{cert: cert, private: private, fingerprint: fingerprintOf(cert)}, nil
}

// selfSignedCA creates a CA certificate. Without a keyID, crypto/x509 derives one.
func selfSignedCA(name string, private crypto.Signer, keyID []byte) (*x509.Certificate, error) {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{Organization: []string{"paceline"}, CommonName: name}, NotBefore: authorityFrom,
		NotAfter: authorityUntil, IsCA: true, MaxPathLenZero: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, SubjectKeyId: keyID,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// remoteAuthorities derives the CA of each key, in order.
func remoteAuthorities(keys []Key) ([]*authority, error) {
	var out []*authority
	for _, k := range keys {
		a, err := k.remotes()
		if err != nil {
			return nil, err
		}
		out = append(out, a)
	}
	return out, nil
}

// RemoteCertificate is a remote node's certificate and trust anchor for one cluster key. It holds no secret.
type RemoteCertificate struct {
	Authority   []byte `json:"authority"`   // CA certificate of the members (DER)
	Certificate []byte `json:"certificate"` // the remote node's own (DER)
}

// IssueRemote issues a remote node's certificates, one for each accepted cluster key, the current one first.
func (p *Peer) IssueRemote(node string, public ed25519.PublicKey) ([]RemoteCertificate, error) {
	if node == "" || len(public) != ed25519.PublicKeySize {
		return nil, errors.New("issue a certificate for a remote node: it has no name or no key")
	}
	keys := p.keys.Load()
	by, err := keys.remotes()
	if err != nil {
		return nil, err
	}
	id := Identity{Cluster: p.config.Identity.Cluster, ID: node}
	var out []RemoteCertificate
	for i, a := range by {
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: node}, NotBefore: authorityFrom,
			NotAfter: time.Now().Add(remoteLife),
			KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
			URIs: []*url.URL{id.uri(remoteKind)},
		}
		der, err := x509.CreateCertificate(rand.Reader, template, a.cert, public, a.private)
		if err != nil {
			return nil, fmt.Errorf("issue a certificate for remote node %s: %w", node, err)
		}
		out = append(out, RemoteCertificate{Authority: keys.trusted[i].cert.Raw, Certificate: der})
	}
	return out, nil
}

// Authorities returns the full fingerprints of the members' CAs, the current one first.
func (p *Peer) Authorities() []string {
	var out []string
	for _, a := range p.keys.Load().trusted {
		out = append(out, a.fingerprint.Hex())
	}
	return out
}

// ErrNotEnrolled is wrapped by DialRemote's error if the machine has no valid certificate from this cluster.
var ErrNotEnrolled = errors.New("it has no valid certificate from this cluster")

// DialRemote opens an authenticated stream to the named remote node, using dial. With stranger, a machine without a certificate from this
// cluster is accepted too, and known is false: the caller may ask it to identify itself, but must give it nothing. DialRemote takes at most
// DialMax.
func (p *Peer) DialRemote(ctx context.Context, dial DialFunc, address, node, alpn string, stranger bool) (c *Conn, known bool, err error) {
	c, err = p.connect(ctx, dial, address, alpn, "dial "+node, func(chain []*x509.Certificate) (Identity, error) {
		err := p.verifyRemote(chain, p.keys.Load(), node)
		if known = err == nil; stranger && errors.Is(err, ErrNotEnrolled) {
			err = nil
		}
		return Identity{Cluster: p.config.Identity.Cluster, Node: node, ID: node}, err
	})
	return c, known && err == nil, err
}

// verifyRemote checks that a chain identifies the named remote node.
func (p *Peer) verifyRemote(chain []*x509.Certificate, keys *accepted, node string) error {
	by, err := keys.remotes()
	if err != nil {
		return err
	}
	if len(chain) == 0 {
		return errors.New("it presented no certificate")
	}
	leaf, now, roots := chain[0], time.Now(), x509.NewCertPool()
	for _, a := range by {
		roots.AddCert(a.cert)
	}
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}); err != nil {
		if now.After(leaf.NotAfter) {
			return fmt.Errorf("%w: its certificate expired at %s", ErrNotEnrolled, leaf.NotAfter.Format(time.RFC3339))
		}
		return ErrNotEnrolled
	}
	for _, u := range leaf.URIs {
		if u.Scheme != uriScheme || u.Opaque != remoteKind {
			continue
		}
		switch q := u.Query(); {
		case q.Get("cluster") != p.config.Identity.Cluster:
			return fmt.Errorf("it belongs to cluster %q, but this is cluster %q (both have the same key)", q.Get("cluster"), p.config.Identity.Cluster)
		case q.Get("id") != node:
			return fmt.Errorf("the server is remote node %s, not %s", q.Get("id"), node)
		}
		return nil
	}
	return errors.New("the certificate does not identify a remote node")
}
