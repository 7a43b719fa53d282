package command

import (
	"cmp"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/resources/host/clock"
)

const (
	// successorMax bounds the wait for a new coordinator to confirm the fencing of the former one: an election and a slow fence device.
	successorMax  = 2 * time.Minute
	successorPoll = 250 * time.Millisecond
)

// requestFence sends a fencing request. A coordinator that is fenced cannot respond, so the result is then read from its successor's status.
func (in *invocation) requestFence(req api.FenceRequest) (*api.FenceReply, error) {
	var before *api.Status
	if !req.DryRun && !req.Confirmed && req.Action != "test" && req.Action != "on" {
		if h, err := in.api.Health(in.ctx); err == nil && h.Coordinator == req.Node {
			before, _ = in.status() // without it, a lost connection is an error
		}
	}
	reply, err := in.api.Fence(in.ctx, req)
	if before == nil || err == nil || api.AsError(err, "", "").Code != api.CodeUnreachable {
		return reply, err
	}
	in.notef("%s was the coordinator: waiting for the next one to confirm the fencing", req.Node)
	for deadline := time.Now().Add(successorMax); time.Now().Before(deadline) && clock.Sleep(in.ctx, successorPoll); {
		st, failed := in.status()
		if failed != nil {
			continue
		}
		var reset, refused api.FenceEvent
		for _, e := range st.Fencing.Last {
			// The clocks of the two coordinators may differ, so an event is new if the earlier history lacks it.
			known := slices.ContainsFunc(before.Fencing.Last, func(k api.FenceEvent) bool { return k.Target == e.Target && k.Completed.Equal(e.Completed) })
			switch {
			case known || st.Stale || e.Target != req.Node:
			case e.OK && (e.Action == "off" || e.Action == "reboot" && req.Action != "off"):
				return in.awaitFailover(req, e, before, st.Revision)
			case e.OK:
				reset = e
			case e.Action == "off" && e.Completed.After(refused.Completed):
				refused = e
			}
		}
		if reset.Action == "reboot" && !refused.Completed.Before(reset.Completed) {
			return nil, failedf("switch off "+req.Node, "it was fenced, but may boot again: %s", refused.Detail)
		}
		for _, p := range st.Fencing.Pending {
			if p.Target == req.Node && p.Action != "on" && (p.Blocked != "" || p.Attempt > 1) {
				return nil, failedf("fence "+req.Node, "%s", cmp.Or(p.Blocked, p.Detail)).WithHint("`paceline status` shows how to unblock the failover")
			}
		}
	}
	return nil, err
}

// awaitFailover completes the reply for a confirmed fencing. With --wait, it waits for the resources that the node ran before.
func (in *invocation) awaitFailover(req api.FenceRequest, e api.FenceEvent, before *api.Status, revision uint64) (*api.FenceReply, error) {
	reply, goal := &api.FenceReply{Schema: api.Schema, Event: e}, api.Goal{Revision: revision}
	if req.Wait == 0 {
		return reply, nil
	}
	for _, n := range before.Nodes {
		for _, id := range n.Resources {
			if n.Name == req.Node && !slices.Contains(before.Fencing.Devices, id) {
				goal.Resources = append(goal.Resources, api.Expectation{Resource: id})
			}
		}
	}
	o, err := goal.Await(in.ctx, in.api, time.Duration(req.Wait))
	reply.Settled, reply.Why, reply.Unmet = o.Settled, o.Why, o.Unmet
	return reply, err
}
