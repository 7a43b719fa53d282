package scheduler

import (
	"slices"

	"paceline/agent/cib"
)

// quorumPolicy is what to do without quorum.
type quorumPolicy uint8

const (
	quorumStop quorumPolicy = iota
	quorumIgnore
	quorumFreeze
	quorumDemote
	quorumFence // "fence", formerly "suicide"
)

// options are the cluster options, interpreted.
type options struct {
	symmetric        bool
	noQuorum         quorumPolicy
	fencing          bool
	fenceAction      string
	startupFencing   bool
	maintenance      bool
	stopAll          bool
	stopRemoved      bool
	cancelRemoved    bool
	probes           bool
	placement        string
	byCapacity       bool // the placement strategy is not the default, so utilization counts
	health           string
	healthBase       int
	healthScores     map[string]int // red, yellow, green
	shutdownLock     bool
	shutdownLockMS   int64
	concurrentFence  bool
	priorityDelayMS  int64
	pendingTimeoutMS int64
	recheckMS        int64
}

// unpackOptions interprets the cluster options; a value that makes no sense is reported and its default used.
func (w *world) unpackOptions() {
	raw := w.values(w.cib.Configuration.Options, scope{})
	get := func(name string) (string, bool) {
		for _, n := range cib.OptionNames(name) {
			if v, ok := raw[n]; ok {
				return v, true
			}
		}
		return "", false
	}
	flag, amount, score := optionReader(w, get, cib.ParseBool, ""), optionReader(w, get, cib.ParseMilliseconds, " ms"), optionReader(w, get, cib.ParseScore, "")
	o := &w.opts
	o.symmetric = flag("symmetric-cluster", true)
	o.fencing = flag("fencing-enabled", true)
	o.startupFencing = flag("startup-fencing", true)
	o.maintenance = flag("maintenance-mode", false)
	o.stopAll = flag("stop-all-resources", false)
	o.stopRemoved = flag("stop-removed-resources", true)
	o.cancelRemoved = flag("cancel-removed-actions", true)
	o.probes = flag("enable-startup-probes", true)
	o.shutdownLock = flag("shutdown-lock", false)
	o.concurrentFence = flag("concurrent-fencing", true)
	o.shutdownLockMS = amount("shutdown-lock-limit", 0)
	o.priorityDelayMS = amount("priority-fencing-delay", 0)
	o.pendingTimeoutMS = amount("node-pending-timeout", 0)
	o.recheckMS = amount("cluster-recheck-interval", 15*60*1000)
	o.fenceAction = w.choice(get, "fencing-action", "reboot", "reboot", "off", "poweroff")
	if o.fenceAction == "poweroff" {
		o.fenceAction = "off"
	}
	o.placement = w.choice(get, "placement-strategy", "default", "default", "utilization", "minimal", "balanced")
	o.byCapacity = o.placement != "default"
	o.health = w.choice(get, "node-health-strategy", "none", "none", "migrate-on-red", "only-green", "progressive", "custom")
	o.healthScores = map[string]int{
		"red": score("node-health-red", -cib.Infinity), "yellow": score("node-health-yellow", 0),
		"green": score("node-health-green", 0),
	}
	o.healthBase = score("node-health-base", 0)
	w.quorum, _ = cib.ParseBool(w.cib.Header.HaveQuorum)
	o.noQuorum = w.quorumPolicy(get)
}

// optionReader returns a reader for the cluster options of one type. It reports an invalid value, and uses the default.
func optionReader[T bool | int | int64](w *world, get func(string) (string, bool), parse func(string) (T, error), unit string) func(string, T) T {
	return func(name string, def T) T {
		if text, ok := get(name); ok {
			value, err := parse(text)
			if err == nil {
				return value
			}
			w.problemf("cluster option %s: %v; using %v%s", name, err, def, unit)
		}
		return def
	}
}

// metaValue does the same for a meta attribute.
func metaValue[T bool | int](w *world, r *rsc, name string, def T, parse func(string) (T, error)) T {
	if text, ok := r.meta[name]; ok {
		value, err := parse(text)
		if err == nil {
			return value
		}
		w.problemf("resource %s: %s: %v; using %v", r.id, name, err, def)
	}
	return def
}

func (w *world) choice(get func(string) (string, bool), name, def string, allowed ...string) string {
	v, ok := get(name)
	if !ok {
		return def
	}
	if slices.Contains(allowed, v) {
		return v
	}
	w.problemf("cluster option %s: invalid value %q, expected one of %v; using %s", name, v, allowed, def)
	return def
}

func (w *world) quorumPolicy(get func(string) (string, bool)) quorumPolicy {
	v, _ := get("no-quorum-policy")
	switch v {
	case "", "stop":
		return quorumStop
	case "ignore":
		return quorumIgnore
	case "freeze":
		return quorumFreeze
	case "demote":
		return quorumDemote
	case "fence", "suicide":
		if !w.opts.fencing {
			w.problem("no-quorum-policy requires fencing, but fencing is disabled; using stop")
			return quorumStop
		}
		// A partition that never had quorum must not fence itself on the way to its first.
		panicked, _ := cib.ParseBool(w.cib.Header.NoQuorumPanic)
		if w.quorum || panicked {
			return quorumFence
		}
		return quorumStop
	}
	w.problemf("cluster option no-quorum-policy: invalid value %q; using stop", v)
	return quorumStop
}

// flag reads a boolean meta attribute; what cannot be read is reported and the default used.
func (w *world) flag(r *rsc, name string, def bool) bool {
	return metaValue(w, r, name, def, cib.ParseBool)
}
