package selffencing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"paceline/agent/api"
	"paceline/agent/executor"
	"paceline/agent/network/links"
	"paceline/agent/services/config"
	"paceline/fencing/sbd"
)

func media(devices []string) []sbd.Medium {
	var out []sbd.Medium
	for _, path := range devices {
		out = append(out, sbd.Open(path))
	}
	return out
}

// Configure sets a new member's watchdog and SBD disks, if any, and checks them. A joining node does not know the cluster's profile yet,
// so they are checked again when it starts.
func Configure(ctx context.Context, f *config.File, runDir, watchdog string, timeout int, devices []string) error {
	if err := configureWatchdog(f, runDir, watchdog, timeout); err != nil || len(devices) == 0 {
		return err
	}
	f.SBD = &config.SBD{Devices: devices}
	if err := f.Validate(); err != nil {
		return err
	}
	times, err := f.DiskTimes()
	if err != nil {
		return err
	}
	return sbd.Check(ctx, media(f.SBD.Devices), times)
}

func (g *Guard) newStation(boot string) (*sbd.Station, error) {
	if g.file.SBD == nil {
		return nil, nil
	}
	times, err := g.file.DiskTimes()
	if err != nil {
		return nil, err
	}
	return sbd.NewStation(sbd.Config{
		Node: g.file.Node, Boot: boot, Devices: media(g.file.SBD.Devices), Times: times, Now: sinceBoot, Logger: g.log,
		Doom: func(why string) {
			_ = g.watchdog.Arm() // it is not armed before a daemon's first session; End reports a failure
			g.watchdog.Doom(why)
		},
		End:       g.end,
		RecordOff: g.recordOff,
		MayClaim:  func() error { return links.CheckOwn(g.file.Addresses()) },
		Admitted:  g.Armed,
		Changed:   func() { g.exec.Announce() },
	}), nil
}

// pills returns what other nodes may rely on.
func (g *Guard) pills() executor.Pills {
	h, err := g.station.Armed()
	if err != nil {
		return executor.Pills{}
	}
	return executor.Pills{PillWait: h.Wait, PillSet: h.Set.String()}
}

// guardedByPills returns nil if a poison pill on the disks that this node has reported would be read, or a coordinator has a session with it.
func (g *Guard) guardedByPills() error {
	err := g.station.Proof()
	if set := g.pills().PillSet; err == nil && set != "" && cmp.Or(g.exec.Announce().PillSet, set) != set {
		err = errors.New("the SBD devices were replaced")
	}
	if err == nil || g.exec.Tied() {
		return nil
	}
	return fmt.Errorf("%w; and no coordinator has a session with this node", err)
}

// Problems reports that this node has lost SBD devices.
func (g *Guard) Problems() []api.Problem {
	if g.station == nil || g.pills().PillSet == "" {
		return nil
	}
	p := api.Problem{
		Name: "sbd-unreadable", Severity: api.SeverityError, Object: g.file.Node, Hint: "check its daemon's log and its path to the disks; if any node uses a copy of them, bring all nodes online and give them the same disks",
		What: g.file.Node + " cannot use its SBD devices: it cannot fence with them, and resets itself if it loses the coordinator",
	}
	if names, _ := g.station.Unusable(); g.station.Proof() == nil {
		if names == nil {
			return nil
		}
		p.What = g.file.Node + " cannot use " + strings.Join(names, ", ") + ": fencing needs a majority of the SBD devices"
		if 2*len(names) < len(g.file.SBD.Devices) {
			p.Severity = api.SeverityWarning
		}
	}
	return []api.Problem{p}
}
