package scheduler

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// bundleContainer makes the primitive that runs one container of a bundle, with the options its runtime is given.
func (w *world) bundleContainer(r *rsc, i int) *cib.Resource {
	b := r.conf.Bundle
	opt := settings.ByName(b.Options)
	id := fmt.Sprintf("%s-%s-%d", r.id, b.Runtime, i)
	command := opt["run-command"]
	if command == "" && len(r.conf.Children) > 0 {
		command = "/usr/sbin/pacemaker-remoted"
	}
	text, mounts := runOptions(r, i, opt)
	pairs := []string{"image", opt["image"], "allow_pull", "true", "force_kill", "false", "reuse", "false",
		"run_opts", text, "mount_points", strings.Join(mounts, ","), "monitor_cmd", "/bin/true"}
	if command != "" {
		pairs = append(pairs, "run_cmd", command)
	}
	c := &cib.Resource{ID: id, Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "heartbeat", Type: b.Runtime},
		Params: setOf(id+"-params", pairs...)}
	c.Operations.Ops = []*cib.Op{{Name: taskMonitor, Interval: "60s"}}
	return c
}

// runOptions returns the command line of a replica's container runtime, and the directories that must exist for it.
func runOptions(r *rsc, number int, opt map[string]string) (text string, mounts []string) {
	var out strings.Builder
	add := func(format string, args ...any) { fmt.Fprintf(&out, format, args...) }
	b, inner := r.conf.Bundle, len(r.conf.Children) > 0
	name, network := fmt.Sprintf("%s-%d", r.id, number), networkOptions(b)
	if b.Runtime == "docker" {
		add(" --restart=no")
	}
	if network["ip-range-start"] != "" {
		add(" -h %s", name)
	}
	add(" -e PCMK_stderr=1")
	if v := opt["network"]; v != "" {
		add(" --net=%s", v)
	}
	control := cmp.Or(network["control-port"], "3121")
	add(" -e PCMK_remote_port=%s", control)

	for _, m := range b.Storage {
		source := m.SourceDir
		if m.SourceDirRoot != "" { // each replica has its own directory
			source = m.SourceDirRoot + "/" + name
			mounts = append(mounts, source)
		}
		add(" -v %s:%s", source, m.TargetDir)
		if m.Options != "" {
			add(":%s", m.Options)
		}
	}
	if inner {
		add(" -v /etc/pacemaker/authkey:/etc/pacemaker/authkey -v /var/log/pacemaker/bundles/%s:/var/log", name)
		mounts = append(mounts, "/var/log/pacemaker/bundles/"+name)
	}

	if opt["network"] != "host" { // otherwise the container has the ports of its host
		at := replicaAddress(network, number)
		if at != "" {
			at += ":"
			for _, p := range b.Network.Ports {
				add(" -p %s%s:%s", at, cmp.Or(p.Range, p.Port), cmp.Or(p.Range, p.InternalPort, p.Port))
			}
		}
		if inner {
			add(" -p %s%s:%s", at, control, control)
		}
	}
	if v := opt["options"]; v != "" {
		add(" %s", v)
	}
	add(" ")

	if settings.True(network["add-host"], true) { // the replicas know each other by name
		count, _, _ := settings.BundleSize(b)
		for i := range count {
			if ip := replicaAddress(network, i); ip != "" {
				add(" --add-host=%s-%d:%s", r.id, i, ip)
			}
		}
	}
	return out.String(), mounts
}

// replicaAddress is the address of a replica; "" when replicas have none of their own.
func replicaAddress(network map[string]string, number int) string {
	a, err := netip.ParseAddr(network["ip-range-start"])
	if err != nil {
		return ""
	}
	for ; number > 0; number-- {
		a = a.Next()
	}
	return a.String()
}
