package main

import (
	"slices"
	"strings"
	"testing"
)

// What go test -json says of a pass, a failure and a skip is told with the reason of the skip and the output of the failure.
func TestSummary(t *testing.T) {
	in := `{"Action":"output","Package":"paceline/x","Test":"TestA","Output":"noise\n"}
{"Action":"pass","Package":"paceline/x","Test":"TestA"}
{"Action":"output","Package":"paceline/x","Test":"TestB","Output":"    b_test.go:7: needs root: no namespaces\n"}
{"Action":"output","Package":"paceline/x","Test":"TestB","Output":"--- SKIP: TestB (0.00s)\n"}
{"Action":"skip","Package":"paceline/x","Test":"TestB"}
{"Action":"output","Package":"paceline/x","Test":"TestC","Output":"    c_test.go:9: want 1, have 2\n"}
{"Action":"output","Package":"paceline/x","Test":"TestC","Output":"    labtest.go:93: the lab used 1 s\n"}
{"Action":"fail","Package":"paceline/x","Test":"TestC"}
{"Action":"output","Package":"paceline/x","Output":"FAIL\tpaceline/x\t0.1s\n"}
{"Action":"fail","Package":"paceline/x"}
`
	var out strings.Builder
	r := newRun(&out)
	r.read(strings.NewReader(in))
	r.summary()
	want := `    c_test.go:9: want 1, have 2
    labtest.go:93: the lab used 1 s
FAIL	paceline/x	0.1s

skipped:
  needs root: no namespaces
      x TestB

failed:
  x TestC
    c_test.go:9: want 1, have 2

1 passed, 1 failed, 1 skipped
FAIL	paceline/x	0.1s
`
	if out.String() != want {
		t.Errorf("got:\n%s", out.String())
	}
}

// A package that dies in the middle of a test has no result for it: what the test printed is shown all the same, and it counts as failed.
func TestPackageThatDies(t *testing.T) {
	in := `{"Action":"run","Package":"paceline/x","Test":"TestA"}
{"Action":"output","Package":"paceline/x","Test":"TestA","Output":"=== RUN   TestA\n"}
{"Action":"output","Package":"paceline/x","Test":"TestA","Output":"panic: test timed out after 1s\n"}
{"Action":"output","Package":"paceline/xy","Test":"TestB","Output":"of another package\n"}
{"Action":"output","Package":"paceline/x","Output":"FAIL\tpaceline/x\t1.0s\n"}
{"Action":"fail","Package":"paceline/x"}
`
	var out strings.Builder
	r := newRun(&out)
	r.read(strings.NewReader(in))
	r.summary()
	want := `FAIL	paceline/x	1.0s
--- NO RESULT: TestA
panic: test timed out after 1s

failed:
  x TestA

0 passed, 1 failed, 0 skipped
FAIL	paceline/x	1.0s
`
	if out.String() != want {
		t.Errorf("got:\n%s", out.String())
	}
}

func TestTheCauseKeepsTheBeginningOfALongMessage(t *testing.T) {
	const first = "    c_test.go:9: no third copy\n"
	got := cause(append([]string{first}, slices.Repeat([]string{"        a server's log\n"}, 100)...))
	if !strings.HasPrefix(got, first) || strings.Count(got, "\n") > causeLines {
		t.Errorf("got:\n%s", got)
	}
}
