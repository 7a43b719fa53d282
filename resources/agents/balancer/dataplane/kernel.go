package dataplane

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Kernel is the one socket by which a process changes its tables. The zero value is ready.
type Kernel struct {
	mu   sync.Mutex
	conn *nftables.Conn
	// written are the tables that this process has set and not removed.
	written map[nftables.Table]*contents

	// noRewrite lists the families in which the kernel refuses rules that change packets, as recent ones do in a user namespace.
	noRewrite []nftables.TableFamily
}

// Close closes the sockets and leaves the rules in place, without their guards.
func (k *Kernel) Close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.close()
	for t := range k.written {
		k.release(t)
	}
}

// release ends the protection of a table.
func (k *Kernel) release(t nftables.Table) {
	if c := k.written[t]; c != nil && c.guard != nil {
		_ = c.guard.CloseLasting()
	}
	delete(k.written, t)
}

func (k *Kernel) close() {
	if k.conn != nil {
		_ = k.conn.CloseLasting()
		k.conn = nil
	}
}

func (k *Kernel) open() error {
	if k.conn != nil {
		return nil
	}
	conn, err := nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(c *netlink.Conn) error {
		return errors.Join(c.SetReadBuffer(socketBuffer), c.SetWriteBuffer(socketBuffer))
	}))
	if err != nil {
		return fmt.Errorf("connect to nftables: %w", explain(err))
	}
	k.conn = conn
	return nil
}

// socketBuffer holds the answers to the largest transaction, one for each message.
const socketBuffer = 16 << 20

// explain adds the likely cause to common kernel errors.
func explain(err error) error {
	switch {
	case errors.Is(err, unix.EPROTONOSUPPORT), errors.Is(err, unix.EAFNOSUPPORT), errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.EINVAL):
		return fmt.Errorf("this kernel lacks required nftables support (modules nf_tables, nft_ct, nft_nat, nft_hash, nft_dup_ipv4, nft_dup_ipv6): %w", err)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("requires root, or another process owns the table: %w", err)
	}
	return err
}

func familyOf(a netip.Addr) nftables.TableFamily {
	if a.Is4() {
		return nftables.TableFamilyIPv4
	}
	return nftables.TableFamilyIPv6
}

// change replaces the contents of a table.
func (k *Kernel) change(t nftables.Table, c *contents) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.install(t, c)
}

func (k *Kernel) install(t nftables.Table, c *contents) error {
	rewrite := !slices.Contains(k.noRewrite, t.Family)
	err := k.transact(t, c, rewrite, false)
	// Another program has changed the table meanwhile, or has defined its objects differently.
	recreate := errors.Is(err, unix.EEXIST) || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EBUSY)
	if recreate {
		err = k.transact(t, c, rewrite, recreate)
	}
	if rewrite && (errors.Is(err, unix.EPERM) || errors.Is(err, unix.EINVAL)) {
		if err = k.transact(t, c, false, recreate); err == nil {
			k.noRewrite = append(k.noRewrite, t.Family)
		}
	}
	if err != nil {
		return fmt.Errorf("set the rules of table %s: %w", t.Name, explain(err))
	}
	if k.written == nil {
		k.written = map[nftables.Table]*contents{}
	}
	if old := k.written[t]; old != nil {
		c.guard = old.guard
	} else {
		c.guard = openGuard(t, c.held)
	}
	k.written[t] = c
	return nil
}

// transact writes a table in one transaction. With recreate, it deletes the table first.
func (k *Kernel) transact(t nftables.Table, c *contents, rewrite, recreate bool) error {
	if err := k.open(); err != nil {
		return err
	}
	s := newScript(k.conn, &t)
	s.rewrite = rewrite
	maps.Copy(s.inherited, c.backup)
	var chains []*nftables.Chain
	var sets []*nftables.Set
	old, err := k.find(t)
	switch {
	case old == nil:
	case recreate || old.Flags != 0: // earlier releases set flags that cannot be cleared
		s.replaces = true
		k.conn.DelTable(&t)
	default:
		if chains, err = k.conn.ListChainsOfTableFamily(t.Family); err == nil {
			sets, err = k.conn.GetSets(&t)
		}
		if slices.ContainsFunc(sets, func(set *nftables.Set) bool { return set.Name == formerFlowsName || set.Name == "table" }) { // of an earlier release
			return k.transact(t, c, rewrite, true)
		}
	}
	if err == nil {
		k.conn.AddTable(&t)
		c.write(s)
		s.dropUnused(chains, sets)
		if c.rules, err = s.rules, errors.Join(s.errs...); err == nil {
			err = k.conn.Flush()
		}
	}
	if err != nil {
		k.close() // discards unread replies
	}
	return err
}

// CanGate reports whether Member.Gate has an effect. It is known after the first SetMember.
func (k *Kernel) CanGate(family netip.Addr) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !slices.Contains(k.noRewrite, familyOf(family))
}

// elements reads a set of a holder's table.
func (k *Kernel) elements(h Holder, name string) (*nftables.Set, []nftables.SetElement, error) {
	if err := k.open(); err != nil {
		return nil, nil, err
	}
	var all []nftables.SetElement
	set, err := k.conn.GetSetByName(new(Holders.table(h.Balancer, h.Service.Address)), name)
	if err == nil {
		all, err = k.conn.GetSetElements(set)
	}
	if err != nil {
		k.close()
	}
	return set, all, err
}

// remove deletes a table if it exists.
func (k *Kernel) remove(t nftables.Table) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.drop(t)
}

func (k *Kernel) drop(t nftables.Table) error {
	k.release(t)
	old, err := k.find(t)
	if old == nil {
		return err
	}
	k.conn.DelTable(&t)
	if err := k.conn.Flush(); err != nil {
		if k.close(); !errors.Is(err, unix.ENOENT) {
			return fmt.Errorf("remove table %s: %w", t.Name, explain(err))
		}
	}
	return nil
}

// find returns nil if the table does not exist.
func (k *Kernel) find(t nftables.Table) (*nftables.Table, error) {
	if err := k.open(); err != nil {
		return nil, err
	}
	tables, err := k.conn.ListTablesOfFamily(t.Family)
	if err != nil {
		k.close()
		return nil, fmt.Errorf("look up table %s: %w", t.Name, explain(err))
	}
	for _, o := range tables {
		if o.Name == t.Name {
			return o, nil
		}
	}
	return nil, nil
}

// tableExists restores a missing table if this process knows its contents.
func (k *Kernel) tableExists(t nftables.Table) (bool, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	old, err := k.find(t)
	if old == nil && k.written[t] != nil {
		return true, k.install(t, k.written[t])
	}
	return old != nil, err
}
