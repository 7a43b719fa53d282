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
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
)

type coordinated struct {
	nodeapi.Cluster
	members int
}

func (c coordinated) View() membership.View {
	return membership.View{Members: make([]membership.Member, c.members)}
}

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

// The coordinator's load from unchanged reports does not grow with the cluster, and a change is reported at the next scan in any case.
func TestComparisonsAreBounded(t *testing.T) {
	const scans = 110
	for _, members := range []int{2, 9, 10, 40, 100} {
		synctest.Test(t, func(t *testing.T) {
			var compared atomic.Int64
			var running atomic.Bool
			var stored atomic.Pointer[string]
			w := Watcher{c: Config{
				Cluster: coordinated{members: members}, Logger: slog.New(slog.DiscardHandler),
				Scan: func(context.Context) cib.Software {
					if running.Load() {
						return cib.ParseSoftware("sbd=running")
					}
					return cib.Software{}
				},
				Get: func(context.Context, api.Attribute) ([]api.Attribute, error) {
					compared.Add(1)
					return nil, nil
				},
				Set: func(_ context.Context, r api.AttributesRequest) error {
					stored.Store(r.Changes[0].Value)
					return nil
				},
			}}
			go w.Run(t.Context())
			time.Sleep(settledAfter * scanInterval)
			compared.Store(0)
			time.Sleep(scans * scanInterval)
			if all := int(compared.Load()) * members; all > scans*comparisonsPerScan || all < scans*min(members, comparisonsPerScan/2) {
				t.Errorf("%d nodes compare their reports %d times in %d scans", members, all, scans)
			}
			running.Store(true)
			time.Sleep(scanInterval)
			if got := *stored.Load(); got != "sbd=running" {
				t.Errorf("one scan after sbd started, one of %d nodes has reported %q", members, got)
			}
		})
	}
}
