package peer

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"time"
)

// Credentials are a remote node's key and certificates. The private key never leaves its machine.
type Credentials struct {
	Cluster      string              `json:"cluster,omitempty"`
	Node         string              `json:"node"`
	Port         string              `json:"port"` // default listening port
	Seed         []byte              `json:"seed"` // of its private key: a secret
	Certificates []RemoteCertificate `json:"pledges,omitempty"`
	// Token authenticates the cluster, and the node once. It is cleared when the node is enrolled.
	Token string `json:"token,omitempty"`
	// Used is the hash of the redeemed token, which remains in unit files and seed images and must not enrol the node again.
	Used string `json:"used,omitempty"`
}

// NewCredentials generates a new key for a remote node that was given a token.
func NewCredentials(token string) (*Credentials, error) {
	t, err := ParseRemoteToken(token)
	if err != nil {
		return nil, err
	}
	c := &Credentials{Node: t.Node, Port: t.Port, Seed: make([]byte, ed25519.SeedSize), Token: token}
	rand.Read(c.Seed)
	return c, nil
}

// Public returns the key that members certify.
func (c *Credentials) Public() ed25519.PublicKey {
	return c.private().Public().(ed25519.PublicKey) //nolint:forcetypeassert // what crypto/ed25519 promises
}

func (c *Credentials) private() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(c.Seed) }

// WithCertificates returns a copy with the certificates replaced. It rejects certificates for another node or key.
func (c *Credentials) WithCertificates(cluster string, pledges []RemoteCertificate) (*Credentials, error) {
	next := &Credentials{Cluster: cluster, Node: c.Node, Port: c.Port, Seed: c.Seed, Certificates: pledges, Used: c.Used}
	if c.Token != "" {
		next.Used = HashSecret(c.Token)
	}
	known, err := next.parse()
	if err != nil {
		return nil, err
	}
	if len(known) == 0 || cluster == "" {
		return nil, errors.New("a cluster node sent no certificate for this node")
	}
	for _, k := range known {
		if key, ok := k.leaf.PublicKey.(ed25519.PublicKey); !ok || !key.Equal(c.Public()) || k.leaf.Subject.CommonName != c.Node {
			return nil, errors.New("a cluster node sent a certificate for a different node or key")
		}
	}
	return next, nil
}

// Renewal returns the time at which half of the certificates' validity is over; zero if there are none.
func (c *Credentials) Renewal() time.Time {
	known, err := c.parse()
	if err != nil || len(known) == 0 {
		return time.Time{}
	}
	return known[0].leaf.NotAfter.Add(-remoteLife / 2)
}

// Authorities returns the full fingerprints of the trusted member CAs.
func (c *Credentials) Authorities() []string {
	known, _ := c.parse()
	out := []string{}
	for _, k := range known {
		out = append(out, k.by.fingerprint.Hex())
	}
	return out
}

// parsedCertificate is a parsed RemoteCertificate.
type parsedCertificate struct {
	by   *authority // the members' CA
	leaf *x509.Certificate
}

func (c *Credentials) parse() ([]parsedCertificate, error) {
	var out []parsedCertificate
	for _, p := range c.Certificates {
		by, err := x509.ParseCertificate(p.Authority)
		if err != nil {
			return nil, fmt.Errorf("read an issued certificate: %w", err)
		}
		leaf, err := x509.ParseCertificate(p.Certificate)
		if err != nil {
			return nil, fmt.Errorf("read an issued certificate: %w", err)
		}
		out = append(out, parsedCertificate{&authority{cert: by, fingerprint: fingerprintOf(by)}, leaf})
	}
	return out, nil
}

// ServerConfig returns a TLS configuration that accepts only members of this node's cluster, and passes their identity to who.
func (c *Credentials) ServerConfig(protocols []string, who func(Identity)) (*tls.Config, error) {
	known, err := c.parse()
	if err != nil {
		return nil, err
	}
	conf := &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: protocols, SessionTicketsDisabled: true, ClientAuth: tls.RequireAnyClientCert,
		ClientCAs: x509.NewCertPool(),
	}
	var trusted []*authority
	for _, k := range known {
		trusted = append(trusted, k.by)
		conf.ClientCAs.AddCert(k.by.cert) // tells the caller which authorities are known here
	}
	if c.Token != "" {
		return c.enrolmentConfig(conf, who)
	}
	if len(known) == 0 {
		return nil, errors.New("this remote node has no certificate, and no token to get one")
	}
	conf.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		return &tls.Certificate{Certificate: [][]byte{forAuthority(known, hello.ServerName).leaf.Raw}, PrivateKey: c.private()}, nil
	}
	conf.VerifyConnection = func(s tls.ConnectionState) error {
		id, err := verify(s.PeerCertificates, trusted, c.Cluster, x509.ExtKeyUsageClientAuth)
		if err == nil {
			who(id)
		}
		return err
	}
	return conf, nil
}

// forAuthority returns the certificate for the CA that the caller names, or else the current one.
func forAuthority(known []parsedCertificate, name string) parsedCertificate {
	for _, k := range known {
		if authorityName(k.by.fingerprint) == name {
			return k
		}
	}
	return known[0]
}

// enrolmentConfig completes the configuration of a node that has only a token: it presents a self-signed certificate, and verifies members
// by the CA fingerprint in the token.
func (c *Credentials) enrolmentConfig(conf *tls.Config, who func(Identity)) (*tls.Config, error) {
	t, err := ParseRemoteToken(c.Token)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: c.Node}, NotBefore: authorityFrom, NotAfter: authorityUntil,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(nil, template, template, c.Public(), c.private())
	if err != nil {
		return nil, fmt.Errorf("create a certificate: %w", err)
	}
	conf.ClientCAs = nil
	conf.Certificates = []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: c.private()}}
	conf.VerifyConnection = func(s tls.ConnectionState) error {
		if err := verifyFingerprint(s.PeerCertificates, t.CAFingerprint); err != nil {
			return fmt.Errorf("it does not belong to the cluster that issued this node's token: %w", err)
		}
		id, err := identityOf(s.PeerCertificates[0])
		if err == nil {
			who(id)
		}
		return err
	}
	return conf, nil
}
