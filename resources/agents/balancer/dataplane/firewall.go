package dataplane

import (
	"context"
	"encoding/binary"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"paceline/agent/sys/lists"
	"paceline/resources/host/netinfo"
	"paceline/resources/host/statefile"
)

// NeedsGate reports whether the host's input rules treat translated connections specially. firewalld accepts them all.
func NeedsGate(family netip.Addr) (bool, error) {
	if legacyFirewalld(family) {
		return true, nil
	}
	return inputTestsTranslation(family)
}

// legacyFirewalld reports whether firewalld may be using iptables-legacy, whose rules netlink does not show.
func legacyFirewalld(family netip.Addr) bool {
	file := "/proc/thread-self/net/ip_tables_names"
	if family.Is6() {
		file = "/proc/thread-self/net/ip6_tables_names"
	}
	tables, _ := os.ReadFile(file) // absent without the module
	return statefile.Exists("/run/firewalld") && slices.Contains(strings.Fields(string(tables)), "filter")
}

func inputTestsTranslation(family netip.Addr) (bool, error) {
	chains, err := (&nftables.Conn{}).ListChains()
	if err != nil {
		return false, err
	}
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	for _, c := range chains {
		onInput := c.Type == filter && c.Hooknum != nil && *c.Hooknum == *input
		if !onInput || c.Table.Family != nftables.TableFamilyINet && c.Table.Family != familyOf(family) {
			continue
		}
		for names, i := []string{c.Name}, 0; i < len(names); i++ {
			scan, err := scanChain(conn, c.Table, names[i])
			if err != nil || scan.found {
				return scan.found, err
			}
			for _, name := range scan.targets {
				names = lists.AppendNew(names, name)
			}
		}
	}
	return false, nil
}

// chainScan is what a chain's rules contain.
type chainScan struct {
	found   bool     // a test for translated connections
	targets []string // chains that they jump to
}

// scanChain decodes rules itself, because the library fails on expressions that it knows only in part.
func scanChain(conn *netlink.Conn, t *nftables.Table, chain string) (scan chainScan, err error) {
	rules, err := listRules(conn, t, netlink.Attribute{Type: unix.NFTA_RULE_CHAIN, Data: []byte(chain + "\x00")})
	for _, rule := range rules {
		scan.rule(attribute(rule, unix.NFTA_RULE_EXPRESSIONS))
	}
	return scan, err
}

// listRules returns the attributes of each rule in a table, or of those that the selectors match.
func listRules(conn *netlink.Conn, t *nftables.Table, selectors ...netlink.Attribute) (out [][]byte, err error) {
	const header = 4
	rules, err := conn.Execute(request(unix.NFT_MSG_GETRULE, netlink.Dump, t, selectors...))
	for _, rule := range rules {
		if len(rule.Data) > header {
			out = append(out, rule.Data[header:])
		}
	}
	return out, err
}

// The state mask of iptables' conntrack match (linux/netfilter/xt_conntrack.h), and its bit for --ctstate DNAT.
const (
	stateMaskOffset = 150
	stateDNAT       = 1 << 7
)

func (scan *chainScan) rule(expressions []byte) {
	list, _ := netlink.UnmarshalAttributes(expressions) // a malformed rule has none
	status := false                                     // the previous expression has loaded the conntrack status
	for _, x := range list {
		name, data := text(attribute(x.Data, unix.NFTA_EXPR_NAME)), attribute(x.Data, unix.NFTA_EXPR_DATA)
		if status {
			mask := attribute(data, unix.NFTA_BITWISE_MASK, unix.NFTA_DATA_VALUE)
			scan.found = scan.found || name != "bitwise" || len(mask) != 4 || binary.NativeEndian.Uint32(mask)&translated != 0
		}
		status = name == "ct" && slices.Equal(attribute(data, unix.NFTA_CT_KEY), bigEndian.AppendUint32(nil, unix.NFT_CT_STATUS))
		switch {
		case name == "match" && text(attribute(data, unix.NFTA_MATCH_NAME)) == "conntrack":
			if info := attribute(data, unix.NFTA_MATCH_INFO); len(info) >= stateMaskOffset+2 {
				scan.found = scan.found || binary.NativeEndian.Uint16(info[stateMaskOffset:])&stateDNAT != 0
			}
		case name == "immediate":
			if to := text(attribute(data, unix.NFTA_IMMEDIATE_DATA, unix.NFTA_DATA_VERDICT, unix.NFTA_VERDICT_CHAIN)); to != "" {
				scan.targets = append(scan.targets, to)
			}
		}
	}
}

// attribute returns a nested netlink attribute, or nil.
func attribute(b []byte, path ...uint16) []byte {
	for _, kind := range path {
		list, _ := netlink.UnmarshalAttributes(b) // malformed data has none
		i := slices.IndexFunc(list, func(a netlink.Attribute) bool { return a.Type&^(netlink.Nested|netlink.NetByteOrder) == kind })
		if i < 0 {
			return nil
		}
		b = list[i].Data
	}
	return b
}

func text(b []byte) string { return strings.TrimRight(string(b), "\x00") }

// rulesetPause limits how often WatchRuleset reports.
const rulesetPause = 50 * time.Millisecond

// WatchRuleset returns a channel that receives after changes of any nftables rules, until ctx ends.
func WatchRuleset(ctx context.Context) (<-chan struct{}, error) {
	return netinfo.Changes(ctx, unix.NETLINK_NETFILTER, 1<<(unix.NFNLGRP_NFTABLES-1), rulesetPause)
}
