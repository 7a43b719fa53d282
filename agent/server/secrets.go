package server

import (
	"context"
	"maps"
	"regexp"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
	"paceline/resources/host/secret"
)

// Secrets are the values that the cluster stores encrypted.
type Secrets interface {
	// ListSecrets returns the secrets sorted by name, without UsedBy.
	ListSecrets() []api.Secret
	// SecretValues returns the values by name, for a backup.
	SecretValues() (map[string]string, error)
	// SetSecret creates or replaces a secret.
	SetSecret(ctx context.Context, name, value, user string) error
	// RemoveSecret removes a secret, unless the configuration has changed since the revision.
	RemoveSecret(ctx context.Context, name, user string, configRevision uint64) error
}

func (s *handler) hasSecret(name string) bool {
	return slices.ContainsFunc(s.Secrets.ListSecrets(), func(x api.Secret) bool { return x.Name == name })
}

func (s *handler) listSecrets(ctx context.Context, _ *request) (any, error) {
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	list, users := nonNil(s.Secrets.ListSecrets()), snap.CIB.Configuration.SecretUsers()
	for i := range list {
		list[i].UsedBy = nonNil(users[list[i].Name])
	}
	return &api.SecretsReply{Secrets: list}, nil
}

func (s *handler) setSecret(ctx context.Context, q *request, r api.SecretRequest, snap status.Snapshot) (any, error) {
	name := q.PathValue("secret")
	if err := cib.CheckSecretName(name); err != nil {
		return nil, q.usageError("%v", err)
	}
	if len(r.Value) > api.SecretMax {
		return nil, q.usageError("the value is longer than %d bytes", api.SecretMax).
			WithHint("keep it in a file on each node, and refer to that with secret:file:/path")
	}
	if err := secret.Check(r.Value); err != nil {
		return nil, q.usageError("the value %v", err)
	}
	live := s.Daemon.Live(ctx)
	if live.Parameters != nil {
		if faults := live.Parameters.SecretProblems(&snap.CIB.Configuration, name, r.Value); len(faults) > 0 {
			return nil, invalidChange(q, faults, nil)
		}
	}
	if err := s.Secrets.SetSecret(ctx, name, r.Value, q.who.user); err != nil {
		return nil, err
	}
	return s.listSecrets(ctx, q)
}

func (s *handler) removeSecret(ctx context.Context, q *request, _ struct{}, snap status.Snapshot) (any, error) {
	name := q.PathValue("secret")
	if !s.hasSecret(name) {
		return nil, q.notFound("no such secret").WithHint("`paceline secret list` lists the secrets")
	}
	if users := snap.CIB.Configuration.SecretUsers()[name]; len(users) > 0 {
		return nil, q.refusal("it is used by %s", status.List(users)).
			WithHint("remove the references to %s from the configuration first", cib.SecretReference(name))
	}
	if err := s.Secrets.RemoveSecret(ctx, name, q.who.user, snap.ConfigRevision); err != nil {
		return nil, err
	}
	return s.listSecrets(ctx, q)
}

// innerReference matches a variable that is set to a secret reference, which would not be resolved.
var innerReference = regexp.MustCompile(`=["']?secret:(cluster|file|credential):`)

// InvalidReferences lists the malformed secret references that next has and before lacks.
func InvalidReferences(before, next *cib.Configuration) (faults []api.Problem) {
	known := map[string]bool{}
	before.EachValue(func(_, _, value string) { known[value] = true })
	next.EachValue(func(owner, name, value string) {
		if known[value] || !secret.Is(value) && (name != "env" || !innerReference.MatchString(value)) {
			return
		}
		known[value] = true
		if secret.CheckReference(value) != nil { // the value is not quoted: it may be the password itself
			faults = append(faults, api.Problem{
				Name: api.ProblemParameter, Severity: api.SeverityError, Object: owner, What: name + " is not a valid secret reference",
				Hint: "use secret:cluster:NAME, secret:file:/path or secret:credential:NAME as the whole value; a secret for env holds NAME=value lines",
			})
		}
	})
	return faults
}

// checkSecrets refuses a change that adds a reference to a secret that does not exist. For a dry run it returns warnings instead, so that
// a plan can be shown before the secret is stored.
func (s *handler) checkSecrets(q *request, before, next *cib.Configuration, dryRun bool) ([]api.Problem, error) {
	users := next.SecretUsers()
	maps.DeleteFunc(users, func(name string, _ []string) bool { return s.hasSecret(name) })
	if len(users) == 0 {
		return nil, nil
	}
	severity := api.SeverityError
	if dryRun {
		severity = api.SeverityWarning
	}
	var missing []api.Problem
	known := before.SecretUsers()
	for _, name := range lists.SortedKeys(users) {
		for _, user := range users[name] {
			if slices.Contains(known[name], user) {
				continue
			}
			p := api.Problem{
				Name: api.ProblemParameter, Severity: severity, Object: user,
				What: "it refers to secret " + name + ", which does not exist", Hint: api.SetSecretHint(name),
			}
			if err := cib.CheckSecretName(name); err != nil {
				p.What, p.Hint = err.Error(), "`paceline secret list` lists the secrets"
			}
			missing = append(missing, p)
		}
	}
	if dryRun || len(missing) == 0 {
		return missing, nil
	}
	return nil, invalidChange(q, missing, nil)
}
