package command

import (
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
)

var resourceTraceCommand = command{
	path: "resource trace", short: "enable tracing of a resource's agent", run: runTrace(true),
	long: "Sets trace_ra for one OPERATION of the resource, or for all operations. The agent's output, and each command of a\n" +
		"standard shell agent, is saved on its node in /var/lib/paceline/trace/RESOURCE. Each run writes one file of up to 1 MiB,\n" +
		"and the last 50 are kept. With DIRECTORY, the agent writes its trace there itself. Tracing a monitor is not disruptive.\n" +
		"Tracing all operations of a running resource restarts it, so the command asks for confirmation.",
	args: []arg{resourceArg, optionalArg("OPERATION"), optionalArg("INTERVAL"), optionalArg("DIRECTORY")}, flags: writes,
	examples: []string{"paceline resource trace web monitor", "paceline resource trace web monitor 10s /var/tmp/trace"},
}

var resourceUntraceCommand = command{
	path: "resource untrace", short: "disable tracing of a resource's agent", run: runTrace(false),
	args: []arg{resourceArg, optionalArg("OPERATION"), optionalArg("INTERVAL")}, flags: writes,
	examples: []string{"paceline resource untrace web monitor"},
}

// runTrace sets or takes away the parameter that lets an agent of the OCF class write down what it does.
func runTrace(on bool) func(*invocation) error {
	return func(in *invocation) error {
		id, op, interval, dir := in.arg(0), in.arg(1), "", ""
		for _, w := range in.args[min(2, len(in.args)):] {
			if strings.HasPrefix(w, "/") {
				dir = w
			} else {
				interval = w
			}
		}
		if strings.HasPrefix(op, "/") {
			op, dir = "", op
		}
		values := []api.ValueRequest{{Name: "trace_ra"}, {Name: "trace_dir"}}
		if on {
			values[0].Value = new("1")
			values = values[:1]
			if dir != "" {
				values = append(values, api.ValueRequest{Name: "trace_dir", Value: &dir})
			}
		}
		return in.confirmed(func(yes bool) error {
			if !on && op == "" {
				return in.untraceAll(id, values, yes)
			}
			return in.trace(id, op, interval, values, yes)
		})
	}
}

// untraceAll takes the values away from a resource and from each of its operations that has them.
func (in *invocation) untraceAll(id string, values []api.ValueRequest, yes bool) error {
	conf, err := in.committed()
	if err != nil {
		return err
	}
	r := conf.Configuration.Resource(id)
	if r == nil {
		return noResource(id, conf.Configuration.ResourceIDs())
	}
	for _, op := range r.Operations.Ops {
		if namesPair(op.Params, "trace_ra") || namesPair(op.Params, "trace_dir") {
			if err := in.trace(id, op.Name, op.Interval, values, yes); err != nil {
				return err
			}
		}
	}
	return in.trace(id, "", "", values, yes)
}

// trace sets the values; where that would restart the resource, it takes a word of confirmation.
func (in *invocation) trace(id, op, interval string, values []api.ValueRequest, yes bool) error {
	for _, v := range values {
		v.Section, v.Operation, v.Interval = api.SectionParam, op, interval
		v.Message, v.DryRun, v.Yes, v.Wait = in.commitMessage(), in.isDryRun(), yes, in.waitLimit()
		if !yes && !v.DryRun {
			dry := v
			dry.DryRun = true
			r, err := in.api.ResourceValue(in.ctx, id, dry)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(r.Actions, func(a api.Action) bool {
				return a.Operation == "stop" && cib.BaseID(a.Resource) == id
			}) {
				return confirmf("trace "+id, "this would restart %s", strings.TrimSuffix(id+"; "+r.Confirm, "; ")).
					WithHint("run `paceline resource trace %s monitor` to trace only the monitor, without a restart; or add --yes to continue", id)
			}
		}
		r, err := in.api.ResourceValue(in.ctx, id, v)
		if err != nil {
			return err
		}
		done := ""
		if v.Value == nil {
			if len(r.Changes) > 0 {
				done = id + ": tracing disabled"
			}
			r.Notes = nil
		} else if v.Name == "trace_ra" {
			done = id + ": tracing enabled; traces are saved in /var/lib/paceline/trace/" + id + " on the nodes where it runs"
		}
		if err := in.changed(r, done); err != nil {
			return err
		}
	}
	return nil
}
