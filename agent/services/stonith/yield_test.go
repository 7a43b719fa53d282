package stonith

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"

	"paceline/fencing"
)

// slowOn is a driver whose "on" never ends by itself.
type slowOn struct{}

func (slowOn) MetaData(context.Context, string) ([]byte, error) { return nil, errors.ErrUnsupported }

func (slowOn) Do(ctx context.Context, _ fencing.Device, action, _ string) error {
	if action == fencing.On {
		<-ctx.Done()
	}
	return ctx.Err()
}

func TestAFencingInterruptsAPowerOnOfItsDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := New(Config{Driver: slowOn{}, Logger: slog.New(slog.DiscardHandler)})
		order := func(device, action, target string) error {
			return f.CarryOut(t.Context(), fencing.Order{Device: fencing.Device{ID: device}, Action: action, Target: target})
		}
		on := make(chan error, 1)
		go func() { on <- order("pdu", fencing.On, "n2") }()
		synctest.Wait()
		if err := errors.Join(order("other", fencing.Off, "n3"), order("pdu", fencing.Status, "n3")); err != nil {
			t.Fatal(err)
		}
		if synctest.Wait(); len(on) > 0 {
			t.Fatal("interrupted without need")
		}
		if err := order("pdu", fencing.Off, "n3"); err != nil {
			t.Fatal(err)
		}
		if err := <-on; !errors.Is(err, errYielded) {
			t.Errorf("the power-on ended with %v", err)
		}
	})
}
