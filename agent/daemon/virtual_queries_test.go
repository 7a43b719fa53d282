package daemon

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/integration/lab/virtualtime"
	"paceline/resources"
	"paceline/resources/host/clock"
)

// counter is an attribute that the coordinator keeps raising, and that the agent of one resource queries at the end of each operation.
type counter struct {
	node         string // that has it
	acknowledged atomic.Int64
	monitored    atomic.Int64 // queries of monitors that were answered
	settled      atomic.Bool  // the node has had the time to fetch a state
}

const (
	counterName   = "counter"
	counterReader = "reader"
)

func (w *whole) useTools(tools func(context.Context, *wholeNode, resources.Request)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tools = tools
}

// readAsAgent returns the HTTP status of a read by an agent's tool.
func (d *Daemon) readAsAgent(path string) int {
	q, answer := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
	q.Header.Set("Paceline-User", "root")
	q.Header.Set("Paceline-Caller", `{"name":"root","super":true}`)
	q.Header.Set("Paceline-Forwarded", "test")
	q.Header.Set(api.HeaderOccasion, string(api.ByAgent))
	d.server.PeerHandler().ServeHTTP(answer, q)
	return answer.Code
}

func (r *counter) raise(w *whole) {
	next := r.acknowledged.Load() + 1
	if w.apply("raise the counter", cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: r.node, Name: counterName, Value: new(fmt.Sprint(next))}}) {
		r.acknowledged.Store(next)
	}
}

// query checks what an operation reads. Only a stop may get a value that was replaced before it asked, and it must neither wait nor fail. A
// recurring monitor must not fail for lack of a coordinator.
func (r *counter) query(ctx context.Context, n *wholeNode, req resources.Request) {
	d := n.daemon()
	if d == nil || req.Resource != counterReader {
		return
	}
	call, cancel := context.WithTimeout(ctx, toolWait)
	defer cancel()
	least, isolated, began := r.acknowledged.Load(), d.current().CutOff(), time.Now()
	text, err := d.current().attributes.Ledger().Attribute(call, r.node, counterName)
	got, _ := strconv.ParseInt(text, 10, 64)
	switch {
	case req.Operation == resources.Stop:
		if took := time.Since(began); isolated && took > 4*time.Second {
			n.w.violate("the stop on %s waited %v for an attribute", n.name, took)
		}
		if code := d.readAsAgent("/v1/cib"); isolated && r.settled.Load() && (err != nil || got == 0 || code != http.StatusOK) && d.current().CutOff() {
			n.w.violate("the stop on %s read %q (%v), and the CIB with status %d", n.name, text, err, code)
		}
	case err == nil && got < least:
		n.w.violate("%s on %s read %d after %d was acknowledged", req.Operation, n.name, got, least)
	case req.Interval == 0, err != nil && ctx.Err() == context.Canceled:
	case err != nil:
		n.w.violate("the monitor on %s failed: %v", n.name, err)
	default:
		r.monitored.Add(1)
	}
}

// isolateReader cuts the node of the reader off, for a time and under a policy that the seed draws, and sometimes during the reader's start.
func (w *whole) isolateReader(rng *rand.Rand) {
	n := w.nodes[min(rng.IntN(2*len(w.nodes)), len(w.nodes)-1)] // of four or six, the last has no vote
	count := &counter{node: n.name}
	outage := time.Duration(rng.Int64N(int64(45 * time.Second)))
	policy := []string{"", "freeze", "demote", "stop"}[rng.IntN(4)]
	starting := rng.IntN(4) == 0
	w.say("%s is isolated for %v; policy %q, starting: %v", n.name, outage, policy, starting)
	if policy == "" {
		w.setNodeTimeout(outage + 30*time.Second)
	} else {
		w.apply("set the policy", cib.Change{SetOption: &cib.SetOption{Name: "no-quorum-policy", Value: &policy}})
		w.expectFencing()
		w.setDevice("refuses")
	}
	count.raise(w)
	w.useTools(count.query)
	w.setOpTime(counterReader, resources.Start, time.Duration(2+rng.IntN(20))*time.Second)
	w.addService(counterReader, n)
	w.edit("monitor the reader", func(c cib.Configuration) (*cib.Configuration, error) {
		c.Resources = slices.Clone(c.Resources)
		r := *c.Resources[len(c.Resources)-1]
		r.Operations.Ops = append(slices.Clip(r.Operations.Ops), &cib.Op{ID: "reader-m", Name: resources.Monitor, Interval: "2s", Timeout: "20s"})
		c.Resources[len(c.Resources)-1] = &r
		return &c, nil
	})
	isMonitored := func(since int64) func() string {
		return func() string {
			if count.monitored.Load() < since+2 {
				return "its monitor does not run"
			}
			return ""
		}
	}
	if !starting && !w.must(time.Minute, "monitor the reader", isMonitored(0)) {
		return
	}
	if !starting {
		time.Sleep(5 * time.Second)
		count.settled.Store(true)
	}
	time.Sleep(time.Second + time.Duration(rng.Int64N(int64(time.Second))))
	untouched := w.untouched(n)
	w.partition([]*wholeNode{n}, w.nodes, true)
	ctx, cancel := context.WithTimeout(w.t.Context(), outage)
	defer cancel()
	for clock.Sleep(ctx, 700*time.Millisecond) {
		if w.coordinator() != n.daemon() {
			count.raise(w)
		}
	}
	w.partition([]*wholeNode{n}, w.nodes, false)
	w.setDevice("")
	if w.must(7*time.Minute, "monitor the reader again", isMonitored(count.monitored.Load())) && policy == "" {
		untouched()
	}
}

// outdateReplica has the replica on n2 withdraw its promotion score while it is isolated, in its monitor or in a hook. The primary on n1 dies
// before the network returns.
func (w *whole) outdateReplica(rng *rand.Rand) {
	primary, replica := w.nodes[0], w.nodes[1]
	outage, byMonitor := 12*time.Second+time.Duration(rng.Int64N(int64(time.Minute))), rng.IntN(2) == 0
	w.say("%s is isolated for %v; its monitor withdraws the score: %v", replica.name, outage, byMonitor)
	w.setNodeTimeout(cib.NodeTimeoutMax)
	if byMonitor {
		w.edit("monitor the replica", func(c cib.Configuration) (*cib.Configuration, error) {
			return c.WithOperationValue("cq", resources.Monitor, "2s", "timeout", new("20s"))
		})
		w.setOpTime("cq", resources.Monitor, time.Duration(rng.Int64N(int64(2*time.Second))))
	}
	time.Sleep(20 * time.Second)
	withdraw := func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, toolWait)
		defer cancel()
		w.say("the score is withdrawn: %v", replica.daemon().current().attributes.Ledger().SetTransient(ctx, "", "master-cq", "-INFINITY"))
	}
	w.expectFencing()
	w.partition([]*wholeNode{replica}, w.nodes, true)
	w.useTools(func(ctx context.Context, n *wholeNode, req resources.Request) {
		switch {
		case n != replica || req.Resource != "cq":
		case req.Operation == resources.Promote:
			w.violate("the outdated replica was promoted")
		case req.Interval > 0 && primary.daemon() == nil:
			withdraw(ctx)
		}
	})
	if !byMonitor {
		w.wg.Go(func() { withdraw(w.t.Context()) })
	}
	time.Sleep(outage - time.Second)
	w.kill(primary)
	time.Sleep(time.Second)
	w.partition([]*wholeNode{replica}, w.nodes, false)
	w.must(3*time.Minute, "fence the primary, and commit the score", func() string {
		if d := w.coordinator(); d == nil || d.current().State().NodeState(primary.name).Fenced == "" || !d.current().holds(replica.name, "master-cq") {
			return "it is not in the state"
		}
		return ""
	})
	time.Sleep(10 * time.Second)
}

func (n *node) holds(node, attribute string) bool {
	_, ok := n.State().NodeState(node).Transient(attribute)
	return ok
}

// eachOutage plays a story in clusters whose size and time profile the seeds draw.
func eachOutage(t *testing.T, story func(*whole, *rand.Rand)) {
	skipIfShort(t)
	for i := range uint64(max(*wholeSeeds/5, 10)) {
		seed := *wholeFirst + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				rng := rand.New(rand.NewPCG(seed, 12))
				w := newStory(t, []int{2, 2, 3, 4, 4, 6}[rng.IntN(6)], 1)
				defer w.end()
				w.startWithProfile([]string{"lan", "lan", "fast", "wan"}[rng.IntN(4)])
				if w.load() && w.settle(2*time.Minute, false, "start what is configured") {
					story(w, rng)
				}
				if w.bad != "" {
					t.Errorf("%d nodes: %s\n%s", len(w.nodes), w.bad, strings.Join(w.log, "\n"))
				}
			})
		})
	}
}

func TestWholeNodesQueryDuringOutages(t *testing.T) { eachOutage(t, (*whole).isolateReader) }

func TestWholeNodesWithdrawScoresDuringOutages(t *testing.T) { eachOutage(t, (*whole).outdateReplica) }
