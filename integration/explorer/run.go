package explorer

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Detail says how much of a run is traced.
type Detail int

// The levels of detail.
const (
	NoTrace   Detail = iota
	Trace            // steps, transitions, and operations that change something
	FullTrace        // also monitors, notifications and the coordinator's log
)

// Options control a run.
type Options struct {
	Detail Detail
	Ignore []Rule // violations of these do not end the run
	// Unconfirmed sends the commands for resources and nodes, and edits, without --yes.
	Unconfirmed bool
}

// Outcome is the result of a run.
type Outcome struct {
	Violation   *Violation // nil if every rule held
	Refusal     error      // why the product refused the scenario's configuration
	Trace       []string
	Transitions int
	Elapsed     time.Duration // in virtual time
}

// defaultDevice is part of every configuration.
const defaultDevice = "primitive power stonith:fence_x params pcmk_host_check=none"

// Run plays a scenario up to its first violation. After the last step it ends all faults, and judges the cluster at rest.
func Run(t *testing.T, s Scenario, o Options) (out Outcome) {
	dir, err := os.MkdirTemp("/dev/shm", "paceline-explorer-") // executors sync their logs, which is slow on a disk
	if err != nil {
		dir = t.TempDir()
	}
	defer os.RemoveAll(dir)
	synctest.Test(t, func(*testing.T) {
		w := newWorld(s, dir, o)
		defer w.close()
		w.settle()
		if out.Refusal = w.edit(strings.Join(append([]string{defaultDevice}, s.Configuration...), "\n")); out.Refusal == nil {
			w.play(s.Steps)
		}
		out.Violation, out.Trace, out.Transitions, out.Elapsed = w.violation, w.trace, w.transitions, w.uptime()
	})
	return out
}

// restarting are the steps that may restart any resource in place, so that checkEpisode does not apply to them.
var restarting = []string{"edit", "undo", "neutral", "manage", "unmaintain", "ready", "settle", "stall", "partition", "kill", "join", "fence", "move"}

func (w *world) play(steps []Step) {
	for i, s := range steps {
		if s.Verb != "ops" && s.Verb != "await" {
			w.stepBegins = len(w.episode)
		}
		if s.Verb == "neutral" {
			w.playNeutral(s)
		} else {
			w.perform(s)
		}
		if s.Verb != "settle" {
			continue
		}
		if i > 1 && steps[i-2].Verb == "settle" && !slices.Contains(restarting, steps[i-1].Verb) && !w.wasImpaired {
			w.checkEpisode(steps[i-1])
		}
		w.episode, w.stepBegins, w.wasImpaired = nil, 0, !w.progress().Idle
	}
	w.stepBegins = len(w.episode)
	w.heal()
}

// playNeutral heals the cluster, and plays steps that must neither start nor stop anything.
func (w *world) playNeutral(s Step) {
	w.heal()
	w.logf("== nothing may change from here")
	parts, _ := s.parts() // Parse has checked them
	w.neutral = true
	for _, part := range parts {
		w.perform(part)
	}
	w.settle()
	w.neutral = false
}
