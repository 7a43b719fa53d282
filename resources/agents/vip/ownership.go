package vip

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"

	"paceline/resources"
	"paceline/resources/host/netinfo"
)

// addressRecord is what a start records about the address that it adds.
type addressRecord struct {
	Address netip.Prefix `json:"address"` // with its prefix length
	Link    int          `json:"link"`    // the index survives a rename of the interface
}

func bitsOf(a netlink.Addr) int {
	ones, _ := a.Mask.Size()
	return ones
}

// loadRecord returns a resource's record, if it is for this address.
func (r *Runner) loadRecord(resource string, ip netip.Addr) (h addressRecord, ok bool) {
	return h, r.notes.Load(resource, &h) && h.Address.Addr() == ip
}

// note records a resource's address. If that fails, only the parameters identify it.
func (r *Runner) note(resource string, ip netip.Addr, bits, link int) {
	if err := r.notes.Save(resource, addressRecord{netip.PrefixFrom(ip, bits), link}); err != nil {
		r.log.Warn("cannot record the address; it will be identified by its parameters only", "res", resource, "err", err)
	}
}

// find lists this node's instances of the address, the resource's own and foreign ones. It owns what a start recorded or, without a record
// (an earlier release, or added by an operator), what matches its parameters.
func (r *Runner) find(resource string, s settings) (ours, foreign []netlink.Addr, err error) {
	all, err := s.where()
	if err != nil || len(all) == 0 {
		return nil, nil, err
	}
	if h, ok := r.loadRecord(resource, s.ip); ok {
		of := func(a netlink.Addr) bool { return a.LinkIndex == h.Link && bitsOf(a) == h.Address.Bits() }
		if !slices.ContainsFunc(all, of) { // the prefix length was changed externally
			of = func(a netlink.Addr) bool { return a.LinkIndex == h.Link }
		}
		if slices.ContainsFunc(all, of) {
			ours, foreign = split(all, of)
			return ours, foreign, nil
		}
	}
	if r.protected(s.ip) {
		return nil, all, nil
	}
	made, err := s.matcher()
	if err != nil {
		return nil, nil, err
	}
	ours, foreign = split(all, made)
	return ours, foreign, nil
}

func split(all []netlink.Addr, of func(netlink.Addr) bool) (yes, no []netlink.Addr) {
	for _, a := range all {
		if of(a) {
			yes = append(yes, a)
		} else {
			no = append(no, a)
		}
	}
	return yes, no
}

// matcher returns a predicate for the addresses that a start with these settings would have added, by interface and prefix length. Unset
// values follow from the subnets that contain the address.
func (s settings) matcher() (func(netlink.Addr) bool, error) {
	all, err := netinfo.Addresses(nil, s.ip)
	if err != nil {
		return nil, err
	}
	lengths := subnets(all, s.ip)
	return func(a netlink.Addr) bool {
		l, err := netlink.LinkByIndex(a.LinkIndex)
		if err != nil {
			return false
		}
		here := lengths[a.LinkIndex]
		switch {
		case s.nic != "":
			if !hasName(l, s.nic) {
				return false
			}
		case len(here) == 0 && (len(lengths) > 0 || l.Attrs().Flags&net.FlagLoopback != 0):
			return false
		}
		if s.bits >= 0 {
			return s.bits == bitsOf(a)
		}
		return len(here) == 0 || slices.Contains(here, bitsOf(a))
	}, nil
}

// servesBehindBalancer reports whether an address is the host address on lo that a real server needs for direct server return. The virtual IP
// can be added beside it, and leaves it alone.
func (s settings) servesBehindBalancer(a netlink.Addr) bool {
	l, err := netlink.LinkByIndex(a.LinkIndex)
	return err == nil && l.Attrs().Flags&net.FlagLoopback != 0 && bitsOf(a) == s.ip.BitLen() && !hasName(l, s.nic)
}

// hasName also matches a link's alternative names.
func hasName(l netlink.Link, name string) bool {
	return l.Attrs().Name == name || slices.Contains(l.Attrs().AltNames, name)
}

// describeForeign says where a foreign instance of the address is.
func describeForeign(foreign []netlink.Addr) string {
	a := foreign[0]
	on := fmt.Sprintf("interface %d", a.LinkIndex)
	if l, err := netlink.LinkByIndex(a.LinkIndex); err == nil {
		on = l.Attrs().Name
	}
	return fmt.Sprintf("%s has %s, which this resource did not add", on, a.IPNet)
}

// notRunning is the result if the address is absent or foreign.
func notRunning(foreign []netlink.Addr) resources.Result {
	if len(foreign) == 0 {
		return resources.Result{Code: resources.NotRunning}
	}
	return resources.Errorf(resources.NotRunning, "%s", describeForeign(foreign))
}

// Started reports whether a resource has added its address in this boot, and has not been stopped.
func (r *Runner) Started(resource string) bool { return r.notes.Load(resource, &addressRecord{}) }
