package scheduler

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// StopOrder returns the order and the timeouts with which a plan would stop and demote the resources of a configuration, for nodes that
// have to do that without a coordinator. It is the same for all nodes.
func StopOrder(c *cib.CIB, now time.Time) *transition.StopOrder {
	// Nodes, status and placement do not affect it, and are most of the work in a large cluster.
	conf := c.Configuration
	conf.Nodes = nil
	conf.Constraints = lists.WithoutFunc(conf.Constraints, func(k *cib.Constraint) bool { return k.Location != nil })
	w := unpack(&cib.CIB{Header: c.Header, Configuration: conf}, now)
	w.unpackConstraints()
	w.bindContainers()
	w.bindBundles()

	b := stopSteps{w: w, index: map[stopKey]int{}}
	for _, r := range w.all {
		b.addResource(r)
	}
	for _, o := range w.orderings {
		if o.ordersStops() {
			b.link(b.end(o.first, o.firstTask), b.begin(o.then, o.thenTask), o.flags&forcesFirst != 0)
		}
	}
	return &b.order
}

// stopSteps builds a StopOrder. It has steps only for resources with a dependency or a timeout of their own.
type stopSteps struct {
	w     *world
	order transition.StopOrder
	index map[stopKey]int
}

type stopKey struct{ resource, task string }

func (b *stopSteps) addResource(r *rsc) {
	if r.primitive() {
		for _, task := range []string{taskStop, taskDemote, taskStart, taskPromote, taskMigrateTo, taskMigrateFrom} {
			ms := b.w.timeoutOf(b.w.opMeta(r, task, 0))
			b.order.LongestMS = max(b.order.LongestMS, ms)
			if ms != defaultTimeoutMS && (task == taskStop || task == taskDemote && r.promotable()) {
				step := b.step(r, task)
				b.order.Steps[step].TimeoutMS = ms
			}
		}
	}
	if !r.isGroup() || !r.ordered {
		return
	}
	for i := 1; i < len(r.kids); i++ {
		b.link(b.step(r.kids[i], taskStop), b.step(r.kids[i-1], taskStop), true)
		if r.kids[i].promotable() {
			b.link(b.step(r.kids[i], taskDemote), b.step(r.kids[i-1], taskDemote), true)
		}
	}
}

// step returns the step of a primitive.
func (b *stopSteps) step(r *rsc, task string) int {
	i, added := b.find(stopKey{r.base, task}, transition.StopStep{Resource: r.base, Demote: task == taskDemote})
	if added && task == taskStop && r.promotable() { // also where it does not run: the order leads through it
		b.link(b.step(r, taskDemote), i, true)
	}
	return i
}

// begin returns the step that comes before a task of everything in a resource.
func (b *stopSteps) begin(r *rsc, task string) int {
	if r.primitive() {
		return b.step(r, task)
	}
	i, added := b.find(stopKey{r.base, task}, transition.StopStep{})
	if added {
		for _, k := range r.kids {
			b.link(i, b.begin(k, task), true)
		}
	}
	return i
}

// end returns the step that comes after a task of everything in a resource.
func (b *stopSteps) end(r *rsc, task string) int {
	if r.primitive() {
		return b.step(r, task)
	}
	i, added := b.find(stopKey{r.base, ending[task]}, transition.StopStep{})
	if added {
		for _, k := range r.kids {
			b.link(b.end(k, task), i, true)
		}
	}
	return i
}

func (b *stopSteps) find(k stopKey, s transition.StopStep) (i int, added bool) {
	if i, ok := b.index[k]; ok {
		return i, false
	}
	b.index[k] = len(b.order.Steps)
	b.order.Steps = append(b.order.Steps, s)
	return b.index[k], true
}

func (b *stopSteps) link(first, then int, mandatory bool) {
	list := &b.order.Steps[then].After
	if mandatory {
		list = &b.order.Steps[then].Needs
	}
	if first != then {
		*list = lists.AppendNew(*list, first)
	}
}
