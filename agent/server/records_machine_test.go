package server

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"testing"

	"paceline/fencing/bmc"
)

func TestARemoteNodeReportsItsMachine(t *testing.T) {
	reply := httptest.NewRecorder()
	RecordsHandler("far", nil).ServeHTTP(reply, httptest.NewRequest(http.MethodGet, MachinePath, nil))
	var got bmc.Identity
	if err := json.Unmarshal(reply.Body.Bytes(), &got); err != nil || reply.Code != http.StatusOK || !reflect.DeepEqual(got, bmc.LocalIdentity("/")) {
		t.Errorf("status %d: %s", reply.Code, reply.Body)
	}
}
