package attributes

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/network/nodeapi/nodeapitest"
)

// delayMax is the longest time for which an unreliable network keeps a request.
const delayMax = 20 * time.Second

// unreliable is a node whose requests are lost, lose their response, or arrive long after it has given up on them.
type unreliable struct {
	*member
	rng  *rand.Rand
	late *sync.WaitGroup
}

func (u unreliable) Transport(name string) http.RoundTripper {
	return unreliablePath{u, u.member.Transport(name)}
}

type unreliablePath struct {
	unreliable
	to http.RoundTripper
}

func (p unreliablePath) RoundTrip(r *http.Request) (*http.Response, error) {
	p.mu.Lock()
	fault, delay := p.rng.IntN(10), time.Duration(p.rng.Int64N(int64(delayMax)))
	p.mu.Unlock()
	switch fault {
	case 0:
		return nil, errors.New("the connection was refused")
	case 1:
		delay = 0
	case 2:
	default:
		return p.to.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	late := r.Clone(context.Background())
	late.Body = io.NopCloser(bytes.NewReader(body))
	p.late.Go(func() {
		time.Sleep(delay)
		if resp, err := p.to.RoundTrip(late); err == nil {
			_ = resp.Body.Close()
		}
	})
	<-r.Context().Done()
	return nil, r.Context().Err()
}

// changingCarrier is the connection of a remote node. It may move to another member at any time, and requests may arrive late.
type changingCarrier struct {
	unreliable
	members []*Manager
}

func (c *changingCarrier) Carry(ctx context.Context, r api.AttributesRequest) error {
	c.mu.Lock()
	k, fault, delay := c.members[c.rng.IntN(len(c.members))], c.rng.IntN(8), time.Duration(c.rng.Int64N(int64(delayMax)))
	c.mu.Unlock()
	if r.RemoteNode = "sender"; fault > 0 {
		return k.Set(ctx, r)
	}
	c.late.Go(func() {
		time.Sleep(delay)
		_ = k.Set(context.Background(), r) // the sender has given up
	})
	return api.Errorf(api.CodeUnreachable, "", "the connection was closed")
}

// An acknowledged value is never replaced by an earlier one, and an increment counts once if it is acknowledged, and at most once otherwise.
// The coordinator changes, and the sender's daemon restarts. For odd seeds, the sender is a remote node.
func TestChangesUnderRandomDelivery(t *testing.T) {
	acknowledged := 0
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) { acknowledged += deliverRandomly(t, seed) })
	}
	if acknowledged < 200*20 {
		t.Errorf("only %d changes were acknowledged", acknowledged)
	}
}

func deliverRandomly(t *testing.T, seed uint64) (acknowledged int) {
	var cluster nodeapitest.Cluster
	var late sync.WaitGroup
	defer late.Wait()
	rng, dir := rand.New(rand.NewPCG(seed, 1)), t.TempDir()
	log := &commits{c: &cib.CIB{
		Configuration: cib.Configuration{Nodes: []*cib.Node{{ID: "sender-id", Uname: "sender"}}},
		Status:        cib.Status{Nodes: []*cib.NodeState{{ID: "sender-id", Uname: "sender"}}},
	}}
	start := func(name string, node Node, server *nodeapitest.Node) (*Manager, context.CancelFunc) {
		ctx, stop := context.WithCancel(t.Context())
		k := New(ctx, Config{Name: name, File: filepath.Join(dir, name), Node: node, Logger: slog.New(slog.DiscardHandler)}, server.Server)
		go k.Run()
		return k, stop
	}
	coordinators := []string{"alpha", "beta"}
	for _, name := range coordinators {
		n := cluster.Add(name)
		start(name, &member{Node: n, commits: log}, n)
	}
	cluster.Lead("alpha")
	node := unreliable{&member{Node: cluster.Add("sender"), commits: log}, rand.New(rand.NewPCG(seed, 2)), &late}
	var carriers []*Manager
	for _, name := range []string{"gamma", "delta"} {
		n := cluster.Add(name)
		k, _ := start(name, unreliable{&member{Node: n, commits: log}, node.rng, &late}, n)
		carriers = append(carriers, k)
	}
	restart := func() (func(context.Context, api.AttributesRequest) error, context.CancelFunc) {
		if seed%2 == 0 {
			k, stop := start("sender", node, new(nodeapitest.Cluster).Add("sender"))
			return k.Set, stop
		}
		ctx, stop := context.WithCancel(t.Context())
		remote := NewRemote(ctx, "sender", node.CannotWait, slog.New(slog.DiscardHandler))
		go remote.Run()
		return func(ctx context.Context, r api.AttributesRequest) error {
			return remote.Set(ctx, r, &changingCarrier{node, carriers})
		}, stop
	}
	sender, stop := restart()
	set := func(name, value string) bool {
		change := api.AttributeChange{Scope: api.ScopeTransient, Name: name, Value: &value}
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(1+rng.IntN(8))*time.Second)
		defer cancel()
		return sender(ctx, api.AttributesRequest{Changes: []api.AttributeChange{change}}) == nil
	}
	read := func(name string) string {
		return first(inCIB(node.State(), api.Attribute{Scope: api.ScopeTransient, Node: "sender", Name: name}))
	}
	score, least, most := "", 0, 0 // score is empty while the last attempt to set it has an unknown result
	check := func() {
		count, _ := strconv.Atoi(read("count"))
		if got := read("score"); score != "" && got != score || count < least || count > most {
			t.Fatalf("seed %d: the score is %s after %q was acknowledged; the count is %d after %d to %d increments", seed, got, score, count, least, most)
		}
	}
	for range 50 {
		switch draw := rng.IntN(10); {
		case draw < 5:
			if score = strconv.Itoa(rng.IntN(3)); set("score", score) {
				acknowledged++
			} else {
				score = ""
			}
		case draw < 7:
			if most++; set("count", "value++") {
				least, acknowledged = least+1, acknowledged+1
			}
		case draw < 9:
			log.mu.Lock()
			log.term++
			cluster.Lead(coordinators[log.term%2])
			log.mu.Unlock()
		default:
			stop()
			sender, stop = restart()
		}
		time.Sleep(time.Duration(rng.IntN(2000)) * time.Millisecond)
		check()
	}
	time.Sleep(2 * delayMax)
	check()
	stop()
	return acknowledged
}
