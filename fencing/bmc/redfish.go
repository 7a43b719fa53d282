package bmc

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"paceline/fencing"
)

// redfish is a controller that speaks Redfish (DMTF DSP0266). By default it uses basic authentication, which leaves no session behind.
type redfish struct {
	settings
	client *http.Client // nil before the first request
	last   *system      // as it was last read

	token, session string // of a session login, and the path of that session
}

type reference struct {
	Path string `json:"@odata.id"`
}

// system holds the relevant properties of a ComputerSystem.
type system struct {
	PowerState   state
	UUID         string
	SerialNumber string
	Actions      struct {
		Reset struct {
			Target  string   `json:"target"`
			Allowed []string `json:"ResetType@Redfish.AllowableValues"`
		} `json:"#ComputerSystem.Reset"`
	}
}

// findSystem returns the path of the BMC's only system.
func (c *redfish) findSystem(ctx context.Context) (string, error) {
	var root struct{ Systems reference }
	if err := get(ctx, c, c.root, &root); err != nil {
		return "", err
	}
	if root.Systems.Path == "" {
		return "", fmt.Errorf("%s has no Systems: check redfish_uri", c.root)
	}
	var systems struct {
		Members []reference
		Count   int `json:"Members@odata.count"`
	}
	if err := get(ctx, c, root.Systems.Path, &systems); err != nil {
		return "", err
	}
	if n := max(len(systems.Members), systems.Count); n != 1 || len(systems.Members) == 0 {
		return "", fmt.Errorf("%s has %d systems: set systems_uri to the path of the node's system", root.Systems.Path, n)
	}
	return systems.Members[0].Path, nil
}

// login creates a session. The service root needs no credentials.
func (c *redfish) login(ctx context.Context) error {
	var root struct{ Links struct{ Sessions reference } }
	if err := get(ctx, c, c.root, &root); err != nil {
		return err
	}
	body, _ := json.Marshal(map[string]string{"UserName": c.username, "Password": c.password}) // strings cannot fail
	_, err := c.request(ctx, http.MethodPost, cmp.Or(root.Links.Sessions.Path, "/redfish/v1/SessionService/Sessions"), body)
	return err
}

// read fetches the system. A system that cannot be fenced is an error, so that a monitor detects it.
func (c *redfish) read(ctx context.Context) (err error) {
	if c.sessionLogin && c.token == "" {
		if err := c.login(ctx); err != nil {
			return err
		}
	}
	if c.system == "" {
		if c.system, err = c.findSystem(ctx); err != nil {
			return err
		}
	}
	var s system
	if err := get(ctx, c, c.system, &s); err != nil {
		return err
	}
	switch reset := s.Actions.Reset; {
	case reset.Target == "":
		return fmt.Errorf("%s has no action ComputerSystem.Reset: check systems_uri", c.system)
	case s.PowerState == "":
		return fmt.Errorf("%s reports no PowerState", c.system)
	case s.PowerState == on && len(reset.Allowed) > 0 && !slices.Contains(reset.Allowed, "ForceOff"):
		return fmt.Errorf("%s does not allow the reset type ForceOff", c.system)
	}
	c.last = &s
	return nil
}

func (c *redfish) state(ctx context.Context) (state, error) {
	if err := c.read(ctx); err != nil {
		return "", err
	}
	return c.last.PowerState, nil
}

func (c *redfish) set(ctx context.Context, want state) error {
	if c.last == nil {
		if err := c.read(ctx); err != nil {
			return err
		}
	}
	reset, kind := c.last.Actions.Reset, "ForceOff"
	if want == on {
		if kind = "On"; !slices.Contains(reset.Allowed, kind) && slices.Contains(reset.Allowed, "ForceOn") {
			kind = "ForceOn"
		}
	}
	_, err := c.request(ctx, http.MethodPost, reset.Target, fmt.Appendf(nil, `{"ResetType":%q}`, kind))
	return err
}

func (c *redfish) identity(ctx context.Context, _ Identity) (Identity, error) {
	if c.last == nil {
		if err := c.read(ctx); err != nil {
			return Identity{}, err
		}
	}
	return Identity{UUID: c.last.UUID, Serials: []string{c.last.SerialNumber}}, nil
}

func (c *redfish) close() {
	if c.session != "" {
		ctx, cancel := context.WithTimeout(context.Background(), sessionLogoutWait)
		defer cancel()
		_, _ = c.request(ctx, http.MethodDelete, c.session, nil) // otherwise it expires
	}
	if c.client != nil {
		c.client.CloseIdleConnections()
	}
}

func get[T any](ctx context.Context, c *redfish, path string, into *T) error {
	body, err := c.request(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("GET %s: not a Redfish resource: %w", path, err)
	}
	return nil
}

// request sends one request to the BMC. The host in a link is ignored, so that credentials never go to another host.
func (c *redfish) request(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	if c.client == nil {
		config, err := c.tlsConfig()
		if err != nil {
			return nil, err
		}
		if c.legacyTLS {
			config.MinVersion = tls.VersionTLS10
			for _, suite := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
				config.CipherSuites = append(config.CipherSuites, suite.ID)
			}
		}
		c.client = &http.Client{Transport: &http.Transport{TLSClientConfig: config}, CheckRedirect: sameService, Timeout: c.loginTimeout}
	}
	to, err := url.Parse(path)
	if err != nil {
		return nil, err
	}
	to = &url.URL{Scheme: "https", Host: c.address, Path: to.Path, RawPath: to.RawPath, RawQuery: to.RawQuery}
	req, err := http.NewRequestWithContext(ctx, method, to.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if !c.sessionLogin {
		req.SetBasicAuth(c.username, c.password)
	} else if c.token != "" {
		req.Header.Set("X-Auth-Token", c.token)
	}
	// Some BMCs drop a connection when it is reused, and net/http repeats only a GET.
	if req.Close = method != http.MethodGet; req.Close {
		c.client.CloseIdleConnections()
	}
	req.Header.Set("Accept", "application/json")
	req.Header.Set("OData-Version", "4.0")
	req.Header.Set("Cache-Control", "no-cache")
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := c.client.Do(req)
	if untrusted, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return nil, fmt.Errorf("%s (%w): set ssl_ca_file to a file with that certificate or its CA", fencing.CertificateUntrusted, untrusted.Err)
	} else if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	reply, err := io.ReadAll(io.LimitReader(resp.Body, bodyMax))
	if resp.StatusCode/100 == 2 {
		if c.sessionLogin && c.token == "" && method == http.MethodPost {
			c.token, c.session = resp.Header.Get("X-Auth-Token"), resp.Header.Get("Location")
		}
		return reply, err
	}
	err = fmt.Errorf("%s %s: %d %s%s", method, to.Path, resp.StatusCode, http.StatusText(resp.StatusCode), errorMessage(reply))
	switch code := resp.StatusCode; {
	case code == http.StatusUnauthorized && c.token != "" && c.last != nil: // a session that worked has ended; the next read logs in again
		c.token, c.session, c.last = "", "", nil
		return nil, err
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		return nil, fmt.Errorf("%w: %w", err, errLogin)
	case c.last == nil, code != http.StatusBadRequest && code != http.StatusConflict: // only these can mean that the system is already off
		return nil, err
	}
	return nil, refusal{err}
}

// sameService follows redirects within the BMC, such as those that add a slash.
func sameService(req *http.Request, via []*http.Request) error {
	from := via[0].URL
	if len(via) > redirectsMax || req.URL.Scheme != from.Scheme || req.URL.Hostname() != from.Hostname() || cmp.Or(req.URL.Port(), "443") != from.Port() {
		return errors.New("a redirect to another address is not followed")
	}
	return nil
}

// plainErrorMax is the size up to which an error response without a Redfish message is quoted.
const plainErrorMax = 200

// errorMessage returns the message of an error response, after a colon.
func errorMessage(body []byte) string {
	var reply struct {
		Error struct {
			Message  string
			Extended []struct{ Message, MessageID string } `json:"@Message.ExtendedInfo"`
		}
	}
	_ = json.Unmarshal(body, &reply) // any part that fits is of use
	var details string
	for _, e := range reply.Error.Extended {
		details += " " + cmp.Or(e.Message, e.MessageID) // iLO sends only the ID
	}
	text := cmp.Or(strings.TrimSpace(details), reply.Error.Message)
	if text == "" && len(body) <= plainErrorMax { // a page is left out: a cut could split a password before it is masked
		text = strings.TrimSpace(string(body))
	}
	if text == "" {
		return ""
	}
	return fmt.Sprintf(": %q", text)
}

// tlsConfig trusts the CAs of the file, and also exactly the certificates in it, whatever their names and dates: a BMC's self-signed
// certificate seldom has its address.
func (s settings) tlsConfig() (*tls.Config, error) {
	if s.caFile == "" {
		return &tls.Config{InsecureSkipVerify: s.insecure}, nil
	}
	text, err := os.ReadFile(s.caFile)
	if err != nil {
		return nil, fmt.Errorf("ssl_ca_file: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s: ssl_ca_file %s has no PEM certificate", fencing.CertificateUntrusted, s.caFile)
	}
	verify := func(conn tls.ConnectionState) error {
		leaf := conn.PeerCertificates[0]
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if bytes.Equal(block.Bytes, leaf.Raw) {
				return nil
			}
		}
		options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), DNSName: (&url.URL{Host: s.address}).Hostname()}
		for _, c := range conn.PeerCertificates[1:] {
			options.Intermediates.AddCert(c)
		}
		if _, err := leaf.Verify(options); err != nil {
			return &tls.CertificateVerificationError{Err: err}
		}
		return nil
	}
	return &tls.Config{InsecureSkipVerify: true, VerifyConnection: verify}, nil
}
