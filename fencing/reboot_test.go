package fencing

import (
	"slices"
	"testing"
	"time"
)

func TestWhichRebootsEndAtOff(t *testing.T) {
	for name, x := range map[string]struct {
		switching Switching
		params    map[string]string
		action    string
		budget    time.Duration
	}{
		"off and on":            {OffOn, nil, Off, time.Minute},
		"the reboot's timeout":  {OffOn, map[string]string{"pcmk_reboot_timeout": "3m", "pcmk_off_timeout": "5s"}, Off, 3 * time.Minute},
		"no off, or unknown":    {"", nil, Reboot, time.Minute},
		"no on":                 {NoOn, nil, Reboot, time.Minute},
		"pcmk_reboot_action":    {OffOn, map[string]string{"pcmk_reboot_action": "reboot"}, Reboot, time.Minute},
		"pcmk_off_action":       {OffOn, map[string]string{"pcmk_off_action": "reboot"}, Reboot, time.Minute},
		"method=cycle":          {OffOn, map[string]string{"method": "cycle"}, Reboot, time.Minute},
		"cycle by default":      {Cycles, nil, Reboot, time.Minute},
		"onoff against default": {Cycles, map[string]string{"method": "onoff"}, Off, time.Minute},
	} {
		d := Device{ID: "d", Params: x.params, Switching: x.switching}
		m := NewMachine(Request{Target: "n2", Action: Reboot, Devices: []Device{d}, Levels: [][]string{{"d"}}, Live: []string{"n1"}, DeferOn: true})
		o := m.Step(t0, nil)[0].(Ask).Order
		if o.Action != x.action || o.Budget != x.budget {
			t.Errorf("%s: %s within %v, want %s within %v", name, o.Action, o.Budget, x.action, x.budget)
		}
		if done, ok := m.Step(t0, Result{Step: o.Step, Node: "n1", OK: true})[0].(Done); !ok || !done.OK {
			t.Errorf("%s: it does not end with that order", name)
		}
		if left := LeftOff([]Device{d}); (len(left) > 0) != (x.action == Off) {
			t.Errorf("%s: left off: %v", name, left)
		}
	}
	level := []Device{{ID: "a"}, {ID: "b", Switching: NoOn}, {ID: "c", Unfencing: UnfencedByAny}, {ID: "d", Params: map[string]string{"pcmk_reboot_action": Off}}}
	if left := LeftOff(level); !slices.Equal(left, []string{"a"}) {
		t.Errorf("left off of a level: %v", left)
	}
}

func TestAPassiveLevelWaitsBesideTheOthers(t *testing.T) {
	const wait = 27 * time.Second
	for name, x := range map[string]struct {
		fails      time.Duration // after which each try of the BMC fails, unless its time is over before
		exhaustive bool
		want       time.Duration
	}{
		"the BMC refuses":        {3 * time.Second, false, wait},
		"the BMC hangs":          {time.Hour, false, wait},
		"an operator's BMC call": {50 * time.Second, true, 60 * time.Second},
	} {
		m := NewMachine(Request{
			Target: "n3", Action: Reboot, Live: []string{"n1", "n2"}, Levels: [][]string{{"bmc"}, {"watchdog"}}, Exhaustive: x.exhaustive,
			Devices: []Device{{ID: "bmc"}, {ID: "watchdog", Passive: true, Params: map[string]string{"pcmk_delay_base": "27s", "pcmk_reboot_timeout": "10s"}}},
		})
		now, effect := t0, m.Step(t0, nil)[0]
		for ask, ok := effect.(Ask); ok; ask, ok = effect.(Ask) {
			o := ask.Order
			if now = now.Add(o.Delay); !o.Device.Passive {
				now = now.Add(min(x.fails, o.Budget))
			}
			effects := m.Step(now, Result{Step: o.Step, Node: ask.Node, OK: o.Device.Passive})
			if effects == nil { // the pause before a retry
				now = m.Deadline()
				effects = m.Step(now, nil)
			}
			effect = effects[0]
		}
		if d := effect.(Done); !d.OK || d.Device != "watchdog" || now.Sub(t0) != x.want {
			t.Errorf("%s: %+v after %v, want the watchdog after %v", name, d, now.Sub(t0), x.want)
		}
	}
}
