package stonith

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"paceline/agent/api"
	"paceline/agent/services/config"
	"paceline/resources/host/statefile"
)

// machine is what can be found on a machine that matters for fencing it.
type machine struct {
	Node     string
	IPMI     bool   // it has a management controller that it can talk to
	Vendor   string // of the machine, by its firmware
	Product  string
	Watchdog string // device; empty: there is none
	Timer    string // what the watchdog calls itself
	Armed    bool   // this daemon was given a watchdog
	Disks    bool   // and shared disks
}

// lookAtMachine finds out what matters for fencing; root is "/" but in tests.
func lookAtMachine(root string, f config.File) machine {
	read := func(path string) string { return statefile.Text(filepath.Join(root, path)) } // empty if it cannot be read
	exists := func(path string) bool { return statefile.Exists(filepath.Join(root, path)) }
	m := machine{
		Node: f.Node, IPMI: exists("/dev/ipmi0") || exists("/dev/ipmi/0"), Armed: f.Watchdog != nil, Disks: f.SBD != nil,
		Vendor: read("/sys/class/dmi/id/sys_vendor"), Product: read("/sys/class/dmi/id/product_name"),
	}
	for _, name := range []string{"watchdog0", "watchdog"} {
		if exists("/dev/" + name) {
			m.Watchdog, m.Timer = "/dev/"+name, read("/sys/class/watchdog/watchdog0/identity")
			break
		}
	}
	return m
}

// hypervisors are the machines that a firmware names, and the agent that fences them from outside.
var hypervisors = []hypervisor{
	{"vmware", "a VMware virtual machine", "fence_vmware_rest", "ip=VCENTER username=USER password=PASSWORD ssl=1"},
	{"virtualbox", "a VirtualBox virtual machine", "fence_vbox", "ip=HOST username=USER password=PASSWORD"},
	{"amazon ec2", "an Amazon EC2 instance", "fence_aws", "region=REGION"},
	{"google", "a Google Compute Engine instance", "fence_gce", "project=PROJECT zone=ZONE"},
	{"microsoft corporation virtual machine", "a Hyper-V or Azure virtual machine", "fence_azure_arm", "resourceGroup=GROUP subscriptionId=ID msi=true"},
	{"openstack", "an OpenStack instance", "fence_openstack", "auth_url=URL username=USER password=PASSWORD project_name=PROJECT"},
	{"nutanix", "a Nutanix virtual machine", "fence_nutanix_ahv", "ip=PRISM username=USER password=PASSWORD"},
	{"ovirt", "an oVirt virtual machine", "fence_rhevm", "ip=ENGINE username=USER password=PASSWORD ssl=1"},
	{"rhev", "an oVirt virtual machine", "fence_rhevm", "ip=ENGINE username=USER password=PASSWORD ssl=1"},
	{"qemu", "a KVM virtual machine", "fence_virsh", "ip=HOST username=USER identity_file=KEYFILE"},
	{"kvm", "a KVM virtual machine", "fence_virsh", "ip=HOST username=USER identity_file=KEYFILE"},
	{"bochs", "a KVM virtual machine", "fence_virsh", "ip=HOST username=USER identity_file=KEYFILE"},
}

// Propose says how this machine and its like could be fenced, the best way first.
func Propose(f config.File) api.FencingProposal { return propose(lookAtMachine("/", f)) }

// propose says how a machine and its like could be fenced, the best way first. It is pure.
func propose(m machine) api.FencingProposal {
	p := api.FencingProposal{Found: []string{}, Ways: []api.FencingWay{}}
	if m.IPMI {
		p.Found = append(p.Found, "a BMC (IPMI)")
		p.Ways = append(p.Ways, api.FencingWay{
			Text: "each node's BMC, which confirms that the power is off; `ipmitool lan print` shows its address. Configure one device per node (the built-in " +
				"stonith:ipmi takes the same parameters and is 2 s faster)",
			CRM: fmt.Sprintf("primitive fence-%s stonith:fence_ipmilan params ip=ADDRESS username=USER password=PASSWORD lanplus=1 pcmk_host_list=%s op monitor interval=60s\n",
				m.Node, m.Node),
		})
	}
	if h := m.hypervisor(); h != nil {
		p.Found = append(p.Found, fmt.Sprintf("%s (%s)", h.name, strings.TrimSpace(m.Vendor+" "+m.Product)))
		p.Ways = append(p.Ways, api.FencingWay{
			Text: "the hypervisor, which confirms that the VM is off. Configure one device for all nodes; pcmk_host_map maps node names to VM names",
			CRM:  fmt.Sprintf("primitive fence-hypervisor stonith:%s params %s pcmk_host_map=\"%s:NAME\" op monitor interval=60s\n", h.agent, h.params, m.Node),
		})
	}
	device := len(p.Ways) > 0
	if m.Disks {
		p.Found = append(p.Found, "SBD devices (shared disks for poison pills)")
		p.Ways = append(p.Ways, api.FencingWay{Text: "SBD poison pills on the shared disks configured for this node", CRM: "primitive pill stonith:sbd op monitor interval=60s\n"})
	}
	if m.Watchdog == "" && !m.Armed {
		if m.IPMI {
			p.Ways[0].Text += ". A power failure takes the BMC down with its node, so add a PDU or a watchdog as a second level"
		}
		return p
	}
	found := "a watchdog (" + cmp.Or(m.Watchdog, "as configured for this node") + strings.TrimSuffix(", "+m.Timer, ", ") + ")"
	if strings.Contains(strings.ToLower(m.Timer), "software") {
		found += ", which is better than nothing, but fails if the kernel hangs"
	}
	p.Found = append(p.Found, found)
	init := ""
	if !m.Armed {
		init = "--watchdog " + m.Watchdog
	}
	text := "watchdogs alone, with three or more voters (a witness counts): a lost node is presumed dead after an automatically calculated time"
	if device {
		text = "the watchdog as a second level, in addition to 1: a power failure takes a BMC or a hypervisor down with its node. A lost node is then " +
			"presumed dead after an automatically calculated time. This needs three or more voters (a witness counts), and also works alone"
	}
	p.Ways = append(p.Ways, api.FencingWay{Text: text, CRM: "property stonith-watchdog-timeout=-1\n", Init: init})
	if !m.Disks {
		with := strings.TrimSpace(init + " --sbd DISK")
		p.Ways = append(p.Ways, api.FencingWay{
			Text: "SBD, with a disk that all nodes share and watchdogs: initialize the disk with `paceline fence sbd create DISK` before you configure it on the nodes", CRM: "primitive pill stonith:sbd op monitor interval=60s\n", Init: with,
		})
	}
	return p
}

type hypervisor struct{ mark, name, agent, params string }

// hypervisor returns the one that the firmware names, or nil.
func (m machine) hypervisor() *hypervisor {
	for _, h := range hypervisors {
		if strings.Contains(strings.ToLower(m.Vendor+" "+m.Product), h.mark) {
			return &h
		}
	}
	return nil
}
