package server

import (
	"context"

	"paceline/agent/api"
)

// Alerts is the alert service.
type Alerts interface {
	// Test sends a test message to an alert's receivers and waits for the results, on the coordinator. Unknown alert: CodeNotFound.
	Test(ctx context.Context, alert, user string) ([]api.AlertTest, error)
}

func (s *handler) testAlert(ctx context.Context, q *request) (any, error) {
	if err := q.rejectDryRun(); err != nil {
		return nil, err
	}
	list, err := s.Alerts.Test(ctx, q.PathValue("alert"), q.who.user)
	return &api.AlertTestReply{Alert: q.PathValue("alert"), Receivers: list}, err
}
