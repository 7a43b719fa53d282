package dataplane

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"paceline/resources/agents/balancer/pool"
)

// repairs repairs the tables of the first host, and expects that so many need it.
func (f *farm) repairs(t *testing.T, want int, active bool) {
	t.Helper()
	f.hosts[0].In(t, func() error {
		var all []string
		for _, kind := range []Kind{Holders, Members} {
			names, err := f.kernels[0].repair(kind, func(string) bool { return active })
			if all = append(all, names...); err != nil {
				return err
			}
		}
		if len(all) != want {
			return fmt.Errorf("repaired %q, want %d tables", all, want)
		}
		return nil
	})
}

// A saved ruleset loads at boot and live, also after the pool has changed. Its copies of the tables are replaced or removed.
func TestSavedRuleset(t *testing.T) {
	every(t, func(t *testing.T, params map[string]string) {
		for _, full := range []bool{false, true} {
			if full {
				params = with(params, "ports", "80:8080 81 53:5353/udp 90-92", "persist", "source", "persist_timeout", "2h")
			}
			t.Run(fmt.Sprint("all features ", full), func(t *testing.T) { checkSavedRuleset(t, params, full) })
		}
	})
}

func checkSavedRuleset(t *testing.T, params map[string]string, full bool) {
	f, file, tables := newFarm(t, 2, params), filepath.Join(t.TempDir(), "saved"), 1
	shell := func(line string) {
		t.Helper()
		command(t, f.hosts[0], "", "sh", "-ec", line, file)
	}
	nft(t, f.hosts[0], "table ip paceline-operator { chain input { tcp dport 6379 drop; }; }")
	f.gate = full
	f.open(t, 100, 100)
	if !f.service.NAT {
		tables++
		f.join(t, 0, f.address(1))
		f.held.Watched = []netip.Addr{f.address(1)}
		f.hosts[0].In(t, func() error { return f.kernels[0].SetHolder(f.held) })
	}
	all, _ := f.dials(t, 10, 80)
	shell(`nft list ruleset >$0; unshare -n nft -f $0`)
	f.hold(t, 0, f.members(0, 100))
	for _, load := range []string{`nft -f $0`, `(echo flush ruleset; cat $0) >$0.new; nft -f $0.new`} {
		f.repairs(t, 0, true)
		shell(load)
		f.repairs(t, tables, true)
		alive(t, all)
	}
	shell(`nft flush ruleset`)
	f.repairs(t, tables, true)
	all, by := f.dials(t, 10, 80)
	if by["host2"] != 10 {
		t.Errorf("connections went to %v, want the current pool", by)
	}
	f.kernels[0].Close() // the daemon restarts
	f.repairs(t, 0, true)
	alive(t, all)
	shell(`nft flush ruleset; nft -f $0`)
	f.repairs(t, tables, false)
	shell(`test "$(nft list tables)" = "table ip paceline-operator"`)
}

func TestConnectionsOfAnEarlierRelease(t *testing.T) {
	f := newFarm(t, 1, ways["IPv4"])
	nft(t, f.hosts[0], `table ip paceline-front { map connections {
		type ipv4_addr . inet_proto . inet_service . inet_service : mark; flags timeout; elements = { 10.66.0.9 . tcp . 999 . 80 timeout 1h : `+fmt.Sprint(pool.Numbers(f.members(100))[f.members(100)[0].Endpoint()])+` }
	}; }`)
	f.open(t, 100)
	command(t, f.hosts[0], "", "sh", "-c", "nft list map ip paceline-front "+flowsName+" | grep 10.66.0.9 && ! nft list map ip paceline-front connections")
}

// Connections that send between a flush and the repair survive, also those that are older than the pool or newer than a saved copy.
func TestFlushedByOthers(t *testing.T) {
	every(t, func(t *testing.T, params map[string]string) {
		f, file := newFarm(t, 2, params), filepath.Join(t.TempDir(), "saved")
		nft(t, f.hosts[0], "flush ruleset")
		f.open(t, 100, 100)
		if f.kernels[0].written[Holders.table("front", f.service.Address)].guard == nil {
			f.hosts[0].In(t, func() error {
				if exec.CommandContext(t.Context(), "nft", "add table ip owned { flags owner; }").Run() == nil {
					return errors.New("the table has no guard")
				}
				return nil
			})
			t.Skip("tables cannot have an owner before Linux 5.13")
		}
		command(t, f.hosts[0], "", "sh", "-c", "(echo flush ruleset; nft list ruleset) >$0", file)
		older, _ := f.dials(t, 12, 80)
		f.hold(t, 0, f.members(0, 100))
		f.hosts[0].In(t, func() error { f.kernels[0].backUp(); return nil })
		newer, _ := f.dials(t, 12, 80)
		all := append(older, newer...)
		saved, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		nft(t, f.hosts[1], "flush ruleset")
		for _, rules := range []string{"flush ruleset", string(saved)} {
			nft(t, f.hosts[0], rules)
			for _, c := range all { // the start of the line that alive completes
				if _, err := c.Write([]byte(" ")); err != nil {
					t.Fatal(err)
				}
			}
			f.repairs(t, len(f.kernels[0].written), true)
			alive(t, all)
		}
	})
}
