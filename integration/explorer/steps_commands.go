package explorer

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/ctl/crm"
	"paceline/ctl/crm/draft"
)

// This file has the steps that go through the API.

func (w *world) confirms() bool { return !w.options.Unconfirmed }

func resourceCommand(action, usage string) verb {
	return verb{usage, "/v1/resources/{resource}/" + action, func(w *world, s Step) error {
		body := api.ResourceRequest{Node: w.node(s.arg(1)), Until: api.Duration(s.duration(2)), Off: s.Verb == "unmaintain", Yes: s.Verb != "move" && w.confirms()}
		w.noteCommand(s)
		r := begin(w, http.MethodPost, "/v1/resources/"+s.arg(0)+"/"+action, body)
		if s.Verb == "move" || s.Verb == "restart" { // they wait for the cluster, and the scenario goes on meanwhile
			w.sleep(5 * time.Millisecond)
			return r.err
		}
		return w.finish(r)
	}}
}

func nodeCommand(action string) verb {
	return verb{"NODE", "/v1/nodes/{node}/" + action, func(w *world, s Step) error {
		if action == "ready" {
			w.release(w.node(s.arg(0)))
			w.resumeOn(w.node(s.arg(0)))
		}
		return post(w, "/v1/nodes/"+w.node(s.arg(0))+"/"+action, api.NodeRequest{Yes: w.confirms()})
	}}
}

// cleanup also serves refresh. The resource * stands for all.
func (w *world) cleanup(s Step) error {
	if id := s.arg(0); s.Verb == "refresh" && w.state().Configuration.Resource(id) == nil &&
		(len(w.running(w.service(serviceOf(id)))) > 0 || w.service(serviceOf(id)).paused != nil) {
		return errNotNow // it would confirm that a deleted resource has stopped: docs/how-to/by-hand.md
	}
	if s.Verb == "refresh" {
		w.release(w.node(s.arg(1)))
	}
	if st := w.state().NodeState(w.node(s.arg(1))); s.Verb == "refresh" && s.arg(0) != "*" && st != nil && st.Expected == "down" &&
		slices.ContainsFunc(w.machine(st.Uname).instances, func(x *instance) bool { return x.byHand }) {
		return errNotNow // so it would for what was started by hand on a node that has left
	}
	return post(w, "/v1/"+s.Verb, api.CleanupRequest{Resource: strings.Trim(s.arg(0), "*"), Node: w.node(s.arg(1))})
}

func (w *world) setValue(s Step) error {
	return post(w, "/v1/resources/"+s.arg(0)+"/value", api.ValueRequest{Section: s.Verb, Name: s.arg(1), Value: new(s.arg(2)), Yes: true})
}

func (w *world) setFailCount(s Step) error {
	body := api.FailcountRequest{Node: w.node(s.arg(1)), Yes: true}
	if s.arg(2) != "" {
		body.Operation, body.Interval, body.Value = "monitor", monitorInterval.String(), new(s.arg(2))
	}
	return post(w, "/v1/resources/"+s.arg(0)+"/failcount", body)
}

func (w *world) setAttribute(s Step) error {
	return post(w, "/v1/nodes/"+w.node(s.arg(0))+"/value", api.ValueRequest{Name: s.arg(1), Value: new(s.arg(2)), Yes: true})
}

// askFence has a node fenced, or confirms that it is off if it is.
func (w *world) askFence(s Step) error {
	m := w.findMachine(w.node(s.arg(0)))
	if m == nil || !m.member || m.powered && !w.othersCanCoordinate(m) {
		return errNotNow
	}
	m.fenceable, m.fenceAsked, w.faulted = true, true, true
	m.disturbAll()
	w.expectReaction(3 * time.Second)
	return post(w, "/v1/nodes/"+m.name+"/fence", api.FenceRequest{Node: m.name, Confirmed: !m.powered && m.unplugged && !m.timerOn, Yes: true})
}

func (w *world) changeTicket(s Step) error {
	w.ticketLost = w.ticketLost || s.arg(0) != "grant"
	return post(w, "/v1/tickets/t", api.TicketRequest{Action: s.arg(0), Yes: true})
}

// explain reads the status, and what the cluster says about a resource. Neither may panic.
func (w *world) explain(s Step) error {
	get := func(path string) error { return w.finish(begin(w, http.MethodGet, path, struct{}{})) }
	return errors.Join(get("/v1/status"), get("/v1/explain?resource="+s.arg(0)+"&node="+w.node(s.arg(1))))
}

// edit applies statements and commands of the crm language, separated by " ; ".
func (w *world) edit(text string) error {
	base := w.state().Configuration
	next, _, err := crm.Update(&base, strings.ReplaceAll(text, " ; ", "\n"))
	if err != nil {
		return err
	}
	if definesServiceTwice(next) {
		return errNotNow // the step was drawn for a name that an undo has taken back
	}
	return w.configure(next)
}

func definesServiceTwice(c *cib.Configuration) (twice bool) {
	s, seen := settings.Of(c), map[string]bool{}
	s.Primitives(func(r *cib.Resource, _ []*cib.Resource) {
		name := s.Params(r)["svc"]
		twice = twice || name != "" && seen[name]
		seen[name] = true
	})
	return twice
}

// reapply loads the printed configuration again.
func (w *world) reapply(Step) error {
	base := w.state().Configuration
	file, err := crm.Replace(&base, crm.Print(&base))
	if err != nil {
		return err
	}
	next, _ := draft.Load(&base, file, true)
	return w.configure(next)
}

// undo restores the configuration from before the last edit.
func (w *world) undo(Step) error {
	if len(w.configurations) < 2 { // the first edit created the scenario's configuration
		return errors.New("nothing to undo")
	}
	base := w.state().Configuration
	next, _ := draft.Load(&base, settings.WithoutPastRestarts(&w.configurations[len(w.configurations)-1], &base), true)
	return w.configure(next)
}

func (w *world) configure(next *cib.Configuration) error {
	before := w.state()
	if before.Configuration.Resource(remoteNode) != nil && next.Resource(remoteNode) == nil {
		w.noteCommand(Step{Verb: "stop", Args: []string{remoteNode}})
	}
	if far := w.findMachine(remoteNode); far != nil && next.Resource(remoteNode) != nil && before.Configuration.Resource(remoteNode) != nil && !w.fenced &&
		stopsAll(&before.Configuration) && !stopsAll(next) {
		for _, x := range far.instances { // the plan that connects to it must probe it first
			x.leftBehind = x.leftBehind || far.powered && !w.layout(before).Stopped(before.Configuration.Resource(remoteNode), nil)
		}
	}
	if err := post(w, "/v1/configuration", api.ChangeRequest{Configuration: next, Yes: w.confirms()}); err != nil {
		return err
	}
	w.configurations = append(w.configurations, before.Configuration)
	for _, m := range w.machines {
		if !w.inMaintenance(w.state(), m) {
			w.release(m.name)
		}
	}
	return nil
}
