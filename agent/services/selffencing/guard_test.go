package selffencing

import (
	"bufio"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/executor"
	"paceline/agent/services/config"
	"paceline/fencing/watchdog"
)

// timer is a stand-in of a watchdog that notes what it is told.
type timer struct {
	mu   sync.Mutex
	told map[string]int
}

func (w *timer) serve(t *testing.T) (path string) {
	w.told = map[string]int{}
	path = filepath.Join(t.TempDir(), "watchdog")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				for s := bufio.NewScanner(c); s.Scan(); fmt.Fprintln(c, "ok") {
					word, _, _ := strings.Cut(s.Text(), " ")
					w.mu.Lock()
					w.told[word]++
					w.mu.Unlock()
				}
			}()
		}
	}()
	return watchdog.StandInPrefix + path
}

func (w *timer) times(word string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.told[word]
}

// machine is an executor that works until it does not.
type machine struct {
	pillsOnly bool // only SBD relies on the watchdog
	mu        sync.Mutex
	stuck     error
	running   []executor.Item
	unbound   bool
	cutOff    bool
	announced executor.Pills
}

func (m *machine) UsesEnforcedTicket() bool { return false }
func (m *machine) Unbound() bool            { return m.unbound }
func (m *machine) SelfFences() bool         { return !m.unbound && !m.pillsOnly }

func (m *machine) Progress() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stuck
}
func (m *machine) Tied() bool                 { return !m.cutOff }
func (m *machine) Inventory() []executor.Item { return m.running }

func (m *machine) Announce() executor.Pills {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.announced
}

// The watchdog is fed while the executor works, and no longer; with the daemon it ends only where nothing runs on.
func TestTheWatchdogIsFedWhileTheExecutorWorks(t *testing.T) {
	for _, c := range []struct {
		name             string
		running          []executor.Item
		disarms          int
		release, unbound bool
	}{
		{"idle", nil, 1, false, true},
		{"idle, with SBD alone", nil, 1, false, false},
		{"idle, with watchdog fencing", nil, 0, false, false},
		{"idle, after a graceful leave", nil, 1, true, false},
		{"with a service", make([]executor.Item, 1), 0, true, true},
		{"unmanaged, not released", []executor.Item{{Unmanaged: true}}, 0, false, false},
		{"unmanaged, after a graceful leave", []executor.Item{{Unmanaged: true}}, 1, true, false},
		{"unmanaged, and no other node relies on the watchdog", []executor.Item{{Unmanaged: true}}, 1, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var w timer
			f := config.File{Node: "n1", Address: "10.0.0.1", Watchdog: &config.Watchdog{Device: w.serve(t), Timeout: 2}}
			f.Profile = "fast"
			g, err := New(f, "boot", slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			m := &machine{running: c.running, unbound: c.unbound, pillsOnly: c.name == "idle, with SBD alone"}
			protected, err := g.Protect(executor.Config{})
			if err != nil {
				t.Fatal(err)
			}
			g.Start(m)
			if err := protected.Watchdog.Arm(); err != nil {
				t.Fatal(err)
			}
			until := time.Now().Add(10 * time.Second)
			for w.times("feed") < 3 && time.Now().Before(until) {
				time.Sleep(10 * time.Millisecond)
			}
			if w.times("arm") != 1 || w.times("feed") < 3 {
				t.Fatalf("it was told %v", w.told)
			}
			if c.disarms == 0 {
				m.mu.Lock()
				m.stuck = errors.New("a lock is held")
				m.mu.Unlock()
				time.Sleep(500 * time.Millisecond) // a feeding under way ends
				fed := w.times("feed")
				time.Sleep(time.Second)
				if now := w.times("feed"); now != fed {
					t.Errorf("it was fed %d times more while the executor was stuck", now-fed)
				}
			}
			if c.release {
				g.Release()
			}
			g.Stop()
			if got := w.times("disarm"); got != c.disarms {
				t.Errorf("it was disarmed %d times, want %d", got, c.disarms)
			}
		})
	}
}

func TestAMachineWithoutAWatchdogIsLeftAlone(t *testing.T) {
	g, err := New(config.File{Node: "n1"}, "boot", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	c, err := g.Protect(executor.Config{Node: "n1"})
	if err != nil || c.Watchdog != nil || c.Suicide != nil || c.Pills != nil || g.Station() != nil {
		t.Errorf("it was given %+v, %v", c, err)
	}
	g.Start(&machine{})
	g.Stop()
}
