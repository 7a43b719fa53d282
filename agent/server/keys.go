package server

import (
	"context"

	"paceline/agent/api"
)

func (s *handler) web(ctx context.Context, _ *request) (any, error) {
	pem, err := s.Keys.BrowsersAuthority(ctx)
	return &api.WebReply{Authority: pem}, err
}

func (s *handler) rotateKey(ctx context.Context, q *request, r api.KeyRotateRequest) (any, error) {
	reply, err := s.Keys.RotateKey(ctx, r)
	if err != nil {
		return nil, err
	}
	if err := s.revokeAllTokens(ctx, q); err != nil {
		return nil, api.Errorf(api.CodeFailed, q.what, "the key was rotated, but access tokens are still valid: %v", err).
			WithHint("run the same command again")
	}
	return &reply, nil
}

// revokeAllTokens revokes every access token. A new key alone does not: only the client compares a token with the cluster's CA.
func (s *handler) revokeAllTokens(ctx context.Context, q *request) error {
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return err
	}
	for _, t := range snap.CIB.Status.Access {
		if err := s.setAccess(ctx, q, t, nil); err != nil {
			return err
		}
	}
	return nil
}

func (s *handler) renewKey(ctx context.Context, q *request, r api.KeyRenewRequest) (any, error) {
	reply, err := s.Keys.RenewKey(ctx, r.Token)
	return &reply, err
}
