package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	connection "paceline/resources/agents/remote"
)

// wholeRemote is a machine that is a remote node of the cluster, with the whole daemon of one.
type wholeRemote struct {
	*wholeNode
	token string
	end   context.CancelFunc
	leave chan struct{}
	done  chan struct{}

	reload chan struct{} // requests a reload; it may be nil
}

// remote makes the machine of a remote node, with a token of the first member; it is off.
func (w *whole) remote(name string) *wholeRemote {
	t, err := w.nodes[0].daemon().current().remoteToken(name, "3121", time.Hour)
	if err != nil {
		w.violate("no token: %v", err)
	}
	at := len(w.remotes) + 1
	r := &wholeRemote{token: t.Encode(), wholeNode: &wholeNode{w: w, name: name, ip: fmt.Sprintf("10.0.0.%d", 100+at), dir: filepath.Join(filepath.Dir(w.nodes[0].dir), name)}}
	w.remotes = append(w.remotes, r)
	return r
}

// on switches the machine on, or starts its daemon alone.
func (r *wholeRemote) on() {
	r.mu.Lock()
	defer r.mu.Unlock()
	opt := r.options()
	if !r.power {
		r.plug = &plug{w: r.w.wires, ips: []string{r.ip}}
		os.RemoveAll(opt.RunDir)
	}
	r.power = true
	opt.network = r.plug
	opt.uptime = func() time.Duration { return time.Since(r.w.began) }
	if r.tune != nil {
		r.tune(&opt)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r.end, r.leave, r.done = cancel, make(chan struct{}), make(chan struct{})
	done, leave := r.done, r.leave
	go func() {
		defer close(done)
		if err := RunRemote(ctx, opt, RemoteOptions{Token: r.token, Listen: r.ip + ":3121"}, leave, r.reload); err != nil {
			r.w.violate("remote node %s: %v", r.name, err)
		}
	}()
}

// off ends the daemon, or cuts the machine's power.
func (r *wholeRemote) off(powerCut bool, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if powerCut && r.power {
		r.power = false
		r.plug.kill()
		r.w.mu.Lock()
		for _, on := range r.w.active {
			delete(on, r.name)
		}
		r.w.mu.Unlock()
	}
	r.w.say("%s is off: %s", r.name, why)
	if r.end != nil {
		r.end()
	}
}

// runsOn says what keeps a service from running there, and nowhere else.
func (w *whole) runsOn(resource, node string) func() string {
	return func() string {
		w.mu.Lock()
		defer w.mu.Unlock()
		if on := w.active[resource]; len(on) != 1 || !on[node] {
			return fmt.Sprintf("%s is active on %v, not on %s", resource, on, node)
		}
		return ""
	}
}

// connect configures a remote node, and a service that prefers it.
func (w *whole) connect(r *wholeRemote, service string, params ...string) {
	c := w.coordinator().current().State().Configuration
	conn := &cib.Resource{ID: r.name, Kind: cib.KindPrimitive, Agent: settings.RemoteAgent, Params: []cib.NVSet{{ID: r.name + "-p", Pairs: []cib.NVPair{{ID: r.name + "-p1", Name: "server", Value: r.ip}}}}}
	conn.Operations.Ops = []*cib.Op{{ID: r.name + "-m", Name: "monitor", Interval: "10s", Timeout: "20s"}}
	for i := 0; i+1 < len(params); i += 2 {
		conn.Params[0].Pairs = append(conn.Params[0].Pairs, cib.NVPair{ID: r.name + "-" + params[i], Name: params[i], Value: params[i+1]})
	}
	s := &cib.Resource{ID: service, Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "whole", Type: "Service"}}
	s.Operations.Ops = []*cib.Op{{ID: service + "-m", Name: "monitor", Interval: "5s", Timeout: "20s"}}
	c.Resources = append(c.Resources[:len(c.Resources):len(c.Resources)], conn, s)
	c.Constraints = append(c.Constraints[:len(c.Constraints):len(c.Constraints)], &cib.Constraint{Location: &cib.Location{ID: service + "-at", Resource: service, Node: r.name, Score: "1000"}})
	w.apply("a remote node "+r.name, cib.Change{Configure: &cib.Configure{Configuration: c}})
}

// started is how often agents were told to start something.
func (w *whole) started() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.starts
}

// holder is the member that holds the connection to a remote node.
func (w *whole) holder(name string) *wholeNode {
	for _, n := range w.nodes {
		if d := n.daemon(); d != nil && d.current().remotes.Check(name) == nil {
			return n
		}
	}
	w.violate("nobody is connected to %s", name)
	return w.nodes[0]
}

// A machine becomes a remote node, and runs a service. Neither a restart of its daemon touches that, nor the loss of the member by which it is
// reached. Its own power cut is noticed at once: it is fenced, and the service goes on elsewhere, and comes back with the machine.
func TestRemoteNode(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		far := w.remote("far")
		far.on()
		w.connect(far, "web")
		if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
			return
		}
		time.Sleep(5 * time.Second)
		starts := w.started()
		far.off(false, "its daemon ends")
		<-far.done
		time.Sleep(time.Second)
		far.on()
		time.Sleep(20 * time.Second)
		if now := w.started(); now != starts {
			w.violate("a restart of the daemon made %d starts", now-starts)
		}
		w.expectFencing()
		lost := w.holder("far")
		w.say("STORY: the member that holds the connection, %s, loses its power", lost.name)
		lost.off(true, "power cut")
		for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			if why := w.runsOn("web", "far")(); why != "" {
				w.violate("the loss of a member touched the remote node: %s", why)
				return
			}
		}
		w.say("STORY: the remote node loses its power")
		began := time.Now()
		far.off(true, "power cut")
		if !w.must(10*time.Second, "run web elsewhere", func() string {
			w.mu.Lock()
			defer w.mu.Unlock()
			if len(w.active["web"]) == 0 {
				return "it runs nowhere"
			}
			return ""
		}) {
			return
		}
		w.say("STORY: web runs again after %v", time.Since(began))
		far.on()
		w.must(time.Minute, "run web on the remote node again", w.runsOn("web", "far"))
	})
}

// Where nobody is fenced, a remote node that is cut off has stopped its services by itself before they start elsewhere.
func TestRemoteNodeCutOffWithoutFencing(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		off := "false"
		w.apply("no fencing", cib.Change{SetOption: &cib.SetOption{Name: "stonith-enabled", Value: &off}})
		far := w.remote("far")
		far.on()
		w.connect(far, "web")
		if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
			return
		}
		time.Sleep(2 * time.Second)
		for _, n := range w.nodes {
			w.wires.set(n.ip, far.ip, true)
			w.wires.set(far.ip, n.ip, true)
		}
		w.must(time.Minute, "run web on a member alone", func() string { // two at a time are a violation
			w.mu.Lock()
			defer w.mu.Unlock()
			if on := w.active["web"]; len(on) != 1 || on["far"] {
				return fmt.Sprintf("web is active on %v", on)
			}
			return ""
		})
		for _, n := range w.nodes {
			w.wires.set(n.ip, far.ip, false)
			w.wires.set(far.ip, n.ip, false)
		}
		time.Sleep(10 * time.Second)
	})
}

// A remote node that is switched off gracefully is left by its services first, and fenced by nobody.
func TestRemoteNodeIsSwitchedOff(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		far := w.remote("far")
		far.on()
		w.connect(far, "web")
		if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
			return
		}
		time.Sleep(time.Second)
		close(far.leave)
		<-far.done
		w.mu.Lock()
		if w.active["web"]["far"] {
			w.bad = "web was left running on a machine that is switched off"
		}
		w.mu.Unlock()
		time.Sleep(20 * time.Second)
		w.must(time.Second, "run web on a member", func() string {
			w.mu.Lock()
			defer w.mu.Unlock()
			if len(w.active["web"]) != 1 {
				return "it does not run"
			}
			return ""
		})
	})
}

func TestEmptyRemoteNodeIsSwitchedOff(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		far := w.remote("far")
		far.on()
		w.connect(far, "web")
		c := w.coordinator().current().State().Configuration
		c.Constraints = []*cib.Constraint{{Location: &cib.Location{ID: "web-at", Resource: "web", Node: "far", Score: "-INFINITY"}}}
		w.apply("a ban", cib.Change{Configure: &cib.Configure{Configuration: c}})
		time.Sleep(10 * time.Second)
		close(far.leave)
		<-far.done
		time.Sleep(time.Minute)
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.fenced > 0 {
			w.bad = "a remote node that shut down cleanly was fenced"
		}
	})
}

// A remote node that some members do not reach, those that hold its connection and coordinate among them, is reached through another one: nothing of
// it is touched. When none reaches it, it is fenced before its services start elsewhere.
// Of four members, that is the one without a vote.
func TestRemoteNodeBehindBrokenLinks(t *testing.T) {
	for _, members := range []int{3, 4} {
		t.Run(fmt.Sprint(members, " members"), func(t *testing.T) { testBrokenLinks(t, members) })
	}
}

func testBrokenLinks(t *testing.T, members int) {
	tell(t, members, 1, func(w *whole) {
		far := w.remote("far")
		far.on()
		w.connect(far, "web")
		if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
			return
		}
		time.Sleep(5 * time.Second)
		holder, starts := w.holder("far"), w.started()
		var relay *wholeNode
		broken := map[string]bool{}
		for _, n := range w.nodes {
			if broken[n.ip] = true; n != holder && (relay == nil || relay.daemon().current().Voter()) {
				relay = n
			}
		}
		delete(broken, relay.ip)
		w.say("STORY: the remote node is not reached from %v", broken)
		link := func(ip string, cut bool) {
			w.wires.set(ip, far.ip, cut)
			w.wires.set(far.ip, ip, cut)
		}
		for ip := range broken {
			link(ip, true)
		}
		for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			if why := w.runsOn("web", "far")(); why != "" || w.started() != starts {
				w.violate("a broken link touched the remote node: %s, %d starts", why, w.started()-starts)
				return
			}
		}
		if err := holder.daemon().current().remotes.Check("far"); !errors.Is(err, connection.ErrRelayed) {
			w.violate("the member that holds the connection says of the detour: %v", err)
		}
		for ip := range broken {
			link(ip, false)
		}
		w.must(20*time.Second, "reach the remote node directly again", func() string {
			if err := holder.daemon().current().remotes.Check("far"); err != nil {
				return err.Error()
			}
			return ""
		})
		if now := w.started(); now != starts {
			w.violate("broken links made %d starts", now-starts)
		}
		w.expectFencing()
		w.say("STORY: nobody reaches the remote node")
		for _, n := range w.nodes {
			link(n.ip, true)
		}
		began := time.Now()
		w.must(10*time.Second, "run web elsewhere", func() string {
			if on := w.activeOn("web"); len(on) != 1 || on[0] == "far" {
				return fmt.Sprintf("web is active on %v", on)
			}
			return ""
		})
		w.say("STORY: web runs elsewhere after %v", time.Since(began))
	})
}
