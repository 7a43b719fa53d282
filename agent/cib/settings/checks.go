package settings

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// listedMax is the size of the largest cluster in which a device without a host list is asked for each node: every answer is a commit.
const listedMax = 32

// Check is a device that would fence a target, and whose own monitor does not show that it can: the resource is not active on any other
// node, the target has a BMC of its own in the host map, or only the device knows which nodes it reaches.
type Check struct {
	Device  fencing.Device
	Target  string
	Actions []string      // that have to succeed on one node, in this order
	Every   time.Duration // the device's monitor interval; 0 if it has none, or if that monitor runs on another node

	WorksOn []string          // online nodes where it has succeeded
	Errors  map[string]string // by online node where it has failed
}

// Key selects the facts.Check that records the result.
func (k Check) Key() string { return k.Device.ID + ":" + k.Target }

// CheckTarget returns the target in a Key.
func CheckTarget(key string) string { return key[strings.LastIndex(key, ":")+1:] }

// Digest identifies the configuration of a device: a result holds for that one only.
func Digest(d fencing.Device) string {
	text := d.Agent
	for _, name := range lists.SortedKeys(d.Params) {
		text += "\n" + name + "=" + d.Params[name]
	}
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:4])
}

// Checks returns the checks that the online members need, with their recorded results. Poison pills need none: each node reports whether it
// reads the disks.
func Checks(c *cib.CIB) []Check {
	var members []string
	for _, st := range c.Status.Nodes {
		if Online(st) {
			members = append(members, st.Uname)
		}
	}
	var out []Check
	recorded := recordedChecks(c)
	levels, _ := topologies(c)
	for _, d := range Devices(c) {
		if d.Agent == PillAgent {
			continue
		}
		check, mapped := fencing.HostCheck(d), fencing.AddressParameter(d) != ""
		asks := check != fencing.StaticList && check != fencing.NoCheck && len(members) <= listedMax
		for _, target := range usedFor(c, d, levels) {
			k := Check{Device: d, Target: target}
			if mapped || !slices.ContainsFunc(d.ActiveOn, func(n string) bool { return n != target }) {
				k.Actions, k.Every = []string{fencing.Monitor}, monitorInterval(&c.Configuration, d.ID)
			}
			if asks && levels[target] == nil { // a topology says which nodes a device reaches
				k.Actions = append(k.Actions, fencing.List)
			}
			if len(k.Actions) > 0 && d.Unsafe[target] == "" && slices.Contains(members, target) {
				k.WorksOn, k.Errors = results(recorded[k.Key()], d)
				out = append(out, k)
			}
		}
	}
	return out
}

// DevicesFor returns Devices for the fencing of one target: the nodes from which they were shown to reach it come first, and those from
// which they did not come last.
func DevicesFor(c *cib.CIB, target string) []fencing.Device {
	out, recorded := Devices(c), recordedChecks(c)
	for i, d := range out {
		works, errs := results(recorded[Check{Device: d, Target: target}.Key()], d)
		out[i].ActiveOn = append(works, d.ActiveOn...)
		out[i].FailsOn = lists.Without(append(d.FailsOn, lists.SortedKeys(errs)...), works...)
	}
	return out
}

type record = facts.Entry[facts.CheckResult]

// recordedChecks returns the records of the online nodes, by key.
func recordedChecks(c *cib.CIB) map[string][]record {
	out := map[string][]record{}
	for r := range facts.Check.All(c) {
		if Online(r.Node) {
			out[r.Key] = append(out[r.Key], r)
		}
	}
	return out
}

func results(records []record, d fencing.Device) (worksOn []string, errs map[string]string) {
	if len(records) == 0 {
		return nil, nil
	}
	errs = map[string]string{}
	current := Digest(d)
	for _, r := range records {
		switch node := r.Node.Uname; {
		case r.Value.Digest != current || slices.Contains(d.Banned, node):
		case r.Value.Failure != "":
			errs[node] = r.Value.Failure
		default:
			worksOn = append(worksOn, node)
		}
	}
	return worksOn, errs
}

// monitorInterval returns the shortest interval of a device's monitors; 0 if it has none.
func monitorInterval(c *cib.Configuration, id string) time.Duration {
	r := c.Resource(id)
	ops := r.Operations.Ops
	if t := c.Template(r.Template); t != nil {
		ops = slices.Concat(ops, t.Operations.Ops)
	}
	var least time.Duration
	for _, op := range ops {
		ms, err := cib.ParseMilliseconds(op.Interval)
		if every := time.Duration(ms) * time.Millisecond; op.Name == "monitor" && err == nil && every > 0 && (least == 0 || every < least) {
			least = every
		}
	}
	return least
}
