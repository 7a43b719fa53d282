package server

import (
	"cmp"
	"context"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
)

// withResource is withSnapshot for an act on the resource that the path names.
func withResource(answer func(*handler, context.Context, *request, api.ResourceRequest, status.Snapshot, status.Target) (any, error)) answerFunc {
	return withSnapshot(func(s *handler, ctx context.Context, q *request, r api.ResourceRequest, snap status.Snapshot) (any, error) {
		t, err := status.Find(&snap.CIB.Configuration, q.PathValue("resource"))
		if err != nil {
			return nil, err
		}
		return answer(s, ctx, q, r, snap, t)
	})
}

func resourceEdit(q *request, r api.ResourceRequest, change cib.Change) edit {
	return edit{
		change: change, message: cmp.Or(r.Message, q.what), dryRun: r.DryRun, yes: r.Yes, wait: time.Duration(r.Wait),
	}
}

func setMeta(resource, name string, value *string) cib.Change {
	return cib.Change{SetMeta: &cib.SetMeta{Resource: resource, Name: name, Value: value}}
}

// setMetaThroughout sets a meta attribute on a resource, and removes it from the resources in it: their own value would override it.
func setMetaThroughout(r *cib.Resource, name, value string) cib.Change {
	inner := dropMeta(r.Children, name, func(*cib.Resource, string) bool { return true })
	return cib.Change{Batch: append([]cib.Change{setMeta(r.ID, name, &value)}, inner...)}
}

// dropMeta removes a meta attribute from the resources and their descendants, wherever it is set and drop accepts it.
func dropMeta(list []*cib.Resource, name string, drop func(r *cib.Resource, value string) bool) (batch []cib.Change) {
	for _, r := range list {
		if value, ok := status.MetaOf(r.Meta, name); ok && drop(r, value) {
			batch = append(batch, setMeta(r.ID, name, nil))
		}
		batch = append(batch, dropMeta(r.Children, name, drop)...)
	}
	return batch
}

// start takes back what stop did: it deletes the target roles of the resource and of all in it that keep it stopped, and
// sets one only where a default would stop it.
func (s *handler) start(ctx context.Context, q *request, r api.ResourceRequest, snap status.Snapshot, t status.Target) (any, error) {
	cfg := &snap.CIB.Configuration
	batch := dropMeta([]*cib.Resource{t.Resource}, "target-role", func(x *cib.Resource, _ string) bool { return status.Stopped(x.Meta) })
	if settings.Of(cfg).Stopped(status.Bare(t.Resource), nil) {
		batch = append(batch, setMeta(t.Resource.ID, "target-role", new("Started")))
	}
	e := resourceEdit(q, r, cib.Change{Batch: batch})
	e.named = status.Primitives(t.Resource)
	reply, err := s.commit(ctx, q, e)
	if err != nil {
		return nil, err
	}
	for _, a := range t.Ancestors {
		if status.Stopped(a.Meta) {
			reply.Notes = append(reply.Notes, t.Resource.ID+" stays stopped because its parent "+a.ID+" is disabled: `paceline resource start "+a.ID+"`")
		}
	}
	return reply, nil
}

func (s *handler) stop(ctx context.Context, q *request, r api.ResourceRequest, snap status.Snapshot, t status.Target) (any, error) {
	elsewhere := r.Node != "" && slices.ContainsFunc(s.planOf(ctx, snap, time.Now()).Active, func(p status.Placement) bool {
		return p.Node != r.Node && p.Role != "Stopped" && slices.Contains(t.Members, status.BaseID(p.Resource))
	})
	if elsewhere || r.Instance != "" || r.Until != 0 {
		return nil, q.usageError("a stop cannot be limited with node, instance or until").
			WithHint("use ban to keep a resource off one node")
	}
	e := resourceEdit(q, r, setMetaThroughout(t.Resource, "target-role", "Stopped"))
	e.intendedStops = t.Members
	return s.commit(ctx, q, e)
}

// cleanupAsked reads what is to be forgotten, of which node, and by which names the history may have the resource. No names
// mean all resources.
func (s *handler) cleanupAsked(ctx context.Context, q *request) (r api.CleanupRequest, snap status.Snapshot, wanted map[string]bool, err error) {
	if snap, err = s.decodeWithSnapshot(ctx, q, &r); err != nil {
		return
	}
	if r.Node != "" {
		if _, err = s.findNode(ctx, snap.CIB, r.Node); err != nil {
			return
		}
	}
	wanted = map[string]bool{}
	if r.Resource == "" {
		return
	}
	t, err := status.Find(&snap.CIB.Configuration, r.Resource)
	if err != nil && !inHistory(snap.CIB, r.Resource) {
		return r, snap, nil, err
	}
	return r, snap, lists.Set(append(t.Members, r.Resource)), nil
}

// cleanup forgets the failures of a resource, or of all, so that the cluster looks again and tries again.
func (s *handler) cleanup(ctx context.Context, q *request) (any, error) {
	r, snap, wanted, err := s.cleanupAsked(ctx, q)
	if err != nil {
		return nil, err
	}
	batch, names, kept := status.ForgetFailures(snap.CIB, r.Node, wanted)
	var notes []string
	if len(batch) > 0 {
		notes = append(notes, "cleaned up: "+status.List(names))
	}
	if len(kept) > 0 {
		notes = append(notes, "not cleaned up: "+status.List(kept)+"; a failed resource may still be active on an offline node, so its failure stays until the node returns or is fenced")
	}
	reply := emptyReply(snap)
	if len(batch) == 0 {
		if reply.Notes = notes; notes == nil {
			reply.Notes = []string{"nothing to clean up: no failure is recorded"}
		}
		if r.DryRun {
			return reply, nil
		}
		return s.awaitUnchanged(ctx, q, snap, reply, edit{wait: time.Duration(r.Wait)})
	}
	e := statusEdit(q, r, batch)
	e.derive = func(c *cib.CIB) []cib.Change { batch, _, _ := status.ForgetFailures(c, r.Node, wanted); return batch }
	reply, err = s.commit(ctx, q, e)
	if err != nil {
		return nil, err
	}
	reply.Notes = append(notes, reply.Notes...)
	return reply, nil
}

func inHistory(c *cib.CIB, id string) bool {
	for _, h := range c.Status.Histories() {
		if h.ID == id || status.BaseID(h.ID) == id {
			return true
		}
	}
	return false
}
