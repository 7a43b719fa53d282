package lab

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// dropRule drops a share of the frames that a bridge forwards. An empty name matches every interface.
type dropRule struct {
	bridge, in, out string
	percent         int
}

// dropRules returns a rule for each direction and each network to which it applies.
func dropRules(cuts map[Direction]int, links int) []dropRule {
	var rules []dropRule
	for _, d := range slices.SortedFunc(maps.Keys(cuts), func(a, b Direction) int { return cmp.Compare(a.String(), b.String()) }) {
		for link := range links {
			in, from := cableOf(d.From, link)
			out, to := cableOf(d.To, link)
			if !from || !to {
				continue
			}
			rule := dropRule{in: in, out: out, percent: cuts[d]}
			if in == "" && out == "" {
				rule.bridge = bridgeName(link)
			}
			rules = append(rules, rule)
		}
	}
	return rules
}

// cableOf returns the interface that one end of a direction has on a network ("" for all), and whether it includes that network.
func cableOf(end string, link int) (name string, included bool) {
	machine, only, one := strings.Cut(end, "@")
	if machine != "*" {
		name = cableName(machine, link)
	}
	return name, !one || only == strconv.Itoa(link)
}

func (r dropRule) expressions() []expr.Any {
	var all []expr.Any
	match := func(key expr.MetaKey, name string) {
		if name != "" {
			padded := make([]byte, unix.IFNAMSIZ)
			copy(padded, name)
			all = append(all, &expr.Meta{Key: key, Register: 1}, &expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: padded})
		}
	}
	match(expr.MetaKeyBRIIIFNAME, r.bridge)
	match(expr.MetaKeyIIFNAME, r.in)
	match(expr.MetaKeyOIFNAME, r.out)
	if r.percent < 100 {
		// The kernel compares bytes. Both numbers are below 256, so their byte order does not matter.
		all = append(all, &expr.Numgen{Register: 1, Modulus: 100, Type: unix.NFT_NG_RANDOM},
			&expr.Cmp{Op: expr.CmpOpLt, Register: 1, Data: binaryutil.NativeEndian.PutUint32(uint32(r.percent))})
	}
	return append(all, &expr.Verdict{Kind: expr.VerdictDrop})
}

// drop replaces the rules on the bridges, in one transaction.
func (n *network) drop(rules []dropRule) error {
	conn, err := nftables.New(nftables.WithNetNSFd(int(n.ns)), nftables.WithSockOptions(largeBuffers))
	if err != nil {
		return fmt.Errorf("cut links: %w", err)
	}
	table := conn.AddTable(&nftables.Table{Family: nftables.TableFamilyBridge, Name: "lab"})
	conn.DelTable(table)
	if len(rules) > 0 {
		chain := conn.AddChain(&nftables.Chain{
			Name: "cuts", Table: conn.AddTable(table), Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookForward, Priority: nftables.ChainPriorityFilter,
		})
		for _, r := range rules {
			conn.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: r.expressions()})
		}
	}
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("cut links with nftables' bridge family: %w", err)
	}
	return nil
}

// largeBuffers makes room for the rules of a partition between many nodes, and for the kernel's echo of each.
func largeBuffers(c *netlink.Conn) error {
	const size = 16 << 20
	return errors.Join(c.SetWriteBuffer(size), c.SetReadBuffer(size))
}
