package explorer

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// verb is a kind of step.
type verb struct {
	usage string // see fitsUsage
	route string // the API route that it posts to, if any
	run   func(*world, Step) error
}

// verbs are all steps but neutral. A step that is impossible at its moment is refused and changes nothing, so any line may be deleted.
var verbs = map[string]verb{
	"settle": {"", "", func(w *world, _ Step) error { w.settle(); return nil }},
	"wait":   {"TIME", "", func(w *world, s Step) error { w.sleep(s.duration(0)); return nil }},
	"ops":    {"COUNT", "", (*world).awaitOperations},
	"await":  {"OPERATION SERVICE", "", (*world).awaitOperation},
	"pace":   {"COUNT", "", func(w *world, s Step) error { w.pace = uint64(s.count(0)); return nil }},

	"start":       resourceCommand("start", "RESOURCE"),
	"stop":        resourceCommand("stop", "RESOURCE"),
	"restart":     resourceCommand("restart", "RESOURCE [NODE]"),
	"move":        resourceCommand("move", "RESOURCE [NODE]"),
	"ban":         resourceCommand("ban", "RESOURCE NODE [TIME]"),
	"clear":       resourceCommand("clear", "RESOURCE"),
	"promote":     resourceCommand("promote", "RESOURCE"),
	"demote":      resourceCommand("demote", "RESOURCE"),
	"manage":      resourceCommand("manage", "RESOURCE"),
	"unmanage":    resourceCommand("unmanage", "RESOURCE"),
	"maintain":    resourceCommand("maintenance", "RESOURCE"),
	"unmaintain":  resourceCommand("maintenance", "RESOURCE"),
	"standby":     nodeCommand("standby"),
	"online":      nodeCommand("online"),
	"maintenance": nodeCommand("maintenance"),
	"ready":       nodeCommand("ready"),
	"cleanup":     {"[RESOURCE] [NODE]", "/v1/cleanup", (*world).cleanup},
	"refresh":     {"[RESOURCE] [NODE]", "/v1/refresh", (*world).cleanup},
	"param":       {"RESOURCE NAME VALUE", "/v1/resources/{resource}/value", (*world).setValue},
	"meta":        {"RESOURCE NAME VALUE", "/v1/resources/{resource}/value", (*world).setValue},
	"failcount":   {"RESOURCE NODE [COUNT]", "/v1/resources/{resource}/failcount", (*world).setFailCount},
	"attr":        {"NODE NAME VALUE", "/v1/nodes/{node}/value", (*world).setAttribute},
	"fence":       {"NODE", "/v1/nodes/{node}/fence", (*world).askFence},
	"ticket":      {"grant|revoke|standby|activate", "/v1/tickets/{ticket}", (*world).changeTicket},
	"edit":        {"TEXT...", "/v1/configuration", func(w *world, s Step) error { return w.edit(strings.Join(s.Args, " ")) }},
	"reapply":     {"", "/v1/configuration", (*world).reapply},
	"undo":        {"", "/v1/configuration", (*world).undo},
	"explain":     {"RESOURCE [NODE]", "", (*world).explain},

	"fail":   {"SERVICE OPERATION OUTCOME COUNT", "", (*world).injectFault},
	"slow":   {"SERVICE OPERATION TIME [NODE]", "", (*world).slowDown},
	"crash":  {"SERVICE [COUNT]", "", (*world).hurtService},
	"sick":   {"SERVICE [COUNT]", "", (*world).hurtService},
	"flap":   {"SERVICE COUNT", "", (*world).flap},
	"busy":   {"SERVICE", "", func(w *world, s Step) error { w.service(s.arg(0)).busy = true; return nil }},
	"byhand": {"start|hide|upgrade|stop|promote|demote|migrate SERVICE NODE", "", (*world).changeByHand},
	"break":  {"DEVICE", "", (*world).setDevice},
	"repair": {"DEVICE", "", (*world).setDevice},
	"lag":    {"DEVICE TIME", "", func(w *world, s Step) error { w.device(s.arg(0)).lag = s.duration(1); return nil }},

	"elect":     {"", "", func(w *world, _ Step) error { w.depose(); return nil }},
	"poweroff":  machineFault("NODE", (*machine).cutPower),
	"reset":     machineFault("NODE", (*machine).cutPower),
	"reload":    machineFault("NODE", (*machine).reload),
	"reboot":    machineFault("NODE", (*machine).leave),
	"leave":     machineFault("NODE [TIME]", (*machine).leave),
	"kill":      machineFault("NODE", (*machine).kill),
	"stall":     machineFault("NODE TIME", (*machine).interrupt),
	"partition": machineFault("NODE TIME", (*machine).interrupt),
	"blip":      {"TIME", "", func(w *world, s Step) error { w.blip = s.duration(0); return nil }},
	"poweron":   {"NODE", "", (*world).bringBack},
	"join":      {"NODE", "", (*world).bringBack},
	"replace":   {"", "/v1/configuration", (*world).replaceRemote},
}

// durationOf parses a time of at most ten minutes.
func durationOf(word string) (time.Duration, bool) {
	d, err := time.ParseDuration(word)
	return d, err == nil && d >= 0 && d <= 10*time.Minute
}

// countOf parses a small number, and returns -1 if the word is none.
func countOf(word string) int {
	if n, err := strconv.ParseUint(word, 10, 8); err == nil {
		return int(n)
	}
	return -1
}

func (s Step) duration(i int) time.Duration { d, _ := durationOf(s.arg(i)); return d }
func (s Step) count(i int) int              { return max(countOf(s.arg(i)), 0) }

// perform plays one step.
func (w *world) perform(s Step) {
	if w.violation != nil {
		return
	}
	w.logf("== %s", s)
	if err := verbs[s.Verb].run(w, s); err != nil {
		w.logf("   refused: %.300v", err)
	}
}

// node resolves an argument: a name, on:SERVICE for a node that runs the service (its primary, if there is one), off:SERVICE for a member
// that does not (or else that has a replica), or same for the node that was last named.
func (w *world) node(arg string) string {
	where, name, _ := strings.Cut(arg, ":")
	switch where {
	case "":
		return ""
	case "same":
	case "on":
		list := w.running(w.service(name))
		if i := slices.IndexFunc(list, func(x *instance) bool { return x.promoted }); len(list) > 0 {
			w.lastNode = list[max(i, 0)].on.name
		}
	case "off":
		if i := slices.IndexFunc(w.members, func(m *machine) bool { return m.runningOn(w.service(name)) == nil }); i >= 0 {
			w.lastNode = w.members[i].name
		} else if i := slices.IndexFunc(w.members, func(m *machine) bool { return !m.runningOn(w.service(name)).promoted }); i >= 0 {
			w.lastNode = w.members[i].name
		}
	default:
		w.lastNode = arg
	}
	return w.lastNode
}

// awaitOperations waits until so many operations have begun since the previous step did.
func (w *world) awaitOperations(s Step) error {
	w.await(3*time.Second, func() bool { return len(w.episode)-w.stepBegins >= s.count(0) })
	w.sleep(time.Millisecond)
	return nil
}

// awaitOperation waits until an operation of a service has begun, for longer than it takes a monitor to find a failure.
func (w *world) awaitOperation(s Step) error {
	service := w.service(s.arg(1))
	w.await(monitorInterval+5*time.Second, func() bool {
		return slices.ContainsFunc(w.episode[w.stepBegins:], func(c change) bool { return c.operation == s.arg(0) && c.service == service })
	})
	w.sleep(time.Millisecond)
	return nil
}
