package command

import (
	"fmt"
	"time"

	"paceline/agent/api"
	"paceline/ctl/render"
)

var fenceSbdCommand = command{
	path: "fence sbd", short: "create and inspect SBD shared disks, and send messages through them", run: runFenceDisks,
	long: "SBD (storage-based death) fences a node through one to three disks that all nodes share. The node self-fences when it\n" +
		"reads a poison pill addressed to it; if it cannot read the disks, its watchdog resets it. `create DEVICE...` initializes\n" +
		"a disk set and destroys the data on the devices. Pass the disks to the nodes with `cluster init --sbd` and `cluster join\n" +
		"--sbd`. `list` shows which nodes read the disks, and their messages. `message NODE test` checks that a node reads the\n" +
		"disks; reset and off fence it without consulting the cluster. `clear NODE` cancels the messages for a node. The local\n" +
		"daemon does the work, so no network is needed.",
	args: []arg{
		choiceArg("ACTION", api.DisksCreate, api.DisksList, api.DisksMessage, api.DisksClear),
		{name: "DEVICE|NODE", optional: true, repeat: true},
	},
	flags: []flag{
		listFlag("device", "`DEVICE` to use instead of the disks in the daemon's configuration; can be repeated"),
		numberFlag("watchdog-timeout", "5", "create: the longest watchdog timeout of any node, in `SECONDS`"),
		textFlag("profile", "lan", "create: timing `PROFILE` of the cluster: lan, fast or wan"),
		durationFlag("message-wait", "", "create: `TIME` after which a poison pill is assumed to have taken effect; defaults to the safe minimum"),
		boolFlag("overwrite", "create: overwrite existing data on the devices"),
		flagYes, flagJSON,
	},
	examples: []string{
		"paceline fence sbd create /dev/disk/by-id/wwn-0x1 /dev/disk/by-id/wwn-0x2 /dev/disk/by-id/wwn-0x3",
		"paceline fence sbd list",
		"paceline fence sbd message node2 test",
	},
}

// runFenceDisks works on shared disks for poison pills.
func runFenceDisks(in *invocation) error {
	r := api.DisksRequest{Action: in.arg(0), Devices: in.c.StringSlice("device")}
	rest := in.args[1:]
	node := r.Action == api.DisksMessage || r.Action == api.DisksClear
	switch {
	case node && len(rest) == 0:
		return usagef("paceline fence sbd %s: missing node name", r.Action)
	case r.Action == api.DisksMessage && len(rest) != 2:
		return usagef("paceline fence sbd message: expected a node and one of test, reset or off")
	case r.Action == api.DisksClear && len(rest) != 1:
		return usagef("paceline fence sbd clear: expected one node")
	case r.Action == api.DisksMessage:
		r.Node, r.Kind = rest[0], rest[1]
	case r.Action == api.DisksClear:
		r.Node = rest[0]
	default:
		r.Devices = append(r.Devices, rest...)
	}
	if r.Action == api.DisksCreate {
		if len(r.Devices) == 0 {
			return usagef("paceline fence sbd create: expected one to three devices")
		}
		r.WatchdogTimeout = in.c.Int("watchdog-timeout")
		r.Profile, r.MessageWait, r.Overwrite = in.c.String("profile"), api.Duration(in.c.Duration("message-wait")), in.c.Bool("overwrite")
	}
	return in.confirmed(func(yes bool) error {
		r.Yes = yes
		reply, err := in.api.Disks(in.ctx, r)
		return in.respond(reply, err, func() {
			switch {
			case r.Kind == "test":
				in.printf("%s reads the shared disks: it answered in %v\n", r.Node, time.Duration(reply.Took).Round(time.Millisecond))
			case r.Kind != "":
				in.printf("%s was fenced by poison pill (%s) in %v\n", r.Node, r.Kind, time.Duration(reply.Took).Round(time.Millisecond))
			case r.Action == api.DisksClear:
				in.printf("cleared the messages for %s\n", r.Node)
			default:
				for _, d := range reply.Devices {
					in.printDisk(d)
				}
			}
		})
	})
}

// printDisk describes a shared disk for people.
func (in *invocation) printDisk(d api.SharedDisk) {
	if d.Trouble != "" {
		in.printf("%s: %s\n", d.Device, d.Trouble)
		return
	}
	in.printf("%s: disk %d of %d in set %s, created %s; maximum watchdog timeout %v, message wait %v\n",
		d.Device, d.Number, d.Of, d.Set, render.Moment(d.Created), time.Duration(d.WatchdogTimeout), time.Duration(d.MessageWait))
	for _, s := range d.Slots {
		text := fmt.Sprintf("  %2d %s: %s", s.Slot, render.OrDash(s.Node), s.State)
		for _, m := range s.Messages {
			text += fmt.Sprintf(", %s from %s", m.Kind, m.From)
			if m.Void {
				text += " (for an earlier boot)"
			}
		}
		in.printf("%s%s\n", text, render.Prefixed(": ", s.Trouble))
	}
	if len(d.Slots) == 0 {
		in.printf("   no node uses this disk yet\n")
	}
}
