package bmc

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"math/big"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"paceline/fencing"
)

func TestRedfishSessionOnConnectionsThatCannotBeReused(t *testing.T) {
	t.Parallel()
	const sessions = "/redfish/v1/SessionService/Sessions"
	var used sync.Map
	var open atomic.Int32
	m := &mock{before: func(w http.ResponseWriter, r *http.Request) bool {
		if _, again := used.LoadOrStore(r.Context().Value(http.LocalAddrContextKey), true); again { // one pointer per connection
			panic(http.ErrAbortHandler)
		}
		r.Header.Del("Authorization")
		var login map[string]string
		switch {
		case r.URL.Path == sessions && json.NewDecoder(r.Body).Decode(&login) == nil && login["UserName"] == user && login["Password"] == password:
			open.Add(1)
			w.Header().Set("X-Auth-Token", "token")
			w.Header().Set("Location", sessions+"/1")
			w.WriteHeader(http.StatusCreated)
			return true
		case r.Header.Get("X-Auth-Token") != "token":
		case r.Method == http.MethodDelete && r.URL.Path == sessions+"/1":
			open.Add(-1)
			return true
		default:
			r.SetBasicAuth(user, password)
		}
		return false
	}}
	dev := m.serve(t)
	fails(t, do(t, dev, fencing.Off), "The credentials are not valid.")
	dev.Params["session_login"] = "1"
	if powerCycle(t, dev, m.machine); open.Load() != 0 {
		t.Errorf("%d sessions are left", open.Load())
	}
}

func TestRedfishLogsInAgainWhenTheBMCEndsItsSession(t *testing.T) {
	t.Parallel()
	var logins, valid atomic.Int32
	m := &mock{before: func(w http.ResponseWriter, r *http.Request) bool {
		r.Header.Del("Authorization")
		if r.URL.Path == "/redfish/v1/SessionService/Sessions" {
			valid.Store(logins.Add(1))
			w.Header().Set("X-Auth-Token", strconv.Itoa(int(valid.Load())))
			w.WriteHeader(http.StatusCreated)
			return true
		}
		if r.Header.Get("X-Auth-Token") == strconv.Itoa(int(valid.Load())) {
			r.SetBasicAuth(user, password)
		}
		if r.Method == http.MethodPost { // the reset ends all sessions
			valid.Store(0)
		}
		return false
	}}
	dev := m.serve(t)
	dev.Params["session_login"] = "1"
	if must(t, do(t, dev, fencing.Off)); logins.Load() != 2 {
		t.Errorf("%d logins, want 2", logins.Load())
	}
}

func TestRedfishLegacyTLS(t *testing.T) {
	t.Parallel()
	for _, suite := range []uint16{tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256} {
		dev := (&mock{tls: &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}}}).serve(t)
		fails(t, do(t, dev, fencing.Off), "handshake failure")
		dev.Params["ssl_legacy"] = "1"
		must(t, do(t, dev, fencing.Off))
	}
}

func TestRedfishCertificateWithANegativeSerialNumber(t *testing.T) {
	t.Parallel()
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	number := []byte("serial number")
	template := &x509.Certificate{SerialNumber: new(big.Int).SetBytes(number)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	der[bytes.Index(der, number)] |= 0x80
	dev := (&mock{tls: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}}).serve(t)
	dev.Params["ssl_ca_file"], dev.Params["ssl_insecure"] = "", "1"
	must(t, do(t, dev, fencing.Off))
}

// The cause may follow a general message.
func TestRedfishErrorWithSeveralMessages(t *testing.T) {
	t.Parallel()
	body := `{"error": {"@Message.ExtendedInfo": [{"Message": "It failed."}, {"Message": "The system is locked."}]}}`
	if got := errorMessage([]byte(body)); got != `: "It failed. The system is locked."` {
		t.Errorf("got %s", got)
	}
}

func TestRedfishErrorThatIsNotJSON(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{"Update in progress\n": `: "Update in progress"`, `{"a":1}`: `: "{\"a\":1}"`, strings.Repeat("<p>", 100): "", "": ""} {
		if got := errorMessage([]byte(body)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// A Redfish message needs only its ID.
func TestRedfishErrorWithoutAText(t *testing.T) {
	t.Parallel()
	body := `{"error": {"message": "See ExtendedInfo.", "@Message.ExtendedInfo": [{"MessageId": "Base.1.8.ResourceInUse"}]}}`
	if got := errorMessage([]byte(body)); got != `: "Base.1.8.ResourceInUse"` {
		t.Errorf("got %s", got)
	}
}

// A BMC that is restarting may report a running system as off.
func TestOnlyARefusalOfAResetLetsTheStateConfirmFencing(t *testing.T) {
	t.Parallel()
	for _, code := range []int{400, 404, 405, 408, 409, 412, 415, 429, 500, 501, 502, 503, 504} {
		t.Run(strconv.Itoa(code), func(t *testing.T) {
			t.Parallel()
			m := &mock{before: func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method == http.MethodPost {
					w.WriteHeader(code)
				}
				return r.Method == http.MethodPost
			}}
			dev := m.serve(t)
			m.do("off")
			if err := do(t, dev, fencing.Off); code == http.StatusBadRequest || code == http.StatusConflict {
				must(t, err)
			} else {
				fails(t, err, strconv.Itoa(code))
			}
		})
	}
}

func TestIPMIRetriesARefusalThatIsNotAboutCredentials(t *testing.T) {
	t.Parallel()
	const rakp2, noResources = 0x13, 1
	var refused atomic.Bool
	port := relay(t, simulate(t, &machine{}, ""), func(reply []byte) []byte {
		if len(reply) > 17 && reply[5] == rakp2 && !refused.Swap(true) {
			reply[17] = noResources
		}
		return reply
	})
	if must(t, do(t, device(fencing.IPMI, port), fencing.Off)); !refused.Load() {
		t.Error("no login was refused")
	}
}
