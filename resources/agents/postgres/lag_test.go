package postgres

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paceline/resources/cluster"
)

// consent is a ledger with one attribute.
type consent struct {
	cluster.Host
	value string
}

func (c *consent) Attribute(context.Context, string, string) (string, error) { return c.value, nil }
func (c *consent) SetTransient(_ context.Context, _, _, value string) error {
	c.value = value
	return nil
}

func TestMaxLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ledger := &consent{}
		s := settings{resource: "pg", datadir: filepath.Join(t.TempDir(), "data"), maxLag: time.Minute, uid: os.Getuid(), gid: os.Getgid()}
		newCare := func() *controller {
			return &controller{r: &Runner{c: Config{Host: ledger}}, s: s, self: "n1", log: slog.New(slog.DiscardHandler)}
		}
		c := newCare()
		expect := func(when, want string) {
			t.Helper()
			if got := c.maxLagReason(); (got == "") != (want == "") || !strings.Contains(got, want) {
				t.Fatalf("%s: %q, want %q", when, got, want)
			}
		}
		expect("never measured", "unknown")
		c.recordUpToDate(time.Now())
		time.Sleep(time.Minute)
		c = newCare()
		expect("at the limit, after a restart", "")
		time.Sleep(time.Second)
		expect("beyond the limit", "max_lag is 1m0s")
		c.standby.last.complete = true
		expect("all other nodes answer", "")
		c.standby.last.complete = false

		if err := c.handleMaxLag(t.Context(), c.maxLagReason()); err != nil || !strings.Contains(c.degradedReason(), "paceline node attribute n1 set accept-loss pg --until-reboot") {
			t.Fatalf("%v; the operator reads %q", err, c.degradedReason())
		}
		expect("without consent", "max_lag is")
		ledger.value = "pg"
		if err := c.handleMaxLag(t.Context(), c.maxLagReason()); err != nil || ledger.value != "" {
			t.Fatalf("%v; the attribute is %q", err, ledger.value)
		}
		expect("with consent", "")
		time.Sleep(2 * time.Minute)
		expect("after the consent has expired", "max_lag is")
		c.s.maxLag = 0
		expect("without a limit", "")
	})
}

func (*consent) SetPermanent(context.Context, string, string, string) error { return nil }
