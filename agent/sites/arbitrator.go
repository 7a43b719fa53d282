package sites

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"paceline/agent/network/peer"
	"paceline/agent/sites/register"
	"paceline/agent/sys/lists"
)

// ArbitratorIdentity is an arbitrator's name, address and inter-site key, as stored in its file.
type ArbitratorIdentity struct {
	Name   string `json:"name"`
	Listen string `json:"listen"` // host:port
	Key    string `json:"key"`
}

// ArbitratorConfig configures an arbitrator. Listen and Dial are nil for the kernel's network.
type ArbitratorConfig struct {
	File    *File
	Uptime  func() register.Reading
	Listen  func(ctx context.Context, address string) (net.Listener, error)
	Dial    dialer
	Logger  *slog.Logger
	Version string // daemon version
}

// Arbitrator is a member that votes on tickets and runs no resources.
type Arbitrator struct {
	c        ArbitratorConfig
	acceptor *Acceptor
	peer     *peer.Peer
	link     *link
}

// NewArbitrator opens the listening port of an arbitrator that has joined.
func NewArbitrator(c ArbitratorConfig) (*Arbitrator, error) {
	kept, place := c.File.Load(), c.File.Identity()
	if kept.Roster.Number == 0 {
		return nil, errors.New("start the arbitrator: this machine never completed its join (hint: delete the file and join again)")
	}
	key, err := peer.ParseKey(place.Key)
	if err != nil {
		return nil, fmt.Errorf("start the arbitrator: %w", err)
	}
	p, err := peer.New(peer.Config{
		Keys: []peer.Key{key}, Identity: peer.Identity{Cluster: kept.Group, Node: place.Name, ID: kept.Self}, Listen: place.Listen,
		NetListen: c.Listen, NetDial: c.Dial, Logger: c.Logger,
	})
	if err != nil {
		return nil, fmt.Errorf("start the arbitrator: %w", err)
	}
	return &Arbitrator{c: c, acceptor: NewAcceptor(c.File, c.Uptime), peer: p, link: newLink(p)}, nil
}

// Run answers the sites until ctx ends, and closes the port.
func (a *Arbitrator) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	name := a.c.File.Identity().Name
	var wg sync.WaitGroup
	wg.Go(func() {
		a.link.serve(ctx, func(ctx context.Context, q Request) (Reply, error) {
			if q.Change != nil || q.Claim != "" {
				return Reply{}, fmt.Errorf("%s is an arbitrator: send the request to a site", name)
			}
			r, err := a.acceptor.Answer(ctx, q)
			r.Version = a.c.Version
			return r, err
		}, func(peer.JoinRequest) (peer.JoinReply, error) {
			return peer.JoinReply{}, fmt.Errorf("%s is an arbitrator and does not issue tokens", name)
		})
	})
	served := make(chan error, 1)
	wg.Go(func() { served <- a.peer.Serve() })
	var err error
	select {
	case err = <-served:
	case <-ctx.Done():
	}
	cancel()
	a.peer.Close()
	wg.Wait()
	return err
}

// View returns the arbitrator's local state. It contacts no member, so it has no reachability information.
func (a *Arbitrator) View() *View {
	kept, v := a.c.File.Load(), a.c.File.View()
	for _, name := range lists.SortedKeys(kept.Records) {
		part := a.acceptor.Snapshot(name)
		if name == "" || part.Lease.Epoch == 0 {
			continue
		}
		t := Ticket{Name: name, Epoch: part.Lease.Epoch, Idle: part.Lease.Free && part.Lease.Holder == register.Nobody, Within: v.Rules.Wait() + v.Rules.Pause()*12/10}
		if m := kept.Roster.Find(part.Lease.Holder); m != nil && !part.Lease.Free {
			if t.Left = part.Left(a.c.Uptime()); t.Left > 0 {
				t.Holder = m.Name
			}
			if t.Left >= register.Forever/2 {
				t.Left, t.Stays = 0, m.Name+" reported that it may not stop its resources in time"
			}
		}
		v.Tickets = append(v.Tickets, t)
	}
	return v
}

// Leave asks a site to remove the arbitrator, and deletes its file. With alone, it deletes the file even if no site confirms.
func (a *Arbitrator) Leave(ctx context.Context, alone bool) error {
	if err := requestRemoval(ctx, a.c.File.Load(), a.link.send, alone); err != nil {
		return err
	}
	return a.c.File.Remove()
}

// JoinAsArbitrator joins this machine to the sites that issued a token, and returns once it is a member.
func JoinAsArbitrator(ctx context.Context, c ArbitratorConfig, t peer.Token, name, listen string, addresses []string) error {
	if kept := c.File.Load(); kept.Self != "" {
		return fmt.Errorf("this machine is already arbitrator %s", c.File.Identity().Name)
	}
	self := Member{ID: peer.NewID(), Name: name, Arbitrator: true, Addresses: addresses}
	group, key, err := fetchKey(ctx, t, name, self.ID, c.Dial)
	if err != nil {
		return err
	}
	if err := c.File.Init(self.ID, group, ArbitratorIdentity{Name: name, Listen: listen, Key: key.Hex()}); err != nil {
		return err
	}
	p, err := peer.New(peer.Config{Keys: []peer.Key{key}, Identity: peer.Identity{Cluster: group, Node: name, ID: self.ID}, NetDial: c.Dial, Logger: c.Logger})
	if err != nil {
		return err
	}
	defer p.Close()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	r, err := newLink(p).send(ctx, Member{Name: "the site that issued the token", Addresses: t.Addresses},
		Request{Change: &Change{Enter: &self}})
	if err == nil {
		err = r.Roster.checkProtocol()
	}
	if err == nil {
		err = c.File.SaveRoster(ctx, r.Roster)
	}
	if err != nil {
		_ = c.File.Remove() // the join failed, so the file is useless
		return fmt.Errorf("join the sites: %w", err)
	}
	return nil
}
