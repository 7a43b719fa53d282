package website

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paceline/agent/network/peer"
)

// opened is a site that serves, with what it needs to be asked.
type opened struct {
	t       *testing.T
	site    *Site
	options chan string
	key     peer.Key
	files   string
	changed chan struct{}
}

func open(t *testing.T) *opened {
	t.Helper()
	o := &opened{t: t, options: make(chan string), key: peer.NewKey(), files: filepath.Join(t.TempDir(), "web"), changed: make(chan struct{}, 1)}
	o.site = New(Config{
		Node: "node1", Keys: func() peer.Key { return o.key }, Files: o.files, Logger: slog.New(slog.DiscardHandler),
		Page: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "the page") }),
		Changed: func() {
			select {
			case o.changed <- struct{}{}:
			default:
			}
		},
	})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		o.site.Run(ctx, o.options)
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return o
}

// ask opens the web UI, trusting one authority; the connection is tried until there is one.
func (o *opened) ask(address, authority string) (string, error) {
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(authority))
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: trusted}}}
	for {
		r, err := client.Get("https://" + address + "/")
		if errors.Is(err, syscall.ECONNREFUSED) && o.t.Context().Err() == nil { // it does not listen yet
			time.Sleep(10 * time.Millisecond)
			continue
		}
		if err != nil {
			return "", err
		}
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		return string(b), err
	}
}

func freePort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// The page is served where that is wanted, by the cluster's certificate, or the operator's where there is one.
func TestSite(t *testing.T) {
	o := open(t)
	by, err := o.key.Browsers()
	if err != nil {
		t.Fatal(err)
	}
	one := freePort(t)
	o.options <- one + ",192.0.2.1:8443" // the second is no address of this machine, and no problem
	if text, err := o.ask(one, by.PEM()); err != nil || text != "the page" {
		t.Fatalf("%q, %v", text, err)
	}
	if p := o.site.Problems(); len(p) > 0 {
		t.Errorf("there are problems: %v", p)
	}

	mine, err := peer.NewKey().Browsers()
	if err != nil {
		t.Fatal(err)
	}
	cert, err := mine.Issue("127.0.0.1", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	put := func(name, kind string, b []byte) {
		if err := os.WriteFile(o.files+name, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	put(".key", "PRIVATE KEY", private)
	put(".crt", "CERTIFICATE", cert.Certificate[0])
	if text, err := o.ask(one, mine.PEM()); err != nil || text != "the page" {
		t.Errorf("with the operator's certificate: %q, %v", text, err)
	}
	put(".crt", "CERTIFICATE", []byte("nonsense, and longer than it was"))
	if err := os.Chtimes(o.files+".crt", time.Time{}, time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if text, err := o.ask(one, mine.PEM()); err != nil || text != "the page" {
		t.Errorf("a certificate that was broken afterwards took the page away: %q, %v", text, err)
	}
	if p := o.site.Problems(); len(p) != 1 || !strings.Contains(p[0].What, "cannot be used") {
		t.Errorf("of a broken certificate it is told %v", p)
	}

	o.options <- ""
	if _, err := net.DialTimeout("tcp", one, time.Second); err == nil {
		o.options <- "" // taken when the one before has had its effect
		if _, err := net.DialTimeout("tcp", one, time.Second); err == nil {
			t.Error("the page is served though nobody wants it")
		}
	}
}

// A port that is taken is told, and had as soon as it is free.
func TestTakenPort(t *testing.T) {
	o := open(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o.options <- l.Addr().String()
	for len(o.site.Problems()) == 0 {
		<-o.changed
	}
	if p := o.site.Problems(); !strings.Contains(p[0].What, "address already in use") {
		t.Errorf("of a taken port it is told %v", p)
	}
	l.Close()
	for len(o.site.Problems()) > 0 {
		<-o.changed
	}
}

func TestExpiredCertificate(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o := open(t)
	ca, err := o.key.Browsers()
	must(err)
	address := freePort(t)
	for _, c := range []struct {
		listen string
		age    time.Duration
		warns  bool
	}{{"", 48 * time.Hour, false}, {address, 47 * time.Hour, true}, {address, 0, false}} {
		issued := time.Now().Add(-c.age)
		cert, err := ca.Issue("127.0.0.1", issued, time.Hour)
		must(err)
		key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
		must(err)
		must(os.WriteFile(o.files+".key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
		must(os.WriteFile(o.files+".crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}), 0o600))
		must(os.Chtimes(o.files+".crt", issued, issued))
		o.options <- c.listen
		o.options <- c.listen // received when the first has taken effect
		if p := o.site.Problems(); (len(p) > 0) != c.warns || c.warns && !strings.Contains(p[0].What, "web.crt expired on") {
			t.Errorf("%+v: %v", c, p)
		}
	}
}
