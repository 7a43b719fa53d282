package overview

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/agent/network/nodeapi"
	"paceline/resources/builtin/extensions"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

const (
	// samplesMaxAge is how long gathered samples are reused.
	samplesMaxAge = 2 * time.Second
	// samplesWait bounds the wait for other nodes: a status is wanted with their samples or without.
	samplesWait = 300 * time.Millisecond
)

// samplesCall asks a node for its samples with a name.
var samplesCall = nodeapi.Call[string, []cluster.Sample]{Method: "POST", Path: "/node/v1/samples"}

// gathered is the result of the last round.
type gathered struct {
	mu      sync.Mutex // held while nodes are asked
	at      time.Time
	samples []cluster.Sample
}

// Samples gathers what the extensions' shares ask for. Nodes that do not answer promptly are left out.
func (o *Overview) Samples(ctx context.Context) []cluster.Sample {
	state, _ := o.Committed()
	if len(state.Params) == 0 {
		return nil
	}
	g := &o.gathered
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.at) < samplesMaxAge {
		return g.samples
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), samplesWait) // later callers reuse the result
	defer cancel()
	var all []cluster.Sample
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, x := range extensions.All {
		for node := range sampledNodes(state, x.Share) {
			wg.Go(func() {
				samples, _ := o.NodeSamples(ctx, node, x.Share.Sample)
				mu.Lock()
				defer mu.Unlock()
				for _, s := range samples {
					s.Node = node
					all = append(all, s)
				}
			})
		}
	}
	wg.Wait()
	g.samples, g.at = all, time.Now()
	return all
}

// NodeSamples returns one node's current samples with a name.
func (o *Overview) NodeSamples(ctx context.Context, node, name string) ([]cluster.Sample, error) {
	return samplesCall.AskNode(ctx, o.c.Node, node, name)
}

func sampledNodes(state cluster.Committed, share extension.Share) map[string]bool {
	nodes := map[string]bool{}
	for name, values := range state.Attributes {
		for node := range values {
			if share.Sample != "" && strings.HasPrefix(name, share.Attributes) && !slices.Contains(state.Lost, node) {
				nodes[node] = true
			}
		}
	}
	return nodes
}
