package dataplane

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"paceline/resources/agents/balancer/pool"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Operators flush the ruleset, save it with `nft list ruleset`, and load that file again, live or at boot. So the tables have no owner, use
// only what nft can read back, and are compared with what they should be after every change of the ruleset.

// contents is what a table should have.
type contents struct {
	write  func(*script)
	settle func() error
	rules  int
}

// signature is the user data of our rules. nft does not list data of this type, so a rule that was loaded from a file lacks it.
var signature = []byte{0x70, 1, 0}

// Kind identifies the tables of one agent: by their name, and by a chain that an operator's table of a similar name does not have.
type Kind struct{ prefix, chain string }

// The kinds of tables.
var (
	Holders = Kind{holderTable(""), "provocations"}
	Members = Kind{memberTable(""), "refusal"}
)

// Maintain repairs the tables of a kind until ctx ends. active reports whether a balancer's table belongs on this node.
func (k *Kernel) Maintain(ctx context.Context, kind Kind, active func(balancer string) bool, log *slog.Logger) {
	changed, err := WatchRuleset(ctx)
	if err == nil {
		_, err = (&nftables.Conn{}).ListTables()
	}
	if err != nil {
		log.Debug("nftables is not available", "err", err)
		return
	}
	for ctx.Err() == nil {
		if tables, err := k.repair(kind, active); err != nil {
			log.Warn("cannot repair the load balancer's nftables rules", "err", err)
		} else if len(tables) > 0 {
			log.Info("restored or removed nftables tables that another program had changed", "tables", tables)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// repair restores the tables that were changed, removes stale copies, and returns the names of both.
func (k *Kernel) repair(kind Kind, active func(balancer string) bool) (names []string, err error) {
	var restored []*contents
	k.mu.Lock()
	for t, c := range k.written {
		if !c.intact(&t) {
			names, restored, err = append(names, t.Name), append(restored, c), errors.Join(err, k.install(t, c))
		}
	}
	chains, listed := (&nftables.Conn{}).ListChains()
	for _, c := range chains {
		t := nftables.Table{Name: c.Table.Name, Family: c.Table.Family}
		if balancer, ok := strings.CutPrefix(t.Name, kind.prefix); ok && c.Name == kind.chain && k.written[t] == nil && !active(balancer) {
			names, err = append(names, t.Name), errors.Join(err, k.drop(t))
		}
	}
	k.mu.Unlock()
	for _, c := range restored {
		err = errors.Join(err, c.settle())
	}
	return names, errors.Join(err, listed)
}

// intact reports whether a table has all of our rules, and no others.
func (c *contents) intact(t *nftables.Table) bool {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return false
	}
	// Closing waits until the kernel has freed the rules of the last change.
	defer func() { go func() { _ = conn.Close() }() }()
	rules, err := listRules(conn, t, "")
	return err == nil && len(rules) == c.rules &&
		!slices.ContainsFunc(rules, func(rule []byte) bool { return !slices.Equal(attribute(rule, unix.NFTA_RULE_USERDATA), signature) })
}

// inheritedMax keeps a transaction within the socket's buffer.
const inheritedMax = 50_000

// inherit converts the connections and clients in the table of an earlier release. Those that it misses are assigned by their hash.
func (s *script) inherit(h Holder) {
	s.inherited = map[string][]nftables.SetElement{}
	marks, numbers, n := map[string][]byte{}, numbersOf(h.Members), h.Service.Address.BitLen()/8
	for at, former := range pool.Numbers(h.Members) {
		marks[string(native(former))] = native(numbers[at])
	}
	for from, to := range map[string]string{formerFlowsName: flowsName, clientsName: clientsName} {
		all, _ := (&nftables.Conn{}).GetSetElements(&nftables.Set{Table: s.table, Name: from}) // it may not exist
		for _, e := range unique(all[:min(len(all), inheritedMax)]) {
			if mark := marks[string(e.Val)]; mark != nil && len(e.Key) >= n {
				s.inherited[to] = append(s.inherited[to], nftables.SetElement{Key: slices.Concat(e.Key[n:], e.Key[:n]), Val: mark, Timeout: e.Timeout})
			}
		}
	}
}
