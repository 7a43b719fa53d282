// Package website serves the web UI over TLS on the configured addresses.
//
// Guarantees: an address is served as soon as this machine has it and only while it is configured, so the UI fails over with a virtual IP.
// A login is valid on all nodes. A failure to serve is reported as a problem. The certificate is the one in the configuration directory,
// reloaded when it changes, or else one from the cluster's CA for whatever name the browser requests.
package website

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/net/netutil"

	"paceline/agent/api"
	"paceline/agent/network/peer"
	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
)

const (
	// listenRetry is the pause between attempts to listen: a virtual IP may have arrived meanwhile.
	listenRetry = time.Second
	// connectionsMax bounds the connections to one address, authenticated or not.
	connectionsMax = 500
	// acceptInterval rate-limits new connections, so that hundreds of browsers reconnecting after a failover cannot delay heartbeats.
	acceptInterval = 10 * time.Millisecond
	// These limit what an idle or slow client can hold.
	headerWait, readWait, idleWait = 5 * time.Second, 30 * time.Second, 2 * time.Minute
	headerMax                      = 32 << 10
	// shutdownGrace is how long open requests get to finish.
	shutdownGrace = time.Second
)

// Config configures a Site.
type Config struct {
	Node    string
	Page    http.Handler
	Keys    func() peer.Key // returns the current cluster key
	Files   string          // the operator's certificate and its key are Files.crt and Files.key
	Changed func()          // is called when Problems changes
	Logger  *slog.Logger
}

// Site is one node's web UI server.
type Site struct {
	Config
	certificates certificates
	enabled      atomic.Bool

	mu       sync.Mutex
	failures map[string]string // why an address is not served
}

// New returns a site that serves nothing yet.
func New(c Config) *Site {
	return &Site{Config: c, certificates: certificates{files: c.Files, keys: c.Keys}, failures: map[string]string{}}
}

// Run serves the addresses in the latest value from options until ctx ends.
func (s *Site) Run(ctx context.Context, options <-chan string) {
	stop := func() {}
	defer func() { stop() }()
	for {
		var value string
		var open bool
		select {
		case value, open = <-options:
			if !open {
				return
			}
		case <-ctx.Done():
			return
		}
		stop()
		s.setFailure("", "")
		addresses, err := api.ListenAddresses(value)
		if err != nil {
			s.setFailure(value, err.Error())
		}
		s.enabled.Store(len(addresses) > 0)
		stop = parallel.Start(ctx, func(ctx context.Context) {
			parallel.Each(addresses, func(_ int, a string) { s.serve(ctx, a) })
		})
	}
}

// serve serves an address whenever it can be bound.
func (s *Site) serve(ctx context.Context, address string) {
	for ctx.Err() == nil {
		l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
		switch {
		case err == nil:
			s.setFailure(address, "")
			s.Logger.Info("serving the web UI", "address", l.Addr())
			err = s.serveTLS(ctx, throttledListener{netutil.LimitListener(l, connectionsMax)})
			s.Logger.Info("stopped serving the web UI", "address", address, "err", err)
		case errors.Is(err, syscall.EADDRNOTAVAIL): // another node's address, or a virtual IP that runs elsewhere
			s.setFailure(address, "")
		case ctx.Err() == nil:
			s.setFailure(address, err.Error())
		}
		clock.Sleep(ctx, listenRetry)
	}
}

// throttledListener accepts at most one connection per acceptInterval.
type throttledListener struct{ net.Listener }

func (p throttledListener) Accept() (net.Conn, error) {
	c, err := p.Listener.Accept()
	time.Sleep(acceptInterval)
	return c, err
}

func (s *Site) serveTLS(ctx context.Context, l net.Listener) error {
	server := &http.Server{
		Handler: s.Page, ReadHeaderTimeout: headerWait, ReadTimeout: readWait, IdleTimeout: idleWait, MaxHeaderBytes: headerMax,
		TLSConfig: &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: s.certificates.get},
		ErrorLog:  slog.NewLogLogger(s.Logger.Handler(), slog.LevelDebug),
	}
	done := make(chan error, 1)
	go func() { done <- server.ServeTLS(l, "", "") }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownGrace)
	defer cancel()
	if server.Shutdown(end) != nil {
		server.Close()
	}
	return <-done
}

// setFailure records why an address is not served. An empty reason clears it, for all addresses if address is empty.
func (s *Site) setFailure(address, why string) {
	s.mu.Lock()
	before := len(s.failures)
	same := s.failures[address] == why
	switch {
	case why != "":
		s.failures[address] = why
	case address == "":
		clear(s.failures)
	default:
		delete(s.failures, address)
	}
	same = same && len(s.failures) == before
	s.mu.Unlock()
	if !same && s.Changed != nil {
		s.Changed()
	}
}

// Problems reports why this node cannot serve the web UI.
func (s *Site) Problems() []api.Problem {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []api.Problem
	add := func(what string) {
		out = append(out, api.Problem{
			Name: "page-not-served", Severity: api.SeverityWarning, Object: s.Node, What: fmt.Sprintf("%s cannot serve the web UI: %s", s.Node, what),
			Hint: "set another address with `paceline cluster web --listen ADDRESS:PORT`, or disable the web UI with --off",
		})
	}
	for _, why := range s.failures {
		add(why)
	}
	if why := s.certificates.failure(); why != "" && s.enabled.Load() {
		add(why)
		out[len(out)-1].Hint = "replace the certificate and its key, or remove both to use the cluster's own"
	}
	return out
}
