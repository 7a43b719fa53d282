package command

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/ctl/crm/draft"
)

// Commands of the configure level work on one of three things: the editing session of the shell, a shadow copy, or, with
// neither, the cluster, where each change is a commit.

var flagShadow = textFlag("shadow", "", "apply to shadow copy `NAME` instead of the live cluster")

// liveCopy is what the cluster itself is called where a shadow copy could be named.
const liveCopy = "live"

// shadow returns the name of the shadow copy that is worked on, or "".
func (in *invocation) shadow() string {
	if name := in.c.String("shadow"); name != "" {
		return name
	}
	return in.shadowInUse()
}

// shadowInUse returns the name of the shadow copy that the environment or 'cib use' has chosen, or "".
func (s Streams) shadowInUse() string {
	if s.chosen == liveCopy {
		return ""
	}
	if name := cmp.Or(s.chosen, s.Getenv("PACELINE_SHADOW")); name != "" {
		return name
	}
	d, err := s.shadows()
	if err != nil {
		return ""
	}
	return d.used()
}

// session returns what the command works on as an editing session: that of the shell, that of a shadow copy, or a fresh one of the
// cluster's configuration. keep stores what was changed in it, where that is not the cluster: commit says that it is.
func (in *invocation) session() (s *draft.Session, keep func() error, commit bool, err error) {
	if name := in.shadow(); name != "" {
		d, err := in.shadows()
		if err != nil {
			return nil, nil, false, err
		}
		saved, err := d.read(name)
		if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.CodeNotFound {
			return nil, nil, false, e.WithHint("run `paceline cib list` to list shadow copies, or `paceline cib use live` to switch back to the cluster")
		}
		if err != nil {
			return nil, nil, false, err
		}
		if in.c.String("shadow") == "" {
			in.notef("using shadow copy %s, not the live cluster; run `paceline cib use live` to switch back", name)
		}
		s := draft.Restore(saved.Saved)
		return s, func() error { return d.write(name, s) }, false, nil
	}
	if s, err = in.editing(); err != nil || s != nil {
		return s, func() error { in.desk.previewed = false; return nil }, false, err
	}
	s, err = in.freshSession()
	return s, nil, err == nil, err
}

// looking returns what the configuration is, for commands that only look. Without a coordinator it is what this node last knew, with a
// word about it.
func (in *invocation) looking() (*draft.Session, error) {
	s, _, _, err := in.session()
	if !hasCode(err, api.CodeNoCoordinator) {
		return s, err
	}
	last, lerr := in.api.LastConfiguration(in.ctx)
	if lerr != nil || last.Revision == 0 {
		return nil, err // nothing is kept here
	}
	in.lastKnown(err)
	return draft.New(last.Revision, last.Configuration), nil
}

// lastKnown warns that what follows is old knowledge.
func (in *invocation) lastKnown(err error) {
	if e, ok := errors.AsType[*api.Error](err); ok {
		fmt.Fprintf(in.Err, "warning: showing the last state known to this node: %s\n", e.Why)
	}
}

// committed returns the cluster's current configuration.
func (in *invocation) committed() (*api.ConfigurationReply, error) {
	return in.api.Configuration(in.ctx, 0)
}

// freshSession starts a session on the committed configuration.
func (in *invocation) freshSession() (*draft.Session, error) { return in.sessionAt(0) }

// sessionAt begins a session at a revision; 0 is the current one.
func (in *invocation) sessionAt(revision uint64) (*draft.Session, error) {
	base, err := in.api.Configuration(in.ctx, revision)
	if err != nil {
		return nil, err
	}
	return draft.New(base.Revision, base.Configuration), nil
}

// reconfigure replaces the configuration by what make makes of the current one: in the shell as one step of its session, in a shadow
// copy at once, else as one commit. If somebody else commits in between, it is made anew of what is current then.
// The commit has the given message unless --message replaces it.
func (in *invocation) reconfigure(message string, make func(base *cib.Configuration) (*cib.Configuration, []string, error)) error {
	message = cmp.Or(in.commitMessage(), message)
	for try := 1; ; try++ {
		s, keep, commit, err := in.session()
		if err != nil {
			return err
		}
		next, notes, err := make(s.Configuration())
		if err != nil {
			return err
		}
		if !commit && !in.isDryRun() {
			in.printNotes(append(notes, s.Set(next)...))
			return keep()
		}
		if !commit { // a dry run leaves the session as it is
			s = draft.Restore(s.Save())
		}
		s.Set(next)
		err = in.commit(s, message, notes)
		if !hasCode(err, api.CodeConflict) || !commit || try == commitTries {
			return err
		}
	}
}

// commit sends a session's configuration, if nobody else has committed since its base.
func (in *invocation) commit(s *draft.Session, message string, notes []string) error {
	revision, base := s.Base()
	if err := in.knownAgents(s); err != nil {
		var e *api.Error
		if !in.isDryRun() || !errors.As(err, &e) {
			return err
		}
		notes = append(notes, e.Why+"; --"+flagUnknownAgent.name+" will be required")
	}
	ungrouped, err := in.confirmUngrouping(base, s.Configuration())
	if err != nil {
		return err
	}
	notes = append(notes, ungrouped...)
	doubts := in.doubts(s)
	return in.confirmed(func(yes bool) error {
		r, err := in.api.Change(in.ctx, api.ChangeRequest{
			Configuration: s.Configuration(), BaseRevision: revision, Message: message, DryRun: in.isDryRun(), Yes: yes,
			Wait: in.waitLimit(),
		})
		if err != nil {
			return err
		}
		if in.desk != nil && in.desk.session == s {
			in.desk.previewed = r.DryRun
		}
		if !r.DryRun {
			s.Committed(r.ConfigRevision, s.Configuration())
		}
		r.Notes = append(notes, r.Notes...)
		r.Problems = slices.DeleteFunc(append(r.Problems, doubts...), func(p api.Problem) bool {
			return slices.ContainsFunc(in.pendingSecrets, func(name string) bool { return p.Hint == api.SetSecretHint(name) })
		})
		return in.changed(r, "committed")
	})
}

// shadowless are the commands of the configure level that have nothing to do with a shadow copy.
var shadowless = []string{
	"configure convert", "configure fmt", "configure lint", "configure xml", "configure commit-history", "configure blame", "configure rollback",
}

// onShadows gives the rows that can work on a shadow copy the flag for it.
func onShadows(rows []command) []command {
	out := slices.Clone(rows)
	for i, c := range rows {
		if !slices.Contains(shadowless, c.path) {
			out[i].flags = append(slices.Clone(c.flags), flagShadow)
			if slices.Contains(flagNames(c.flags), flagMessage.name) {
				out[i].flags = append(out[i].flags, flagUnknownAgent)
			}
		}
	}
	return out
}

func flagNames(list []flag) []string {
	var out []string
	for _, f := range list {
		out = append(out, f.name)
	}
	return out
}
