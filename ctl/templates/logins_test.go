package templates

import (
	"context"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
)

func TestOnlyARejectedLoginOrCertificatePreventsTheCommit(t *testing.T) {
	base := &cib.Configuration{Nodes: []*cib.Node{{ID: "1", Uname: "a"}, {ID: "2", Uname: "b"}, {ID: "3", Uname: "c"}}}
	r, err := fenceIPMI.Render(Values{"bmcs": "a=192.0.2.1 b=192.0.2.2 c=192.0.2.3", "username": "admin", "password": "guess"}, base)
	if err != nil {
		t.Fatal(err)
	}
	for detail, want := range map[string]struct {
		logins, notes int
		refused       bool
	}{
		"":                                      {3, 0, false},
		"no response":                           {2, 2, false},
		"BMC 192.0.2.1: the login was rejected": {1, 0, true},
		"BMC 192.0.2.1: its certificate is not trusted (x509: unknown authority)": {1, 0, true},
	} {
		logins := 0
		notes, err := r.TestLogins(t.Context(), func(_ context.Context, req api.FenceRequest) (*api.FenceReply, error) {
			if logins++; req.Login.Params["password"] != "guess" {
				t.Errorf("the login has %v", req.Login.Params)
			}
			return &api.FenceReply{Event: api.FenceEvent{OK: detail == "", Detail: detail}}, nil
		})
		if logins != want.logins || len(notes) != want.notes || (err != nil) != want.refused {
			t.Errorf("%q: %d logins, notes %q, error %v", detail, logins, notes, err)
		}
	}
}
