package status

import (
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/fencing"
)

// testedOn converts settings.LastFenceTest for the API.
func testedOn(c *cib.CIB, node string) *api.FenceTest {
	e := settings.LastFenceTest(c, node)
	if e == nil {
		return nil
	}
	return &api.FenceTest{
		Node: node, When: time.UnixMilli(max(e.Completed, e.Started)), Real: e.Action != fencing.Test, OK: e.State == fencing.StateOK, Device: e.Device, Detail: e.Detail,
	}
}

// tests says of every node that runs resources when its fencing was last shown to work. A success of a device that has
// proved wrong since counts as a failure.
func tests(c *cib.CIB, nodes []api.Node) []api.FenceTest {
	out, devices := []api.FenceTest{}, settings.Devices(c)
	for _, n := range nodes {
		if t := testedOn(c, n.Name); t != nil && n.IsFullMember() {
			settings.WrongDevices(c, devices, func(d *fencing.Device, node, why string) {
				if node == t.Node && slices.Contains(strings.Split(t.Device, "+"), d.ID) {
					t.OK, t.Detail = false, why
				}
			})
			out = append(out, *t)
		}
	}
	return out
}
