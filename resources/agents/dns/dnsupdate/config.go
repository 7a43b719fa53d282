package dnsupdate

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paceline/resources"
	"paceline/resources/agents/dns/names"

	"github.com/miekg/dns"

	"paceline/resources/host/supervisor"
)

// config holds a resource's parsed parameters.
type config struct {
	zone   *names.Zone
	server string // host and port
	key    key
	keytab string // if set, updates are signed with Kerberos instead of key
	params map[string]string
}

// key is a TSIG key. An empty name means no key.
type key struct {
	name, algorithm, secret string // names in lower case, with their final dots; the secret in base64
}

// readConfig parses a resource's parameters. Errors name the parameter.
func readConfig(params map[string]string) (config, error) {
	v := resources.NewValues(&meta, params)
	c := config{keytab: v.String("keytab"), params: params}
	zone, err := names.Read(params)
	if err != nil {
		return c, err
	}
	c.zone = zone
	c.server = supervisor.Parameter(v, "server", readServer)
	c.key = key{name: v.String("key"), algorithm: v.Select("algorithm"), secret: strings.TrimSpace(v.String("secret"))}
	if clause, ok := readKey(c.key.secret); ok {
		c.key = clause
	}
	switch {
	case c.keytab != "" && (c.key.name != "" || c.key.secret != ""):
		v.Failf("keytab", "Kerberos and a TSIG key are mutually exclusive: set either keytab, or key and secret")
	case (c.key.name == "") != (c.key.secret == ""):
		v.Failf("secret", "a TSIG key needs a name and a secret: set both key and secret, or set secret to a key file from tsig-keygen")
	}
	if c.key.name != "" {
		if _, ok := dns.IsDomainName(c.key.name); !ok {
			v.Failf("key", "invalid key name %q", c.key.name)
		}
		if !base64Form.MatchString(c.key.secret) {
			v.Failf("secret", "the value is neither base64 nor a key file from tsig-keygen")
		}
		if !slices.Contains(algorithms, c.key.algorithm) {
			v.Failf("algorithm", "%q is not one of %s", c.key.algorithm, strings.Join(algorithms, ", "))
		}
		c.key.name, c.key.algorithm = dns.CanonicalName(c.key.name), dns.CanonicalName(c.key.algorithm)
	}
	return c, v.Err()
}

// readServer adds the port to a server that has none.
func readServer(text string) (string, error) {
	host, port := strings.Trim(text, "[]"), "53"
	if h, p, err := net.SplitHostPort(text); err == nil && !isAddress(text) {
		host, port = h, p
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", fmt.Errorf("invalid port %q", port)
	}
	if _, ok := dns.IsDomainName(host); !isAddress(host) && (!ok || !hostForm.MatchString(host)) {
		return "", fmt.Errorf("invalid server address or host name %q", host)
	}
	return net.JoinHostPort(host, port), nil
}

func isAddress(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil
}

var (
	hostForm   = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?\.?$`)
	base64Form = regexp.MustCompile(`^(?:[A-Za-z0-9+/]{4})+(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$|^(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)$`)
	clauseForm = regexp.MustCompile(`(?s)^\s*key\s+"?([^\s"{]+)"?\s*\{(.*)\}\s*;?\s*$`)
	memberForm = regexp.MustCompile(`(?m)(?:^|;)\s*(algorithm|secret)\s+"?([^\s";]+)"?\s*`)
)

// readKey reads a key file as tsig-keygen writes it: key "paceline" { algorithm hmac-sha256; secret "..."; };
func readKey(text string) (key, bool) {
	clause := clauseForm.FindStringSubmatch(text)
	if clause == nil {
		return key{}, false
	}
	k := key{name: clause[1]}
	for _, m := range memberForm.FindAllStringSubmatch(clause[2], -1) {
		if m[1] == "secret" {
			k.secret = m[2]
		} else {
			k.algorithm = strings.ToLower(m[2])
		}
	}
	return k, k.secret != "" && k.algorithm != ""
}
