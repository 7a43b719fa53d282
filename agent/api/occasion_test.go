package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// electing is a daemon that has no coordinator until a time.
type electing struct{ until time.Time }

func (e electing) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if time.Now().Before(e.until) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, err := w.WriteString(`{"error":{"code":"no-coordinator"}}`)
	return w.Result(), err
}

func TestOnlyTheReadsOfAgentsWaitForACoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Client{http: &http.Client{Transport: electing{time.Now().Add(10 * time.Second)}}}
		agent := WithOccasion(t.Context(), ByAgent)
		if _, err := c.CIB(t.Context()); err == nil {
			t.Error("an operator's read waited")
		}
		if c.SetAttributes(agent, AttributesRequest{}) == nil {
			t.Error("a change was repeated")
		}
		short, cancel := context.WithTimeout(agent, time.Second)
		defer cancel()
		if _, err := c.CIB(short); err == nil || AsError(err, "", "").Code != CodeNoCoordinator {
			t.Errorf("a read that ran out of time: %v", err)
		}
		if _, err := c.CIB(agent); err != nil {
			t.Errorf("an agent's read: %v", err)
		}
	})
}
