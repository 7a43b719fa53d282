package parameters

import (
	"strings"
	"testing"

	"paceline/agent/server/status"
)

func TestCopiedIdentityNeedsConfirmation(t *testing.T) {
	r := newReview(t)
	const one = "primitive x ocf:paceline:vm params disk=/a identity=g\n"
	const two = one + "primitive y ocf:paceline:vm params disk=/b identity=g\n"
	for _, c := range []struct{ old, next, want string }{
		{one, two, "x and y would have the same UUID and MAC addresses"},
		{two, two, ""},
		{one, "primitive y ocf:paceline:vm params disk=/a identity=g", ""},
	} {
		expect(t, c.next, strings.Join(r.Risks(t.Context(), status.Preview{Old: parse(t, c.old), Next: parse(t, c.next)}), "\n"), c.want)
	}
}

func TestSharedDiskNeedsConfirmation(t *testing.T) {
	r := newReview(t)
	const one = "primitive x ocf:paceline:vm params disk=\"/a /dev/san/data\"\n"
	const two = one + "primitive y ocf:paceline:vm params disk=\"/b /dev/san/data\"\n"
	withOptions := func(options string) string {
		return one + `primitive y ocf:paceline:vm params disk=/b options="` + options + `"`
	}
	for _, c := range []struct{ old, next, want string }{
		{one, two, "x and y would both write to the disk /dev/san/data"},
		{one + "primitive y ocf:paceline:vm params disk=/b", two, "x and y would both write to the disk /dev/san/data"},
		{one, one + "primitive y ocf:paceline:vm params disk=/dev//san/./data", "x and y would both write to the disk /dev/san/data"},
		{one, one + "primitive m ocf:paceline:mount params device=/dev/san/data directory=/m", "x and m would both write to the disk /dev/san/data"},
		{"", "primitive m ocf:paceline:mount params device=/dev/san/data directory=/m options=ro\n" + one, "m and x would both write"},
		{one, one + "primitive m ocf:paceline:mount params device=/dev/san/other directory=/m", ""},
		{one, withOptions("-smp 2 -drive if=virtio,file=/dev/san/data,format=raw"), "x and y would both write to the disk /dev/san/data"},
		{one, withOptions("-drive file=/x,readonly=on --blockdev driver=raw,file.driver=host_device,file.filename=/dev/san/data"), "x and y would both write"},
		{one, withOptions(`-blockdev '{\"driver\": \"file\", \"filename\": \"/dev/san/data\"}'`), "x and y would both write"},
		{one, withOptions("-hdb /dev/san/data"), "x and y would both write"},
		{one, withOptions("-drive media=cdrom,file=/a -drive file=/dev/san/data,readonly=on"), ""},
		{two, two, ""},
		{one, "primitive y ocf:paceline:vm params disk=\"/a /dev/san/data\"", ""},
	} {
		expect(t, c.next, strings.Join(r.Risks(t.Context(), status.Preview{Old: parse(t, c.old), Next: parse(t, c.next)}), "\n"), c.want)
	}
}

func TestClonedMachineNeedsConfirmation(t *testing.T) {
	r := newReview(t)
	const one = "primitive x ocf:paceline:vm params disk=/dev/san/x\nprimitive fs ocf:heartbeat:Dummy\n"
	const want = "every instance would write to the disk /dev/san/x"
	for _, c := range []struct{ old, next, want string }{
		{one, one + "clone c x", want},
		{"", one + "clone c x", want},
		{one + "group g fs\nclone c g", one + "group g fs x\nclone c g", want},
		{one + "clone c x meta clone-max=1", one + "clone c x", want},
		{one, one + "clone c x meta clone-max=1", ""},
		{one, one + "group g fs x", ""},
		{one + "clone c x", one + "clone c x", ""},
	} {
		expect(t, c.next, strings.Join(r.Risks(t.Context(), status.Preview{Old: parse(t, c.old), Next: parse(t, c.next)}), "\n"), c.want)
	}
}
