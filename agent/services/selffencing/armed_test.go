package selffencing

import (
	"log/slog"
	"testing"
	"time"

	"paceline/agent/services/config"
	"paceline/fencing/watchdog"
)

func TestAJoinDoesNotTouchAWatchdogThatWasLeftArmed(t *testing.T) {
	for _, disarm := range []bool{false, true} {
		var w timer
		device := w.serve(t)
		g := &Guard{RunDir: t.TempDir(), log: slog.New(slog.DiscardHandler)}
		earlier, err := g.markArmed(watchdog.Open(device, 5*time.Second, 0))
		if err != nil {
			t.Fatal(err)
		}
		if err := earlier.Close(disarm); err != nil {
			t.Fatal(err)
		}
		f, err := config.New("demo", "n1", "127.0.0.1", nil, 0, 0, "")
		if err != nil {
			t.Fatal(err)
		}
		err = Configure(t.Context(), &f, g.RunDir, device, 5, nil)
		if reopened := w.times("arm") > 1; reopened != disarm || (err == nil) != disarm {
			t.Errorf("disarmed: %v, reopened: %v, error: %v", disarm, reopened, err)
		}
	}
}
