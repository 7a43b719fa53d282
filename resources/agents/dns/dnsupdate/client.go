package dnsupdate

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// exchangeMax bounds one query or update, including its connection.
const exchangeMax = 2 * time.Second

// client talks to the configured server over TCP: with UDP, a lost response would leave an update's outcome unknown.
type client struct {
	config
	now func() time.Time
}

func clientFor(c config) client { return client{config: c, now: time.Now} }

// read queries the given RRsets. One that only a wildcard answers for is empty.
func (c client) read(ctx context.Context, spots []rrsetKey) (map[rrsetKey]records, error) {
	out := map[rrsetKey]records{}
	conn, err := c.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	for _, at := range spots {
		set, err := c.query(ctx, conn, at)
		if err != nil {
			return nil, err
		}
		if synthesized, err := c.isFromWildcard(ctx, conn, at, set); err != nil {
			return nil, err
		} else if synthesized {
			set = records{}
		}
		out[at] = set
	}
	return out, nil
}

// query returns the server's answer for an RRset, or the CNAME in its place.
func (c client) query(ctx context.Context, conn net.Conn, at rrsetKey) (records, error) {
	q := new(dns.Msg).SetQuestion(at.name, at.kind)
	q.RecursionDesired = false
	r, err := c.exchange(ctx, conn, q)
	if err != nil {
		return records{}, err
	}
	if !r.Authoritative || r.Rcode != dns.RcodeSuccess && r.Rcode != dns.RcodeNameError {
		return records{}, c.refusal(reply{rcode: r.Rcode, question: true, foreign: !r.Authoritative})
	}
	var set records
	for _, rr := range r.Answer {
		if h := rr.Header(); dns.CanonicalName(h.Name) == at.name && (h.Rrtype == at.kind || h.Rrtype == dns.TypeCNAME) {
			text := data(rr)
			if h.Rrtype == dns.TypeCNAME {
				text = "an alias of " + text
			}
			set.ttl, set.data = h.Ttl, append(set.data, text)
		}
	}
	slices.Sort(set.data)
	return set, nil
}

// isFromWildcard reports whether the server synthesized an answer (RFC 4592). Only a prerequisite can tell, because it ignores wildcards
// (RFC 2136, 1.1.3). Servers log updates, so one is sent only if the wildcard beside the name has the same answer; it changes nothing.
func (c client) isFromWildcard(ctx context.Context, conn net.Conn, at rrsetKey, answer records) (bool, error) {
	if len(answer.data) == 0 || at.name == c.zone.Origin {
		return false, nil
	}
	_, parent, _ := strings.Cut(at.name, ".")
	wildcard, err := c.query(ctx, conn, rrsetKey{"*." + parent, at.kind})
	if err != nil || !wildcard.same(answer) {
		return false, err
	}
	m := new(dns.Msg).SetUpdate(c.zone.Origin)
	m.RRsetNotUsed([]dns.RR{empty(at), empty(rrsetKey{at.name, dns.TypeCNAME})})
	exists, err := c.update(ctx, m)
	return !exists && err == nil, err
}

// update sends an update. changed reports that a prerequisite failed, so nothing was applied. A refusal's error says what to do.
func (c client) update(ctx context.Context, m *dns.Msg) (changed bool, err error) {
	var r reply
	if c.keytab != "" {
		r, err = c.nsupdate(ctx, m)
	} else {
		r, err = c.send(ctx, m)
	}
	switch {
	case err != nil:
		return false, err
	case r.rcode == dns.RcodeNXRrset || r.rcode == dns.RcodeYXRrset || r.rcode == dns.RcodeNameError || r.rcode == dns.RcodeYXDomain:
		return true, nil
	case r.rcode != dns.RcodeSuccess:
		return false, c.refusal(r)
	}
	return false, nil
}

func (c client) send(ctx context.Context, m *dns.Msg) (reply, error) {
	conn, err := c.dial(ctx)
	if err != nil {
		return reply{}, err
	}
	defer conn.Close()
	r, err := c.exchange(ctx, conn, m)
	if err != nil {
		return reply{}, err
	}
	return reply{rcode: r.Rcode}, nil
}

func (c client) dial(ctx context.Context) (net.Conn, error) {
	d := net.Dialer{Timeout: exchangeMax}
	conn, err := d.DialContext(ctx, "tcp", c.server)
	if err != nil {
		return nil, c.networkError(err)
	}
	return conn, nil
}

// exchange signs and sends a message, and reads the response. A bad signature is an error.
func (c client) exchange(ctx context.Context, conn net.Conn, m *dns.Msg) (*dns.Msg, error) {
	dnsClient := dns.Client{Timeout: exchangeMax}
	if c.key.name != "" {
		dnsClient.TsigSecret = map[string]string{c.key.name: c.key.secret}
		m.SetTsig(c.key.name, c.key.algorithm, 300, c.now().Unix())
	}
	r, _, err := dnsClient.ExchangeWithConnContext(ctx, m, &dns.Conn{Conn: conn}) // a dns.Conn would sign a second message as part of the first
	if r == nil {
		return nil, c.networkError(err)
	}
	t := r.IsTsig()
	switch {
	case t != nil && t.Error != dns.RcodeSuccess:
		return nil, c.refusal(reply{rcode: r.Rcode, key: int(t.Error), clock: clockOf(t)})
	case r.Rcode != dns.RcodeSuccess: // servers do not sign every refusal
		return r, nil
	case err == nil && c.key.name != "" && t == nil:
		err = dns.ErrNoSig
	}
	if err != nil {
		return nil, fmt.Errorf("the response from %s is not correctly signed (%w): check that no other host responds at that address", c.server, err)
	}
	return r, nil
}

// nsupdate sends an update with BIND's nsupdate, signed with Kerberos using the keytab.
func (c client) nsupdate(ctx context.Context, m *dns.Msg) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*exchangeMax)
	defer cancel()
	host, port, _ := net.SplitHostPort(c.server)
	cmd := exec.CommandContext(ctx, "nsupdate", "-g", "-v", "-t", fmt.Sprintf("%.0f", exchangeMax.Seconds()))
	cmd.Env = append(os.Environ(), "KRB5_CLIENT_KTNAME=FILE:"+c.keytab, "KRB5CCNAME=MEMORY:paceline") // no ticket cache on disk
	cmd.Stdin = strings.NewReader(script(host, port, m))
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	switch {
	case err == nil:
		return reply{}, nil
	case ctx.Err() != nil:
		return reply{}, c.networkError(ctx.Err())
	}
	return c.parseNsupdate(string(out), err)
}

// checkAccess sends a query and an empty update, which leave the zone unchanged.
func (c client) checkAccess(ctx context.Context) error {
	_, err := c.read(ctx, []rrsetKey{{c.zone.Origin, dns.TypeSOA}})
	if err == nil {
		_, err = c.update(ctx, new(dns.Msg).SetUpdate(c.zone.Origin))
	}
	return err
}
