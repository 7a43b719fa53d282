package command

import (
	"cmp"
	"slices"

	"paceline/agent/api"
)

// moveAcrossElection sends a move, which waits even without --wait. The coordinator carries a move out, so an election ends the request. This then waits for the
// cluster to settle, and repeats the request if the resource has not arrived.
func (in *invocation) moveAcrossElection(id string, req api.ResourceRequest) (*api.ChangeReply, error) {
	if req.DryRun {
		return in.api.Resource(in.ctx, id, "move", req)
	}
	before, statusErr := in.status()
	r, err := in.api.Resource(in.ctx, id, "move", req)
	if err == nil || statusErr != nil || before.Stale || !slices.Contains([]api.Code{api.CodeNoCoordinator, api.CodeUnreachable}, api.AsError(err, "", "").Code) {
		return r, err
	}
	wait, goal := cmp.Or(in.c.Duration("wait"), api.WaitDefault), api.Goal{Revision: before.Revision, Known: before.Failures}
	o, waitErr := goal.Await(in.ctx, in.api, wait)
	if waitErr != nil || !o.Settled {
		return nil, err
	}
	st, err := in.status()
	if err != nil {
		return nil, err
	}
	at := placeOf(st, id)
	if at == "" || at == placeOf(before, id) || req.Node != "" && at != req.Node {
		r, err = in.api.Resource(in.ctx, id, "move", req)
		added := func(l api.Constraint) bool {
			return req.Node != "" && l.Node == req.Node && !slices.Contains(before.Leftovers, l)
		}
		if hasCode(err, api.CodeRefused) && slices.ContainsFunc(st.Leftovers, added) {
			// The constraint of the first request would move the resource later. `paceline status` lists it if this fails.
			_, _ = in.api.Resource(in.ctx, id, "clear", api.ResourceRequest{Node: req.Node, Yes: true})
		}
		return r, err
	}
	r = &api.ChangeReply{
		Schema: api.Schema, Revision: st.Revision, ConfigRevision: st.ConfigRevision, Changes: []api.Change{}, Actions: []api.Action{}, Problems: []api.Problem{},
		Notes: []string{"the coordinator changed during the move, so its location constraint may remain until it expires; `paceline status` lists it"},
	}
	r.Conclude(o, wait)
	return r, nil
}

// placeOf returns the node of the top-level resource that contains id, or of its promoted instance; "" if there is none.
func placeOf(st *api.Status, id string) string {
	top, _ := viewClone(st, id)
	for _, node := range top.Nodes {
		if !top.Promotable || promotedOn(top.Resource, node) {
			return node
		}
	}
	return ""
}
