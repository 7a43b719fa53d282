package coordinator

import (
	"cmp"

	"paceline/agent/cib"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/agent/transition"
	"paceline/fencing"
)

// newFencer connects a Fencer to the Core.
func (c *Core) newFencer() *fencer.Fencer {
	return fencer.New(fencer.Host{
		Cluster: func() fencer.Cluster {
			return fencer.Cluster{
				CIB: c.snap.CIB, Self: c.cfg.Self, Voters: c.voters, HeardAgain: c.cfg.Timing.HeardAgain, Rand: c.cfg.Rand, Describe: c.cfg.FenceAgent,
				Ready: c.ready, Replanning: c.dirty != "", Transition: c.machine != nil, Committing: len(c.commits) > 0, Waiting: c.polling, Regrouping: c.changingVoters,
			}
		},
		Link: c.link, Live: c.live, Commit: c.commit, Say: c.say, WakeAt: c.wakeAt, Before: c.before, Replan: c.replan, Disconnect: c.dropSession,
		PoweredOff: c.poweredOff, Fenced: c.fenced, QuorateWithout: c.quorateWithout,
	}, c.sendFence)
}

func (c *Core) link(node string) fencer.Link {
	l := fencer.Link{Up: c.isUp(node), Tied: lifecycle.Latest(c.cluster.Elected, c.tied[node]), Heard: c.heard[node]}
	l.Reachable = heard(c.view, c.snap.CIB, node) || l.Up && c.isRemote(node)
	if st := c.stateByName(node); st != nil {
		m, _ := c.view.ByID(st.ID)
		l.Committing, l.Spared, l.Boot = c.isChanging(st.ID), lifecycle.Reboot.End(&c.member(st.ID).Node), cmp.Or(m.Boot, st.Boot)
		if s := c.sessions[node]; l.Up {
			l.Relayed, l.Boot = s.Via != "", s.Boot
		}
		l.Heartbeats, l.Restarting = m.Alive() && cmp.Or(m.Boot, l.Boot) == l.Boot, m.Refused || lifecycle.Restarting(st)
	}
	return l
}

// fenced releases what waits for a committed fencing (safety rule 2), or plans again.
func (c *Core) fenced(ev cib.FenceEvent) {
	why, unfenced := ev.Target+" was fenced", ev.Action == fencing.On
	if c.machine != nil {
		for _, a := range c.machine.Flying(transition.KindFence) {
			if a.Node == ev.Target && (a.Operation == fencing.On) == unfenced {
				c.machine.Confirm(a.ID)
				why = ""
			}
		}
	}
	if unfenced { // resources may be placed there now
		why = ev.Target + " was unfenced"
	}
	if why != "" {
		c.afresh()
		c.replan(why)
	}
}

// heard reports whether gossip has the node alive that is known by that name, whatever it is called now.
func heard(v membership.View, c *cib.CIB, name string) bool {
	m, _ := v.Member(name)
	if c != nil {
		if known := c.NodeByName(name); known != nil {
			m, _ = v.ByID(known.ID)
		}
	}
	return m.Alive()
}
