package peer

import (
	"context"
	"slices"
)

// The protocols between sites and arbitrators. They share a key that is no cluster's key and gives no access to a cluster's traffic.
const (
	ALPNSites     = "paceline-sites/1"      // HTTP
	ALPNSitesJoin = "paceline-sites-join/1" // HTTP; the caller has a token instead of a certificate
)

// sitesPrefix begins a site token, which otherwise has the format of a join token.
const sitesPrefix = "paceline-site1."

// EncodeSite returns the text of a token that lets a site, or an arbitrator, join others.
func (t Token) EncodeSite() string { return t.encode(sitesPrefix) }

// ParseSiteToken reads the text of EncodeSite, as ParseToken does that of Encode.
func ParseSiteToken(text string) (Token, error) {
	return parseToken(text, sitesPrefix, "a site token", "run `paceline site token` at a site to get one")
}

// JoinSites is Join with a site token: the reply holds the key that the sites share.
func JoinSites(ctx context.Context, t Token, req JoinRequest, dial DialFunc) (JoinReply, error) {
	return join(ctx, ALPNSitesJoin, t, req, dial)
}

// Host shares this peer's port with a guest: a peer with other keys and no port. Callers that offer a site protocol are verified with the
// guest's keys and reach only its listeners. nil ends the sharing; the guest's Close ends its connections.
func (p *Peer) Host(guest *Peer) { p.guest.Store(guest) }

// peerFor selects this peer or its guest by the protocols that a caller offers.
func (p *Peer) peerFor(offered []string) *Peer {
	guest := p.guest.Load()
	if guest != nil && (slices.Contains(offered, ALPNSites) || slices.Contains(offered, ALPNSitesJoin)) {
		return guest
	}
	return p
}
