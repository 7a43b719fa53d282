package vm

import (
	"time"

	"paceline/resources"
	"paceline/resources/host/supervisor"
)

// Agent is the agent's name.
var Agent = supervisor.Builtin("vm")

var meta = resources.MetaData{
	Name: "vm", AgentVersion: "1.0",
	ShortDesc: "Runs a virtual machine (VM) with QEMU",
	LongDesc: "Starts a virtual machine, monitors it, and shuts it down gracefully. Its disks are images or block devices that all nodes can access. " +
		"Requires QEMU 6.0 or later on an x86-64 node; libvirt is not needed.",
	Parameters: reloadable([]resources.Parameter{
		{Name: "disk", Required: true, ShortDesc: "Disk images or block devices, separated by spaces, at the same paths on all nodes; files named *.qcow2 are qcow2, all others are raw"},
		{Name: "memory", Default: "1G", ShortDesc: "Memory of the VM, such as 512M or 8G; a number without a unit is in MiB"},
		{Name: "cpus", Type: "integer", Default: "1", ShortDesc: "Number of virtual CPUs"},
		{Name: "bridge", ShortDesc: "Bridges on the node, one for each network card, separated by spaces; br0:20 selects VLAN 20. Without a bridge the VM has no network"},
		{Name: "mac", ShortDesc: "MAC addresses of the network cards, in the order of the bridges; by default derived from the cluster name and the resource name"},
		{
			Name: "cpu", Default: "x86-64-v2-AES",
			ShortDesc: "CPU model of the VM: x86-64-v2-AES, x86-64-v3, host, or another QEMU model. Every node must support its features",
		},
		{Name: "machine", Default: "q35", ShortDesc: "QEMU machine type; a versioned type such as pc-q35-7.2 keeps the virtual hardware the same across QEMU upgrades"},
		{Name: "ready", ShortDesc: "Readiness check: the start completes when the guest agent responds (agent) or a port accepts a connection (tcp:ADDRESS:PORT); by default as soon as the VM is running"},
		{
			Name: "seed", ShortDesc: "cloud-init user-data file that configures a cloud image at its first boot; the same on all nodes",
			LongDesc: "The guest reads the user-data from a separate disk (NoCloud data source), which also sets its host name to the resource name. " +
				"The file must exist at every boot.",
		},
		{
			Name: "guest_timeout", Type: "time", ShortDesc: "The VM fails if its guest agent does not respond and there is no disk I/O for this long; off by default",
			LongDesc: "The timeout applies only after the guest agent has responded once, so guests without an agent are not affected. The minimum is 10s.",
		},
		{Name: "io_timeout", Type: "time", Default: "30s", ShortDesc: "How long a guest that is paused by I/O errors is resumed before the VM fails; 0 fails it at once"},
		{
			Name: "on_poweroff", Type: "select", Values: []string{"restart", "stay"}, Default: "restart",
			ShortDesc: "Whether a guest that powers itself off is restarted, or stays off until the resource is restarted or recovered",
		},
		{
			Name: "lease", ShortDesc: "Directory for a lock that the VM holds while it runs, on a file system whose locks are visible to all nodes",
			LongDesc: "Use it for disks that have no locking of their own, such as SAN disks, as a second safeguard in addition to fencing.",
		},
		{
			Name: "migrate_pause", Type: "time", Default: "1s",
			ShortDesc: "Maximum time for which a busy guest may be paused during a live migration",
		},
		{Name: "options", ShortDesc: "Additional QEMU options, quoted as in a shell: -drive if=none,id=cd,media=cdrom,file=/srv/install.iso -device ide-cd,drive=cd,bootindex=0"},
		{
			Name: "address", ShortDesc: "Static addresses that cloud-init assigns to the network cards, in the order of the bridges: 10.0.0.50/24, or dhcp",
			LongDesc: "Separate several addresses of one network card with commas: 10.0.0.50/24,2001:db8::50/64.",
		},
		{Name: "gateway", ShortDesc: "Default gateway for the static addresses; one for IPv4 and one for IPv6"},
		{Name: "dns", ShortDesc: "DNS servers for the static addresses, separated by spaces"},
		{Name: "firmware", Type: "select", Values: []string{"bios", "uefi"}, Default: "bios", ShortDesc: "Firmware that boots the guest; uefi requires OVMF on every node"},
		{Name: "nvram", ShortDesc: "File on shared storage for the UEFI variables, created at the first start; by default the path of the first disk with .nvram appended"},
		{Name: "user", ShortDesc: "User that QEMU runs as after it has opened its disks and network; by default root"},
		{Name: "memory_check", Type: "boolean", Default: "true", ShortDesc: "Refuse to start on, or migrate to, a node that has less memory available than the VM needs"},
		{Name: "assume_shared", Type: "boolean", Default: "false", ShortDesc: "Migrate even if a disk cannot be identified on both nodes, such as a block device without a WWID or UUID"},
		{Name: "identity", ShortDesc: "Name from which the UUID and the MAC addresses are derived; by default the resource name. The cluster sets it when the resource is renamed"},
		{
			Name: "use_cluster_name", Type: "boolean", ShortDesc: "Derive the UUID and the MAC addresses also from the cluster name",
			LongDesc: "By default that is so on cluster nodes, but not on remote nodes. Set it for a VM that runs on both, so that it has one identity.",
		},
		{Name: "slots", ShortDesc: "Order of the devices on the PCI bus. The cluster sets it when devices are added or removed; auto discards it"},
	}),
	Actions: supervisor.Actions(supervisor.Timeouts{
		resources.Start: 90 * time.Second, resources.Stop: 2 * time.Minute, resources.MigrateTo: 5 * time.Minute, resources.MigrateFrom: time.Minute,
		resources.ReloadAgent: 20 * time.Second, resources.ValidateAll: 10 * time.Second,
	}),
}

// reloadable marks all parameters as reloadable: a change takes effect at once or at the next boot, and never causes a reboot.
func reloadable(list []resources.Parameter) []resources.Parameter {
	for i := range list {
		list[i].Reloadable = true
	}
	return list
}
