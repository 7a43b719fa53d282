package vip

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"

	"paceline/resources/host/netinfo"
)

// The kernel of a node that hangs still answers probes. So the daemon answers every probe as well, by sending the same probe back to
// its MAC address. No kernel does that, and it changes no neighbor's cache. It also identifies a peer whose MAC address is not known yet.

func isUnicast(frame []byte) bool { return frame[0]&1 == 0 }

// peersNote names the note with the peers that may have the address too.
func (s settings) peersNote() string { return "peers-" + s.ip.String() + "-" + s.nic }

// DefendAddress implements cluster.Segment.
func (r *Runner) DefendAddress(ctx context.Context, params map[string]string, peers []string, claimed func()) error {
	s, link, err := locate(params)
	if err != nil {
		return err
	}
	seg, err := openSegment(link, s.ip)
	if err != nil {
		return err
	}
	defer func() { _, _ = seg.conn.Close(), r.node.Forget(s.peersNote()) }()
	if s.ip.Is4() {
		const target = 14 + 24
		filter, _ := bpf.Assemble([]bpf.Instruction{
			bpf.LoadAbsolute{Off: target, Size: 4},
			bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: binary.BigEndian.Uint32(s.ip.AsSlice()), SkipTrue: 1},
			bpf.RetConstant{Val: frameMax},
			bpf.RetConstant{},
		})
		_ = seg.conn.SetBPF(filter) // it only saves work
	}
	if err := r.node.Save(s.peersNote(), peers); err != nil {
		return err
	}
	_, err = seg.listen(ctx, time.Time{}, func(frame []byte) bool {
		mac, owns, wants := claim(frame, s.ip)
		if isUnicast(frame) || !wants && (!owns || !slices.Contains(peers, mac.String())) {
			return false
		}
		have, _ := netinfo.Find(s.ip) // the peer repeats its frame
		switch {
		case !slices.ContainsFunc(have, func(a netlink.Addr) bool { return a.LinkIndex == link.Attrs().Index }):
		case owns:
			claimed()
		default:
			reply := question(seg.mac, s.ip)
			copy(reply, mac)
			_ = seg.send(reply)
		}
		return false
	})
	return err
}
