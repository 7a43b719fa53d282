package dnsupdate

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/miekg/dns"
)

// reply is the relevant part of a server's response to an update or query.
type reply struct {
	rcode    int
	key      int           // TSIG error (BADSIG, BADKEY, BADTIME), or 0
	clock    time.Duration // how far the server's clock is ahead, if reported
	question bool
	foreign  bool // the response is not authoritative
}

// clockOf returns how far a server's clock is ahead, from a BADTIME response.
func clockOf(t *dns.TSIG) time.Duration {
	b, err := hex.DecodeString(t.OtherData)
	if err != nil || len(b) != 6 {
		return 0
	}
	var there int64
	for _, x := range b {
		there = there<<8 | int64(x)
	}
	return time.Duration(there-int64(t.TimeSigned)) * time.Second
}

// refusal explains why a server rejected a request, and what to do.
func (c config) refusal(r reply) error {
	zone, who := strings.TrimSuffix(c.zone.Origin, "."), "unauthenticated clients"
	if c.key.name != "" {
		who = "the key " + strings.TrimSuffix(c.key.name, ".")
	} else if c.keytab != "" {
		who = "the principal of " + c.keytab
	}
	switch {
	case r.key == dns.RcodeBadTime:
		by := "more than 5 minutes"
		if r.clock != 0 {
			by = r.clock.Abs().String()
		}
		return fmt.Errorf("the clocks of this node and %s differ by %s: synchronize both with NTP", c.server, by)
	case r.key == dns.RcodeBadKey:
		return fmt.Errorf("%s does not recognize %s with %s, or does not allow it to update this zone: allow it on the server, or set key and algorithm to match the server",
			c.server, who, strings.TrimSuffix(c.key.algorithm, "."))
	case r.key != 0:
		return fmt.Errorf("%s has a different secret for %s: copy the secret from the server's configuration to where the secret parameter points", c.server, who)
	case r.question && r.rcode == dns.RcodeNotAuth:
		return fmt.Errorf("%s rejects the signature of %s: check that the key name, algorithm and secret match the server, and that both clocks are correct", c.server, who)
	case r.rcode == dns.RcodeNotAuth, r.rcode == dns.RcodeNotZone, r.foreign && r.rcode != dns.RcodeRefused, r.question && r.rcode == dns.RcodeRefused:
		return fmt.Errorf("%s has no updatable zone %s (%s): set zone to the zone's name on the server, and server to its primary", c.server, zone, dns.RcodeToString[r.rcode])
	case r.rcode == dns.RcodeRefused:
		return fmt.Errorf("%s does not allow %s to update these names in %s (REFUSED): allow it on the server; some servers also return this for a wrong key, secret or clock", c.server, who, zone)
	case r.rcode == dns.RcodeServerFailure:
		return fmt.Errorf("%s cannot update the zone %s (SERVFAIL): check the server's log; a common cause is that it cannot write to the directory of the zone file", c.server, zone)
	case r.rcode == dns.RcodeNotImplemented:
		return fmt.Errorf("%s does not accept dynamic updates (NOTIMP): enable them on the server, or set server to one that accepts them", c.server)
	}
	return fmt.Errorf("%s returned %s: check the server's log", c.server, dns.RcodeToString[r.rcode])
}

// networkError explains why a server cannot be reached.
func (c config) networkError(err error) error {
	var lookup *net.DNSError
	switch {
	case errors.As(err, &lookup):
		return fmt.Errorf("cannot resolve the server %s (%w): set server to an IP address, or fix this node's resolver", c.server, err)
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("nothing is listening on TCP at %s: start the DNS server, or correct the server parameter", c.server)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return fmt.Errorf("%s does not respond: check that it is running, and that this node can reach its TCP port", c.server)
	}
	return fmt.Errorf("query %s: %w", c.server, err)
}

// parseNsupdate interprets the output of a failed nsupdate.
func (c config) parseNsupdate(output string, err error) (reply, error) {
	if _, code, ok := strings.Cut(output, "update failed: "); ok {
		code, _, _ = strings.Cut(code, "\n")
		code, _, _ = strings.Cut(code, "(")
		if rcode, known := dns.StringToRcode[strings.TrimSpace(code)]; known {
			return reply{rcode: rcode}, nil
		}
	}
	output = cmp.Or(strings.Join(strings.Fields(output), " "), err.Error())
	return reply{}, fmt.Errorf("nsupdate -g cannot sign the update for %s with Kerberos: %s: check that %s has a principal of the realm, and that /etc/krb5.conf lists the realm", c.server, output, c.keytab)
}
