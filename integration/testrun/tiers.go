package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paceline/integration/lab/cluster"
)

// skippedFile lists the tests that base skipped, one "package TestName" in each line.
const skippedFile = "bin/skipped-tests"

// base runs all tests in a view of the machine that has only the declared programs.
func base(ctx context.Context, flags []string) error {
	if err := errors.Join(os.MkdirAll("bin", 0o755), os.RemoveAll(skippedFile)); err != nil {
		return err
	}
	return withBinaries(ctx, flags, func() error { return runIsolated(ctx, flags) })
}

// isolated is the last stage of base.
func isolated(ctx context.Context, flags []string) error {
	lanes, err := allLanes(ctx)
	if err != nil {
		return err
	}
	return report(func(r *run) error {
		err := r.runLanes(ctx, lanes, flags)
		return errors.Join(err, os.WriteFile(skippedFile, []byte(strings.Join(slices.Sorted(maps.Keys(r.skipped)), "\n")), 0o644))
	})
}

// installed runs all tests on the machine as it is.
func installed(ctx context.Context, flags []string) error {
	lanes, err := allLanes(ctx)
	if err != nil {
		return err
	}
	return withBinaries(ctx, flags, func() error {
		return report(func(r *run) error { return r.runLanes(ctx, lanes, flags) })
	})
}

// remaining runs the tests that base skipped, on the machine as it is.
func remaining(ctx context.Context, flags []string) error {
	text, err := os.ReadFile(skippedFile)
	if err != nil {
		return fmt.Errorf("%w: run make test first", err)
	}
	tests := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	return withBinaries(ctx, flags, func() error {
		return report(func(r *run) error {
			err := r.runLanes(ctx, lanesOf(tests), flags)
			r.failMissing(tests)
			return err
		})
	})
}

// failMissing fails the tests that have no result, unless a test that contains them has been skipped or has failed.
func (r *run) failMissing(tests []string) {
	excused := slices.Concat(slices.Collect(maps.Keys(r.skipped)), r.failures)
	for _, test := range tests {
		if !r.ended[test] && !slices.ContainsFunc(excused, func(parent string) bool { return strings.HasPrefix(test, parent+"/") }) {
			r.failed++
			r.failures = append(r.failures, test+" (did not run)")
		}
	}
}

// report prints the summary of the tests that f runs.
func report(f func(*run) error) (err error) {
	r := newRun(os.Stdout)
	var expected []expectedSkip
	if *expectedSkips != "" {
		if expected, err = readExpectedSkips(*expectedSkips); err != nil {
			return err
		}
	}
	if *eventsFile != "" {
		file, err := os.Create(*eventsFile)
		if err != nil {
			return err
		}
		defer file.Close()
		r.events = file
	}
	began := time.Now()
	err = f(r)
	if *expectedSkips != "" {
		r.failUnexpectedSkips(expected, *expectedSkips)
	}
	fmt.Printf("\nthe tests took %v\n", time.Since(began).Round(time.Second))
	r.summary()
	if err == nil && r.failed > 0 {
		return errTests
	}
	return err
}

// withBinaries compiles everything, and calls f with PACELINE_BIN set. The lanes would otherwise each compile the same
// packages, beside tests with real timeouts.
func withBinaries(ctx context.Context, flags []string, f func() error) error {
	compile := []string{"list", "-export", "-test", "./..."}
	if slices.Contains(flags, "-race") {
		compile = slices.Insert(compile, 1, "-race")
	}
	if _, err := goOutput(ctx, compile...); err != nil {
		return err
	}
	bin, err := os.MkdirTemp("", "paceline-bin-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(bin)
	// The upgrade tests find it in the build cache, and report an error themselves.
	_, _ = cluster.BuildRevision(ctx, cluster.Previous(), filepath.Join(bin, "previous"))
	if os.Getenv("PACELINE_BIN") != "" {
		return f()
	}
	if err := errors.Join(os.Chmod(bin, 0o755), cluster.Build(ctx, ".", bin), os.Setenv("PACELINE_BIN", bin)); err != nil {
		return err
	}
	return f()
}

func goOutput(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w", strings.Join(args, " "), err)
	}
	return string(out), nil
}
