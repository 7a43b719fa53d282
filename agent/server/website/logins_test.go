package website

import (
	"fmt"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/network/nodeapi"
	"paceline/agent/network/nodeapi/nodeapitest"
)

// Who has logged in at one node is known at the others, also at one that was away then; who has logged out is known nowhere.
func TestLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c nodeapitest.Cluster
		nodes := map[string]*nodeapitest.Node{}
		logins := map[string]*Logins{}
		begin := func(name string) {
			nodes[name].Server = nodeapi.NewServer(http.NotFoundHandler())
			logins[name] = NewLogins(name, nodes[name], nodes[name].Server, slog.New(slog.DiscardHandler))
		}
		for _, name := range []string{"a", "b", "c"} {
			nodes[name] = c.Add(name)
			begin(name)
		}
		find := func(name, session, token string) {
			t.Helper()
			if got := logins[name].Find(t.Context(), session); got != token {
				t.Errorf("%s finds %q of session %s, want %q", name, got, session, token)
			}
		}
		nodes["c"].Lose(true)
		logins["a"].Tell("ann", "secret")
		logins["a"].Tell("eve", "other")
		synctest.Wait()
		nodes["c"].Lose(false)
		nodes["a"].Lose(true)
		find("b", "ann", "secret")
		find("c", "ann", "secret")
		begin("b") // its daemon restarts
		find("b", "eve", "other")
		find("b", "nobody", "")

		logins["c"].Tell("ann", "")
		synctest.Wait()
		nodes["a"].Lose(false)
		time.Sleep(2 * fetchInterval)
		find("b", "stranger", "") // it asks a, which has not heard that ann is gone
		find("b", "ann", "")
		find("c", "ann", "")

		for i := range sessionsMax + 10 {
			logins["b"].merge(sessions{fmt.Sprint(i): "x"}, time.Now())
			time.Sleep(time.Millisecond)
		}
		if n := len(logins["b"].known); n != sessionsMax {
			t.Errorf("%d sessions are kept, want %d", n, sessionsMax)
		}
		time.Sleep(sessionTTL)
		nodes["a"].Lose(true)
		nodes["c"].Lose(true)
		find("b", fmt.Sprint(sessionsMax), "")
	})
}

// A session expires at the same time on all nodes, however often they fetch it from each other.
func TestLoginsExpireEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c nodeapitest.Cluster
		logins := map[string]*Logins{}
		start := func(name string) {
			n := c.Add(name)
			n.Server = nodeapi.NewServer(http.NotFoundHandler())
			logins[name] = NewLogins(name, n, n.Server, slog.New(slog.DiscardHandler))
		}
		start("a")
		start("b")
		logins["a"].Tell("ann", "secret")
		time.Sleep(sessionTTL - time.Minute)
		start("c")
		logins["a"].Find(t.Context(), "unknown")
		if got := logins["c"].Find(t.Context(), "ann"); got != "secret" {
			t.Errorf("before the session expires, a new node finds %q", got)
		}
		time.Sleep(2 * time.Minute)
		for name, x := range logins {
			if got := x.Find(t.Context(), "ann"); got != "" || len(x.known) > 0 {
				t.Errorf("after the session has expired, %s finds %q and keeps %d sessions", name, got, len(x.known))
			}
		}
	})
}
