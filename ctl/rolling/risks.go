package rolling

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// risk says what the cluster would lose if node were drained now; empty if nothing.
func (r *Run) risk(ctx context.Context, v view, node string) (string, error) {
	preview, err := r.Cluster.Node(ctx, node, "standby", api.NodeRequest{DryRun: true})
	if err != nil {
		return "", err
	}
	var losses []string
	if preview.Confirm != "" {
		losses = append(losses, preview.Confirm)
	}
	change := map[string]int{}
	for _, a := range preview.Actions {
		switch a.Operation {
		case "promote":
			change[cib.BaseID(a.Resource)]++
		case "demote":
			change[cib.BaseID(a.Resource)]--
		}
	}
	for res := range v.resources() {
		promoted := len(nodesIn(res, "Promoted"))
		if res.Kind == "primitive" && promoted > 0 && promoted+change[res.ID] <= 0 {
			losses = append(losses, res.ID+" would have no promoted instance")
		}
	}
	if len(losses) == 0 {
		return "", nil
	}
	return "without " + node + ", " + strings.Join(losses, "; "), nil
}

// digest stands for a risk in a record; it is empty for none.
func digest(risk string) string {
	if risk == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(risk))
	return hex.EncodeToString(sum[:6])
}

func nodesIn(r api.Resource, role string) (nodes []string) {
	for _, i := range r.Instances {
		if i.Role == role {
			nodes = append(nodes, i.Node)
		}
	}
	return nodes
}

// replicaScores returns the best promotion score among the replicas of each primitive. That is the only sign of a resynchronization
// that an agent such as DRBD's gives. Databases that report their replication are left to lagging.
func (v view) replicaScores() map[string]int {
	out, s := map[string]int{}, settings.Of(&v.state.Configuration)
	for clone := range v.resources() {
		if slices.ContainsFunc(v.Data, func(d api.Data) bool { return d.Resource == clone.ID }) {
			continue
		}
		for _, r := range clone.Children {
			for _, node := range nodesIn(r, "Unpromoted") {
				if n := v.state.NodeByName(node); n != nil && r.Kind == "primitive" {
					text, _ := s.NodeAttribute(n, v.state.NodeState(n.ID), "master-"+r.ID)
					score, _ := cib.ParseScore(text) // none counts as 0
					out[r.ID] = max(out[r.ID], score)
				}
			}
		}
	}
	return out
}

// behind names a primitive whose replicas have less than half of their earlier score. Some agents vary it with the lag.
func (v view) behind(before map[string]int) string {
	now := v.replicaScores()
	for _, id := range lists.SortedKeys(before) {
		if score, active := now[id]; active && 2*score < before[id] {
			return fmt.Sprintf("no replica of %s has caught up (promotion score %d, earlier %d)", id, score, before[id])
		}
	}
	return ""
}
