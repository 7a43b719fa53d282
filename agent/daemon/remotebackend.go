package daemon

import (
	"context"

	"paceline/agent/api"
	"paceline/agent/invariants"
	"paceline/agent/network/peer"
	"paceline/agent/server"
	"paceline/agent/server/status"
	"paceline/agent/services/diagnostics"
)

// serveSocket serves a remote node's control socket. Requests about the cluster are forwarded to a member.
func (n *remoteNode) serveSocket(ctx context.Context) error {
	s := server.New(server.Config{
		Daemon: n, Cluster: func() *server.Cluster { return nil }, Through: n.server.Transport(), Calls: &n.calls, Group: n.opt.Group, Logger: n.opt.Logger,
	})
	l, err := s.ListenUnix(n.opt.socketPath())
	if err != nil {
		return err
	}
	n.wg.Go(func() { logEnd(ctx, n.opt.Logger, "the control socket", s.ServeUnix(ctx, l)) })
	return nil
}

func (n *remoteNode) Live(context.Context) status.Live {
	now, tie := n.creds.Now(), n.exec.Status()
	l := status.Live{Node: now.Node, Cluster: now.Cluster, Version: n.opt.Version, Term: tie.Term}
	if l.Quorum.Reason = "this remote node has no session with the coordinator"; tie.Connected {
		l.Coordinator, l.Quorum = tie.Coordinator, api.Quorum{Quorate: true, Reason: "this remote node has a session with the coordinator"}
	}
	return l
}

func (n *remoteNode) refuse(what string) error {
	return api.Errorf(api.CodeRefused, what, "this machine is remote node %s of cluster %s", n.creds.Now().Node, n.creds.Now().Cluster).
		WithHint("run the command on a cluster node")
}

// Join accepts a new token while the node is disconnected and idle, as after a restore of its cluster.
func (n *remoteNode) Join(_ context.Context, req api.JoinRequest) (api.JoinReply, error) {
	t, err := peer.ParseRemoteToken(req.Token)
	if err != nil || n.exec.Status().Connected {
		return api.JoinReply{}, n.refuse("cluster join")
	}
	if len(n.exec.Inventory()) > 0 {
		return api.JoinReply{}, api.Errorf(api.CodeRefused, "cluster join", "this remote node still runs resources").
			WithHint("`systemctl restart pacelined` stops them, unless they are unmanaged; so does a reboot")
	}
	n.rejoin <- req.Token
	return api.JoinReply{Node: t.Node, Address: ":" + t.Port, Role: api.RoleRemote}, nil
}

// source is the input of this node's diagnostics. Without a configuration, the secrets come from the operations that it was sent.
func (n *remoteNode) source() diagnostics.Source {
	opt := &n.opt
	return diagnostics.Source{
		Node: n.creds.Now().Node, Version: opt.Version, DataDir: opt.DataDir, TraceDir: opt.traceDir(), JobLogs: opt.jobLogs(),
		Secrets: diagnostics.OrderedSecrets(opt.DataDir), Given: n.exec.Given(),
	}
}

func (n *remoteNode) AuditPart(context.Context) (*invariants.Part, error) {
	return diagnostics.Facts(n.source(), n.exec, nil)
}
