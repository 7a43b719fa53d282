package command

import (
	"fmt"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/resources/extension"
	"paceline/resources/host/parallel"
)

var resourceTracesCommand = command{
	path: "resource traces", short: "list or print the saved traces of a resource", run: runTraces,
	long: "Lists the files saved by 'resource trace', oldest first, with the node, file name, operation and result. With FILE, or\n'last' for the newest, prints that trace.",
	args: []arg{resourceArg, optionalArg("FILE")}, flags: onlyJSON,
	examples: []string{"paceline resource traces web", "paceline resource traces web last"},
}

// runTraces lists what nodes keep of a traced resource, or prints one of the files.
func runTraces(in *invocation) error {
	id, file := in.arg(0), in.arg(1)
	reply, err := in.traces(id)
	if err != nil {
		return err
	}
	if file == "" {
		return in.listTraces(id, reply)
	}
	i := len(reply.Files) - 1
	if file != "last" {
		i = slices.IndexFunc(reply.Files, func(f api.TraceFile) bool { return f.Name == file })
	}
	if i < 0 {
		e := notFoundf("traces of "+id, "there is no %s", file)
		if len(reply.Missing) > 0 {
			return e.WithHint("some nodes did not answer: %s", strings.Join(reply.Missing, "; "))
		}
		return e.WithHint("list traces with `paceline resource traces %s`, or enable tracing with `paceline resource trace %s`", id, id)
	}
	one, err := in.api.Traces(in.ctx, reply.Files[i].Node, id, reply.Files[i].Name)
	return in.respond(one, err, func() {
		for _, f := range one.Files {
			in.printf("%s", f.Text)
		}
	})
}

// traces asks all nodes at the same time.
func (in *invocation) traces(id string) (*api.TracesReply, error) {
	st, err := in.status()
	if err != nil {
		return nil, err
	}
	nodes := lists.Filter(st.Nodes, func(n api.Node) bool { return n.Role != api.RoleRemote || n.Online })
	parts, errs := make([]*api.TracesReply, len(nodes)), make([]error, len(nodes))
	parallel.Each(nodes, func(i int, n api.Node) { parts[i], errs[i] = in.api.Traces(in.ctx, n.Name, id, "") })
	out := &api.TracesReply{Schema: api.Schema, Files: []api.TraceFile{}}
	for i, n := range nodes {
		if errs[i] != nil {
			out.Missing = append(out.Missing, n.Name+": "+errs[i].Error())
			continue
		}
		out.Files = append(out.Files, parts[i].Files...)
	}
	when := func(f api.TraceFile) string { _, name, _ := strings.Cut(f.Name, "/"); return name }
	slices.SortStableFunc(out.Files, func(a, b api.TraceFile) int { return strings.Compare(when(a), when(b)) })
	return out, nil
}

func (in *invocation) listTraces(id string, reply *api.TracesReply) error {
	if in.json() {
		return in.writeJSON(reply)
	}
	printEach(in.Out, "no answer from %s\n", reply.Missing)
	if len(reply.Files) == 0 {
		in.printf("no traces of %s; enable tracing with `paceline resource trace %s monitor`\n", id, id)
		return nil
	}
	w := extension.Table(in.Out)
	for _, f := range reply.Files {
		fmt.Fprintf(w, "%s\t%s\t%s\n", f.Node, f.Name, strings.TrimPrefix(f.Head, "# "))
	}
	return w.Flush()
}
