package daemon

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// toolWait is how long an agent's tool waits for its daemon.
const toolWait = 15 * time.Second

func (n *wholeNode) setScore(value string) error {
	d := n.daemon()
	ctx, cancel := context.WithTimeout(d.ctx, toolWait)
	defer cancel()
	return d.current().attributes.Set(ctx, api.AttributesRequest{Changes: []api.AttributeChange{{Scope: api.ScopeTransient, Name: "score", Value: &value}}})
}

func (n *wholeNode) score() (string, error) {
	d := n.daemon()
	ctx, cancel := context.WithTimeout(d.ctx, toolWait)
	defer cancel()
	return d.current().attributes.Ledger().Attribute(ctx, n.name, "score")
}

// While the state disks stall, a change that has timed out is still in the log. The change that takes it back must not succeed as "unchanged".
func TestAPendingCommitIsNotOvertaken(t *testing.T) {
	const stall = 3 * toolWait
	tell(t, 2, 1, func(w *whole) {
		others, _ := w.followers()
		n := others[0]
		if err := n.setScore("low"); err != nil {
			w.violate("set the score: %v", err)
		}
		for _, n := range w.nodes {
			n.disk.set(nil, stall)
		}
		if n.setScore("high") == nil {
			w.violate("a change was acknowledged without a disk")
		}
		time.Sleep(5 * time.Second)
		if w.callAPI(http.MethodPost, "/v1/nodes/"+n.name+"/ready", api.NodeRequest{}, &api.ChangeReply{}) == nil {
			w.violate("a command found nothing to change while a commit was pending")
		}
		w.wg.Go(func() {
			began := time.Now()
			err := w.callAPI(http.MethodPost, "/v1/resources/r1/move", api.ResourceRequest{Node: w.on("r1").name}, &api.ChangeReply{})
			if err == nil && time.Since(began) < time.Second {
				w.violate("a move found nothing to change while a commit was pending")
			}
		})
		acknowledged := n.setScore("low") == nil
		time.Sleep(stall)
		if got, err := n.score(); acknowledged && got != "low" || err != nil {
			w.violate("the score is %q: %v", got, err)
		}
		if err := n.setScore("later"); err != nil {
			w.violate("set the score after the stall: %v", err)
		}
	})
}

// A monitor that reads an attribute during an election must not fail.
func TestANonvoterReadsAttributesAcrossAnElection(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		w.expectFencing()
		others, coordinator := w.followers()
		n := others[slices.IndexFunc(others, func(n *wholeNode) bool { return !n.daemon().current().Voter() })]
		if err := n.setScore("1"); err != nil {
			w.violate("set the score: %v", err)
		}
		w.mu.Lock()
		w.device = "refuses" // or the node would get the vote of the fenced one
		w.mu.Unlock()
		w.kill(coordinator)
		if got, err := n.score(); got != "1" {
			w.violate("the score is %q: %v", got, err)
		}
	})
}

// The log of a relayed voter lacks its own changes, also after its session has ended.
func TestAVoterThatLosesItsRelayDoesNotReadItsOldLog(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.expectFencing()
		others, coordinator := w.followers()
		far := others[0]
		old := far.setScore("old")
		time.Sleep(time.Second)
		w.partition([]*wholeNode{coordinator}, []*wholeNode{far}, true)
		if err := far.setScore("new"); old != nil || err != nil {
			w.violate("set the score: %v, %v", old, err)
		}
		w.kill(others[1])
		time.Sleep(10 * time.Second)
		if got, err := far.score(); got != "new" && err == nil {
			w.violate("the score is %q", got)
		}
	})
}

// A voter that has missed a commit does not know it. It must wait for the next coordinator, or an agent could derive a promotion score from
// the replaced value.
func TestAVoterDoesNotReadItsOwnCopyDuringAnElection(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.expectFencing()
		others, coordinator := w.followers()
		n := others[0]
		if err := n.setScore("in-sync"); err != nil {
			w.violate("set the score: %v", err)
		}
		time.Sleep(time.Second)
		w.blockStreams(coordinator.ip, n.ip, true)
		w.apply("the replica is outdated", cib.TransientChange(w.nodeState(n).ID, "score", new("outdated")))
		w.kill(coordinator)
		if got, err := n.score(); got != "outdated" {
			w.violate("the score is %q: %v", got, err)
		}
	})
}
