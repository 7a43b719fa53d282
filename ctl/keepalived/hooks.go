package keepalived

import (
	"slices"
	"strconv"
	"strings"

	"paceline/agent/sys/lists"
)

// hookOwner is an instance or a sync group with notify scripts.
type hookOwner struct {
	block    *statement
	key      string // identifies it in the files of all nodes
	kind     string // INSTANCE or GROUP
	priority int
	address  address // is on the node while the owner is master
}

// convertHooks converts notify scripts to one hook for each account that runs them, and returns the IDs of the hooks.
func (c *converter) convertHooks(o hookOwner, tracks []track) []string {
	var accounts []account
	commands := map[account]params{}
	id := func(a account) string {
		return c.id("hook "+o.key+" "+strconv.Itoa(slices.Index(accounts, a)), "notify-"+o.block.arg(0))
	}
	for _, event := range []param{
		{"notify_master", "start"}, {"notify_backup", "stop"}, {"notify_fault", "fault"}, {"notify_stop", "shutdown"}, {"notify", "notify"},
	} {
		list := o.block.all(event.name)
		if len(list) == 0 {
			continue
		}
		for _, repeated := range list[1:] {
			c.leaveOut(Omitted, repeated, event.name+": keepalived uses only the first")
		}
		s := list[0]
		c.remark(Review, s, "notify scripts run one at a time, and one that has not exited after an hour is killed with its children (command_timeout)")
		a := c.account(s, 1)
		accounts = lists.AppendNew(accounts, a)
		commands[a] = append(commands[a], param{event.value, c.shellCommand(s, id(a)+"-"+event.value)})
		if event.name == "notify" && o.kind == "INSTANCE" && slices.ContainsFunc(tracks, func(t track) bool { return t.weight != 0 }) {
			c.remark(Review, s, "its last argument is the configured priority, without the weights of trackers")
		}
	}
	var faults, ids []string
	for _, t := range tracks {
		if t.weight == 0 && t.reverse && len(accounts) > 0 {
			c.remark(Lost, o.block, "a reversed tracker without a weight notifies BACKUP instead of FAULT")
		} else if t.weight == 0 {
			faults = append(faults, t.attribute)
		}
	}
	for _, a := range accounts {
		p := append(params{{"ip", o.address.prefix.Addr().String()}, {"track", strings.Join(faults, " ")}}, commands[a]...)
		if o.address.scope() != "" || o.address.nic == "lo" {
			p = append(p, param{"nic", o.address.nic})
		}
		if p.get("notify") != "" {
			if !plain(o.block.arg(0)) {
				c.remark(Refused, o.block, "invalid name")
			}
			p = append(p, param{"type", o.kind}, param{"name", o.block.arg(0)}, param{"priority", strconv.Itoa(o.priority)})
		}
		p = append(p, param{"command_timeout", "1h"})
		c.define(primitive{id: id(a), agent: "ocf:paceline:hook", cloned: true}, append(p, c.accountParams(a)...))
		ids = append(ids, id(a))
	}
	return ids
}
