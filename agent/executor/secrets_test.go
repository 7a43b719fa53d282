package executor

import (
	"context"
	"strings"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/native"
)

func TestASecretThatBecomesUnusable(t *testing.T) {
	bubble(t, func(t *testing.T, dir string, a *agents) {
		const reference = "secret:cluster:db"
		var value string
		var given []string
		login := func(_ context.Context, req resources.Request) resources.Result {
			given = append(given, req.Params["password"])
			if req.Params["password"] == "wrong" && req.Operation != resources.Notify {
				return resources.Errorf(resources.GenericError, "access denied")
			}
			return resources.Result{}
		}
		c := config(dir, a)
		c.Secrets = func(string) (string, error) { return value, nil }
		c.Registry = &resources.Registry{}
		c.Registry.RegisterClass("ocf", &native.Agent{
			Operations: map[string]native.Operation{
				resources.Start: login, resources.Stop: login, resources.Monitor: login, resources.Demote: login, resources.Notify: login,
			},
			Parse: func(req resources.Request) resources.Result {
				if _, word, found := strings.Cut(req.Params["password"], " "); found {
					return resources.Errorf(resources.NotConfigured, "parameter password: unexpected %q", word)
				}
				return resources.Result{}
			},
		})
		e := start(t, c)
		co := dial(t, e, hello(1))
		for i, step := range []struct {
			value, operation string
			want             resources.ExitCode
			given            string
		}{
			{"first", resources.Start, resources.OK, "first"},
			{"two words", resources.Monitor, resources.Degraded, "first"},
			{"second", resources.Monitor, resources.OK, "second"},
			{"wrong", resources.Notify, resources.OK, "wrong"},
			{"wrong", resources.Monitor, resources.Degraded, "wrong second"},
			{"wrong", resources.Demote, resources.OK, "second"},
			{"wrong", resources.Stop, resources.OK, "second"},
			{"wrong", resources.Start, resources.GenericError, "wrong"},
			{"third", resources.Stop, resources.OK, "wrong third"},
			{"two words", resources.Start, resources.NotInstalled, ""},
			{"two words", resources.Monitor, resources.Degraded, reference}, // no earlier value, as after a restart of the daemon
			{"two words", resources.Demote, resources.OK, reference},
			{"two words", resources.Stop, resources.OK, reference},
		} {
			x := action("db", step.operation)
			if step.operation == resources.Monitor {
				x = recurring("db", time.Duration(i)*time.Hour)
			}
			x.Params, value, given = map[string]string{"password": reference}, step.value, nil
			if r := co.do(x); r.RC != int(step.want) || strings.Join(given, " ") != step.given || strings.Contains(r.ExitReason, "words") {
				t.Errorf("step %d, %s: the agent was given %q: %+v", i, step.operation, given, r)
			}
		}
		co.close()
		stopExecutor(t, e)
	})
}
