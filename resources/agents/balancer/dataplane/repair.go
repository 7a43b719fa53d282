package dataplane

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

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
	settle func() error // corrects the connections after a repair
	held   netip.Addr   // the virtual IP, in a holder's table
	rules  int
	guard  *nftables.Conn

	backup    map[string][]nftables.SetElement // of the dynamic maps
	backupDue time.Time
}

// signature is the user data of our rules. nft does not list data of this type, so a rule that was loaded from a file lacks it.
var signature = []byte{0x70, 1, 0}

// Kind identifies the tables of one agent: by their name, and by a chain that an operator's table of a similar name does not have.
type Kind struct{ prefix, chain string }

// The kinds of tables.
var (
	Holders = Kind{"paceline-", "provocations"}
	Members = Kind{"paceline-member-", "refusal"}
)

func (k Kind) table(balancer string, family netip.Addr) nftables.Table {
	return nftables.Table{Name: k.prefix + balancer, Family: familyOf(family)}
}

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
		case <-k.backUp():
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

// A backup is made after each change of the pool, and then at least backupInterval apart and for one part in backupShare of the time.
const backupInterval, backupShare = time.Minute, 1000

// backUp copies the known connections and clients, since the hash would misdirect those that are older than the pool after a flush. It
// returns when to call it again.
func (k *Kernel) backUp() (again <-chan time.Time) {
	k.mu.Lock()
	written := maps.Clone(k.written)
	k.mu.Unlock()
	for t, c := range written {
		began, backup := time.Now(), map[string][]nftables.SetElement{}
		if again = time.After(backupInterval); !c.held.IsValid() || began.Before(c.backupDue) {
			continue
		}
		for _, name := range []string{flowsName, clientsName} {
			backup[name] = liveElements(&t, name)
		}
		k.mu.Lock()
		if c.intact(&t) {
			c.backup, c.backupDue = backup, began.Add(max(backupInterval, backupShare*time.Since(began)))
		}
		k.mu.Unlock()
	}
	return again
}

// liveElements reads up to inheritedMax elements of a map that are not about to expire.
func liveElements(t *nftables.Table, name string) (out []nftables.SetElement) {
	all, _ := (&nftables.Conn{}).GetSetElements(&nftables.Set{Table: t, Name: name}) // it may not exist
	for _, e := range all {
		if e.Expires > closing && len(out) < inheritedMax {
			out = append(out, nftables.SetElement{Key: e.Key, Val: e.Val, Timeout: e.Timeout})
		}
	}
	return unique(out)
}

// intact reports whether a table has all of our rules, and no others.
func (c *contents) intact(t *nftables.Table) bool {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return false
	}
	// Closing waits until the kernel has freed the rules of the last change.
	defer func() { go func() { _ = conn.Close() }() }()
	rules, err := listRules(conn, t)
	return err == nil && len(rules) == c.rules &&
		!slices.ContainsFunc(rules, func(rule []byte) bool { return !slices.Equal(attribute(rule, unix.NFTA_RULE_USERDATA), signature) })
}

// inheritedMax keeps a transaction within the socket's buffer.
const inheritedMax = 50_000

// inherit converts the connections and clients in the table of an earlier release. Those that it misses are assigned by their hash.
func (s *script) inherit(h Holder) {
	marks, numbers, n := map[string][]byte{}, numbersOf(h.Members), h.Service.Address.BitLen()/8
	for at, former := range pool.Numbers(h.Members) {
		marks[string(native(former))] = native(numbers[at])
	}
	for from, to := range map[string]string{formerFlowsName: flowsName, clientsName: clientsName} {
		for _, e := range liveElements(s.table, from) {
			if mark := marks[string(e.Val)]; mark != nil && len(e.Key) >= n {
				s.inherited[to] = append(s.inherited[to], nftables.SetElement{Key: slices.Concat(e.Key[n:], e.Key[:n]), Val: mark, Timeout: e.Timeout})
			}
		}
	}
}
