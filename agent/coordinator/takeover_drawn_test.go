package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
)

// A pcmk_delay_max that adds nothing random cannot decide a fence race.
func TestUnusedRandomDelayKeepsTheWait(t *testing.T) {
	for _, tc := range []struct{ base, most string }{{"0s", "0s"}, {"1ms", "1ms"}, {"2ms", "1ms"}} {
		c := device(&cib.CIB{})
		params := &c.Configuration.Resources[0].Params[0]
		params.Pairs = append(params.Pairs, cib.NVPair{Name: "pcmk_delay_base", Value: tc.base}, cib.NVPair{Name: "pcmk_delay_max", Value: tc.most})
		p := newPair(t, c)
		p.together("id-b")
		if d := p.fences[0].Order.Delay; d < courtesyMin {
			t.Errorf("base %s, max %s: the follower waits %v, want at least %v", tc.base, tc.most, d, courtesyMin)
		}
	}
}

func TestAPairWithPowerSwitchesDrawsNoDelay(t *testing.T) {
	c := device(&cib.CIB{})
	params := &c.Configuration.Resources[0].Params[0]
	params.Pairs = append(params.Pairs, cib.NVPair{Name: "pcmk_delay_max", Value: "20s"})
	for leader, want := range map[string]time.Duration{"id-a": 0, "id-b": switchTime} {
		p := newPair(t, c)
		if p.together(leader); p.fences[0].Order.Delay != want {
			t.Errorf("coordinator %s: a waits %v, want %v", leader, p.fences[0].Order.Delay, want)
		}
	}
}
