package api

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// A daemon that takes the request and never answers does not hold a watch forever.
func TestWatchOfASilentDaemonEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Client{http: &http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, far) }()
			return near, nil
		}}}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began := time.Now()
		for _, err := range c.Watch(ctx) {
			if err == nil {
				t.Error("a status came from a daemon that sent nothing")
			}
		}
		if took := time.Since(began); took != 3*HeartbeatEvery {
			t.Errorf("the watch ended after %v, want %v", took, 3*HeartbeatEvery)
		}
	})
}
