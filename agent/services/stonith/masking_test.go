package stonith

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"paceline/fencing"
	"paceline/resources/host/output"
)

// echoing is a driver whose errors repeat the password, and one from a file.
type echoing struct{ slowOn }

func (echoing) Do(_ context.Context, d fencing.Device, _, _ string) error {
	return errors.New("rejected " + d.Params["password"] + " and planted-file")
}

func TestAFencingErrorRevealsNoPassword(t *testing.T) {
	for _, password := range []string{"planted-plain", "secret:cluster:bmc"} {
		var log strings.Builder
		f := New(Config{Driver: echoing{}, Logger: slog.New(slog.NewTextHandler(&log, nil)), Secrets: func(string) (string, error) { return "planted-stored", nil }})
		ctx := output.WithGiven(t.Context(), func() []string { return []string{"planted-file"} })
		err := f.CarryOut(ctx, fencing.Order{Device: fencing.Device{Params: map[string]string{"password": password}}, Action: fencing.Off, Target: "n2"})
		if err == nil || err.Error() != "rejected *** and ***" || strings.Contains(log.String(), "planted") {
			t.Errorf("%s: error %v, log %s", password, err, &log)
		}
	}
}
