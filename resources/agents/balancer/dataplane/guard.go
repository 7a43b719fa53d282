package dataplane

import (
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// A guard is a second table, which protects connections between a flush of the ruleset and the repair. It keeps conntrack and NAT
// running, and on the holder it drops the packets that the kernel would otherwise answer with a reset.
//
// A guard belongs to a socket (Linux 5.13), so a flush skips it, and it ends with the process. nft would fail to load a saved copy over it.
// Its name therefore ends in a space, which nft does not read back: the copy is another table, and ends with nft.
const guardSuffix = ".guard "

// flagOwner is NFT_TABLE_F_OWNER.
const flagOwner = 2

// openGuard creates the guard of a table. held is the virtual IP if the table is a holder's. It returns nil if the kernel refuses.
func openGuard(t nftables.Table, held netip.Addr) *nftables.Conn {
	t.Name += guardSuffix
	var raw *netlink.Conn
	conn, err := nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(c *netlink.Conn) error { raw = c; return nil }))
	if err != nil {
		return nil
	}
	s := newScript(conn, &t)
	s.hook("keep-nat", nat, prerouting, afterOthers)
	rule := inState(expr.CtStateBitNEW | expr.CtStateBitINVALID)
	if held.IsValid() {
		s.rule(s.hook("unbalanced", filter, input, mangle+1), s.to(held), part{tag(), not(native(tagBalanced))}, rule, drop)
	} else {
		s.rule(s.chain("keep-conntrack"), rule)
	}
	if addOwnedTable(raw, t) != nil || conn.Flush() != nil {
		_ = conn.CloseLasting()
		return nil
	}
	return conn
}

// passGuard shows the guard that the holder's table exists.
func (s *script) passGuard(held netip.Addr) {
	s.rule(s.hook("balanced", filter, input, mangle), s.to(held), tagAs(tagBalanced))
}

// addOwnedTable sends its own transaction, because the library cannot set the flags of a table.
func addOwnedTable(conn *netlink.Conn, t nftables.Table) error {
	batch := netlink.Message{Header: netlink.Header{Type: unix.NFNL_MSG_BATCH_BEGIN, Flags: netlink.Request}, Data: []byte{3: unix.NFNL_SUBSYS_NFTABLES}}
	all := []netlink.Message{batch, request(unix.NFT_MSG_NEWTABLE, netlink.Acknowledge|netlink.Create, &t,
		netlink.Attribute{Type: unix.NFTA_TABLE_FLAGS, Data: []byte{3: flagOwner}}), batch}
	all[2].Header.Type = unix.NFNL_MSG_BATCH_END
	_, err := conn.SendMessages(all)
	if err == nil {
		_, err = conn.Receive()
	}
	return err
}

// request builds a message about a table or its rules. Both name the table in the same attribute.
func request(kind netlink.HeaderType, flags netlink.HeaderFlags, t *nftables.Table, more ...netlink.Attribute) netlink.Message {
	data, _ := netlink.MarshalAttributes(append(more, netlink.Attribute{Type: unix.NFTA_TABLE_NAME, Data: []byte(t.Name + "\x00")})) // they are short
	return netlink.Message{
		Header: netlink.Header{Type: unix.NFNL_SUBSYS_NFTABLES<<8 | kind, Flags: netlink.Request | flags},
		Data:   slices.Concat([]byte{byte(t.Family), unix.NFNETLINK_V0, 0, 0}, data),
	}
}
