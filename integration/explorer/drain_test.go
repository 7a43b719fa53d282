package explorer

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A host of virtual machines that belong together is drained while some of them cannot migrate, as during a backup. None may boot again.
func TestADrainDuringABackupRebootsNothing(t *testing.T) {
	boots := regexp.MustCompile(`^ *[\d.]+ start [uvw] on`)
	for seed := range cmp.Or(*seeds, 150) {
		d := &drawer{Rand: rand.New(rand.NewPCG(seed, 2))}
		fmt.Fprintf(&d.text, "seed %d\nnodes %d\n", seed, 2+d.IntN(3))
		d.conf("rsc_defaults resource-stickiness=%s failure-backoff=1s", d.of("1", "100"))
		for _, id := range []string{"u", "v", "w"} {
			d.conf("primitive %s ocf:paceline:vm params svc=%[1]s disk=/%[1]s meta allow-migrate=true%s", id, monitorOps)
		}
		if d.oneIn(2) {
			d.tops = d.tieMachines()
		} else {
			d.tops = []*top{{id: "u"}, {id: "v"}, {id: "w"}}
			d.conf("colocation v1 inf: v u")
			d.conf("colocation v2 %s: w %s", d.of("inf", "inf", "100"), d.of("u", "v"))
			d.conf("order v3 Mandatory: %s", d.of("v u", "w u", "w v", "w v u", "v u w", "u w", "v w"))
		}
		if d.oneIn(2) {
			d.conf("primitive s ocf:x:S params svc=s%s", monitorOps)
			d.conf("clone cs s meta interleave=%s", d.of("true", "false"))
			d.putOnStorage(d.tops, "cs")
		}
		d.do("pace "+d.of("2", "3", "100"), "settle")
		for range 1 + d.IntN(2) {
			d.do(words("fail", d.of("u", "v", "w"), "migrate_to", outcomeStays, d.of("1", "2", "4")))
		}
		id := d.top().id
		d.do(d.of("standby on:u", "standby on:u", "move "+id), d.of("wait 8s", "ops 1", "ops 2", "ops 4"))
		d.do(d.of("wait 1s", "online same", "clear "+id, "elect", "refresh", "cleanup"), "wait 8s")
		s, err := Parse(d.text.String())
		must(t, err)
		out := Run(t, s, Options{Detail: Trace})
		must(t, out.Refusal)
		if started := slices.DeleteFunc(slices.Clone(out.Trace), func(line string) bool { return !boots.MatchString(line) }); len(started) != 3 || out.Violation != nil {
			t.Errorf("seed %d: %d boots, violation %v\n%s\n%s", seed, len(started), out.Violation, s, strings.Join(out.Trace, "\n"))
		}
	}
}
