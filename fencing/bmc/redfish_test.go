package bmc

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paceline/fencing"
)

// Two clients that others wrote understand the mock.
func TestMockWithOtherClients(t *testing.T) {
	t.Parallel()
	for program, args := range map[string]func(port int, action string) []string{
		"redfishtool": func(port int, action string) []string {
			return []string{"-r", fmt.Sprint("127.0.0.1:", port), "-u", user, "-p", password, "-S", "Always", "Systems", "-1", "reset",
				map[string]string{"off": "ForceOff", "on": "On"}[action]}
		},
		"/usr/sbin/fence_redfish": func(port int, action string) []string {
			return []string{"--ip=127.0.0.1", fmt.Sprint("--ipport=", port), "--username=" + user, "--password=" + password, "--ssl-insecure", "--action=" + action}
		},
	} {
		t.Run(filepath.Base(program), func(t *testing.T) {
			t.Parallel()
			need(t, program, "redfishtool and fence-agents")
			m := &mock{}
			m.serve(t)
			for _, want := range []state{off, on} {
				action := strings.ToLower(string(want))
				cmd := exec.CommandContext(t.Context(), program, args(m.port, action)...)
				cmd.Env = []string{"PATH=/usr/bin:/bin"} // without a proxy
				if out, err := cmd.CombinedOutput(); err != nil || m.do("status") != want {
					t.Fatalf("%s: %v, the power is %s: %s", action, err, m.do("status"), out)
				}
			}
		})
	}
}

func TestRedfish(t *testing.T) {
	t.Parallel()
	for _, m := range []*mock{{machine: &machine{lag: 3}}, {allowed: `["ForceOn", "ForceOff"]`}} {
		powerCycle(t, m.serve(t), m.machine)
	}
	identifies(t, new(mock).serve(t))
}

func TestRedfishSelectsNoSystemByChance(t *testing.T) {
	t.Parallel()
	m := &mock{second: true}
	dev := m.serve(t)
	fails(t, do(t, dev, fencing.Off), "has 2 systems: set systems_uri")
	dev.Params["systems_uri"] = "/redfish/v1/Systems/3"
	fails(t, do(t, dev, fencing.Off), `404 Not Found: "The resource was not found."`)
	m.expect(t, false)
	dev.Params["systems_uri"] = systemPath
	must(t, do(t, dev, fencing.Off))
}

func TestRedfishFaults(t *testing.T) {
	t.Parallel()
	answer := func(method string, status int, body string) func(http.ResponseWriter, *http.Request) bool {
		return func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != method || !strings.HasPrefix(r.URL.Path, systemPath) {
				return false
			}
			w.WriteHeader(status)
			_, _ = fmt.Fprint(w, body)
			return true
		}
	}
	hang := func(_ http.ResponseWriter, r *http.Request) bool { <-r.Context().Done(); return true }
	for name, c := range map[string]struct {
		mock         mock
		param, words string
	}{
		"lying":             {mock{machine: &machine{lies: true}}, "power_timeout=2", "it reports On"},
		"stuck":             {mock{machine: &machine{lag: 1 << 30}}, "power_timeout=2", "it reports PoweringOff"},
		"task without end":  {mock{before: answer("POST", http.StatusAccepted, "{}")}, "power_timeout=2", "it reports On"},
		"refusing":          {mock{before: answer("POST", http.StatusServiceUnavailable, "")}, "", "503"},
		"read-only account": {mock{before: answer("POST", http.StatusForbidden, "")}, "", errLogin.Error()},
		"login page":        {mock{before: answer("GET", http.StatusOK, "<html>")}, "", "not a Redfish resource"},
		"no power state":    {mock{before: answer("GET", http.StatusOK, `{"PowerState": null, "Actions": {"#ComputerSystem.Reset": {"target": "/x"}}}`)}, "", "no PowerState"},
		"not a system":      {mock{before: answer("GET", http.StatusOK, `{"PowerState": "Off"}`)}, "", "no action ComputerSystem.Reset"},
		"graceful only":     {mock{allowed: `["On", "GracefulShutdown"]`}, "", "ForceOff"},
		"wrong password":    {mock{}, "password=wrong", errLogin.Error()},
		"silent":            {mock{before: hang}, "login_timeout=0.2", "Timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fails(t, do(t, c.mock.serve(t, c.param), fencing.Off), c.words)
		})
	}
}

func TestRedfishKeepsCredentialsAtTheBMC(t *testing.T) {
	t.Parallel()
	var reached atomic.Bool
	other := &mock{before: func(http.ResponseWriter, *http.Request) bool { reached.Store(true); return false }}
	other.serve(t)
	elsewhere := fmt.Sprint("https://127.0.0.1:", other.port, systemPath)
	m := &mock{before: func(w http.ResponseWriter, r *http.Request) bool {
		to := map[string]string{"/away": elsewhere, "/redfish/v1": "/redfish/v1/"}[r.URL.Path]
		if to != "" {
			http.Redirect(w, r, to, http.StatusPermanentRedirect)
		}
		return to != ""
	}}
	dev := m.serve(t, "pcmk_status_retries=0")
	must(t, do(t, dev, fencing.Status))
	dev.Params["systems_uri"] = elsewhere
	must(t, do(t, dev, fencing.Status))
	dev.Params["systems_uri"] = "/away"
	fails(t, do(t, dev, fencing.Status), "redirect")
	if reached.Load() {
		t.Error("a request went to another service")
	}
}

func TestRedfishVerifiesTLS(t *testing.T) {
	t.Parallel()
	write := func(c *x509.Certificate) string {
		file := filepath.Join(t.TempDir(), "ca.pem")
		must(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}), 0o644))
		return file
	}
	public, key, err := ed25519.GenerateKey(nil)
	must(t, err)
	issue := func(name string, parent *x509.Certificate, addresses ...net.IP) *x509.Certificate {
		c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour), IsCA: parent == nil, BasicConstraintsValid: true, IPAddresses: addresses}
		if parent == nil {
			parent = c
		}
		raw, err := x509.CreateCertificate(rand.Reader, c, parent, public, key)
		must(t, err)
		c, err = x509.ParseCertificate(raw)
		must(t, err)
		return c
	}
	ca := issue("CA", nil)
	named, nameless := issue("BMC", ca, net.IPv4(127, 0, 0, 1)), issue("BMC", ca)

	m := &mock{}
	dev := m.serve(t, "ssl_ca_file=")
	fails(t, do(t, dev, fencing.Off), "certificate is not trusted")
	dev.Params["ssl_ca_file"] = write(ca)
	fails(t, do(t, dev, fencing.Off), "certificate is not trusted")
	dev.Params["ssl_ca_file"] = os.DevNull
	fails(t, do(t, dev, fencing.Off), fencing.CertificateUntrusted)
	m.expect(t, false)
	dev.Params["ssl_ca_file"], dev.Params["ssl_insecure"] = "", "1"
	must(t, do(t, dev, fencing.Off))

	for i, c := range []struct {
		trusted, shown *x509.Certificate
		ok             bool
	}{{ca, named, true}, {ca, nameless, false}, {nameless, nameless, true}, {nameless, named, false}} {
		config, err := settings{address: "127.0.0.1:443", caFile: write(c.trusted)}.tlsConfig()
		must(t, err)
		if err := config.VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{c.shown}}); (err == nil) != c.ok {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

func TestMonitorAsksTheBMCsOfOthers(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	m := &mock{before: func(http.ResponseWriter, *http.Request) bool { requests.Add(1); return false }}
	dev := m.serve(t, "pcmk_host_list=node2", "pcmk_monitor_retries=0")
	monitor := func(on string) error { return Driver{Node: on}.Do(t.Context(), dev, fencing.Monitor, "") }
	if must(t, monitor("node2")); requests.Load() != 0 {
		t.Error("a node has asked its own BMC")
	}
	if must(t, monitor("node1")); requests.Load() == 0 {
		t.Error("another node has not asked the BMC")
	}
	dev.Params["ip"], dev.Params["pcmk_host_list"], dev.Params["pcmk_host_map"] = "", "", "node1:127.0.0.1;node2:bad/address"
	fails(t, monitor("node1"), "invalid BMC address")
	must(t, monitor("node3"))
	fails(t, Driver{}.Do(t.Context(), dev, fencing.Off, "node3"), "no BMC address for node3")
	m.expect(t, false)
	must(t, Driver{}.Do(t.Context(), dev, fencing.Off, "node1"))
}

func TestNoFailedRequestLetsTheWrongMachinePass(t *testing.T) {
	t.Parallel()
	for failing := range int32(5) {
		for action, identifies := range map[string]string{fencing.Off: "", fencing.Status: "true"} {
			var requests atomic.Int32
			dev := (&mock{before: func(w http.ResponseWriter, _ *http.Request) bool {
				busy := requests.Add(1) == failing
				if busy {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
				return busy
			}}).serve(t)
			if dev.Machine = (Identity{Serials: []string{"SN-4712"}}).Encode(); identifies != "" {
				dev.Params[fencing.IdentifyParameter] = identifies
			}
			if err := (Driver{}).Do(t.Context(), dev, action, "node2"); err == nil || errors.Is(err, fencing.ErrUnidentified) {
				t.Errorf("%s, with request %d failing: %v", action, failing, err)
			}
		}
	}
}

func TestASlowIdentityCheckServesOrdersUntilOneFails(t *testing.T) {
	t.Parallel()
	dev, d := (&mock{}).serve(t), Driver{Identified: new(Identified)}
	dev.Machine = (Identity{Serials: []string{"SN-4712"}}).Encode()
	s, err := parse(dev, "node2")
	must(t, err)
	remember := func(age time.Duration) {
		d.Identified.passed.Store(s.address+s.system+" "+dev.Machine, time.Now().Add(-age))
	}
	remember(checkLasts)
	fails(t, d.Do(t.Context(), dev, fencing.Off, "node2"), fencing.OtherMachine)
	remember(0)
	fails(t, d.Do(t.Context(), dev, fencing.Status, "node2"), fencing.OtherMachine)
	fails(t, d.Do(t.Context(), dev, fencing.Off, "node2"), fencing.OtherMachine)
	remember(0)
	for range 2 {
		must(t, d.Do(t.Context(), dev, fencing.Off, "node2"))
	}
}
