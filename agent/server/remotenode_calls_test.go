package server_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/api"
	"paceline/agent/server"
	"paceline/agent/server/apitest"
	"paceline/agent/services/attributes"
)

// changingMember stores one attribute. It fails at random, as a member that dies, hangs or starts, and always during an outage.
type changingMember struct {
	outage atomic.Bool

	mu         sync.Mutex
	rng        *rand.Rand
	value      string
	increments int
}

func (m *changingMember) RoundTrip(r *http.Request) (*http.Response, error) {
	m.mu.Lock()
	fault := m.rng.IntN(12)
	m.mu.Unlock()
	w := httptest.NewRecorder()
	switch {
	case m.outage.Load(), fault == 0:
		select {
		case <-time.After(2 * time.Second):
		case <-r.Context().Done():
		}
		return nil, errors.New("the connection was closed")
	case fault == 1:
		w.WriteHeader(http.StatusServiceUnavailable)
		_, err := w.WriteString(`{"error":{"code":"unconfigured"}}`)
		return w.Result(), err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var q api.AttributesRequest
	if r.Method == http.MethodPost && r.URL.Query().Get("nonce") != "1 2" {
		w.Header().Set("Paceline-Nonce", "1 2")
	} else if json.NewDecoder(r.Body).Decode(&q) == nil {
		if value := *q.Changes[0].Value; value == "value++" {
			m.increments++
		} else {
			m.value = value
		}
	}
	if fault == 2 {
		return nil, errors.New("the response was lost")
	}
	_, err := w.WriteString(m.value)
	return w.Result(), err
}

func TestAgentsOfARemoteNodeOutlastItsMember(t *testing.T) {
	for seed := range uint64(100) {
		synctest.Test(t, func(t *testing.T) { callThroughFaults(t, seed) })
	}
}

func callThroughFaults(t *testing.T, seed uint64) {
	rng, member := rand.New(rand.NewPCG(seed, 1)), &changingMember{rng: rand.New(rand.NewPCG(seed, 2))}
	var stopping atomic.Bool
	calls := &server.AgentCalls{CannotWait: stopping.Load, Attributes: attributes.NewRemote(t.Context(), "far", stopping.Load, slog.New(slog.DiscardHandler))}
	go calls.Attributes.Run()
	remote := server.New(server.Config{Daemon: apitest.New(), Cluster: func() *server.Cluster { return nil }, Through: member, Calls: calls})
	call := func(method, value string) (ok bool, reply string, took time.Duration) {
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		body := ""
		if method == http.MethodPost {
			body = `{"changes":[{"scope":"transient","name":"score","value":"` + value + `"}]}`
		}
		r, w, began := httptest.NewRequestWithContext(ctx, method, "/v1/attributes", strings.NewReader(body)), httptest.NewRecorder(), time.Now()
		r.Header.Set("Paceline-User", "root@far")
		r.Header.Set("Paceline-Forwarded", "far")
		r.Header.Set("Paceline-Caller", `{"name":"root","super":true}`)
		r.Header.Set(api.HeaderOccasion, string(api.ByAgent))
		remote.PeerHandler().ServeHTTP(w, r)
		return w.Code == http.StatusOK && ctx.Err() == nil, w.Body.String(), time.Since(began)
	}
	increments := 0
	for i := range 30 {
		value, kind := fmt.Sprint(i), rng.IntN(4) // 0: an outage, 1: a stop during an outage
		member.outage.Store(kind < 2)
		stopping.Store(kind == 1)
		time.Sleep(time.Duration(rng.IntN(3)+kind) * 5 * time.Second)
		began := time.Now()
		if ok, _, took := call(http.MethodPost, value); ok != (kind > 0) || kind == 1 && took > time.Second {
			t.Fatalf("seed %d: case %d: the change succeeded: %v, after %v", seed, kind, ok, took)
		}
		if _, last := calls.Blocked(""); kind < 2 && (last.After(began) != (kind == 0) || !calls.Attributes.Outdates(0)) {
			t.Fatalf("seed %d: case %d: last blocked at %v; a change is queued: %v", seed, kind, last, calls.Attributes.Outdates(0))
		}
		if ok, reply, took := call(http.MethodGet, ""); ok != (kind > 1) || ok && reply != value || kind == 1 && took > time.Second {
			t.Fatalf("seed %d: case %d: the query of %s succeeded: %v, with %q, after %v", seed, kind, value, ok, reply, took)
		}
		increments++
		call(http.MethodPost, "value++")
	}
	member.outage.Store(false)
	time.Sleep(time.Minute)
	member.mu.Lock()
	defer member.mu.Unlock()
	if member.value != "29" || member.increments > increments || calls.Attributes.Outdates(0) {
		t.Fatalf("seed %d: the value is %s, after %d of %d increments", seed, member.value, member.increments, increments)
	}
}
