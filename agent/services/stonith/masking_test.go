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

// answering is a driver that always returns one error.
type answering struct {
	slowOn
	text string
}

func (a answering) Do(context.Context, fencing.Device, string, string) error {
	return errors.New(a.text)
}

func TestNoSecretChangesTheVerdictOnADevice(t *testing.T) {
	for _, phrase := range []string{fencing.ErrPowerOff.Error(), fencing.ErrUnidentified.Error(), fencing.OtherMachine, fencing.NotListed, fencing.LoginRejected, fencing.CertificateUntrusted} {
		f := New(Config{Driver: answering{text: "planted: " + phrase}, Logger: slog.New(slog.DiscardHandler)})
		for from := range len(phrase) {
			for to := from + 1; to <= len(phrase); to++ {
				secrets := []string{"planted", phrase[from:to], phrase[from:] + "123"}
				err := f.CarryOut(output.WithGiven(t.Context(), func() []string { return secrets }), fencing.Order{Action: fencing.Status, Target: "n2"})
				if err == nil || err.Error() != "***: "+phrase {
					t.Fatalf("with the secrets %q, the error is %v", secrets, err)
				}
			}
		}
	}
}
