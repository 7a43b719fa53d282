package daemon

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paceline/agent/network/peer"
)

func TestARemoteNodeExitsIfItsControlSocketCannotBeOpened(t *testing.T) {
	token, err := peer.NewRemoteToken(peer.NewKey(), "far", "3121", time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	opt := Options{ConfigDir: t.TempDir(), DataDir: t.TempDir(), RunDir: t.TempDir()}
	if err := os.MkdirAll(filepath.Join(opt.socketPath(), "obstacle"), 0o700); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := RunRemote(ctx, opt, RemoteOptions{Token: token.Encode(), Listen: "127.0.0.1:0"}, nil, nil); err == nil || ctx.Err() != nil {
		t.Errorf("got %v with context %v, want an error before the timeout", err, ctx.Err())
	}
}
