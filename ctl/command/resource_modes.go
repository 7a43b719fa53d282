package command

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/ctl/crm/ids"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

// lifetime reads how long something is to last: an ISO 8601 duration ("PT5M", "P1D"), a duration ("2h"), or a date and
// time at which it ends.
func lifetime(text string, now time.Time) (time.Duration, bool) {
	if d, err := time.ParseDuration(text); err == nil && d > 0 {
		return d, true
	}
	for _, form := range []string{time.RFC3339, "2006-01-02 15:04:05", "2006-01-02T15:04:05", "2006-01-02 15:04", "2006-01-02T15:04"} {
		if t, err := time.ParseInLocation(form, text, time.Local); err == nil && t.After(now) {
			return t.Sub(now), true
		}
	}
	return isoDuration(text)
}

// isoDuration reads a duration of weeks, days, hours, minutes and seconds; months and years have no fixed length.
func isoDuration(text string) (time.Duration, bool) {
	rest, ok := strings.CutPrefix(strings.ToUpper(text), "P")
	if !ok || rest == "" {
		return 0, false
	}
	units := map[byte]time.Duration{'W': 7 * 24 * time.Hour, 'D': 24 * time.Hour}
	var total time.Duration
	digits := ""
	for i := range len(rest) {
		switch c := rest[i]; {
		case c >= '0' && c <= '9':
			digits += string(c)
		case c == 'T' && digits == "":
			units = map[byte]time.Duration{'H': time.Hour, 'M': time.Minute, 'S': time.Second}
		default:
			n, err := strconv.Atoi(digits)
			if err != nil || units[c] == 0 || n > int(1<<62/units[c]) {
				return 0, false
			}
			total += time.Duration(n) * units[c]
			digits = ""
		}
	}
	return total, digits == "" && total > 0
}

// whereTo is what stands behind the resource of a move or a ban: [NODE] [LIFETIME] [force].
type whereTo struct {
	node  string
	until time.Duration
	force bool
}

// whereTo reads it. A word that is the name of no node and reads as a time is a lifetime.
func (in *invocation) whereTo() (whereTo, error) {
	w := whereTo{until: in.c.Duration("until")}
	for _, word := range in.args[1:] {
		d, timed := lifetime(word, time.Now())
		switch {
		case word == "force" && !w.force:
			w.force = true
		case timed && w.until == 0:
			w.until = d
		case w.node == "" && !timed:
			w.node = word
		default:
			return w, usagef("%q is neither a node nor a valid lifetime", word).
				withHint("use a lifetime such as PT5M, P1D, 2h or \"2031-03-04 18:00\"")
		}
	}
	return w, nil
}

var resourceBanCommand = command{
	path: "resource ban", short: "prevent a resource from running on a node", run: runBan,
	long: "NODE defaults to the node where the resource is running. The constraint remains until 'resource clear', or until\n" +
		"LIFETIME expires (PT30M, 2h, \"2031-03-04 18:00\"). It is shown in 'status'.",
	args:     placementArgs,
	flags:    withWrites(durationFlag("until", "", "lift the ban after this `TIME`")),
	examples: []string{"paceline resource ban web node2 --until 2h", "paceline resource ban web node2 PT30M"},
}

func runBan(in *invocation) error {
	w, err := in.whereTo()
	if err != nil {
		return err
	}
	id := in.arg(0)
	return in.change(id+": banned", func(yes bool) (*api.ChangeReply, error) {
		req := in.resourceRequest(yes || w.force)
		req.Node, req.Until = w.node, api.Duration(w.until)
		return in.api.Resource(in.ctx, id, "ban", req)
	})
}

var resourceMaintenanceCommand = command{
	path: "resource maintenance", short: "put a resource in maintenance mode: no monitoring or recovery", run: runMaintenance,
	args:     []arg{resourceArg, optionalChoice("STATE", "on", "off")},
	flags:    writes,
	examples: []string{"paceline resource maintenance web", "paceline resource maintenance web off"},
}

// runMaintenance puts a resource into maintenance, or takes it out.
func runMaintenance(in *invocation) error {
	if len(in.args) == 1 {
		return in.maintain(in.arg(0), false)
	}
	on, err := cib.ParseBool(in.arg(1))
	if err != nil {
		return usagef("invalid value %q: expected on or off", in.arg(1)).
			withHint("on (the default) starts maintenance mode, and off ends it")
	}
	return in.maintain(in.arg(0), !on)
}

func (in *invocation) maintain(id string, off bool) error {
	word := "on"
	if off {
		word = "off"
	}
	return in.change(id+": maintenance "+word, func(yes bool) (*api.ChangeReply, error) {
		req := in.resourceRequest(yes)
		req.Off = off
		return in.api.Resource(in.ctx, id, "maintenance", req)
	})
}

var maintenanceOnCommand = command{
	path: "maintenance on", short: "put a resource or the whole cluster in maintenance mode", run: runMaintenanceAll("on"),
	long:     "Without RESOURCE, applies to the whole cluster: nothing is monitored, recovered or moved until 'maintenance off'.",
	args:     []arg{optionalResourceArg},
	flags:    withWrites(boolFlag("network", "also suspend self-fencing, and wait until a network outage resets no node")),
	examples: []string{"paceline maintenance on", "paceline maintenance on --network", "paceline maintenance on web"},
}

var maintenanceOffCommand = command{
	path: "maintenance off", short: "end maintenance mode for a resource or the whole cluster", run: runMaintenanceAll("off"),
	args: []arg{optionalResourceArg}, flags: writes,
	examples: []string{"paceline maintenance off"},
}

// runMaintenanceAll is the level of that name in older shells: of a resource, or of the whole cluster.
func runMaintenanceAll(word string) func(*invocation) error {
	return func(in *invocation) error {
		network, wait := word == "on" && in.c.Bool("network"), in.c.Duration("wait")
		if len(in.args) > 0 {
			if network {
				return api.Errorf(api.CodeUsage, "maintenance on", "--network applies to the whole cluster: omit the resource")
			}
			return in.maintain(in.arg(0), word == "off")
		}
		mode, suspend := &cib.SetOption{Name: "maintenance-mode"}, &cib.SetOption{Name: "network-maintenance"}
		change := &cib.Change{SetOption: mode}
		if word == "on" {
			mode.Value = new("true")
		}
		if network {
			suspend.Value, wait = mode.Value, cmp.Or(wait, api.WaitDefault)
		}
		if network || word == "off" {
			change = &cib.Change{Batch: []cib.Change{*change, {SetOption: suspend}}}
		}
		err := in.change("cluster: maintenance "+word, func(yes bool) (*api.ChangeReply, error) {
			return in.api.Change(in.ctx, api.ChangeRequest{
				Change: change, Message: cmp.Or(in.commitMessage(), "maintenance "+word),
				DryRun: in.isDryRun(), Yes: yes, Wait: api.Duration(wait),
			})
		})
		if err != nil || !network || in.isDryRun() {
			return err
		}
		return in.confirmNetworkSafe()
	}
}

// confirmNetworkSafe fails if a network outage could still reset a node.
func (in *invocation) confirmNetworkSafe() error {
	st, err := in.status()
	if err != nil {
		return err
	}
	for _, p := range st.Problems {
		if p.Name == "self-fencing" || p.Name == "versions-differ" { // an older coordinator ignores the option
			return failedf("suspend self-fencing", "maintenance mode is on, but %s", p.What).WithHint("%s", p.Hint)
		}
	}
	if !st.NetworkMaintenance || st.Stale {
		return failedf("suspend self-fencing", "no coordinator confirms it, so a network outage may still reset the nodes").
			WithHint("check `paceline status`; if the daemons run an older release, upgrade all of them first")
	}
	if !in.json() {
		in.printf("it is safe to interrupt the network until `paceline maintenance off`\n")
	}
	return nil
}

var resourceRefreshCommand = command{
	path: "resource refresh", aliases: []string{"reprobe"}, short: "clear failures and probe resources again", run: runRefresh,
	long:     "Unlike 'cleanup', this also probes resources that have not failed. No resource is stopped for the probe.",
	args:     reprobeArgs,
	flags:    unrecorded,
	examples: []string{"paceline resource refresh", "paceline resource refresh web node2 --wait"},
}

func runRefresh(in *invocation) error { return in.reprobe(in.api.Refresh) }

var resourceConstraintsCommand = command{
	path: "resource constraints", short: "print the constraints that apply to a resource", run: runConstraints,
	args: []arg{resourceArg}, flags: onlyJSON,
	examples: []string{"paceline resource constraints web"},
}

// runConstraints lists the constraints that name a resource, or something it is part of.
func runConstraints(in *invocation) error {
	conf, err := in.committed()
	if err != nil {
		return err
	}
	own, err := around(conf.Configuration, in.arg(0))
	if err != nil {
		return err
	}
	only := &cib.Configuration{}
	only.Constraints = lists.Filter(conf.Configuration.Constraints, func(k *cib.Constraint) bool {
		return slices.ContainsFunc(ids.Members(k), func(id *string) bool { return slices.Contains(own, *id) })
	})
	if in.json() {
		return in.writeJSON(struct {
			Schema      int               `json:"schema"`
			Resource    string            `json:"resource"`
			Constraints []*cib.Constraint `json:"constraints"`
		}{api.Schema, in.arg(0), nonNil(only.Constraints)})
	}
	if len(only.Constraints) == 0 {
		in.printf("no constraints refer to %s\n", in.arg(0))
		return nil
	}
	return printCRM(in.Out, only)
}

// around returns a resource's ID and those of all it is part of.
func around(c *cib.Configuration, id string) ([]string, error) {
	parent := map[string]string{}
	for r, p := range c.Walk() {
		parent[r.ID] = ""
		if p != nil {
			parent[r.ID] = p.ID
		}
	}
	if _, ok := parent[id]; !ok {
		return nil, noResource(id, c.ResourceIDs())
	}
	var out []string
	for id != "" {
		out = append(out, id)
		id = parent[id]
	}
	return out, nil
}

func noResource(id string, known []string) error {
	return notThere("find "+id, "resource", id, didYouMean(id, lists.SortUnique(known), "run `paceline resource list` to list resources"))
}

// didYouMean proposes the known name that is nearest to a misspelled one, or else returns fallback.
func didYouMean(name string, known []string, fallback string) string {
	if near := cib.Near(name, known); near != "" {
		return "did you mean " + near + "?"
	}
	return fallback
}

var resourceListCommand = command{
	path: "resource list", aliases: []string{"show", "status"}, short: "list resources and where they run", run: runResourceList,
	args: anyResources, flags: onlyJSON,
	examples: []string{"paceline resource status", "paceline resource list web --json"},
}

// runResourceList prints the resources of a status, and nothing else of it.
func runResourceList(in *invocation) error {
	st, err := in.knownStatus()
	if err != nil {
		return err
	}
	list := st.Resources
	if len(in.args) > 0 {
		list = nil
		for _, id := range in.args {
			r := extension.FindResource(st.Resources, id)
			if r == nil {
				var known []string
				for x := range extension.Walk(st.Resources...) {
					known = append(known, x.ID)
				}
				return noResource(id, known)
			}
			list = append(list, *r)
		}
	}
	if in.json() {
		return in.writeJSON(struct {
			Schema    int            `json:"schema"`
			Stale     bool           `json:"stale"`
			Resources []api.Resource `json:"resources"`
		}{api.Schema, st.Stale, list})
	}
	render.NewView(in.colour(), st).List(in.Out, list)
	return nil
}
