package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// seconds writes a duration as the configuration accepts it, rounded up.
func seconds(d time.Duration) string { return fmt.Sprintf("%ds", (d+time.Second-1)/time.Second) }

// enableFencingHint never enables fencing before there is a way to fence: no resource would start.
func enableFencingHint(f api.Fencing) string {
	if len(f.Devices) == 0 && f.Watchdog == nil {
		return "configure a fence device first (docs/how-to/fencing.md), then run `paceline configure property fencing-enabled=true`"
	}
	return "paceline configure property fencing-enabled=true"
}

func endMaintenanceHint(c *cib.CIB) string {
	if len(OtherManagers(&c.Configuration, ReportedSoftware(c))) > 0 {
		return "stop and disable the other cluster manager first; `paceline status` shows which one"
	}
	return "paceline maintenance off"
}

// sharedParameters are those that the devices of different machines mostly have in common, and that hold no secret.
var sharedParameters = []string{"cipher", "lanplus", "login", "privlvl", "ssl", "ssl_insecure", "ssl_secure", "username"}

// addNodeHint says how to give a node a fence device. It proposes an existing device only if that can tell machines apart: otherwise
// fencing this node would power off another one.
func addNodeHint(devices []fencing.Device, node string) string {
	for _, d := range devices {
		switch edit := "`paceline configure edit " + d.ID + "`"; {
		case fencing.AddressParameter(d) != "":
			return "add " + node + " with the address of its own BMC to pcmk_host_map: " + edit
		case d.Scope == fencing.Plugs && !fencing.Fixed(d):
			return "if " + d.ID + " also controls " + node + ", add it with its own plug to pcmk_host_map: " + edit
		}
	}
	at := slices.IndexFunc(devices, func(d fencing.Device) bool { return d.Scope == fencing.SingleMachine })
	if at < 0 {
		return "configure a new device that controls " + node + ", with pcmk_host_list=" + node + " (docs/how-to/fencing.md)"
	}
	words := []string{"ip=BMC_ADDRESS"}
	for _, name := range lists.SortedKeys(devices[at].Params) {
		value := devices[at].Params[name]
		switch {
		case slices.Contains(sharedParameters, name), strings.HasPrefix(value, "secret:"):
			words = append(words, cib.ShellWord(name)+"="+cib.ShellWord(value))
		case cib.SecretName(name):
			words = append(words, cib.ShellWord(name)+"=PASSWORD")
		}
	}
	return fmt.Sprintf("give %s a new device, with the address of its own BMC: `paceline configure primitive fence-%s stonith:%s params %s pcmk_host_list=%s op monitor interval=60s`",
		node, node, devices[at].Agent, strings.Join(words, " "), node)
}

func cleanupCommand(f api.Failure) string {
	return "paceline resource cleanup " + cib.ShellWord(f.Resource) + " " + cib.ShellWord(f.Node)
}
