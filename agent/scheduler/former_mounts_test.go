package scheduler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
)

// Two mounts on two nodes get, lose and exchange devices in every way, also while one of them cannot be stopped.
func TestAMountWaitsForTheDeviceThatAnotherStillHas(t *testing.T) {
	params := func(id, device string) map[string]string {
		return map[string]string{"device": device, "directory": "/" + id}
	}
	mount := func(id, device, node string) string {
		if device == "" {
			return ""
		}
		return "primitive " + id + " ocf:paceline:mount params device=" + device + " directory=/" + id + "\nlocation at-" + id + " " + id + " inf: " + node + "\n"
	}
	has := func(c *cib.CIB, id, device, node string) bool {
		return slices.ContainsFunc(c.NodeState(node).Resources, func(h *cib.ResourceHistory) bool {
			return h.ID == id && instance.Of(h).MayBeActive() && instance.Of(h).Latest().OpDigest == cib.ParametersDigest(params(id, device))
		})
	}
	devices := []string{"", "/dev/a", "/dev/b", "/dev/c"}
	for _, before := range []string{"", "/dev/b"} {
		for _, x := range devices {
			for _, y := range slices.DeleteFunc(slices.Clone(devices), func(y string) bool { return y == "" || y == x }) {
				for _, held := range []bool{false, true} {
					state, next := &cib.CIB{}, mount("x", x, "n1")+mount("y", y, "n2")
					reconfigured(t, state, n1Online+mount("x", "/dev/a", "n1")+mount("y", before, "n2"))
					if x == "/dev/c" {
						upgrade(t, state)
					}
					if held {
						if reconfigured(t, state, n1Maintenance+next); !has(state, "x", "/dev/a", "n1") || has(state, "y", y, "n2") == (y == "/dev/a") {
							t.Errorf("while x has /dev/a, y must get every other device; it had %q, and then:\n%s", before, next)
						}
					}
					if reconfigured(t, state, n1Online+next); x != "" && !has(state, "x", x, "n1") || !has(state, "y", y, "n2") {
						t.Errorf("held=%v: the mounts do not get their devices; y had %q, and then:\n%s", held, before, next)
					}
				}
			}
		}
	}
}

// upgrade removes what an earlier release did not record on n1, and commits what the coordinator adds.
func upgrade(t *testing.T, c *cib.CIB) {
	for _, h := range c.NodeState("n1").Resources {
		for _, op := range h.Ops {
			op.Extra = nil
		}
	}
	next, err := cib.Apply(c, cib.Change{Batch: DefinitionUpdates(c, time.Unix(1900000000, 0))})
	if err != nil {
		t.Fatal(err)
	}
	*c = *owned(next)
}

// A group has two mounts of one device. One leaves it in every way, and cannot be stopped. The other must not take the device to another node.
func TestAMountDoesNotMoveAwayFromAnotherOfItsDevice(t *testing.T) {
	const x, y = "primitive x ocf:paceline:mount params directory=/x device=", "primitive y ocf:paceline:mount params directory=/y device=/dev/a\n"
	for _, left := range []string{"property stop-removed-resources=false\n", x + "/dev/b meta maintenance=true\n", x + "/dev/b meta is-managed=false\n"} {
		state := &cib.CIB{}
		reconfigured(t, state, n1Online+x+"/dev/a\n"+y+"group g x y\nlocation home g 100: n1")
		const moved = y + "group g y\nlocation away g inf: n2"
		if got := activeText(reconfigured(t, state, n1Online+left+moved)); !strings.Contains(got, "x@n1") || strings.Contains(got, "y@n2") {
			t.Errorf("%s: active are %s", left, got)
		}
		if got := activeText(reconfigured(t, state, n1Online+moved)); got != "y@n2" {
			t.Errorf("%s: after the stop, active are %s", left, got)
		}
	}
}

func TestOnlyAMountOfASharedSourceWaitsForNoOther(t *testing.T) {
	const moves, waits = "x@n1 y@n2", "x@n1"
	for source, want := range map[string]string{
		"/srv/a options=bind": moves, "/srv/a options=ro,bind": moves, "nas:/a": moves, "/dev/a separate_disks=true": moves, "none fstype=tmpfs": moves,
		"/dev/a options=x-systemd.before=bind9.service": waits, "/dev/a options=unbindable": waits, "/dev/a options=subvol=bind": waits,
		"/dev/a fstype=gfs2 options=lockproto=lock_nolock": waits, "secret:file:/device": waits, "/dev/a options=ro": moves, "/dev/a fstype=gfs2": moves,
	} {
		const x, y = "primitive x ocf:paceline:mount params directory=/x device=", "\nprimitive y ocf:paceline:mount params directory=/y device="
		before := n1Online + x + source + xOnN1 + y + source + "\nlocation place y inf: n1"
		after := n1Online + x + "/dev/b meta maintenance=true" + y + source + "\nlocation place y inf: n2"
		if got := activeText(reconfigured(t, &cib.CIB{}, before, after)); got != want {
			t.Errorf("%s: active are %s", source, got)
		}
	}
}
