package command

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"

	"paceline/agent/api"
	"paceline/ctl/render"
	"paceline/resources/conformance"
	"paceline/resources/plugin/scaffold"
)

// agentFile finds the executable of an agent: a path, or an installed agent by its name.
func agentFile(root, name string) string {
	if strings.Contains(name, "/") || !strings.Contains(name, ":") {
		return name
	}
	parts := strings.Split(strings.TrimPrefix(name, "ocf:"), ":")
	return filepath.Join(append([]string{root, "resource.d"}, parts...)...)
}

var agentTestFlags = []flag{
	durationFlag("timeout", "0s", "`TIME` limit for each operation; 0 uses the agent's recommended timeouts"),
	boolFlag("verbose", "also list the checks that passed"), flagJSON,
}

var raTestCommand = command{
	path: "ra test", short: "test an agent by running it on this machine", run: runAgentTest,
	long: "Runs every operation in the sequences that a cluster uses: double start, double stop, monitor while stopped, a start\n" +
		"that is killed midway, and invalid parameters. Also checks the metadata, and looks for leftover processes, mounts,\n" +
		"addresses and files. The agent is a file, or ocf:PROVIDER:TYPE for an installed agent. The test really starts and stops\n" +
		"the resource on this machine, outside the cluster, so use parameters that nothing else uses. Exits with status 1 if a\n" +
		"check fails; warnings do not count as failures.",
	args:     []arg{{name: "AGENT", kind: argFile}, {name: "NAME=VALUE", optional: true, repeat: true}},
	flags:    agentTestFlags,
	examples: []string{"paceline ra test ./my-agent port=8080", "paceline ra test ocf:heartbeat:Dummy"},
}

func runAgentTest(in *invocation) error {
	params := map[string]string{}
	for _, w := range in.args[1:] {
		name, value, ok := strings.Cut(w, "=")
		if !ok {
			return usagef("invalid parameter %q: expected NAME=VALUE", w)
		}
		params[name] = value
	}
	return in.testAgent(in.arg(0), params)
}

// testAgent runs an agent in all the ways that a cluster does, and tells what is wrong with it.
func (in *invocation) testAgent(name string, params map[string]string) error {
	root := cmp.Or(in.Getenv("OCF_ROOT"), "/usr/lib/ocf")
	report, err := conformance.Check(in.ctx, conformance.Config{
		Path: agentFile(root, name), Params: params, OCFRoot: root, Timeout: in.c.Duration("timeout"),
	})
	if err != nil {
		return refusedf("test "+name, "%v", err)
	}
	reply := struct {
		Schema int  `json:"schema"`
		Passed bool `json:"passed"`
		*conformance.Report
	}{api.Schema, report.Passed(), report}
	return in.conclude(reply, failIf(!reply.Passed), func() {
		for _, f := range report.Findings {
			if f.Verdict == conformance.Pass && !in.c.Bool("verbose") {
				continue
			}
			in.printf("%s  %s%s\n", f.Verdict, f.Check, render.Prefixed(": ", f.Detail))
		}
		word := "passed"
		if !reply.Passed {
			word = "failed"
		}
		in.printf("%s: %s (%d passed, %d warnings, %d failed, %d skipped)\n", report.Agent, word, report.Count(conformance.Pass),
			report.Count(conformance.Warn), report.Count(conformance.Fail), report.Count(conformance.Skip))
	})
}

var raNewCommand = command{
	path: "ra new", short: "generate the skeleton of a new agent, in Go or shell", run: runAgentNew,
	long: "For Go, creates a directory NAME with a program that builds offline into one static executable. For shell, creates a\n" +
		"file NAME. Both work unmodified and pass `ra test`. See docs/tutorials/writing-agents.md for what to change.",
	args:     []arg{nameArg},
	flags:    []flag{textFlag("lang", "go", "`LANGUAGE` of the agent: go or sh")},
	examples: []string{"paceline ra new shop", "paceline ra new shop --lang sh"},
}

func runAgentNew(in *invocation) error {
	name, language := in.arg(0), cmp.Or(in.c.String("lang"), scaffold.Languages[0])
	dir := "."
	if language == "go" {
		dir = name
	}
	here, err := os.Getwd()
	if err == nil {
		_, err = scaffold.New(filepath.Join(here, dir), name, language)
	}
	if err != nil {
		return refusedf("create agent "+name, "%v", err)
	}
	if language == "go" {
		in.printf("created %s: edit main.go, then run\n  cd %s && CGO_ENABLED=0 go build -o %s && paceline ra test ./%s\n", dir, name, name, name)
	} else {
		in.printf("created %s: edit it, then run\n  paceline ra test ./%s\n", name, name)
	}
	return nil
}
