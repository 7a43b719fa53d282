package ocftools

import (
	"cmp"
	"context"
	"errors"
	"log/syslog"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler/mirrors"
	"paceline/resources/extension"
	"paceline/resources/host/clock"
)

// exitOutdated tells DRBD that the peer's copy is outdated (DRBD User's Guide, "The peer fencing interface"). That holds under both
// policies, also for a fenced peer. 5 and 6 are never returned, because DRBD draws conclusions from them that the cluster has not
// committed. Any other code leaves I/O frozen.
const exitOutdated = 4

// unfenceName is the name of the tool that lifts marks.
const unfenceName = "crm-unfence-peer.9.sh"

// drbdCall describes the event for which DRBD calls a handler. drbdadm passes it in the environment.
type drbdCall struct {
	resource, node string // node is this one, by the cluster's name
	peer           string // node ID of the peer; empty if the event has none
	// host returns the host name of the node with a DRBD node ID; empty if the environment does not have it.
	host func(id string) string
}

// solePeer is the node ID that DRBD 8.4, which has only one peer, shows for it in its events.
const solePeer = "0"

// drbdHandler reads a handler's environment. The arguments of DRBD's own handlers are ignored.
func (c *call) drbdHandler() (*drbdCall, error) {
	d := &drbdCall{resource: c.env("DRBD_RESOURCE"), peer: c.env("DRBD_PEER_NODE_ID")}
	d.host = func(id string) string { return c.env("DRBD_NODE_ID_" + id) }
	d.node = d.host(c.env("DRBD_MY_NODE_ID"))
	// DRBD 8.4 passes no node IDs. It lists several hosts if they share the peer's disk, and then does not know which one it has lost.
	if hosts := strings.Fields(cmp.Or(c.env("DRBD_PEERS"), c.env("DRBD_PEER"))); d.peer == "" && c.env("DRBD_MY_NODE_ID") == "" && len(hosts) == 1 {
		d.peer, d.host = solePeer, func(string) string { return hosts[0] }
	}
	if d.resource == "" {
		return nil, fail(exitUsage, "this is a DRBD handler: drbdadm calls it with DRBD_RESOURCE and other variables in the environment")
	}
	h, err := c.health()
	if err == nil && h.Node != "" {
		d.node = h.Node
	}
	return d, nil
}

// log writes to the caller and to the system log, because DRBD discards the output of handlers.
func (c *call) log(text string) {
	c.warn("%s", text)
	if c.journal != nil {
		c.journal(text)
	}
}

// crmFencePeer answers DRBD when it has lost a peer.
func crmFencePeer(c *call) error {
	d, err := c.drbdHandler()
	if err != nil {
		return err
	}
	loss := mirrors.Loss{Resource: d.resource, Node: d.node, Peer: d.host(d.peer)}
	if loss.Peer == "" {
		return fail(exitUsage, "DRBD did not report which peer of %s was lost", d.resource)
	}
	text, _ := c.drbd(c.ctx, d.resource) // without a state from DRBD, this node does not count as writing
	limit := fenceOther
	if mirrors.ReadEvents(text).Primary {
		limit = fencePrimary
	}
	defer c.longer(limit - budget)()
	said, pause := "", askAgain
	for {
		v, err := c.fence(d, &loss)
		if err != nil {
			v.Why = err.Error()
		}
		if v.Why != said {
			said = v.Why
			c.log(d.resource + ": " + said)
		}
		switch {
		case v.Outdated:
			return c.finishFencing(d, failure{code: exitOutdated})
		case v.Refused:
			return c.finishFencing(d, failure{code: exitError})
		}
		if !clock.Sleep(c.ctx, pause) {
			c.log(d.resource + ": cannot guarantee that the peer will not be promoted; writes stay frozen")
			return c.finishFencing(d, failure{code: exitError})
		}
		pause = min(2*pause, askRarely)
	}
}

// finishFencing ends a call. If the peer has reconnected, it may have been in sync before the mark was committed, so a background call checks
// whether to lift the mark.
func (c *call) finishFencing(d *drbdCall, answer error) error {
	text, _ := c.drbd(context.WithoutCancel(c.ctx), d.resource)
	if mirrors.ReadEvents(text).Connected(d.peer) {
		if err := c.later(unfenceName, waitArgument); err != nil {
			c.log(err.Error())
		}
	}
	return answer
}

// fence evaluates the loss of a peer once, and commits the resulting marks.
func (c *call) fence(d *drbdCall, loss *mirrors.Loss) (mirrors.Verdict, error) {
	ctx, cancel := context.WithTimeout(c.ctx, askMax)
	defer cancel()
	conf, err := c.daemon.Configuration(ctx, 0)
	if err != nil {
		return mirrors.Verdict{}, err
	}
	s, err := c.daemon.Status(ctx)
	if err != nil {
		return mirrors.Verdict{}, err
	}
	if s.Stale || !s.Quorum.Quorate {
		return mirrors.Verdict{Why: "this node has no quorum or no coordinator: " + s.Quorum.Reason}, nil
	}
	if s.ConfigRevision != conf.Revision { // the coordinator has another revision: a mark may have been set or lifted
		return mirrors.Verdict{Why: "this node does not have the latest configuration yet"}, nil
	}
	text, _ := c.drbd(ctx, d.resource)
	local := mirrors.ReadEvents(text)
	if local.Connected(d.peer) {
		return mirrors.Verdict{Refused: true, Why: "DRBD is connected to " + loss.Peer + ": no peer is lost"}, nil
	}
	loss.Conf, loss.Primary = conf.Configuration, local.Primary
	loss.Promoted = promoted(s.Resources, mirrors.Clone(conf.Configuration, d.resource))
	loss.Time = time.Now().UTC().Format("2006-01-02 15:04:05.000 UTC")
	v := mirrors.Fence(*loss)
	if v.Commit == nil {
		return v, nil
	}
	if err := c.commitMarks(ctx, v.Commit, conf.Revision, d.resource+" is being written without "+loss.Peer); err != nil {
		return mirrors.Verdict{}, err
	}
	loss.Marked = true
	return mirrors.Fence(*loss), nil
}

func (c *call) commitMarks(ctx context.Context, change *cib.Change, revision uint64, message string) error {
	r, err := c.daemon.Change(ctx, api.ChangeRequest{Change: change, BaseRevision: revision, Message: message, Yes: true})
	if err == nil && len(r.Changes) == 0 {
		return errors.New("nothing was committed")
	}
	return err
}

// promoted returns the nodes on which a clone is promoted, or may be.
func promoted(list []api.Resource, clone string) []string {
	var out []string
	for _, r := range list {
		if r.ID != clone {
			continue
		}
		for r := range extension.Walk(r) {
			for _, in := range r.Instances {
				if in.Role == "Promoted" || in.Pending == "promote" {
					out = append(out, in.Node)
				}
			}
		}
	}
	return out
}

// crmUnfencePeer lifts the marks of peers that are in sync again. A background call waits for the others, so that DRBD does not block.
func crmUnfencePeer(c *call) error {
	d, err := c.drbdHandler()
	if err != nil {
		return err
	}
	patient := slices.Contains(c.args, waitArgument)
	if patient {
		defer c.longer(unfenceMax - budget)()
	}
	for {
		settled, err := c.unfence(c.ctx, d)
		switch {
		case settled && err == nil:
			return nil
		case !patient:
			return c.later(unfenceName, waitArgument)
		}
		if !clock.Sleep(c.ctx, askAgain) {
			return err
		}
	}
}

// unfence lifts the marks that it can, and reports whether the event's peer is in sync.
func (c *call) unfence(ctx context.Context, d *drbdCall) (settled bool, err error) {
	conf, err := c.daemon.Configuration(ctx, 0) // before DRBD is asked: see mirrors.Unfence
	if err != nil {
		return false, err
	}
	text, err := c.drbd(ctx, d.resource)
	if err != nil {
		return false, err
	}
	equal := mirrors.ReadEvents(text).Equal()
	var peers []string
	for _, id := range equal {
		peers = append(peers, d.host(id))
	}
	settled = d.peer == "" || slices.Contains(equal, d.peer)
	change := mirrors.Unfence(conf.Configuration, d.resource, d.node, peers)
	if change == nil {
		return settled, nil
	}
	text = d.resource + " is in sync with " + strings.Join(peers, ", ")
	if err := c.commitMarks(ctx, change, conf.Revision, text); err != nil {
		return false, err
	}
	c.log(text)
	return settled, nil
}

// waitArgument is the argument that makes a call wait until the peer is in sync.
const waitArgument = "--patient"

// inBackground calls a tool in a session of its own, with the same environment.
func inBackground(name string, args ...string) error {
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Args[0] = name
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}

// drbdEvents returns DRBD's state of a resource on this node.
func drbdEvents(ctx context.Context, resource string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askMax/2)
	defer cancel()
	cmd := exec.CommandContext(ctx, "drbdsetup", "events2", "--now", "--statistics", resource)
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	return string(out), err
}

func toJournal(name, text string) {
	w, err := syslog.New(syslog.LOG_DAEMON|syslog.LOG_NOTICE, name)
	if err != nil {
		return // the caller's standard error has it
	}
	_ = w.Notice(text)
	_ = w.Close()
}
