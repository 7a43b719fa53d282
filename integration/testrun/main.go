// Command testrun runs the tests for the Makefile. It prints the output of what failed, and at the end every skipped test
// with its reason.
//
//	testrun base [FLAGS OF GO TEST]        all tests, on a machine that shows them only the declared programs
//	testrun remaining [FLAGS OF GO TEST]   the tests that base skipped, on the machine as it is
//	testrun installed [FLAGS OF GO TEST]   all tests, on the machine as it is
//	testrun compile                        fills the build cache for these
//	testrun suite [NAME [ARGUMENTS]]       one suite; without a name, the list of them
//	testrun nightly                        the nightly suites
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

var (
	expectedSkips = flag.String("expected-skips", "", "fail if a test is skipped that this `file` does not list")
	eventsFile    = flag.String("events", "", "save the output of go test -json in this `file`")
)

// errTests is a failure that the output already shows.
var errTests = errors.New("tests failed")

func main() {
	flag.Parse()
	commands := map[string]func(context.Context, []string) error{
		"base": base, "remaining": remaining, "installed": installed, "suite": runSuite, "nightly": nightly,
		"compile": func(ctx context.Context, flags []string) error {
			return withBinaries(ctx, flags, func() error { return nil })
		},
		"isolate": isolate, "isolated": isolated, // the later stages of base
	}
	command := commands[flag.Arg(0)]
	if command == nil {
		fmt.Fprintln(os.Stderr, "usage: testrun [-expected-skips FILE] [-events FILE] base|remaining|installed|compile|suite|nightly [ARGUMENTS]")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := command(ctx, flag.Args()[1:])
	stop()
	if err != nil {
		if !errors.Is(err, errTests) {
			fmt.Fprintln(os.Stderr, "testrun:", err)
		}
		os.Exit(1)
	}
}
