package probe

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"paceline/resources/host/watch"
)

// bodyMax bounds what is read of a response, in bytes: enough for a health page.
const bodyMax = 1 << 20

func (p Probe) tcp(ctx context.Context) (string, error) {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", p.Target)
	if err != nil {
		return "", err
	}
	defer c.Close()
	if p.Expect == "" {
		return "", nil
	}
	defer watch.CloseWhenDone(ctx, c)()
	var said strings.Builder
	b := make([]byte, 4096)
	for said.Len() < bodyMax && !strings.Contains(said.String(), p.Expect) {
		n, err := c.Read(b)
		said.Write(b[:n])
		if err != nil {
			break // what was said so far is the answer
		}
	}
	return said.String(), nil
}

func (p Probe) http(ctx context.Context) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.Target, nil)
	if err != nil {
		return "", err
	}
	req.Header.Set("User-Agent", "paceline-check")
	t := &http.Transport{
		DisableKeepAlives: true, DialContext: new(net.Dialer).DialContext,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: p.Insecure}, //nolint:gosec // asked for by the parameter insecure
	}
	if p.Host != "" {
		req.Host, t.TLSClientConfig.ServerName = p.Host, (&url.URL{Host: p.Host}).Hostname()
	}
	defer t.CloseIdleConnections()
	res, err := (&http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}).Do(req)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok { // without the address, which may have a password
			err = u.Err
		}
		return "", fmt.Errorf("HTTP request: %w", err)
	}
	defer res.Body.Close()
	if p.Status != 0 && (res.StatusCode < p.Status || res.StatusCode > max(p.Status, p.StatusMax)) || p.Status == 0 && res.StatusCode >= 400 {
		return "", fmt.Errorf("unexpected HTTP status %s", res.Status)
	}
	b, err := io.ReadAll(io.LimitReader(res.Body, bodyMax))
	return string(b), err
}

func (p Probe) dns(ctx context.Context) (string, error) {
	r := &net.Resolver{PreferGo: true}
	if p.Server != "" {
		r.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, p.Server)
		}
	}
	addresses, err := r.LookupHost(ctx, p.Target)
	slices.Sort(addresses)
	return strings.Join(addresses, " "), err
}
