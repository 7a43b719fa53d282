package server

import (
	"context"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// testLogin tries a device's credentials. They may refer to any secret and go to any address, so it takes the right to configure anything.
func (s *handler) testLogin(ctx context.Context, q *request, c *cib.CIB, r api.FenceRequest) (*api.FenceReply, error) {
	if r.Action != "test" || r.DryRun || r.Login.Agent != "ipmi" && r.Login.Agent != "redfish" {
		return nil, q.usageError("login needs the action test and the agent ipmi or redfish, and has no dry run")
	}
	if !q.may.Unlimited() && !q.may.WritesAll(c) {
		return nil, q.forbidden("testing a login needs write access to the whole configuration")
	}
	reply, err := s.Fencing.Fence(ctx, r)
	return &reply, err
}
