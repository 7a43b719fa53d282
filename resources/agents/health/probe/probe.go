// Package probe tests whether a service is healthy, and turns a series of results into a state with rise and fall thresholds.
//
// Guarantees: an attempt ends with its timeout, reads a bounded response, follows no redirect and uses no proxy.
package probe

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"paceline/resources"
	"paceline/resources/agents/health/script"
	"paceline/resources/host/output"
)

// Kind is the type of a probe.
type Kind string

// The kinds, with the meaning of Probe.Target for each.
const (
	TCP     Kind = "tcp"     // host:port
	HTTP    Kind = "http"    // an http or https URL
	DNS     Kind = "dns"     // a name to resolve
	Command Kind = "command" // a shell command line
	Process Kind = "process" // the name of a process that must exist
	Link    Kind = "link"    // a network interface that must be up and have a carrier
)

// Probe describes one test.
type Probe struct {
	Kind    Kind
	Target  string
	Expect  string        // text that the greeting, body, addresses or output must contain
	Timeout time.Duration // of an attempt; 0: only the context limits it

	Status, StatusMax int    // HTTP: the expected status, or a range; 0: any below 400
	Host              string // HTTP: the Host header and TLS server name, if not those of the URL
	Insecure          bool   // HTTP: accept any certificate
	Server            string // DNS: host:port; empty: the system resolver
	User, Group       string // Command: empty for those of the daemon
	Secure            bool   // Command: see script.Command

	// Started is told of each command that begins; it may be nil.
	Started func(script.Handle)
}

// Validate checks the syntax of the target.
func (p Probe) Validate() error {
	switch p.Kind {
	case TCP:
		if host, port, err := net.SplitHostPort(p.Target); err != nil || host == "" || port == "" {
			return fmt.Errorf("%q is not host:port", p.Target)
		}
	case HTTP:
		if u, err := url.Parse(p.Target); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			return fmt.Errorf("invalid URL %q (example: http://host:port/path)", p.Target)
		}
	case Link:
		if len(p.Target) > nameMax || strings.ContainsAny(p.Target, "/ \t") {
			return fmt.Errorf("%q is not the name of a network interface", p.Target)
		}
	}
	return nil
}

// Run makes one attempt, and returns why it failed, without the node's secrets.
func (p Probe) Run(ctx context.Context) error {
	if p.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, p.Timeout)
		defer cancel()
	}
	var response string
	var err error
	switch p.Kind {
	case TCP:
		response, err = p.tcp(ctx)
	case HTTP:
		response, err = p.http(ctx)
	case DNS:
		response, err = p.dns(ctx)
	case Command:
		response, err = p.command(ctx)
	case Process:
		return p.process()
	case Link:
		return p.link()
	default:
		return fmt.Errorf("unknown kind of check %q", p.Kind)
	}
	if err == nil && !strings.Contains(response, p.Expect) {
		err = fmt.Errorf("%s returned %q, which does not contain %q", p.Target, resources.CleanText(output.Hide(ctx, response), 80, false), p.Expect)
	}
	return output.HideError(ctx, err)
}
