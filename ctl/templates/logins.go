package templates

import (
	"context"
	"strings"

	"paceline/agent/api"
	"paceline/fencing"
)

// untestedMax is how many BMCs may fail to respond before the others are not tried either.
const untestedMax = 2

// TestLogins logs in to each new BMC once, and fails if one rejects the credentials: its failing starts would get the account locked. It also fails
// for an untrusted certificate, with which the device can never work. Any other failure only gives a note, because a node often cannot reach its own BMC.
func (r *Result) TestLogins(ctx context.Context, fence func(context.Context, api.FenceRequest) (*api.FenceReply, error)) (notes []string, err error) {
	for _, req := range r.needs.logins {
		if strings.HasPrefix(req.Login.Agent, "fence_") { // its errors do not tell a rejected login from a lost packet
			continue
		}
		reply, err := fence(ctx, req)
		switch {
		case err != nil:
			return append(notes, "the BMC logins were not tested: "+api.AsError(err, "", "").Why), nil
		case reply.Event.OK:
		case strings.Contains(reply.Event.Detail, fencing.LoginRejected):
			return nil, api.Errorf(api.CodeRefused, r.Message, "%s", reply.Event.Detail).WithHint("nothing was changed; retry with the right credentials")
		case strings.Contains(reply.Event.Detail, fencing.CertificateUntrusted):
			return nil, api.Errorf(api.CodeRefused, r.Message, "%s", reply.Event.Detail).WithHint("nothing was changed; retry with the right --ca-file, or with --insecure")
		default:
			if notes = append(notes, "the login for "+req.Node+" could not be tested from "+reply.Event.Executor+": "+reply.Event.Detail); len(notes) == untestedMax {
				return notes, nil
			}
		}
	}
	return notes, nil
}
