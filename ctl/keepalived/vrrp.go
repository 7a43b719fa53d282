package keepalived

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"

	"paceline/agent/sys/lists"
)

// instance is a vrrp_instance.
type instance struct {
	block     *statement
	key       string // identifies it in the files of all nodes
	nic       string
	priority  int
	master    bool
	nopreempt bool
	addresses []address
	grouped   bool
	delay     time.Duration // before it preempts a master with a lower priority
}

// convertVRRP converts instances and sync groups, and returns the role that holds each virtual IP.
func (c *converter) convertVRRP() map[netip.Addr]*role {
	for _, s := range c.root.peek("vrrp_script") {
		if s.arg(0) == "" {
			c.remark(Refused, s, "its name is missing")
		}
	}
	var instances []*instance
	for _, block := range c.root.all("vrrp_instance") {
		if in := c.readInstance(block); in != nil {
			instances = append(instances, in)
		}
		if c.full(block.Place) {
			return nil
		}
	}
	holders := map[netip.Addr]*role{}
	for _, group := range c.root.all("vrrp_sync_group") {
		var members []*instance
		for _, entry := range group.entries("group") {
			for _, name := range entry.words {
				i := slices.IndexFunc(instances, func(in *instance) bool { return in.block.arg(0) == name && !in.grouped })
				if i < 0 {
					c.add(Lost, entry.Place, "group: the instance is not defined, is not converted, or is already in a sync group")
					continue
				}
				instances[i].grouped, members = true, append(members, instances[i])
			}
		}
		if len(members) == 0 {
			c.leaveOut(Omitted, group, "vrrp_sync_group: its group list has no instance")
			continue
		}
		c.convertUnit(group, members, holders)
	}
	for _, in := range instances {
		if !in.grouped {
			c.convertUnit(in.block, []*instance{in}, holders)
		}
	}
	return holders
}

// isMaster reads an initial state. keepalived knows only the upper-case words, and starts as a backup after any other spelling.
func (c *converter) isMaster(state *statement) bool {
	// Anything but a word is a template's placeholder.
	if word := state.arg(0); word != "MASTER" && word != "BACKUP" && word != "" && strings.TrimFunc(word, unicode.IsLetter) == "" {
		c.remark(Review, state, "keepalived knows only MASTER and BACKUP in upper case, and takes this as BACKUP")
		return false
	}
	return c.choice(state, "BACKUP", "MASTER", "BACKUP") == "MASTER"
}

// readInstance returns nil for an instance that is left out.
func (c *converter) readInstance(block *statement) *instance {
	in := &instance{
		block:    block,
		nic:      c.matching(c.setting(block, "interface"), interfaceName, "the name of an interface", ""),
		priority: c.integer(c.setting(block, "priority"), 1, 255, 100),
		master:   c.isMaster(c.setting(block, "state")),
	}
	router := c.setting(block, "virtual_router_id")
	if router == nil || block.arg(0) == "" {
		c.remark(Refused, block, "its name or its virtual_router_id is missing")
	}
	in.key = fmt.Sprint(c.integer(router, 1, 255, 0))
	nic := in.nic
	if nic == "" {
		nic = c.matching(c.setting(c.global, "default_interface"), interfaceName, "the name of an interface", "eth0")
	}
	if in.addresses = c.convertAddresses(block, nic); len(in.addresses) == 0 {
		c.leaveOut(Lost, block, "vrrp_instance: it has no virtual IP, and without fencing paceline needs one to detect a second master")
		return nil
	}
	var ids []string
	for _, a := range in.addresses {
		ids = append(ids, a.id)
	}
	slices.Sort(ids)
	in.key += " " + strings.Join(ids, " ")
	c.readPreemption(in)
	c.readTiming(in)
	for _, list := range block.peek("unicast_peer") {
		c.leaveOut(Omitted, list, "unicast_peer: "+ownHeartbeats)
	}
	c.convertMail(c.setting(block, "smtp_alert"), "smtp_alert_vrrp", false)
	return in
}

func (c *converter) readPreemption(in *instance) {
	s := c.setting(in.block, "nopreempt", "preempt")
	in.nopreempt = s.keyword() == "nopreempt"
	if in.nopreempt && (in.master || in.priority == ownerPriority) {
		c.leaveOut(Omitted, s, "nopreempt: keepalived ignores it with state MASTER or priority 255")
		in.nopreempt = false
	}
	if in.nopreempt {
		c.remark(Review, s, "after a network outage or a link flap, the addresses may stay on a node from which keepalived would move them")
	}
	switch delay := c.setting(in.block, "preempt_delay"); {
	case c.duration(delay, 0) == 0:
	case in.master || in.nopreempt:
		c.leaveOut(Omitted, delay, "preempt_delay: keepalived ignores it with state MASTER or nopreempt")
	default:
		in.delay = c.duration(delay, 0)
	}
}

// takeoverTime is what a takeover needs beyond node-timeout.
const takeoverTime = 750 * time.Millisecond

// readTiming derives node-timeout and move-delay. A VRRP backup takes over adverts-1 intervals after a failure at the earliest.
func (c *converter) readTiming(in *instance) {
	block := in.block
	s := c.setting(block, "advert_int")
	interval := c.duration(s, time.Second)
	adverts := c.integer(c.setting(block, "down_timer_adverts"), 1, 100, c.integer(c.setting(c.global, "vrrp_down_timer_adverts"), 1, 100, 3))
	skew := interval * time.Duration(256-in.priority) / 256 // RFC 5798, 6.1
	in.delay += interval*time.Duration(adverts-1) + skew/2
	timeout := min(interval*time.Duration(adverts-1)-takeoverTime, 2*time.Minute)
	if timeout < time.Second {
		timeout = time.Second
		c.add(Lost, placeOr(s, block), "advert_int: a cluster without fencing needs almost two seconds to fail over")
	}
	if c.nodeTimeout == 0 || timeout < c.nodeTimeout {
		c.nodeTimeout = timeout
	}
}

// placeOr returns the place of s, or that of def if s is nil.
func placeOr(s, def *statement) Place {
	return cmp.Or(s, def).Place
}

// ownerPriority marks the owner of the addresses, whose priority trackers do not change.
const ownerPriority = 255

// convertUnit converts instances that move together: a sync group, or the one instance that block is.
func (c *converter) convertUnit(block *statement, members []*instance, holders map[netip.Addr]*role) {
	synced := members[0].block != block
	r := &role{Place: block.Place, node: c.node, master: members[0].master}
	var keys, links []string
	for _, in := range members {
		unweighted := ""
		if synced {
			unweighted = "on an instance in a sync group"
		} else if in.priority == ownerPriority {
			unweighted = "on an instance with priority 255"
		}
		r.tracks = append(r.tracks, c.tracks(in.block, unweighted)...)
		r.priority, r.nopreempt = max(r.priority, in.priority), r.nopreempt || in.nopreempt
		r.delay = max(r.delay, in.delay)
		keys, links = append(keys, in.key), append(links, in.nic)
		for _, a := range in.addresses {
			r.addresses, links = append(r.addresses, a.id), append(links, a.nic)
			holders[a.prefix.Addr()] = r
		}
		r.routes = append(r.routes, c.convertRoutes(in.block, in.key, in.addresses)...)
	}
	if synced {
		r.tracks = append(r.tracks, c.tracks(block, "")...)
		c.convertMail(c.setting(block, "smtp_alert"), "smtp_alert_vrrp", false)
	}
	for _, nic := range links { // keepalived tracks the interfaces of an instance and of its addresses
		if nic != "" {
			r.tracks = lists.AppendNew(r.tracks, track{attribute: c.linkTracker(nic)})
		}
	}
	slices.Sort(keys)
	key := strings.Join(keys, ", ")
	for _, in := range members {
		r.hooks = append(r.hooks, c.convertHooks(hookOwner{in.block, in.key, "INSTANCE", in.priority, in.addresses[0]}, r.tracks)...)
	}
	if synced {
		r.hooks = append(r.hooks, c.convertHooks(hookOwner{block, "group " + key, "GROUP", 0, members[0].addresses[0]}, r.tracks)...)
	}
	c.join(c.id("unit "+key, "vrrp-"+block.arg(0)), r)
}
