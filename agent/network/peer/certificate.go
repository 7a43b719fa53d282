package peer

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/url"
	"time"
)

// Identity names one end of a connection, as its certificate does.
type Identity struct {
	Cluster string // name of the cluster; empty in one's own Config: not checked
	Node    string // name of the node
	ID      string // ID of the node
}

// uriScheme starts the subject alternative name that carries the identity: "paceline:node?cluster=c&id=i".
const uriScheme = "paceline"

func (id Identity) uri(kind string) *url.URL {
	q := url.Values{"cluster": {id.Cluster}, "id": {id.ID}}
	return &url.URL{Scheme: uriScheme, Opaque: kind, RawQuery: q.Encode()}
}

// identityOf reads the identity of a certificate whose chain was verified.
func identityOf(leaf *x509.Certificate) (Identity, error) {
	for _, u := range leaf.URIs {
		if u.Scheme != uriScheme || u.Opaque != "node" {
			continue
		}
		q := u.Query()
		id := Identity{Cluster: q.Get("cluster"), Node: leaf.Subject.CommonName, ID: q.Get("id")}
		if id.Node == "" || id.ID == "" {
			break
		}
		return id, nil
	}
	return Identity{}, errors.New("the certificate does not identify a node")
}

// authority is what one cluster key stands for.
type authority struct {
	cert        *x509.Certificate
	private     ed25519.PrivateKey
	fingerprint Fingerprint
}

// Validity of the authority. It ends with the key, not by time; and a node whose clock is wrong by decades still makes
// the same certificate.
var (
	authorityFrom  = time.Unix(0, 0).UTC()
	authorityUntil = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // "no end" of RFC 5280, 4.1.2.5
)

// newAuthority makes the certificate authority of a key. It is the same, byte by byte, whoever makes it: Ed25519
// signatures are deterministic.
func newAuthority(k Key) (*authority, error) {
	private := k.authority()
	fp := k.CAFingerprint()
	cert, err := selfSignedCA("cluster "+fp.String(), private, fp[:20])
	if err != nil {
		return nil, fmt.Errorf("create the cluster's certificate authority: %w", err)
	}
	return &authority{cert: cert, private: private, fingerprint: fp}, nil
}

// issue makes a certificate with a key pair of its own, which is never stored. It is valid for as long as its authority.
func (a *authority) issue(id Identity) (*tls.Certificate, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate for %s: %w", id.Node, err)
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: id.Node},
		NotBefore:   authorityFrom,
		NotAfter:    authorityUntil,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		URIs:        []*url.URL{id.uri("node")},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, public, a.private)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate for %s: %w", id.Node, err)
	}
	// The authority goes along, so that a joining node can recognise it by the fingerprint in its token.
	return &tls.Certificate{Certificate: [][]byte{der, a.cert.Raw}, PrivateKey: private}, nil
}

// ErrOtherKey is in the error of Dial to a node that has another cluster key.
var ErrOtherKey = errors.New("its certificate was issued with a different cluster key")

// verify checks a peer's chain against the accepted authorities (one, or two while a key is being rotated) and returns
// whose it is. Errors are sentence parts for people.
//
// Expiry is not checked. Every node issues its own certificate from the cluster key, so expiry would lock out only a node whose clock
// is wrong.
func verify(chain []*x509.Certificate, accepted []*authority, cluster string, usage x509.ExtKeyUsage) (Identity, error) {
	if len(chain) == 0 {
		return Identity{}, errors.New("it presented no certificate")
	}
	leaf := chain[0]
	roots := x509.NewCertPool()
	for _, a := range accepted {
		roots.AddCert(a.cert)
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: leaf.NotBefore, KeyUsages: []x509.ExtKeyUsage{usage}})
	if _, foreign := errors.AsType[x509.UnknownAuthorityError](err); foreign {
		return Identity{}, fmt.Errorf("%w: its CA is %q, this cluster's is %q", ErrOtherKey, leaf.Issuer.CommonName, accepted[0].cert.Subject.CommonName)
	}
	if err != nil {
		return Identity{}, fmt.Errorf("its certificate is invalid: %w", err)
	}
	id, err := identityOf(leaf)
	if err != nil {
		return Identity{}, err
	}
	if cluster != "" && id.Cluster != cluster {
		return id, fmt.Errorf("node %s belongs to cluster %q, but this is cluster %q (both have the same key)", id.Node, id.Cluster, cluster)
	}
	return id, nil
}

// fingerprintOf returns the fingerprint of a certificate's public key.
func fingerprintOf(c *x509.Certificate) Fingerprint { return sha256.Sum256(c.RawSubjectPublicKeyInfo) }
