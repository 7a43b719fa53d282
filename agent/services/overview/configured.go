package overview

import (
	"context"
	"fmt"

	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/resources/cluster"
	"paceline/resources/host/clock"
)

type configuredRequest struct {
	Resource string `json:"resource"`
	Revision uint64 `json:"revision"`
}

// configuredCall fails on a node whose state is older than the revision.
var configuredCall = nodeapi.Call[configuredRequest, bool]{Method: "POST", Path: "/node/v1/configured"}

// Configured implements cluster.Host. It reads the local state if that is recent enough, and otherwise asks the coordinator.
func (o *Overview) Configured(ctx context.Context, resource string, revision uint64) (bool, error) {
	q := configuredRequest{cluster.Base(resource), revision}
	for {
		is, err := o.handleConfigured(ctx, peer.Identity{}, q)
		if err != nil {
			is, err = configuredCall.Ask(ctx, o.c.Node, q)
		}
		if err == nil || !clock.Sleep(ctx, retryPause) {
			return is, err
		}
	}
}

func (o *Overview) handleConfigured(_ context.Context, _ peer.Identity, q configuredRequest) (bool, error) {
	snap := o.c.Node.Snapshot()
	if snap.CIB == nil || snap.Revision < q.Revision {
		return false, fmt.Errorf("%s has not applied revision %d yet", o.c.Name, q.Revision)
	}
	return snap.CIB.Configuration.Resource(q.Resource) != nil, nil
}
