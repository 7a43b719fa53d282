package status

import (
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// timeouts checks the arithmetic of time-outs against each other, and against what agents advise.
func (p DoctorInput) timeouts() api.Check {
	c := api.Check{Name: "timeouts", Text: "the timeouts are consistent"}
	cfg := &p.CIB.Configuration
	budget := settings.FencingTimeout(p.CIB)
	for _, id := range settings.DeviceIDs(cfg) {
		params := settings.Of(cfg).Params(cfg.Resource(id))
		for _, action := range []string{"reboot", "off"} {
			v := params["pcmk_"+action+"_timeout"]
			if d, good := span(v); good && d > budget {
				add(&c, api.SeverityWarning, "device-timeout", id, "paceline configure property fencing-timeout="+v,
					"%s may take %v to %s a node, but fencing times out after %v", id, d, action, budget)
			}
		}
		for _, name := range []string{"pcmk_delay_max", "pcmk_delay_base"} {
			if d, good := span(params[name]); good && d >= budget {
				add(&c, api.SeverityError, "device-delay", id, "paceline configure property fencing-timeout="+seconds(d+time.Minute),
					"%s waits up to %v before it acts (%s), but fencing times out after %v", id, d, name, budget)
			}
		}
	}
	v, _ := cfg.Option("priority-fencing-delay")
	if d, good := span(v); good && d >= budget {
		add(&c, api.SeverityError, "fencing-delay", "", "paceline configure property fencing-timeout="+seconds(d+time.Minute),
			"priority-fencing-delay is %v, but fencing times out after %v", d, budget)
	}
	checkTicketStops(p.CIB, appendTo(&c.Findings))
	for _, r := range cfg.Primitives() {
		p.operations(&c, r)
	}
	return c
}

// operations checks the operations of one primitive.
func (p DoctorInput) operations(c *api.Check, r *cib.Resource) {
	cfg := &p.CIB.Configuration
	agent := settings.Of(cfg).Agent(r)
	if agent.Class == "stonith" {
		return
	}
	def := func(operation string) time.Duration {
		v, _ := settings.Of(cfg).Value(cfg.OpDefaults, "timeout")
		if d, good := span(v); good {
			return d
		}
		return settings.DefaultTimeout(agent, operation)
	}
	given := map[string]time.Duration{}
	for _, op := range r.Operations.Ops {
		timeout := def(op.Name)
		if d, good := span(op.Timeout); good {
			timeout = d
		}
		given[op.Name] = timeout
		interval, _ := span(op.Interval)
		if v, ok := settings.Of(cfg).Value(r.Meta, "failure-timeout"); ok && op.Name == "monitor" && interval > 0 {
			if d, good := span(v); good && d > 0 && d < interval {
				add(c, api.SeverityWarning, "failure-timeout", r.ID, "paceline resource meta "+r.ID+" set failure-timeout "+seconds(2*interval),
					"failures of %s expire after %v, before its next monitor (every %v) can detect them again", r.ID, d, interval)
			}
		}
	}
	for _, name := range []string{"start", "stop", "promote", "demote"} {
		wanted := time.Duration(0)
		for _, a := range p.Advice[agent.String()] {
			if a.Name == name {
				wanted = time.Duration(a.Timeout)
			}
		}
		have, ok := given[name]
		if !ok {
			have = def(name)
		}
		if have < wanted {
			add(c, api.SeverityWarning, "operation-timeout", r.ID,
				"paceline configure default-timeouts "+r.ID,
				"the %s timeout of %s is %s, but its agent recommends at least %s", name, r.ID, short(have), short(wanted))
		}
	}
}

// span reads a time as the configuration has it; without a unit it is seconds.
func span(text string) (time.Duration, bool) {
	if text == "" {
		return 0, false
	}
	ms, err := cib.ParseMilliseconds(text)
	return time.Duration(ms) * time.Millisecond, err == nil
}

// short writes a duration without trailing zero units: "2m", not "2m0s".
func short(d time.Duration) string {
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}
