package software

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/network/nodeapi"
)

type coordinated struct{ nodeapi.Cluster }

func (coordinated) Coordinator() (string, error) { return "node1", nil }

// The join of a rebooted node clears its attributes, and can come just after its first report.
func TestFirstReportIsRepeatedSoon(t *testing.T) {
	for found, want := range map[string]string{"": "sbd=absent", "sbd=running": "sbd=running"} {
		synctest.Test(t, func(t *testing.T) {
			var stored atomic.Pointer[string]
			w := Watcher{c: Config{
				Cluster: coordinated{}, Logger: slog.New(slog.DiscardHandler),
				Scan: func(context.Context) cib.Software { return cib.ParseSoftware(found) },
				Get:  func(context.Context, api.Attribute) ([]api.Attribute, error) { return nil, nil },
				Set: func(_ context.Context, r api.AttributesRequest) error {
					stored.Store(r.Changes[0].Value)
					return nil
				},
			}}
			go w.Run(t.Context())
			for _, after := range []time.Duration{0, retryEvery} {
				time.Sleep(after)
				synctest.Wait()
				if got := stored.Swap(nil); got == nil || *got != want {
					t.Errorf("after %v, %q was not reported", after, want)
				}
			}
		})
	}
}
