package daemon

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/server"
	"paceline/agent/server/status"
	"paceline/fencing"
	"paceline/fencing/bmc"
	"paceline/fencing/manual"
	"paceline/resources/host/clock"
)

// Fence runs an operator's fencing request and waits for its result.
func (n member) Fence(ctx context.Context, req api.FenceRequest) (api.FenceReply, error) {
	if req.Login != nil {
		return n.testLogin(ctx, req), nil
	}
	_, here := n.leadership.Coordinator()
	action := cmp.Or(req.Action, settings.FencingAction(n.State()))
	origin := "user " + req.User
	began := time.Now()
	if !here {
		members, _ := n.knownMembers()
		if v := n.leadership.Verdict(); req.Confirmed && v.Takeover == "" && (len(n.othersAlive()) > 0 || v.Total == 1 || v.Total == 2 && len(members) > 2) {
			return n.continueWithout(ctx, req)
		}
		if req.Confirmed { // the survivor of two voters is waiting for this confirmation
			if why := n.whyConfirmationFails(req.Node); why != "" {
				return api.FenceReply{}, api.Errorf(api.CodeRefused, "confirm that "+req.Node+" is off", "%s", why).
					WithHint("`paceline status` shows what this node is waiting for; `paceline cluster force-quorum` is the last resort")
			}
			n.leadership.Tell(coordinator.FenceConfirmed{Target: req.Node, Origin: origin})
			return n.waitFence(ctx, req, fencing.Off, began)
		}
		if n.leadership.Verdict().MayFence == req.Node && (action == fencing.Off || action == fencing.Reboot) {
			n.leadership.Tell(coordinator.FenceAsked{Target: req.Node, Action: action, Origin: origin})
			reply, err := n.waitFence(ctx, req, fencing.Reboot, began)
			if action == fencing.Off && reply.Event.Action == fencing.Reboot && reply.Event.OK { // the takeover's own fencing came first
				for !here && n.leadership.Verdict().Total == 1 && clock.Sleep(ctx, coordinatorPoll) {
					_, here = n.leadership.Coordinator()
				}
				return n.Fence(ctx, req)
			}
			return reply, err
		}
		return api.FenceReply{}, api.Errorf(api.CodeNoCoordinator, "fence "+req.Node, "%s", n.verdictText())
	}
	switch {
	case req.Action == fencing.Test:
		if settings.NeedsSBD(n.State()) { // sbd may have stopped since the last scan, as it does during a take-over
			n.software.Renew(ctx, req.Node)
		}
		n.leadership.Post(ctx, coordinator.FenceRehearsed{Target: req.Node, Origin: origin})
	case req.Confirmed:
		n.leadership.Post(ctx, coordinator.FenceConfirmed{Target: req.Node, Origin: origin})
		action = fencing.Off
	default:
		n.leadership.Post(ctx, coordinator.FenceAsked{Target: req.Node, Action: action, Origin: origin})
	}
	return n.waitFence(ctx, req, action, began)
}

// coordinatorPoll lets the survivor of two repeat a request before it powers its peer on.
const coordinatorPoll = 20 * time.Millisecond

// resultPoll lets a former coordinator find the result that its successor has committed.
const resultPoll = 200 * time.Millisecond

// droppedAfter is how long a former coordinator waits for its order to take effect. Its successor fences only a node that it has lost.
const droppedAfter = 10 * time.Second

// loginMax bounds the test of a login. Usable BMCs respond within a few seconds.
const loginMax = 8 * time.Second

func (n *node) testLogin(ctx context.Context, req api.FenceRequest) api.FenceReply {
	ctx, cancel := context.WithTimeout(ctx, loginMax)
	defer cancel()
	ev := api.FenceEvent{Target: req.Node, Action: fencing.Test, Executor: n.file.Node, OK: true, Started: time.Now()}
	device := fencing.Device{ID: "login-" + req.Node, Agent: req.Login.Agent, Params: req.Login.Params}
	if err := n.devices.CarryOut(ctx, fencing.Order{Device: device, Action: fencing.Monitor, Target: req.Node, Budget: loginMax}); err != nil {
		ev.OK, ev.Detail = false, err.Error()
	}
	ev.Completed = time.Now()
	return api.FenceReply{Event: ev}
}

// whyConfirmationFails says why an operator's confirmation has no effect without a coordinator; "" if it has.
func (n *node) whyConfirmationFails(target string) string {
	v := n.leadership.Verdict()
	m, _ := n.View().Member(target)
	switch {
	case m.Alive():
		return target + " is reachable right now"
	case v.Total != 2:
		return fmt.Sprintf("there is no coordinator, and confirming one node does not restore quorum: there are %d voters (%s)", v.Total, n.verdictText())
	case !slices.Contains(nodeNames(n.State(), n.leadership.Voters()), target):
		return "this does not restore quorum: " + n.verdictText()
	}
	return ""
}

// waitFence waits for the result of a fencing that completes after since. A confirmation waits for its own record.
func (n *node) waitFence(ctx context.Context, req api.FenceRequest, action string, since time.Time) (api.FenceReply, error) {
	target := req.Node
	limit := fenceWait + settings.FencingTimeout(n.State())
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	kick := n.d.notify.Subscribe(ctx)
	term, expected := n.leadership.Term(), time.Now() // when a result was last to be expected
	for {
		c := n.State()
		var ended []*cib.FenceEvent
		for _, e := range n.leadership.Unrecorded() {
			ended = append(ended, &e)
		}
		for _, e := range slices.Backward(append(ended, c.Status.Fencing...)) {
			if e.Target != target || e.State == fencing.StatePending || e.Completed < since.UnixMilli() || (e.Action == fencing.Test) != (action == fencing.Test) ||
				(e.Action == fencing.On) != (action == fencing.On) || req.Confirmed && e.Device != manual.Device ||
				action == fencing.Off && e.Action == fencing.Reboot && e.State == fencing.StateOK { // the coordinator's "off" follows
				continue
			}
			return api.FenceReply{Event: status.FenceEventOf(e)}, nil
		}
		if name, _ := n.leadership.Coordinator(); name == "" || n.leadership.Term() == term || !settings.Online(c.NodeState(target)) {
			expected = time.Now()
		} else if time.Since(expected) > droppedAfter {
			return api.FenceReply{}, api.Errorf(api.CodeTimeout, "fence "+target, "the coordinator has changed, and %s is still online", target).
				WithHint("a device that has received the order may still act: check `paceline status`, then repeat the command")
		}
		if !clock.Await(ctx, kick, resultPoll) {
			return api.FenceReply{}, api.Errorf(api.CodeTimeout, "fence "+target, "%s did not finish within %v, or was dropped by a restart of the daemon or a change of coordinator", action, limit).
				WithHint("check `paceline status`: a cluster that has lost quorum cannot record the result, even if the device has acted")
		}
	}
}

// askRecordFence reports a fencing that one of two voters completed without a coordinator. It changes the history, or the verdict on its devices.
var askRecordFence = nodeapi.Call[cib.FenceEvent, nodeapi.None]{Method: "POST", Path: "/node/v1/fenced", Max: 64 << 10}

func (n *node) handleRecordFence(ctx context.Context, _ peer.Identity, ev cib.FenceEvent) (nodeapi.None, error) {
	var err error
	if wrong := fencer.Disprove(n.State(), ev.Target, ev.Device); ev.Detail == fencer.Survived && wrong != nil {
		err = n.commitHere(ctx, ev.Target+" has survived its fencing", cib.Change{Batch: wrong})
	} else if !coordinator.Recorded(n.State(), ev.Target, ev.Started) {
		batch := []cib.Change{fencer.Record(ev)}
		if st := n.State().NodeState(ev.Target); st != nil { // the pair has continued together, so a target that has lost its storage is unfenced again
			batch = append(batch, facts.Unfenced.Clear(st.ID))
		}
		err = n.commitHere(ctx, "fencing of "+ev.Target+" finished", cib.Change{Batch: batch})
	}
	return nodeapi.None{}, err
}

func (n *node) recordFence(ctx context.Context, ev cib.FenceEvent) error {
	_, err := askRecordFence.Ask(ctx, n, ev)
	return err
}

// machineIdentity asks a node for the UUID and the serial numbers of its machine.
var machineIdentity = nodeapi.Call[nodeapi.None, bmc.Identity]{Method: "GET", Path: server.MachinePath}

// newBMCs returns the driver of the native BMC agents, and registers the machineIdentity handler.
func (n *node) newBMCs() bmc.Driver {
	machineIdentity.Handle(n.asked, func(context.Context, peer.Identity, nodeapi.None) (bmc.Identity, error) {
		return bmc.LocalIdentity("/"), nil
	})
	return bmc.Driver{Node: n.file.Node, Logger: n.log, Identified: new(bmc.Identified), Identify: func(ctx context.Context, node string) (bmc.Identity, error) {
		t, err := member{node: n}.Reach(ctx, node)
		if err != nil {
			return bmc.Identity{}, err
		}
		return machineIdentity.Over(ctx, t, node, nodeapi.None{})
	}}
}
