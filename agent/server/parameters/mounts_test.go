package parameters

import "testing"

// Every kind of second mount is tried in every relation to a writable one.
func TestAWritableDeviceIsMountedOnOneNode(t *testing.T) {
	r := newReview(t)
	const refused = "corrupts a local file system on /dev/a"
	const base = `primitive w ocf:paceline:mount params device=/dev/a directory=/w
primitive disk ocf:heartbeat:Dummy
`
	for _, second := range []string{"device=/dev/a", "device=/dev/a options=ro", "2: rule #uname eq n device=/dev/a params 1: device=/dev/b options=ro"} {
		for relation, want := range map[string]string{
			"":                                 refused,
			"clone c x":                        refused,
			"clone c x\ncolocation k inf: w c": refused,
			"order k Mandatory: w x":           refused,
			"colocation k 100: x w":            refused,
			"colocation k -inf: x w":           refused,
			"clone c disk\ncolocation k inf: x c\ncolocation l inf: w c":                           refused,
			"colocation k inf: x w node-attribute=site":                                            refused,
			"group g w x meta ordered=false":                                                       refused,
			"group g w x meta collocated=false":                                                    refused,
			"group g w x meta 2: rule date gt 2020-01-01 collocated=false meta 1: collocated=true": refused,
			"group g w x": "",
			"group g w x\nclone c g meta clone-max=1":            "",
			"colocation k inf: x w":                              refused,
			"colocation k inf: x disk\ncolocation l inf: w disk": refused,
			"clone c disk meta promotable=true\ncolocation k inf: x c:Promoted\ncolocation l inf: w c:Promoted": refused,
		} {
			config := base + "primitive x ocf:paceline:mount params " + second + " directory=/x\n" + relation
			expect(t, config, text(r.NewProblems(parse(t, base), parse(t, config))), want)
		}
	}
	expect(t, "another device", text(r.Problems(parse(t, base+"primitive x ocf:paceline:mount params device=/dev/b directory=/x"))), "")
}

// A configuration of an earlier release keeps its fault, and can still be edited, but not made worse.
func TestAKnownFaultExcusesNoFurtherMount(t *testing.T) {
	r := newReview(t)
	const refused = "corrupts a local file system on /dev/a"
	mount := func(id, options string) string {
		return "primitive " + id + " ocf:paceline:mount params device=/dev/a directory=/" + id + " options=" + options + "\n"
	}
	two := mount("w", "rw") + mount("x", "rw")
	three := two + mount("y", "ro")
	for _, c := range []struct{ old, next, want string }{
		{two, two + "clone c w", refused},
		{two, three, refused},
		{three, three + "clone c y", refused},
		{two + "clone c w meta clone-max=1", two + "clone c w", refused},
		{three + "group g w x", three, refused},
		{three, two, ""},
		{two, mount("w", "rw") + "clone c w", refused},
		{three, three + "group g w x y", ""},
		{two + "clone c w", two, ""},
		{two, mount("w", "noatime") + mount("x", "rw"), ""},
	} {
		expect(t, c.old+"to\n"+c.next, text(r.NewProblems(parse(t, c.old), parse(t, c.next))), c.want)
	}
}
