package bmc

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paceline/fencing"
)

// mock is a Redfish service after the DMTF's schemas ServiceRoot, ComputerSystemCollection and ComputerSystem.
type mock struct {
	*machine
	allowed string // reset types, as JSON
	second  bool   // the collection has another system
	// before sees each request first, and says whether it has answered.
	before func(http.ResponseWriter, *http.Request) bool

	tls    *tls.Config
	port   int
	caFile string
}

const (
	systemPath = "/redfish/v1/Systems/437XR1138R2"
	resetPath  = systemPath + "/Actions/ComputerSystem.Reset"
)

func (m *mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if m.before != nil && m.before(w, r) {
		return
	}
	reply := func(status int, body string) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("OData-Version", "4.0")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
	refuse := func(status int, message string) {
		reply(status, fmt.Sprintf(`{"error": {"code": "Base.1.8.GeneralError", "message": "See ExtendedInfo.",
			"@Message.ExtendedInfo": [{"MessageId": "Base.1.8.GeneralError", "Message": %q}]}}`, message))
	}
	name, word, _ := r.BasicAuth()
	switch request := r.Method + " " + strings.TrimSuffix(r.URL.Path, "/"); {
	case request == "GET /redfish":
		reply(http.StatusOK, `{"v1": "/redfish/v1/"}`)
	case request == "GET /redfish/v1":
		reply(http.StatusOK, `{"@odata.id": "/redfish/v1/", "@odata.type": "#ServiceRoot.v1_5_0.ServiceRoot", "Id": "RootService", "Name": "Root Service",
			"RedfishVersion": "1.6.0", "Systems": {"@odata.id": "/redfish/v1/Systems"}, "Links": {"Sessions": {"@odata.id": "/redfish/v1/SessionService/Sessions"}}}`)
	case name != user || word != password:
		refuse(http.StatusUnauthorized, "The credentials are not valid.")
	case request == "GET /redfish/v1/Systems":
		members := []string{`{"@odata.id": "` + systemPath + `"}`}
		if m.second {
			members = append(members, `{"@odata.id": "/redfish/v1/Systems/2"}`)
		}
		reply(http.StatusOK, fmt.Sprintf(`{"@odata.id": "/redfish/v1/Systems", "@odata.type": "#ComputerSystemCollection.ComputerSystemCollection",
			"Name": "Systems", "Members@odata.count": %d, "Members": [%s]}`, len(members), strings.Join(members, ",")))
	case request == "GET "+systemPath:
		reply(http.StatusOK, fmt.Sprintf(`{"@odata.id": %q, "@odata.type": "#ComputerSystem.v1_5_0.ComputerSystem", "Id": "437XR1138R2", "Name": "Server",
			"SystemType": "Physical", "UUID": %q, "SerialNumber": %q, "PowerState": %q,
			"Actions": {"#ComputerSystem.Reset": {"target": %q, "ResetType@Redfish.AllowableValues": %s}}}`,
			systemPath, testUUID, serial, m.do("status"), resetPath, m.allowed))
	case request == "POST "+resetPath:
		var body map[string]string
		err := json.NewDecoder(r.Body).Decode(&body)
		action := map[string]string{"On": "on", "ForceOn": "on", "ForceOff": "off"}[body["ResetType"]]
		switch {
		case !strings.HasPrefix(r.Header.Get("Content-Type"), "application/json"):
			refuse(http.StatusUnsupportedMediaType, "The body must be JSON.")
		case err != nil || action == "" || !strings.Contains(m.allowed, `"`+body["ResetType"]+`"`):
			refuse(http.StatusBadRequest, "The value of ResetType is not allowed.")
		case action == "off" && m.do("status") == off:
			refuse(http.StatusConflict, "The system is already powered off.")
		default:
			m.do(action)
			w.WriteHeader(http.StatusNoContent)
		}
	default:
		refuse(http.StatusNotFound, "The resource was not found.")
	}
}

// serve starts the service on loopback, and returns a device that trusts it.
func (m *mock) serve(t *testing.T, params ...string) fencing.Device {
	t.Helper()
	m.machine, m.allowed = cmp.Or(m.machine, &machine{}), cmp.Or(m.allowed, `["On", "ForceOff", "GracefulShutdown", "ForceRestart"]`)
	server := httptest.NewUnstartedServer(m)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = m.tls
	server.StartTLS()
	t.Cleanup(server.Close)
	m.port, m.caFile = server.Listener.Addr().(*net.TCPAddr).Port, filepath.Join(t.TempDir(), "bmc.pem")
	must(t, os.WriteFile(m.caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o644))
	return device(fencing.Redfish, m.port, append([]string{"ssl_ca_file=" + m.caFile}, params...)...)
}
