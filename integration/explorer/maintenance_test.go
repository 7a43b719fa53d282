package explorer

import (
	"fmt"
	"strings"
	"testing"
)

// maintenanceKinds has the steps that begin and end each kind of maintenance of the resource a. NODE is where it runs.
var maintenanceKinds = map[string][2]string{
	"resource":  {"maintain a", "unmaintain a"},
	"unmanaged": {"unmanage a", "manage a"},
	"node":      {"maintenance NODE", "ready NODE"},
	"cluster":   {"edit property maintenance-mode=true", "edit property maintenance-mode=false"},
}

// playAbsence plays a maintenance during which the daemon of a node is gone. It returns the trace from then until the end of the maintenance,
// and what follows. The resource b depends on a, and runs on n1.
func playAbsence(t *testing.T, node, home, kind, fault, length string) (during, after string) {
	t.Helper()
	steps := maintenanceKinds[kind]
	s, err := Parse(strings.ReplaceAll(fmt.Sprintf(`seed 1
conf rsc_defaults failure-backoff=4s
conf primitive far ocf:pacemaker:remote params server=10.0.0.9 op monitor interval=10s
conf primitive a ocf:x:S params svc=a op monitor interval=10s
conf primitive b ocf:x:S params svc=b op monitor interval=10s
conf location there a 100: %s
conf location here b 100: n1
conf location through far 100: n2
conf order first Mandatory: a b
do settle
do %s
do settle
do %s NODE
do wait %s
do %s
do wait 90s`, home, steps[0], fault, length, steps[1]), "NODE", node))
	must(t, err)
	trace := strings.Join(Run(t, s, Options{Detail: Trace, Unconfirmed: true}).Trace, "\n")
	trace, _, _ = strings.Cut(trace, "== all faults end")
	_, trace, _ = strings.Cut(trace, "== "+fault)
	during, after, ended := strings.Cut(trace, "== "+strings.ReplaceAll(steps[1], "NODE", node))
	if !ended {
		t.Fatalf("the maintenance did not end:%s", trace)
	}
	return during, after
}

// The other tests confirm every command, so no oracle sees a missing question.
func TestEndingMaintenanceAsksBeforeANodeIsFenced(t *testing.T) {
	for _, at := range [][2]string{{"n3", "n3"}, {"far", "far"}, {"far", "n1"}} {
		for kind := range maintenanceKinds {
			for _, fault := range []string{"leave", "kill"} {
				for _, length := range []string{"1500ms", "5s", "9s", "14s", "23s", "70s"} {
					node, home := at[0], at[1]
					if fault == "kill" && kind != "cluster" { // it would be fenced during the maintenance
						continue
					}
					t.Run(strings.Join([]string{node, home, kind, fault, length}, ","), func(t *testing.T) {
						during, after := playAbsence(t, node, home, kind, fault, length)
						if !strings.Contains(after, "refused: ") && strings.Contains(after, "fences "+node) {
							t.Errorf("%s is fenced without a question:%s%s", node, during, after)
						}
						if home == node && strings.Contains(during, "stop b") {
							t.Errorf("the dependent of a is stopped:%s", during)
						}
					})
				}
			}
		}
	}
}

func TestTheQuestionBeforeAFencingIsAboutEachNode(t *testing.T) {
	const far = "conf primitive far ocf:pacemaker:remote params server=10.0.0.9 %s op monitor interval=10s\nconf location through far 100: n2\n"
	for name, c := range map[string]struct{ configuration, steps, want string }{
		"a clone stays in maintenance on another node": {
			fmt.Sprintf(far, "") + "conf clone ca a",
			"maintenance n3, maintenance far, settle, leave far, wait 5s, ready far", "far is not connected",
		},
		"the connection is not attempted": {
			fmt.Sprintf(far, "reconnect_interval=300s") + "conf location there a 100: far",
			"maintain a, settle, leave far, wait 15s, join far, wait 10s, unmaintain a", "resource cleanup far",
		},
		"a member is still waited for": {
			"conf property node-timeout=20s",
			"edit property maintenance-mode=true, settle, partition n3 60s, wait 12s, edit property maintenance-mode=false", "n3 would be fenced",
		},
		"the hint is followed": {
			fmt.Sprintf(far, "reconnect_interval=300s") + "conf location there a 100: far",
			"maintain a, settle, leave far, wait 15s, join far, wait 10s, cleanup far, wait 5s, unmaintain a", "",
		},
		"another resource is managed again": {
			fmt.Sprintf(far, "") + "conf location there a 100: far\nconf primitive b ocf:x:S params svc=b\nconf location here b 100: n1",
			"maintain a, maintain b, settle, leave far, wait 5s, unmaintain b", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			steps := "\ndo settle\ndo " + strings.ReplaceAll(c.steps, ", ", "\ndo ") + "\ndo wait 30s"
			s, err := Parse("seed 1\nconf primitive a ocf:x:S params svc=a op monitor interval=10s\n" + c.configuration + steps)
			must(t, err)
			trace, _, _ := strings.Cut(strings.Join(Run(t, s, Options{Detail: Trace, Unconfirmed: true}).Trace, "\n"), "== all faults end")
			_, question, asked := strings.Cut(trace, "refused: ")
			if asked != (c.want != "") || !strings.Contains(question, c.want) || strings.Contains(trace, " fences ") {
				t.Errorf("want the question %q, and no fencing:\n%s", c.want, trace)
			}
		})
	}
}
