package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/server/access"
	"paceline/agent/server/status"
	"paceline/agent/timeline"
	"paceline/agent/transition"
	"paceline/resources/host/parallel"
)

// timelineHere returns only the events that this node stores.
func (s *handler) timelineHere(ctx context.Context, q *request) (any, error) {
	events, problems, err := s.Past.Past(ctx)
	if err != nil {
		return nil, err
	}
	reply := &api.TimelineReply{Events: []api.TimelineEvent{}, Notes: nonNil(problems)}
	me := s.node(ctx)
	for _, e := range events[max(0, len(events)-timelineMax):] {
		reply.Events = append(reply.Events, api.TimelineEvent{Event: e, Keeper: me})
	}
	reply.Events, err = s.dropUnfilterable(ctx, q, reply.Events)
	return reply, err
}

// timeline merges the events of all nodes with the replicated commits and fencings.
func (s *handler) timeline(ctx context.Context, q *request) (any, error) {
	n, err := parseLimit(q, api.TimelineDefault)
	if err != nil {
		return nil, err
	}
	own, err := s.timelineHere(ctx, q)
	if err != nil {
		return nil, err
	}
	reply := own.(*api.TimelineReply)
	parts, notes := gather[api.TimelineReply](ctx, s, q, "/v1/timeline/here")
	reply.Notes = append(reply.Notes, notes...)
	for _, part := range parts {
		reply.Events, reply.Notes = append(reply.Events, part.Events...), append(reply.Notes, part.Notes...)
	}
	commits, err := s.commits(ctx, q, n)
	if err != nil {
		return nil, err
	}
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	reply.Events = append(reply.Events, commitEvents(commits)...)
	for _, f := range snap.CIB.Status.Fencing {
		reply.Events = append(reply.Events, fenceTimeline(f))
	}
	if q.may.limited { // before the selection, which would otherwise confirm a hidden name
		m, err := q.may.hiddenMask()
		if err != nil {
			return nil, err
		}
		reply.Events = access.Filter(m, reply.Events)
	}
	names := []string{q.query("resource")}
	if t, err := status.Find(&snap.CIB.Configuration, names[0]); err == nil && !q.may.limited { // operations name the primitives of a clone or group
		names = append(names, t.Members...)
	}
	reply.Events = slices.DeleteFunc(reply.Events, func(e api.TimelineEvent) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return eventMentions(e, q.query("node"), name) })
	})
	slices.SortStableFunc(reply.Events, func(a, b api.TimelineEvent) int { return b.Time.Compare(a.Time) })
	reply.Events = nonNil(reply.Events[:min(n, len(reply.Events))])
	slices.Sort(reply.Notes)
	return reply, nil
}

// eventMentions reports whether an event mentions a node and a resource. An empty name matches any.
func eventMentions(e api.TimelineEvent, node, resource string) bool {
	text := strings.Join(slices.Concat([]string{e.Text}, e.Ordered, e.Results), "\n")
	mentions := func(name, field string) bool {
		if name == "" || field == name || status.BaseID(field) == name {
			return true
		}
		return slices.ContainsFunc(strings.FieldsFunc(text, func(r rune) bool {
			return strings.ContainsRune(" \n,;\"", r)
		}), func(w string) bool {
			w = strings.TrimSuffix(w, ":")
			return w == name || status.BaseID(w) == name
		})
	}
	return mentions(node, e.Node) && mentions(resource, e.Resource)
}

func commitEvents(commits []api.Commit) []api.TimelineEvent {
	var out []api.TimelineEvent
	for _, c := range commits {
		e := api.TimelineEvent{
			User: c.User, Time: c.Time, Kind: api.TimelineConfiguration, Revision: c.Revision, Text: cmp.Or(c.Message, "the configuration was changed"),
		}
		for _, ch := range c.Changes {
			e.Results = append(e.Results, ch.Text)
		}
		out = append(out, e)
	}
	return out
}

func fenceTimeline(f *cib.FenceEvent) api.TimelineEvent {
	at := time.UnixMilli(cmp.Or(f.Completed, f.Started))
	text := fmt.Sprintf("%s of %s ", f.Action, f.Target)
	switch f.State {
	case "ok":
		text += "succeeded"
	case "pending":
		text += "is in progress"
	default:
		text += "failed"
	}
	if f.Device != "" {
		text += " by " + f.Device
	}
	if f.Executor != "" {
		text += ", executed by " + f.Executor
	}
	if f.Detail != "" {
		text += ": " + f.Detail
	}
	return api.TimelineEvent{User: f.Origin, Time: at, Kind: api.TimelineFencing, Node: f.Target, Text: text}
}

// gather queries all other nodes concurrently. A node that is unreachable or times out yields a note that names it.
func gather[T any](ctx context.Context, s *handler, q *request, uri string) (replies []*T, notes []string) {
	ctx, cancel := context.WithTimeout(ctx, gatherMax)
	defer cancel()
	var mu sync.Mutex
	parallel.Each(s.Peers.Others(ctx), func(_ int, route Route) {
		var err error
		v := new(T)
		if route.Transport != nil {
			err = s.fetch(ctx, route, q.who, uri, v)
		}
		mu.Lock()
		defer mu.Unlock()
		switch {
		case route.Transport == nil:
			notes = append(notes, route.Coordinator+" is unreachable: the history from its time as coordinator is missing")
		case err == nil:
			replies = append(replies, v)
		case !errors.Is(err, &api.Error{Code: api.CodeNotFound}): // else the node has no such record
			notes = append(notes, fmt.Sprintf("%s did not respond: the history from its time as coordinator is missing (%v)", route.Coordinator, err))
		}
	})
	return replies, notes
}

// transitionHere returns a transition's input if this node stores it.
func (s *handler) transitionHere(ctx context.Context, q *request) (any, error) {
	id, err := timeline.ParseID(q.query("id"))
	if err != nil {
		return nil, q.usageError("%v", err).WithHint("`paceline history` lists the transitions")
	}
	in, err := s.Past.Input(ctx, id)
	if err != nil {
		return nil, err
	}
	return &api.TransitionReply{Keeper: s.node(ctx), Input: in}, nil
}

// transition finds the input of a transition, here or on another node, and plans it again.
func (s *handler) transition(ctx context.Context, q *request) (any, error) {
	v, err := s.transitionHere(ctx, q)
	var e *api.Error
	if err != nil && (!errors.As(err, &e) || e.Code == api.CodeUsage) {
		return nil, err
	}
	reply, _ := v.(*api.TransitionReply)
	var notes []string
	if reply == nil {
		var found []*api.TransitionReply
		found, notes = gather[api.TransitionReply](ctx, s, q, "/v1/transition/here?id="+q.query("id"))
		for _, t := range found {
			if t.Input != nil && t.Input.CIB != nil {
				reply = t
			}
		}
	}
	if reply == nil {
		e := q.notFound("no reachable node has the input of transition %s", q.query("id"))
		if len(notes) > 0 {
			e.Why += ": " + strings.Join(notes, "; ")
		}
		return nil, e.WithHint("`paceline history` lists the transitions; the oldest inputs are deleted automatically")
	}
	live := s.Daemon.Live(ctx)
	reply.Again, err = reply.Input.Replay(live.Version, planGraph)
	return reply, err
}

func planGraph(c *cib.CIB, now time.Time) *transition.Graph { return scheduler.Plan(c, now).Graph }

// parseLimit parses the requested number of entries.
func parseLimit(q *request, otherwise int) (int, error) {
	text := q.query("n")
	if text == "" {
		return otherwise, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return 0, q.usageError("invalid number of entries %q", text)
	}
	return n, nil
}

const (

	// timelineMax bounds the events that one node returns.
	timelineMax = 5000

	// gatherMax bounds the wait for other nodes; the command is interactive.
	gatherMax = 3 * time.Second
)
