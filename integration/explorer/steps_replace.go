package explorer

import (
	"slices"
	"strconv"

	"paceline/agent/api"
	"paceline/agent/cib/settings"
)

// retiredMachine is the machine that the remote node had before a replace step. It has no daemon, and no fence device controls it.
const retiredMachine = remoteNode + ".old"

// replaceRemote gives the remote node a new machine at a new address, while its connection is stopped. The fence devices then control the new
// machine. What runs on the old one keeps running.
func (w *world) replaceRemote(Step) error {
	c, far := w.state(), w.findMachine(remoteNode)
	connection := c.Configuration.Resource(remoteNode)
	if connection == nil || !w.layout(c).Stopped(connection, nil) || len(settings.ActiveOn(c, remoteNode)) > 0 || !w.atRest() || w.impaired() ||
		settings.InMembership(c.NodeState(remoteNode)) || slices.ContainsFunc(far.instances, func(x *instance) bool { return x.byHand || x.tainted }) {
		return errNotNow
	}
	address := "10.0." + strconv.Itoa(far.boots) + ".9"
	if err := w.setValue(Step{"param", []string{remoteNode, "server", address}}); err != nil {
		return err
	}
	far.address, w.configurations = address, nil // an undo would give the new machine the old address
	old := w.machine(retiredMachine)
	for _, x := range far.instances {
		old.add(x)
		old.powered, x.service.disturbed, w.faulted = true, true, true
	}
	far.instances = nil
	far.powerOff("it is replaced")
	far.powerOn()
	return nil
}

// retire powers a replaced machine off, and confirms that unless its successor has joined.
func (w *world) retire() {
	if old := w.findMachine(retiredMachine); old != nil {
		old.powerOff("it is retired")
		if r, _ := settings.RemoteNodeByName(w.state(), remoteNode); r.Previous != "" {
			w.noteCause()
			_ = post(w, "/v1/nodes/"+remoteNode+"/fence", api.FenceRequest{Node: remoteNode, Confirmed: true, Yes: true}) // checkRest sees the result
		}
	}
}
