package labtest

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

const (
	OlderDaemon = "/lab/bin/released/pacelined"
	NewerDaemon = "/lab/bin/pacelined"
)

// BuildRelease builds a release where OlderDaemon expects it, below a lab's directory of binaries. It skips the test in a shallow clone.
func BuildRelease(t *testing.T, release, bin string, flags ...string) {
	t.Helper()
	_, err := cluster.BuildRevision(t.Context(), release, filepath.Join(bin, "released"), flags...)
	if err != nil && strings.Contains(err.Error(), "has no revision") {
		t.Skip(err, ": it is a shallow clone")
	}
	Must(t, err)
}

// CompactOften returns the flags of go build for a daemon that takes a snapshot every 16 entries instead of 2048, in any release.
// files replaces further sources, by their paths.
func CompactOften(t *testing.T, files map[string]string) []string {
	t.Helper()
	sources := map[string]string{"agent/pacelined/compact_often.go": `package main

import (
	"time"

	"paceline/agent/store"
)

func init() { store.Compact = store.Compaction{After: 16, Keep: 8, Every: 100 * time.Millisecond} }
`}
	maps.Copy(sources, files)
	dir, overlay := t.TempDir(), map[string]string{}
	for path, source := range sources {
		overlay[path] = filepath.Join(dir, filepath.Base(path))
		Must(t, os.WriteFile(overlay[path], []byte(source), 0o644))
	}
	text, err := json.Marshal(struct{ Replace map[string]string }{overlay})
	Must(t, err)
	Must(t, os.WriteFile(dir+"/overlay.json", text, 0o644))
	return []string{"-overlay", dir + "/overlay.json"}
}

// ReloadDaemon does what the unit does in a reload.
func ReloadDaemon(t *testing.T, c *cluster.Cluster, n *lab.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), StoryMax)
	defer cancel()
	Must(t, n.Signal(ctx, lab.Daemon().Name, syscall.SIGHUP))
	if _, err := n.AwaitExit(ctx, lab.Daemon().Name); err != nil {
		t.Fatalf("%s did not exit for the reload: %v", n.Name, err)
	}
	Must(t, c.StartDaemon(ctx, n.Name))
}
