package daemon

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/netip"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib/settings"
	"paceline/agent/invariants"
	"paceline/agent/services/config"
	"paceline/agent/services/diagnostics"
	"paceline/agent/services/resolver"
	"paceline/agent/services/selffencing"
)

func (n member) RotateKey(ctx context.Context, req api.KeyRotateRequest) (api.KeyRotateReply, error) {
	release, err := n.d.reserve("cluster key rotation", true)
	if err != nil {
		return api.KeyRotateReply{}, err
	}
	defer release()
	defer n.d.notify.Notify()
	return n.keys.Rotate(ctx, req)
}

func (n member) RenewKey(ctx context.Context, token string) (api.KeyRotateReply, error) {
	return n.keys.Renew(ctx, token)
}

// ForceQuorum makes this node the only voter, at an operator's request, and returns when it is the coordinator.
func (n member) ForceQuorum(ctx context.Context) error {
	if err := n.checkMostRecent(ctx); err != nil {
		return err
	}
	if err := n.store.ForceQuorum(ctx); err != nil {
		return err
	}
	_, err := n.Route(ctx)
	return err
}

func (n member) AskName(ctx context.Context, server, name string, types []string, from netip.Addr) ([]api.NameRecord, string, error) {
	return resolver.Ask(ctx, server, name, types, from)
}

// Reach returns a transport to the API of another live member, or of a remote node.
func (n member) Reach(_ context.Context, name string) (http.RoundTripper, error) {
	if n.View().IsAlive(name) {
		return n.Transport(name), nil
	}
	if r, ok := settings.RemoteNodeByName(n.currentState(), name); ok {
		return n.remoteTransport(r)
	}
	return nil, api.Errorf(api.CodeUnreachable, "reach "+name, "it is unreachable from %s", n.file.Node)
}

// Disks runs an action on the SBD disks, also on an unconfigured node.
func (b backend) Disks(ctx context.Context, r api.DisksRequest) (api.DisksReply, error) {
	file := config.File{Profile: r.Profile}
	if n := b.d.current(); n != nil {
		file = n.file
	}
	return selffencing.Disks(ctx, file, r)
}

// source is the input of this node's diagnostics.
func (n *node) source() diagnostics.Source {
	opt := &n.d.opt
	s := diagnostics.Source{Node: n.file.Node, Version: opt.Version, ConfigFile: opt.filePath(), DataDir: opt.DataDir,
		TraceDir: opt.traceDir(), JobLogs: opt.jobLogs(), Given: n.exec.Given()}
	stored, _ := n.secrets.SecretValues() // no agent has seen a value that cannot be decrypted
	s.Secrets = slices.AppendSeq(n.currentState().Secrets(), maps.Values(stored))
	slices.SortFunc(s.Secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may contain another
	return s
}

// AuditPart returns this node's operation log and committed configurations.
func (n member) AuditPart(context.Context) (*invariants.Part, error) {
	return diagnostics.Facts(n.source(), n.exec, n.store)
}

// records serves the diagnostics that members and remote nodes have in common. It returns their current input.
type records func() diagnostics.Source

func (source records) Report(ctx context.Context, span api.ReportSpan) ([]api.ReportFile, error) {
	return diagnostics.Report(ctx, source(), span), nil
}

func (source records) Traces(_ context.Context, resource, file string) ([]api.TraceFile, error) {
	return diagnostics.Traces(source(), resource, file)
}

func (source records) JobLog(_ context.Context, job, log string) (string, error) {
	return diagnostics.JobLog(source(), job, log)
}
