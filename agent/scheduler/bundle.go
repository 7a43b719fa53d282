package scheduler

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/transition"
)

// bundleSpec is what makes a bundle: containers of one image, each maybe with an address of its own and, when a
// primitive runs inside, a connection to the guest node that the container is.
type bundleSpec struct {
	replicas []*replica
	perHost  int
	inner    *rsc // the clone of the primitive; nil without one
}

// replica is one container of a bundle with what belongs to it.
type replica struct {
	number    int
	container *rsc
	ip        *rsc
	conn      *rsc
	node      *node
	inst      *rsc
}

func networkOptions(b *cib.Bundle) map[string]string {
	if b.Network == nil {
		return nil
	}
	return settings.ByName(b.Network.Options)
}

// bundleNodes adds the guest nodes of a bundle's replicas.
func (w *world) bundleNodes(c *cib.Resource) {
	if c.Bundle == nil || len(c.Children) == 0 {
		return
	}
	n, _, _ := settings.BundleSize(c.Bundle)
	for i := 0; i < n; i++ {
		w.remoteNode(fmt.Sprintf("%s-%d", c.ID, i), kindGuest).bundle = true
	}
}

// unpackBundle makes the resources of a bundle.
func (w *world) unpackBundle(r *rsc) {
	b := &bundleSpec{}
	r.bundle = b
	if r.conf.Bundle == nil {
		w.problem("resource " + r.id + " is a bundle without a container runtime; it is ignored")
		return
	}
	count, promoted, perHost := settings.BundleSize(r.conf.Bundle)
	b.perHost = perHost
	if len(r.conf.Children) > 0 {
		b.inner = w.bundleClone(r, count, promoted, perHost)
	}
	for i := 0; i < count; i++ {
		p := &replica{number: i}
		p.ip = w.bundleMember(r, w.bundleIP(r, i), i)
		p.container = w.bundleMember(r, w.bundleContainer(r, i), i)
		if p.container == nil {
			continue // its name is taken; the problem has been noted
		}
		b.replicas = append(b.replicas, p)
		if b.inner != nil {
			w.bundleConnection(r, p)
		}
	}
	if b.inner != nil {
		r.kids = append(r.kids, b.inner)
	}
}

func (w *world) bundleMember(r *rsc, conf *cib.Resource, number int) *rsc {
	if conf == nil {
		return nil
	}
	k := w.build(conf, r, "")
	if k != nil {
		k.number = number
		r.kids = append(r.kids, k)
	}
	return k
}

func setOf(id string, pairs ...string) []cib.NVSet {
	s := cib.NVSet{ID: id}
	for i := 0; i+1 < len(pairs); i += 2 {
		s.Pairs = append(s.Pairs, cib.NVPair{Name: pairs[i], Value: pairs[i+1]})
	}
	return []cib.NVSet{s}
}

// bundleClone makes the clone of the primitive inside: one instance a container.
func (w *world) bundleClone(r *rsc, count, promoted, perHost int) *rsc {
	suffix := "-clone"
	pairs := []string{"clone-max", strconv.Itoa(count), "clone-node-max", strconv.Itoa(perHost),
		"globally-unique", strconv.FormatBool(perHost > 1), "ordered", "true"}
	if promoted > 0 {
		suffix = "-master"
		pairs = append(pairs, "promotable", "true", "promoted-max", strconv.Itoa(promoted))
	}
	conf := &cib.Resource{ID: r.id + suffix, Kind: cib.KindClone, Children: r.conf.Children}
	// The container's numbers come last: they win over what the bundle's own attributes say of clones.
	conf.Meta = slices.Concat(r.conf.Meta, setOf(conf.ID+"-meta", pairs...))
	return w.build(conf, r, "")
}

func (w *world) bundleIP(r *rsc, i int) *cib.Resource {
	opt := networkOptions(r.conf.Bundle)
	addr := replicaAddress(opt, i)
	if addr == "" {
		if start := opt["ip-range-start"]; start != "" {
			w.problemf("bundle %s: invalid ip-range-start %q", r.id, start)
		}
		return nil
	}
	id, pairs := r.id+"-ip-"+addr, []string{"ip", addr}
	if v := opt["host-interface"]; v != "" {
		pairs = append(pairs, "nic", v)
	}
	pairs = append(pairs, "cidr_netmask", cmp.Or(opt["host-netmask"], "32"))
	c := &cib.Resource{ID: id, Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "heartbeat", Type: "IPaddr2"},
		Params: setOf(id+"-params", pairs...)}
	c.Operations.Ops = []*cib.Op{{Name: taskMonitor, Interval: "60s"}}
	return c
}

func (w *world) bundleConnection(r *rsc, p *replica) {
	name := fmt.Sprintf("%s-%d", r.id, p.number)
	n := w.byName[name]
	if n == nil {
		return
	}
	port := cmp.Or(networkOptions(r.conf.Bundle)["control-port"], "3121")
	addr := hostAddress
	if p.ip != nil {
		addr, _ = p.ip.conf.Params[0].Get("ip")
	}
	conf := &cib.Resource{ID: name, Kind: cib.KindPrimitive, Agent: settings.RemoteAgent,
		Params: setOf(name+"-params", "addr", addr, "port", port), Meta: setOf(name+"-meta", "container", p.container.id)}
	conf.Operations.Ops = []*cib.Op{{Name: taskMonitor, Interval: "30s", Timeout: "30s"}}
	k := w.bundleMember(r, conf, p.number)
	if k == nil {
		return
	}
	k.isRemote = false
	k.guest, n.conn = n, k
	k.container = p.container
	p.container.fills = append(p.container.fills, k)
	p.conn, p.node = k, n
	w.bundleInstance(r, p)
}

// bundleInstance ties an instance of the inner clone to its container's node.
func (w *world) bundleInstance(r *rsc, p *replica) {
	inner := r.bundle.inner
	if p.number >= len(inner.kids) {
		return
	}
	p.inst = inner.kids[p.number]
	p.inst.claimed = p.node
	p.inst.leaves(func(l *rsc) {
		for i := range l.scores {
			l.scores[i] = absent
		}
		l.scores[p.node.idx] = 500
		l.container = p.container
	})
}

// bindBundles orders and colocates what belongs to one replica.
func (w *world) bindBundles() {
	for _, r := range w.all {
		if r.bundle == nil {
			continue
		}
		for _, p := range r.bundle.replicas {
			s := within(r)
			if p.ip != nil {
				w.orderPair(s, p.ip, p.container, "")
				w.bind(s.id, infinity, p.ip, p.container, true)
			}
			if p.conn != nil {
				w.followContainer(p.conn)
				w.orderPair(s, p.container, p.conn, "")
				// Where its connection could be is no reason for a container that runs well to leave its place.
				moves := p.container.failed || len(p.container.running) == 0
				w.bind(s.id, nearContainer, p.conn, p.container, moves)
			}
		}
	}
}

// placeBundle places the containers, then what follows them.
func (w *world) placeBundle(r *rsc) {
	for _, c := range r.with {
		w.place(c.pri, nil)
	}
	w.noteScores(r)
	stand := *r // the containers alone, as if they were the instances of a clone
	stand.kids = nil
	for _, p := range r.bundle.replicas {
		stand.kids = append(stand.kids, p.container)
	}
	w.placeInstances(&stand, len(r.bundle.replicas), r.bundle.perHost)
	r.turns = r.instances()
	for _, p := range r.bundle.replicas {
		if p.ip != nil {
			w.place(p.ip, nil)
		}
		if p.conn != nil {
			p.nearRemote(w)
			w.place(p.conn, nil)
		}
	}
	if inner := r.bundle.inner; inner != nil {
		w.placeInner(r, inner)
	}
}

// nearRemote keeps the connection to a container on a remote node where that node itself is connected to.
func (p *replica) nearRemote(w *world) {
	host := p.container.assigned
	if host == nil || !host.remote() || host.conn == nil || host.conn.assigned == nil {
		return
	}
	for _, n := range w.nodes {
		if n != host.conn.assigned {
			p.conn.excludeFor(n, "the connection to "+host.name+", which hosts "+p.container.id+", runs on another node")
		}
	}
}

// placeInner places the instances in their containers.
func (w *world) placeInner(r, inner *rsc) {
	inner.placing, inner.turns = true, inner.kids
	for _, p := range r.bundle.replicas {
		if p.inst != nil {
			w.place(p.inst, p.node)
		}
	}
	inner.placing = false
	w.assignRoles(inner, nil)
	r.next = inner.next
}

// hostOf is the cluster node that a bundle node runs on, or the node itself.
func hostOf(n *node) *node {
	if n != nil && n.bundle && n.container() != nil {
		return cmp.Or(n.container().assigned, n)
	}
	return n
}

// hostFor is hostOf for a task: a stop or demotion happens where the container is now.
func hostFor(n *node, task string) *node {
	if n != nil && n.bundle && n.conn != nil && lowers(task) {
		return cmp.Or(n.conn.container.current(), n)
	}
	return hostOf(n)
}

// actBundle makes the pseudo actions of a bundle around those of its parts.
func (w *world) actBundle(r *rsc) {
	start, running, stop, stopped := w.actMarks(r)
	running.minimum = 1
	for _, p := range r.bundle.replicas {
		for _, a := range p.container.acting(taskStart) {
			w.order(start, a, forcesFirst|upward|needsFirst)
			w.order(a, running, forcesThen|upward|anyOf)
			if p.conn != nil {
				w.orderAfter(a, p.conn.acting(taskMonitor), needsFirst)
			}
		}
		if p.ip != nil {
			w.orderAfter(start, p.ip.acting(taskStart), 0)
		}
		for _, a := range p.container.acting(taskStop) {
			w.order(stop, a, forcesFirst|upward)
			w.order(a, stopped, forcesThen|upward)
		}
	}
	inner := r.bundle.inner
	if inner == nil {
		return
	}
	w.wrap(r, inner, taskStart, needsFirst)
	w.wrap(r, inner, taskStop, 0)
	if inner.clone.promotable {
		promote, promoted, demoted := w.pairs(r)
		w.wrap(r, inner, taskPromote, anyOf)
		promoted.minimum = 1
		w.wrap(r, inner, taskDemote, 0)
		w.order(running, promote, 0)
		w.order(stopped, promote, 0)
		w.order(demoted, stop, 0)
	}
	for _, p := range r.bundle.replicas {
		w.orderBefore(p.container.acting(taskMonitor), w.action(inner, taskStart, nil, 0), 0)
	}
}

// orderReplicasAfterProbes lets a container or its content start or stop only when it is known where all containers are.
func (w *world) orderReplicasAfterProbes(b *bundleSpec) {
	var probes []*action
	for _, p := range b.replicas {
		probes = append(probes, p.container.acting(taskMonitor)...)
	}
	for _, p := range b.replicas {
		starts := p.container.acting(taskStart)
		if p.inst != nil {
			starts = append(starts, p.inst.acting(taskStart)...)
		}
		ends := p.container.acting(taskStop)
		if p.conn != nil {
			ends = append(ends, p.conn.acting(taskStop)...)
		}
		if p.inst != nil {
			p.inst.leaves(func(l *rsc) { ends = append(append(ends, l.acting(taskDemote)...), l.acting(taskStop)...) })
		}
		w.orderEach(probes, append(ends, starts...), 0)
	}
}

// probeBundle probes the parts of a bundle.
func (w *world) probeBundle(r *rsc, n *node) {
	for _, p := range r.bundle.replicas {
		if p.node == n && p.inst != nil {
			w.probe(p.inst, n)
		}
		for _, k := range []*rsc{p.ip, p.container, p.conn} {
			if k != nil && !n.bundle {
				w.probePrimitive(k, n)
			}
		}
	}
}

// bundleParams fills in what is known only when a container has its place.
func (w *world) bundleParams(t *transition.Action, a *action) {
	r := a.rsc
	if a.node.bundle && inBundle(r) {
		for _, p := range r.uber().bundle.replicas {
			if p.node == a.node && p.ip != nil {
				t.Params["pcmk_external_ip"], _ = p.ip.conf.Params[0].Get("ip")
			}
		}
	}
	if h := containerHost(r, a.task); h != nil && t.Params["addr"] == hostAddress {
		t.Params["addr"] = h.name
	}
}

// hostAddress stands for the name of the node that hosts a container, where the container has no address of its own.
const hostAddress = "#uname"

// containerHost is the node that hosts, or (unless the connection is closed) will host, the container that r connects to;
// nil when r is no such connection.
func containerHost(r *rsc, task string) *node {
	if r.guest == nil || r.container == nil {
		return nil
	}
	host := r.container.assigned
	if cur := r.container.current(); cur != nil && (host == nil || task == taskStop) {
		host = cur
	}
	return host
}

// nearContainer is the score by which the connection to a bundle's container seeks the container: a container may run on
// a remote node, where no connection can, so that it does not have to be there.
const nearContainer = 10000
