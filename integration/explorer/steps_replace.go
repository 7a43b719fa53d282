package explorer

import (
	"slices"
	"strconv"

	"paceline/agent/api"
	"paceline/agent/cib/settings"
)

// retiredMachine is the machine that the remote node had before a replace step. It has no daemon, and no fence device controls it.
const retiredMachine = remoteNode + ".old"

// mayBeReplaced reports whether the remote node has left in cluster maintenance, or its connection is stopped while all is well.
func (m *machine) mayBeReplaced() bool {
	w, c := m.w, m.w.state()
	connection := c.Configuration.Resource(m.name)
	if old := w.findMachine(retiredMachine); connection == nil || !m.powered || old != nil && old.powered {
		return false
	}
	if m.leaving && m.executor == nil {
		return w.layout(c).Maintenance()
	}
	return w.layout(c).Stopped(connection, nil) && len(settings.ActiveOn(c, m.name)) == 0 && !settings.InMembership(c.NodeState(m.name)) &&
		w.atRest() && !w.impaired() && !slices.ContainsFunc(m.instances, func(x *instance) bool { return x.byHand || x.tainted })
}

// replaceRemote gives the remote node a new machine at a new address. The fence devices then control the new machine. What runs on the old one
// keeps running.
func (w *world) replaceRemote(Step) error {
	far := w.findMachine(remoteNode)
	if far == nil || !far.mayBeReplaced() {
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
		old.powered, x.service.disturbed = true, true
	}
	far.instances, w.faulted = nil, true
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
