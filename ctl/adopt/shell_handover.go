package adopt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib/settings"
	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
)

const (
	// markAttribute is the private attribute in which a command publishes its goal, the step that it has done, and a heartbeat.
	markAttribute = "paceline-adoption"
	heartbeat     = 500 * time.Millisecond
	runningWithin = 4 * heartbeat
	goneAfter     = 15 * time.Second
	// patience bounds the wait for the other nodes in one phase.
	patience = 10 * time.Minute
	lockFile = "/run/paceline-adopt.lock"
)

// handOver is one run of --take-over or --give-back.
type handOver struct {
	*Node
	view  View
	done  atomic.Uint64 // view.Done, for the heartbeat
	marks map[string]*mark
	began time.Time
}

// mark is what another node published last.
type mark struct {
	text    string
	changed time.Time // zero until a change was seen: the first value may be left over from a command that has ended
}

// HandOver does this node's part until the goal is reached. It continues from whatever phase the cluster is in.
func (n *Node) HandOver(ctx context.Context, goal Goal) (*Adoption, error) {
	lock, err := os.OpenFile(lockFile, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("%w: run the command as root", err)
	}
	defer func() { _ = lock.Close() }()
	if syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		return nil, refusedf("another hand-over command is running on this node").WithHint("wait for it, or interrupt it")
	}
	if goal == GiveBack && n.leftBehind(ctx) {
		name, err := theirName(ctx)
		return &Adoption{Schema: api.Schema, Node: name, Phase: Returned}, errors.Join(err, retire(ctx))
	}
	h := &handOver{Node: n, view: View{Goal: goal}, marks: map[string]*mark{}, began: time.Now()}
	name, err := h.begin(ctx)
	if err != nil {
		return nil, err
	}
	stop := parallel.Start(ctx, func(ctx context.Context) {
		for ctx.Err() == nil {
			h.publish(ctx)
			clock.Sleep(ctx, heartbeat)
		}
	})
	err = h.run(ctx)
	stop()
	if err != nil {
		e := api.AsError(err, "", "")
		if e.Hint == "" {
			e = e.WithHint("%s; repeat the command on every node where it has ended", h.view.Phase.Manager())
		}
		return nil, e
	}
	r := &Adoption{Schema: api.Schema, Node: name, Phase: h.view.Phase}
	if goal == TakeOver {
		r.Notes = n.testFencing(ctx, name)
		if target, _ := filepath.EvalSymlinks("/usr/sbin/crm_attribute"); filepath.Base(target) != "pacelined" {
			r.Notes = append(r.Notes, "the tools in /usr/sbin are not paceline's, so hooks and scripts that call them cannot see this cluster (docs/how-to/from-pacemaker.md)")
		}
	}
	return r, nil
}

// leftBehind reports whether the give-back is complete except on this node, whose daemon has stopped or is the last one running.
func (n *Node) leftBehind(ctx context.Context) bool {
	if c, _, err := liveCIB(ctx); err != nil || inMaintenance(c) {
		return false
	}
	if u, err := unitOf(ctx, "pacelined"); err == nil && !u.active {
		return true
	}
	if h, err := n.API.Health(ctx); err != nil || h.Coordinator != "" {
		return false
	}
	r, err := n.API.LastConfiguration(ctx)
	return err == nil && settings.Of(r.Configuration).Maintenance()
}

// begin finds out who takes part, and returns this node's name.
func (h *handOver) begin(ctx context.Context) (string, error) {
	health, err := h.API.Health(ctx)
	if err != nil {
		return "", err
	}
	var state State
	if health.Cluster != "" {
		if err := until(ctx, goneAfter, func() (err error) { state, _, err = h.state(ctx); return err }); err != nil {
			return "", err
		}
	}
	if state.Phase == "" {
		return "", refusedf("this node has not been adopted").WithHint("run `paceline cluster adopt` first")
	}
	var s *Source
	if err := until(ctx, time.Second, func() (err error) { s, err = readSource(ctx, diskCIB); return err }); err != nil {
		return "", err
	}
	names := slices.Sorted(slices.Values(s.Names()))
	if !slices.Contains(names, health.Node) {
		return "", refusedf("%s is not in %s", health.Node, corosyncConf).WithHint("run the command on %s", strings.Join(names, ", "))
	}
	h.view.First = names[0] == health.Node
	for _, name := range names {
		if name != health.Node {
			h.view.Peers, h.marks[name] = append(h.view.Peers, Peer{Name: name}), &mark{}
		}
	}
	return health.Node, nil
}

func (h *handOver) publish(ctx context.Context) {
	text := fmt.Sprintf("%s %d %d", h.view.Goal, h.done.Load(), time.Now().UnixNano())
	// The next heartbeat repeats what is lost.
	_ = h.API.SetAttributes(ctx, api.AttributesRequest{Changes: []api.AttributeChange{{Scope: api.ScopePrivate, Name: markAttribute, Value: &text}}})
}

// look updates the view. A node that cannot be asked keeps its last mark.
func (h *handOver) look(ctx context.Context) error {
	if r, err := h.API.Attributes(ctx, api.Attribute{Scope: api.ScopePrivate, Node: "*", Name: markAttribute}); err == nil {
		for _, a := range r.Attributes {
			if m := h.marks[a.Node]; m != nil && m.text != a.Value {
				if m.text != "" {
					m.changed = time.Now()
				}
				m.text = a.Value
			}
		}
	}
	for i, p := range h.view.Peers {
		m, goal := h.marks[p.Name], ""
		_, _ = fmt.Sscan(m.text, &goal, &p.Done) // without a mark, it has done nothing
		p.Running = goal == string(h.view.Goal) && time.Since(m.changed) < runningWithin
		p.Gone = time.Since(m.changed) > goneAfter && time.Since(h.began) > goneAfter
		h.view.Peers[i] = p
	}
	if h.view.Goal == GiveBack && (h.view.Phase == Returned || h.view.Phase == Joined) {
		return nil // the other daemons are stopping
	}
	state, _, err := h.state(ctx)
	if err == nil && state.Phase == "" {
		err = errors.New("the state of the adoption was removed from the configuration")
	}
	if err != nil {
		return err
	}
	if state.Step != h.view.Step {
		h.Say("phase " + string(state.Phase))
	}
	h.view.See(state)
	return nil
}

func (h *handOver) run(ctx context.Context) error {
	since, step, announced := time.Now(), uint64(0), ""
	for ctx.Err() == nil {
		if err := until(ctx, settleMax, func() error { return h.look(ctx) }); err != nil {
			return err
		}
		if h.view.Step != step {
			since, step, announced = time.Now(), h.view.Step, ""
		}
		a := Next(h.view)
		if err := h.act(ctx, a); err != nil || a.Reached {
			return err
		}
		if a.Canceled {
			return api.Errorf(api.CodeFailed, "", "the %s was canceled: %s", h.view.Goal, h.view.Cause).
				WithHint("%s; remove the cause, and repeat the command on every node", h.view.Phase.Manager())
		}
		if a.Task != "" || a.Enter != "" || a.Completes {
			continue
		}
		names := strings.Join(a.WaitFor, ", ")
		if time.Since(since) > patience {
			return api.Errorf(api.CodeTimeout, "", "the other nodes have made no progress for %v", patience)
		}
		if names != "" && names != announced && time.Since(since) > runningWithin {
			announced = names
			h.Say(fmt.Sprintf("waiting for %s: `paceline cluster adopt --%s` must run on every node", names, h.view.Goal))
		}
		clock.Sleep(ctx, poll)
	}
	return context.Cause(ctx)
}

func (h *handOver) act(ctx context.Context, a Action) error {
	if a.Task != "" {
		h.Say(string(a.Task))
		if err := h.perform(ctx, a.Task, h.view.State); err != nil {
			if a.Back == "" || ctx.Err() != nil {
				return err
			}
			return h.commit(ctx, h.view.State, a.Back, err.Error())
		}
		h.view.Last = a.Task
	}
	if a.Completes {
		h.view.Done = h.view.Step
		h.done.Store(h.view.Step)
		h.publish(ctx)
	}
	if a.Enter != "" {
		return h.commit(ctx, h.view.State, a.Enter, a.Cause)
	}
	return nil
}

// testFencing runs the harmless fence test for a node, and returns notes for the operator.
func (n *Node) testFencing(ctx context.Context, node string) []string {
	if status, err := n.API.Status(ctx); err == nil && !status.Fencing.Enabled {
		return nil
	}
	r, err := n.API.Fence(ctx, api.FenceRequest{Node: node, Action: "test"})
	if err == nil && !r.Event.OK {
		err = errors.New(r.Event.Detail)
	}
	if err != nil {
		return []string{fmt.Sprintf("the fence test of %s failed (%v): see `paceline doctor`", node, err)}
	}
	return nil
}
