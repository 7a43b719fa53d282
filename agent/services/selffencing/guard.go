// Package selffencing resets this machine when it must not continue: by a watchdog that is fed only while the daemon is healthy, and by
// poison pills on shared disks.
//
// The decisions are made in fencing/watchdog, fencing/sbd and the executor's lease; this package connects them.
package selffencing

import (
	"cmp"
	"log/slog"
	"sync/atomic"
	"time"

	"paceline/agent/executor"
	"paceline/agent/services/config"
	"paceline/fencing/sbd"
	"paceline/fencing/watchdog"
)

// configureWatchdog sets a new member's watchdog, if device is not empty, and checks that it can be opened.
func configureWatchdog(f *config.File, runDir, device string, timeout int) error {
	if device == "" {
		return nil
	}
	f.Watchdog = &config.Watchdog{Device: device, Timeout: timeout}
	if err := cmp.Or(f.Validate(), refuseArmed(runDir)); err != nil {
		return err
	}
	t, err := watchdog.OpenWithFeeder(device, time.Duration(f.Watchdog.Timeout)*time.Second, 0)
	if err != nil {
		return err
	}
	return t.Close(true)
}

// guardian adapts the watchdog to the executor's interface.
type guardian struct {
	*watchdog.Feeder
}

func (g guardian) Timeout() time.Duration      { return g.Times().Timeout }
func (g guardian) StopBudget() time.Duration   { return g.Times().StopBudget }
func (g guardian) PresumedDead() time.Duration { return g.Times().PresumedDead() }

// Executor is what a Guard needs of the executor.
type Executor interface {
	Progress() error            // nil if it is healthy
	Tied() bool                 // a coordinator has a session with this node
	Announce() executor.Pills   // publishes a change of the self-fencing guarantees
	Inventory() []executor.Item // the resources that may be active here
	UsesEnforcedTicket() bool   // another site relies on the watchdog
	Unbound() bool              // no other node does
	SelfFences() bool           // the cluster takes its reset for granted
}

// Guard owns this machine's watchdog and SBD station, if configured.
type Guard struct {
	// DataDir is where a poison pill "off" is recorded. It is set before Start.
	DataDir string
	// RunDir is where the armed watchdog is recorded, unless it is empty.
	RunDir string
	// Open replaces the configured watchdog device, for simulation. It is set before Protect.
	Open func() (watchdog.Timer, error)

	file     config.File
	log      *slog.Logger
	watchdog *watchdog.Feeder // nil: there is none
	station  *sbd.Station     // nil: there are no shared disks
	exec     Executor
	released atomic.Bool // the coordinator has committed this node's departure
}

// New returns a guard for the given boot ID. Nothing is armed and no disk is read before Start.
func New(f config.File, boot string, log *slog.Logger) (*Guard, error) {
	g := &Guard{file: f, log: log}
	var err error
	g.station, err = g.newStation(boot)
	return g, err
}

// Station returns this node's SBD station, or nil.
func (g *Guard) Station() *sbd.Station { return g.station }

// Protect adds the watchdog, if any, to an executor's configuration. Call Start with the resulting executor.
func (g *Guard) Protect(c executor.Config) (executor.Config, error) {
	w := g.file.Watchdog
	if w == nil {
		return c, nil
	}
	lease, err := config.NodeLease(g.file.Profile)
	if err != nil {
		return c, err
	}
	times := w.Times(lease)
	if watchdog.Unstoppable(w.Device) {
		g.log.Info("the kernel cannot stop this watchdog once it is open (nowayout); a helper process keeps feeding it after the daemon exits cleanly", "device", w.Device)
	}
	proofs := []watchdog.Proof{{Name: "executor", Of: func() error { return g.exec.Progress() }}}
	if g.station != nil {
		proofs = append(proofs, watchdog.Proof{Name: "shared disks", Of: g.guardedByPills})
		c.Pills, c.Disks = g.pills, g.station
	}
	g.watchdog = watchdog.NewFeeder(watchdog.Config{
		Open: func() (watchdog.Timer, error) {
			if g.Open != nil {
				return g.Open()
			}
			return g.markArmed(watchdog.OpenWithFeeder(w.Device, times.Timeout, time.Duration(w.Pretimeout)*time.Second))
		},
		Times: times, Logger: g.log, Now: sinceBoot,
		Proofs: proofs,
	})
	end := func(why string) { g.end(why, false) }
	c.Watchdog, c.Suicide, c.StopFailed = guardian{g.watchdog}, end, end
	return c, nil
}

// end resets this machine, or powers it off.
func (g *Guard) end(why string, off bool) {
	act := g.watchdog.Condemn
	if off {
		act = g.watchdog.PowerOff
	}
	if err := act(why); err != nil {
		g.log.Error("this node could not self-fence immediately", "cause", why, "err", err)
	}
}

// Start begins to read the shared disks, if there are any.
func (g *Guard) Start(e Executor) {
	g.exec = e
	if g.station != nil {
		g.station.Start()
	}
}

// Release records that the coordinator has committed this node's graceful departure: the cluster will not fence it, so unmanaged resources
// that keep running are no reason to leave the watchdog armed.
func (g *Guard) Release() { g.released.Store(true) }

// Stop stops feeding the watchdog. It disarms it if no resource keeps running here and neither watchdog fencing nor another site relies on it.
// Otherwise the next daemon must resume feeding in time, or the machine is reset.
func (g *Guard) Stop() {
	if g.watchdog == nil {
		return
	}
	idle := !g.exec.UsesEnforcedTicket() && (g.released.Load() || !g.exec.SelfFences())
	for _, x := range g.exec.Inventory() {
		idle = idle && (x.Agent.Class == "stonith" || x.Unmanaged && (g.released.Load() || g.exec.Unbound()))
	}
	if g.station != nil {
		g.station.Close(idle)
	}
	if g.Armed() && !g.watchdog.Close(idle) {
		g.log.Warn("the watchdog stays armed because the cluster relies on it; the daemon must restart before it expires", "timeout", g.watchdog.Times().Timeout)
	}
}

// sinceBoot includes the time spent suspended, which Go's monotonic clock does not. Only differences are meaningful.
func sinceBoot() time.Time {
	return time.Unix(0, int64(executor.Uptime()))
}
