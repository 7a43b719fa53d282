package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"text/tabwriter"

	"paceline/integration/testrun/suite"
)

// runSuite runs the suite that args name. The other arguments go to its last command.
func runSuite(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return listSuites()
	}
	s, ok := suite.Find(args[0])
	if !ok {
		return fmt.Errorf("no target or suite is named %q: `make` lists the targets, and `make run` the suites", args[0])
	}
	cmd, err := suiteCommand(ctx, s, args[1:], os.Getenv)
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("suite %s: %w", s.Name, err)
	}
	return nil
}

// suiteCommand returns the shell that runs a suite, with the N, SEED and WITH that getenv returns.
func suiteCommand(ctx context.Context, s suite.Suite, args []string, getenv func(string) string) (*exec.Cmd, error) {
	for _, name := range []string{"N", "SEED"} {
		if _, err := strconv.ParseUint(cmp.Or(getenv(name), "0"), 10, 64); err != nil {
			return nil, fmt.Errorf("invalid %s=%s: want a number", name, getenv(name))
		}
	}
	count, input := cmp.Or(getenv("N"), strconv.Itoa(s.Count)), ""
	bin, err := filepath.Abs("bin")
	if err != nil {
		return nil, err
	}
	if s.Input != "" {
		if input, err = filepath.Abs(cmp.Or(getenv("WITH"), s.Input)); err != nil {
			return nil, err
		}
	}
	script := cmp.Or(s.Command, "go test -count=1 -timeout 12h -v "+s.Tests) + ` "$@"`
	if s.Input != "" {
		script = `test -e "$WITH" || { echo "$WITH does not exist: put the suite's input there, or name it with WITH=PATH" >&2; exit 1; }` + "\n" + script
	}
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-ec", s.Prepare + "\n" + script, s.Name}, args...)...)
	cmd.Env = append(os.Environ(), "N="+count, "SEED="+getenv("SEED"), "WITH="+input, "PACELINE_BIN="+bin,
		suite.NameVariable+"="+s.Name, suite.CountVariable+"="+count, suite.SeedVariable+"="+getenv("SEED"), suite.InputVariable+"="+input)
	return cmd, nil
}

func listSuites() error {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "usage: make run SUITE=NAME [N=COUNT] [SEED=NUMBER] [WITH=PATH] [ARGS=FLAGS], or make NAME; * is part of make nightly")
	for _, s := range suite.All {
		name, about := s.Name, s.About
		if s.Nightly {
			name += " *"
		}
		if s.Count > 0 {
			about += fmt.Sprintf("; N=%d", s.Count)
		}
		if s.Input != "" {
			about += "; WITH=" + s.Input
		}
		fmt.Fprintf(w, "  %s\t%s\n", name, about)
	}
	return w.Flush()
}

// nightly runs each nightly suite with its defaults, and continues after a failure.
func nightly(ctx context.Context, _ []string) error {
	var failed []string
	for _, s := range suite.All {
		if !s.Nightly {
			continue
		}
		fmt.Println("== suite", s.Name)
		cmd, err := suiteCommand(ctx, s, nil, func(string) string { return "" })
		if err != nil {
			return err
		}
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if cmd.Run() != nil {
			failed = append(failed, s.Name)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("failed suites: %s", strings.Join(failed, ", "))
	}
	return nil
}
