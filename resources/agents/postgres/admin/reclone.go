package admin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/resources/cluster"
	"paceline/resources/extension"
	"paceline/resources/host/clock"
)

var recloneCommand = extension.Command{
	Path: "resource reclone", Short: "replace a PostgreSQL replica's data with a new copy of the primary's", Run: runReclone,
	Long: "The replica is stopped during the copy. Its old data is kept until the new copy is complete, unless there is not enough\n" +
		"disk space for both and another replica is up to date. Follow the progress with 'paceline status' or --wait.",
	Args: []extension.Arg{{Name: "RESOURCE", Kind: extension.ArgResource}, {Name: "NODE", Kind: extension.ArgNode}},
	Flags: []extension.Flag{
		{Name: "erase", Usage: "if there is not enough space for both, erase the old data first, even if that leaves only the primary's copy"},
		{Name: "wait", Kind: extension.FlagWait, Default: "24h", Usage: "show progress and wait up to `TIME` for the replica to resume streaming"},
	},
	DryRun: true, JSON: true,
	Before:   "resource failcount",
	Examples: []string{"paceline resource reclone db node2 --wait"},
}

// recloneTarget finds the primitive to re-clone, and rejects a node on which that is not possible.
func recloneTarget(st *api.Status, id, node string) (clone api.Resource, primitive string, err error) {
	what := "re-clone " + id + " on " + node
	refuse := func(format string, args ...any) (api.Resource, string, error) {
		return clone, "", api.Errorf(api.CodeRefused, what, format, args...)
	}
	i := slices.IndexFunc(st.Resources, func(r api.Resource) bool { return extension.FindResource([]api.Resource{r}, id) != nil })
	if i < 0 {
		return clone, "", api.Errorf(api.CodeNotFound, what, "there is no resource %q", id).WithHint("run `paceline status` to list resources")
	}
	n := extension.FindNode(st.Nodes, node)
	if n == nil {
		return clone, "", api.Errorf(api.CodeNotFound, what, "there is no node %q", node).WithHint("run `paceline status` to list nodes")
	}
	clone = st.Resources[i]
	for _, r := range clone.Children {
		if r.Agent != "ocf:paceline:postgres" {
			continue
		}
		primitive = cluster.Base(r.ID)
		if !r.Managed || r.Maintenance {
			return refuse("it is unmanaged or in maintenance")
		}
		if slices.ContainsFunc(r.Instances, func(i api.Instance) bool { return i.Node == node && i.Role == "Promoted" }) {
			return refuse("%s is the primary: move it to another node first", node)
		}
	}
	switch {
	case primitive == "":
		return refuse("it is not a clone of ocf:paceline:postgres")
	case !n.Online:
		return refuse("%s is not online", node)
	}
	return clone, primitive, nil
}

func runReclone(in *extension.Call) error {
	st, err := in.API.Status(in.Ctx)
	if err != nil {
		return err
	}
	node := in.Arg(1)
	clone, primitive, err := recloneTarget(st, in.Arg(0), node)
	if err != nil {
		return err
	}
	how := string(cluster.RecloneBeside)
	if in.Flags.Bool("erase") {
		how = string(cluster.RecloneErase)
	}
	name := cluster.RecloneOf + primitive
	r, err := in.API.NodeValue(in.Ctx, node, api.ValueRequest{Name: name, Value: &how, Transient: true, DryRun: in.Flags.Bool("dry-run")})
	if err != nil {
		return err
	}
	if r.DryRun {
		return in.PrintChange(r)
	}
	if !slices.Contains(clone.Nodes, node) { // a start that failed keeps the instance off the node
		if _, err := in.API.Cleanup(in.Ctx, api.CleanupRequest{Resource: clone.ID, Node: node}); err != nil {
			return err
		}
	}
	done := "re-clone requested on " + node + "; run `paceline status` to see the progress"
	if wait := in.Flags.Duration("wait"); wait > 0 {
		if err := awaitReclone(in, clone.ID, node, name, wait); err != nil {
			return err
		}
		done = "re-cloned on " + node
	}
	if in.JSON() {
		return in.WriteJSON(r)
	}
	in.Printf("%s: %s\n", clone.ID, done)
	return nil
}

// awaitReclone prints the state of a copy until the agent has removed the request and the replica streams.
func awaitReclone(in *extension.Call, clone, node, request string, wait time.Duration) error {
	const roomWait = 5 * time.Second // the agent briefly reports a lack of space even if it may erase
	what := "re-clone " + clone + " on " + node
	last, since := "", time.Now()
	for end := time.Now().Add(wait); time.Now().Before(end); {
		state, err := in.API.CIB(in.Ctx)
		if errors.Is(err, &api.Error{Code: api.CodeNoCoordinator}) && clock.Sleep(in.Ctx, time.Second) {
			continue
		}
		if err != nil {
			return err
		}
		ns := state.CIB.NodeState(node)
		asked := extension.Transient(ns, request)
		if cause, failed := strings.CutPrefix(asked, cluster.RecloneFailed); failed {
			return api.Errorf(api.CodeFailed, what, "%s; the old data was kept", cause).WithHint("fix the cause and run the command again")
		}
		now, _ := reportedCopy(ns, strings.TrimPrefix(request, cluster.RecloneOf))
		if asked == "" && (now.State == "sync" || now.State == "async") {
			return nil
		}
		if line := strings.TrimSuffix(cmp.Or(now.State, "not running")+": "+now.Note, ": "); line != last {
			last, since = line, time.Now()
			_, _ = fmt.Fprintf(in.Err, "%s: %s\n", node, line)
		}
		if now.Note == cluster.NoRoom && time.Since(since) > roomWait {
			return api.Errorf(api.CodeRefused, what, "there is not enough disk space for a second copy, and no other replica is up to date").
				WithHint("free some space and the copy starts automatically; or accept that only the primary has the data for a while: `paceline resource reclone %s %s --erase`", clone, node)
		}
		if !clock.Sleep(in.Ctx, 500*time.Millisecond) {
			return in.Ctx.Err()
		}
	}
	return api.Errorf(api.CodeTimeout, what, "the copy is not complete after %v; the request remains active", wait).WithHint("run `paceline status` to see the progress")
}
