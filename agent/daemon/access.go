package daemon

import (
	"context"
	"time"

	"paceline/agent/cib/settings"
	"paceline/agent/network/peer"
	"paceline/agent/sys/lists"
	"paceline/resources/host/parallel"
)

// serveAccess answers people and programs outside the cluster, while there is a token with which they may ask: without one
// the port does not speak their protocol at all. Whenever the tokens change, it wakes who waits for that.
// It sends each new value of web-listen to web, unless that is nil.
func (n *node) serveAccess(web chan<- string) {
	states := n.store.Watch(n.ctx)
	var known, listening string
	var stop func()
	for {
		informed := n.exec.NextPolicy() // from which a node without a log learns of tokens
		p := n.exec.Policy()
		if s := n.Snapshot(); s.Revision >= p.Revision {
			p.WebListen, p.Tokens = settings.RemoteAccess(s.CIB)
		}
		if p.Tokens != known {
			known = p.Tokens
			n.d.notify.Notify()
		}
		changed := web
		if p.WebListen == listening {
			changed = nil
		}
		wanted := known != ""
		switch {
		case wanted && stop == nil:
			l := n.peer.Listener(peer.ALPNAccess)
			stop = parallel.Start(n.ctx, func(ctx context.Context) { logEnd(ctx, n.log, "remote API access", n.d.server.ServeRemote(ctx, l)) })
		case !wanted && stop != nil:
			stop()
			stop = nil
		}
		select {
		case changed <- p.WebListen:
			listening = p.WebListen
		case _, ok := <-states:
			if !ok {
				states = nil
			}
		case <-informed:
		case <-n.ctx.Done():
			if stop != nil {
				stop()
			}
			return
		}
	}
}

// BrowsersAuthority is the certificate of the authority by which browsers know the cluster's page.
func (n member) BrowsersAuthority(context.Context) (string, error) {
	by, err := n.keys.Current().Current.Browsers()
	if err != nil {
		return "", err
	}
	return by.PEM(), nil
}

// IssueAccess draws the secret of an access token, which names every member that is there.
func (n member) IssueAccess(_ context.Context, expires time.Time) (text, hash string, err error) {
	addresses := []string{n.file.PeerAddress()}
	for _, m := range n.othersAlive() {
		if len(addresses) < accessAddresses {
			addresses = lists.AppendNew(addresses, m.PeerAddress())
		}
	}
	t, err := peer.NewToken(addresses, n.keys.Current().Current, expires)
	if err != nil {
		return "", "", err
	}
	return t.EncodeAccess(), t.SecretHash(), nil
}
