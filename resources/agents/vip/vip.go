package vip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"paceline/resources"
	"paceline/resources/host/netinfo"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
)

// Agent is the agent's name.
var Agent = supervisor.Builtin("vip")

var meta = resources.MetaData{
	Name: "vip", AgentVersion: "1.0",
	ShortDesc: "Virtual IP (floating IP) address, IPv4 or IPv6",
	LongDesc: "Adds an IP address to a network interface after checking that no other host uses it, and announces it with gratuitous ARP or unsolicited " +
		"neighbor advertisements, immediately and again later. Loss of the address or the link is detected immediately. If the address was added to " +
		"the node outside the cluster, it is left untouched: the resource counts as stopped on that node, and a start reports where the address is. " +
		"When systemd-networkd reconfigures an interface (networkctl reconfigure, or a tool that calls it), it removes addresses that are not in its " +
		"own files. The address is restored immediately, but the resources after it in its group are restarted. To prevent that, set " +
		"KeepConfiguration=static in the [Network] section of the interface's .network file.",
	Parameters: []resources.Parameter{
		{Name: "ip", Required: true, Unique: true, ShortDesc: "Virtual IP address, IPv4 or IPv6"},
		{Name: "cidr_netmask", Type: "integer", ShortDesc: "Prefix length of the subnet; by default that of the interface's subnet"},
		{Name: "nic", ShortDesc: "Network interface; by default the one whose subnet contains the address"},
		{Name: "label", ShortDesc: "Address label for legacy tools, as INTERFACE:NAME; up to 15 characters, IPv4 only"},
		{Name: "dad", Type: "boolean", Default: "yes", ShortDesc: "Duplicate address detection: refuse the address if another host already uses it",
			LongDesc: "If the previous owner was just stopped or powered off, the address is added and announced first, and checked for duplicates afterwards. If " +
				"another host still responds for it after 2 seconds, the address is removed and the start fails."},
		{Name: "dad_time", Type: "time", Default: "50ms", ShortDesc: "Time that duplicate address detection waits for a reply; every start is delayed by this much"},
		{Name: "arp_count", Type: "integer", Default: "4", ShortDesc: "Number of announcements (gratuitous ARP or neighbor advertisements) after a start"},
		{Name: "arp_interval", Type: "time", ShortDesc: "Interval between announcements; by default they are sent after 0, 1, 2 and 5 seconds"},
		{Name: "announce_interval", Type: "time", ShortDesc: "Interval at which the address is announced again while it is on this node; off by default",
			LongDesc: "Use it for neighbors that lose their ARP entry or never request one. The minimum is 1s. Inside the paceline daemon the interval is exact. " +
				"When the agent runs as a standalone OCF executable, every recurring monitor announces the address, regardless of this interval."},
		{Name: "source_route", ShortDesc: "Route that uses the virtual IP as its preferred source address: default, or a prefix such as 10.0.0.0/8",
			LongDesc: "While the node has the virtual IP, traffic that it sends over this route uses that address as its source. The route itself is not modified: " +
				"the agent adds a preferred copy (lower metric, protocol 80) and removes it on stop. If the node loses the address in any other way, the " +
				"original route still applies. If the route is missing, or was changed and no longer matches the copy, the resource fails and is recovered."},
		{Name: "preferred_lft", ShortDesc: "Preferred lifetime of an IPv6 address, in seconds or forever; by default 0, or forever with source_route",
			LongDesc: "With 0, the address accepts incoming connections, but outgoing connections use another address of the node if there is one (RFC 6724), so " +
				"they do not hang when the virtual IP moves. This does not apply to IPv4."},
		{Name: "source_route_table", Type: "integer", ShortDesc: "Routing table of source_route; by default the table of the interface's VRF, or else the main table"},
	},
	Actions: supervisor.Actions(nil),
}

// Config is how the agent runs.
type Config struct {
	RunDir  string       // emptied by a reboot; empty: /run/paceline
	Logger  *slog.Logger // nil: none
	OneShot bool         // the process ends with the operation: announce in the foreground, and nothing later
}

// Runner is the agent.
type Runner struct {
	*native.Agent
	notes   native.Notes // held, by resource
	node    native.Notes // see Protect
	log     *slog.Logger
	oneShot bool
	events  events

	announcers supervisor.Supervisor[struct{}]
}

// New makes the agent.
func New(c Config) *Runner {
	r := &Runner{notes: native.NewNotes(c.RunDir, "vip"), node: protectedNotes(c.RunDir), log: supervisor.Logger(c.Logger), oneShot: c.OneShot}
	r.Agent = &native.Agent{
		Meta:       meta,
		Operations: supervisor.Operations(r.start, r.stop, r.monitor),
		Requires: func(_ context.Context, req resources.Request) resources.Result {
			s, res := read(req)
			if res.Code == resources.OK {
				_, _, res = s.place(nil)
			}
			return res
		},
		Validate: supervisor.Validator(read),
	}
	return r
}

// Close ends the announcements that are still to come.
func (r *Runner) Close() { r.announcers.Close() }

type settings struct {
	ip        netip.Addr
	bits      int // -1: as the interface's subnet
	nic       string
	label     string
	dad       time.Duration   // 0: do not ask
	intervals []time.Duration // of the announcements after a start
	every     time.Duration   // between those for as long as it runs; 0: none
	source    *sourceRoute    // nil: none
	preferred uint32          // for how many seconds an IPv6 address may be the source of new connections; forever
}

// forever is the lifetime that does not end (RFC 4862).
const forever = uint32(math.MaxUint32)

// readPreferred reads the preferred lifetime. With an address that moves the node's own connections would hang, so by default the kernel
// takes another for them where it has one; unless the address was chosen as the source of a route.
func readPreferred(v *resources.Values, source bool) uint32 {
	text := strings.TrimSpace(v.String("preferred_lft"))
	switch {
	case text == "" && source, text == "forever", text == "infinity":
		return forever
	case text == "":
		return 0
	}
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		v.Failf("preferred_lft", "invalid lifetime %q: use forever or a number of seconds", text)
	}
	return uint32(n)
}

func read(req resources.Request) (settings, resources.Result) {
	v := resources.NewValues(&meta, req.Params)
	s := settings{ip: v.Addr("ip"), bits: -1, nic: v.String("nic"), label: v.String("label")}
	if v.Err() != nil {
		return s, native.Refuse(v.Err())
	}
	if zone := s.ip.Zone(); zone != "" { // fe80::1%eth0 names the interface
		if s.nic != "" && s.nic != zone {
			v.Failf("nic", "%s does not match the interface in %s", s.nic, s.ip)
		}
		s.nic, s.ip = zone, s.ip.WithZone("")
	}
	if s.ip.IsUnspecified() || s.ip.IsMulticast() || s.ip.IsLoopback() {
		v.Failf("ip", "%s is not a valid host address", s.ip)
	}
	if v.Given("cidr_netmask") {
		if bits := v.Int("cidr_netmask", 1, s.ip.BitLen()); v.Err() == nil {
			s.bits = bits
		}
	}
	if s.label != "" && (s.ip.Is6() || len(s.label) > 15) {
		v.Failf("label", "invalid label %q: labels are for IPv4 only and have at most 15 characters", s.label)
	}
	if v.Bool("dad") {
		s.dad = v.Duration("dad_time")
	}
	count, every := v.Int("arp_count", 0, 100), v.Duration("arp_interval")
	for i := range count {
		switch {
		case every > 0:
			s.intervals = append(s.intervals, every*time.Duration(i))
		case i < len(announceAt):
			s.intervals = append(s.intervals, announceAt[i])
		default: // beyond the usual ones: every 5 s
			s.intervals = append(s.intervals, announceAt[len(announceAt)-1]+5*time.Second*time.Duration(i-len(announceAt)+1))
		}
	}
	if s.every = v.Duration("announce_interval"); s.every > 0 && s.every < announceEveryMin {
		v.Failf("announce_interval", "%v is too short: the minimum is %v", s.every, announceEveryMin)
	}
	s.source = readSourceRoute(v, s.ip)
	s.preferred = readPreferred(v, s.source != nil)
	return s, native.Refuse(v.Err())
}

// failure makes a Result of an error, with the code that its cause asks for.
func failure(err error) resources.Result {
	if errors.Is(err, os.ErrPermission) {
		return resources.Errorf(resources.InsufficientPriv, "%v: requires root, or CAP_NET_ADMIN and CAP_NET_RAW", err)
	}
	return supervisor.Result(err)
}

// monitor says whether the address is on its interface, the interface works, and the route that shall have it as its source does.
func (r *Runner) monitor(ctx context.Context, req resources.Request) resources.Result {
	s, res := read(req)
	if res.Code != resources.OK {
		return res
	}
	l, res := r.works(req, s)
	if res.Code == resources.OK && s.source != nil {
		if err := s.source.check(s.ip, l); err != nil {
			res = failure(err)
		}
	}
	if res.Code == resources.OK && s.every > 0 {
		r.keepAnnouncing(ctx, req, s)
	}
	return res
}

// works returns the interface that has the address, and whether it works there.
func (r *Runner) works(req resources.Request, s settings) (netlink.Link, resources.Result) {
	h, noted := r.loadRecord(req.Resource, s.ip)
	if noted { // by far the cheaper question
		if l := local(s.ip); l != nil && l.Attrs().Index == h.Link && (s.nic == "" || hasName(l, s.nic)) && down(l) == "" {
			return l, resources.Result{}
		}
	}
	ours, foreign, err := r.find(req.Resource, s)
	if err != nil {
		return nil, failure(err)
	}
	if len(ours) == 0 {
		return nil, notRunning(foreign)
	}
	l, err := netinfo.Link(ours[0].LinkIndex)
	if err != nil {
		return nil, failure(err)
	}
	if !noted && req.Interval > 0 { // the cluster takes it for running: so it is ours, whatever becomes of the subnets
		r.note(req.Resource, s.ip, bitsOf(ours[0]), l.Attrs().Index)
	}
	switch {
	case s.nic != "" && !hasName(l, s.nic):
		return nil, supervisor.Failf("%s is on %s instead of %s", s.ip, l.Attrs().Name, s.nic)
	case down(l) != "":
		return nil, supervisor.Failf("%s", down(l))
	}
	return l, resources.Result{}
}

func (r *Runner) start(ctx context.Context, req resources.Request) resources.Result {
	s, res := read(req)
	if res.Code != resources.OK {
		return res
	}
	have, foreign, err := r.find(req.Resource, s)
	if err != nil {
		return failure(err)
	}
	if foreign = slices.DeleteFunc(foreign, s.servesBehindBalancer); len(have) == 0 && len(foreign) > 0 {
		return supervisor.Failf("cannot add %s: %s", s.ip, describeForeign(foreign))
	}
	link, bits, res := s.place(have)
	if res.Code != resources.OK {
		return res
	}
	if why := down(link); why != "" {
		return supervisor.Failf("cannot add %s: %s", s.ip, why)
	}
	if s.source != nil { // before anything is changed: a start that fails shall leave nothing
		if _, _, err := s.source.copies(s.ip, link); err != nil {
			return failure(err)
		}
	}
	var seg *segment
	if speaks(link) && (s.dad > 0 && len(have) == 0 || len(s.intervals) > 0 || s.every > 0) {
		if seg, err = openSegment(link, s.ip); err != nil {
			return failure(err)
		}
	}
	r.note(req.Resource, s.ip, bits, link.Attrs().Index) // first: a daemon that dies in between shall know its own
	if len(have) == 0 {
		if err := r.take(ctx, req, s, link, bits, seg); err != nil {
			_ = r.notes.Forget(req.Resource) // of what is not there it tells nothing
			if seg != nil {
				go seg.conn.Close() // the kernel takes its time for it
			}
			return failure(err)
		}
	}
	if seg != nil {
		r.announce(ctx, req.Resource, seg, s)
	}
	if s.source != nil {
		native.Doing(ctx, "making %s the source of the route to %s", s.ip, s.source)
		if err := s.source.set(s.ip, link); err != nil {
			return failure(err)
		}
	}
	return resources.Result{}
}

// take adds the address to a link, unless another machine on its segment has it.
func (r *Runner) take(ctx context.Context, req resources.Request, s settings, link netlink.Link, bits int, seg *segment) error {
	name := link.Attrs().Name
	add := func() error { return s.add(ctx, link, bits) }
	if seg != nil && s.dad > 0 {
		r.node.Load(s.peersNote(), &seg.ignored)
		if req.Meta[resources.HandoverMeta] == "true" {
			return r.takeOver(ctx, req.Resource, s, add, seg)
		}
		native.Doing(ctx, "probing on %s for a duplicate of %s", name, s.ip)
		mac, err := seg.ask(ctx, s.dad)
		if err != nil {
			return err
		}
		if mac != nil {
			return inUse(s.ip, mac, name)
		}
	}
	return add()
}

func inUse(ip netip.Addr, owner net.HardwareAddr, nic string) error {
	return fmt.Errorf("%s is already in use: %s responds for it on %s", ip, owner, nic)
}

func (s settings) add(ctx context.Context, link netlink.Link, bits int) error {
	name := link.Attrs().Name
	native.Doing(ctx, "adding %s to %s", s.ip, name)
	a := &netlink.Addr{IPNet: &net.IPNet{IP: s.ip.AsSlice(), Mask: net.CIDRMask(bits, s.ip.BitLen())}, Label: s.label}
	if s.ip.Is6() {
		a.Flags = unix.IFA_F_NODAD // asked already; the kernel would take a second for it
		if s.preferred != forever {
			a.ValidLft, a.PreferedLft = int(forever), int(s.preferred)
		}
	}
	if err := netlink.AddrAdd(link, a); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("add %s/%d to %s: %w", s.ip, bits, name, err)
	}
	return nil
}

// place decides on which interface, and with which prefix, the address shall be.
func (s settings) place(have []netlink.Addr) (netlink.Link, int, resources.Result) {
	var link netlink.Link
	var err error
	bits := s.bits
	switch {
	case len(have) > 0:
		if link, err = netinfo.Link(have[0].LinkIndex); err != nil {
			return nil, 0, failure(err)
		}
		if bits = bitsOf(have[0]); s.nic != "" && !hasName(link, s.nic) {
			return nil, 0, supervisor.Failf("%s is already on %s, but is configured for %s", s.ip, link.Attrs().Name, s.nic)
		}
	case s.nic != "":
		if link, err = Interface(s.ip, s.nic); err != nil {
			return nil, 0, supervisor.Result(err) // it may come
		}
		if bits < 0 {
			bits = subnetBits(link, s.ip)
		}
	default:
		var found int
		if link, found, err = choose(s.ip); err != nil {
			return nil, 0, failure(err) // the subnet may come, as by DHCP
		}
		if bits < 0 {
			bits = found
		}
	}
	return link, bits, resources.Result{}
}

func (r *Runner) stop(ctx context.Context, req resources.Request) resources.Result {
	r.announcers.Cancel(req.Resource)
	s, _ := read(req)
	if !s.ip.IsValid() {
		var added addressRecord
		if !r.notes.Load(req.Resource, &added) {
			return resources.Result{}
		}
		s.ip = added.Address.Addr()
	}
	have, _, err := r.find(req.Resource, s) // also with parameters that are wrong: a stop that fails costs the node
	if err != nil {
		return failure(err)
	}
	if req.Params["source_route"] != "" { // whatever it says: what has the address as its source is known by that
		native.Doing(ctx, "removing the routes with source %s", s.ip)
		if err := unset(s.ip); err != nil {
			return failure(err)
		}
	}
	if r.protected(s.ip) { // an earlier release may have adopted it
		have = nil
	}
	for _, a := range have {
		native.Doing(ctx, "removing %s", a.IPNet)
		if err := remove(a); err != nil {
			return failure(err)
		}
	}
	if err := r.notes.Forget(req.Resource); err != nil {
		r.log.Warn("cannot remove the resource's state file", "res", req.Resource, "cause", err) // of an address that is not here: it tells nothing
	}
	return resources.Result{}
}
