package server

import (
	"context"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/access"
)

// probeChange is a sample change that stands for the actions that need the same permission.
type probeChange struct {
	acts   []string
	change cib.Change
}

// rights lists the actions that the user may take on an object, by authorizing sample changes that are never committed.
func (s *handler) rights(ctx context.Context, q *request) (any, error) {
	reply := &api.Rights{May: []string{}}
	if s.Cluster == nil || q.may.Unlimited() {
		reply.All = true
		return reply, nil
	}
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	kind, name := q.query("kind"), q.query("name")
	may := access.Of(&snap.CIB.Configuration, q.who.User)
	if kind == "resource" && may.MayWrite(snap.CIB, "primitive", "id", name) == nil {
		reply.May = append(reply.May, "cleanup")
	}
	if kind == "node" && may.MayWrite(snap.CIB, "node", "uname", name) == nil {
		reply.May = append(reply.May, "fence")
	}
	if kind == "configuration" && may.ReadsAll(snap.CIB) && may.Writes(snap.CIB) {
		reply.May = append(reply.May, "apply", "undo", "rollback")
	}
	for _, t := range probeChanges(kind, name) {
		next, err := cib.Apply(snap.CIB, t.change)
		if err == nil && may.Write(snap.CIB, next) == nil {
			reply.May = append(reply.May, t.acts...)
		}
	}
	return reply, nil
}

// probeChanges uses the current time as the value, so that no change is a no-op.
func probeChanges(kind, name string) []probeChange {
	value := time.Now().Format(time.RFC3339Nano)
	switch kind {
	case "node":
		return []probeChange{
			{[]string{"standby", "online"}, setNodeAttr(name, "standby", &value)},
			{[]string{"maintenance", "ready"}, setNodeAttr(name, "maintenance", &value)},
		}
	case "resource":
		return []probeChange{
			{[]string{"start", "stop", "restart"}, setMeta(name, "target-role", &value)},
			{[]string{"maintenance"}, setMeta(name, "maintenance", &value)},
			{[]string{"move", "clear"}, putLocation(&cib.Location{ID: "cli-prefer-" + name, Resource: name, Node: value, Score: "INFINITY"})},
		}
	}
	return nil
}
