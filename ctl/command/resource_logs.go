package command

import (
	"fmt"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/resources/host/clock"
)

var resourceLogsCommand = command{
	path: "resource logs", short: "print the output of a resource's service", run: runLogs,
	long: "Prints the journal of a systemd unit, the output of an ocf:paceline:process resource, or the log of an\n" +
		"ocf:paceline:postgres server, with secrets masked. It reads from the node where the resource runs, or else where it last\n" +
		"failed or ran. With --follow and without --node, it follows the resource to other nodes. Requires full read access.",
	args: []arg{resourceArg},
	flags: []flag{
		{name: "follow", alias: "f", usage: "keep printing new lines until interrupted; with --json, one object per line"},
		textFlag("node", "", "read the log on `NODE`"),
		numberFlag("lines", "100", "print the last `N` lines, at most 1000"),
		flagJSON,
	},
	examples: []string{"paceline resource logs web", "paceline resource logs web -f", "paceline resource logs web --node node2 --lines 20"},
}

func runLogs(in *invocation) error {
	q := api.LogQuery{Node: in.c.String("node"), Lines: in.c.Int("lines")}
	if in.c.IsSet("lines") && (q.Lines < 1 || q.Lines > api.LogLinesMax) {
		return usagef("paceline resource logs: --lines must be between 1 and %d", api.LogLinesMax)
	}
	reply, err := in.api.Logs(in.ctx, in.arg(0), q)
	if err != nil || in.json() && !in.c.Bool("follow") {
		return in.orJSON(reply, err)
	}
	if err := in.printLog(reply, ""); err != nil || !in.c.Bool("follow") {
		return err
	}
	return in.followLog(q, reply)
}

// followLog polls for new lines. It outlasts a failover and a restart of a daemon.
func (in *invocation) followLog(q api.LogQuery, last *api.LogReply) error {
	for trouble := ""; clock.Sleep(in.ctx, api.LogPoll); {
		q.Cursor, q.Lines = last.Cursor, api.LogLinesMax
		reply, err := in.api.Logs(in.ctx, in.arg(0), q)
		if in.ctx.Err() != nil {
			break
		}
		if err != nil {
			e := api.AsError(err, "", "")
			if !slices.Contains([]api.Code{api.CodeUnreachable, api.CodeTimeout, api.CodeNoCoordinator, api.CodeNotFound}, e.Code) {
				return err
			}
			if e.Why != trouble {
				trouble = e.Why
				in.note(trouble + "; retrying")
			}
			continue
		}
		if err := in.printLog(reply, last.Node); err != nil {
			return err
		}
		last, trouble = reply, ""
	}
	return nil
}

// printLog prints a reply's lines. If they are not from the previous node, a note says where they are from.
func (in *invocation) printLog(reply *api.LogReply, previous string) error {
	if in.json() {
		if len(reply.Lines) == 0 && reply.Node == previous {
			return nil
		}
		return in.writeJSONLine(reply)
	}
	if reply.Node != previous {
		note := reply.Resource + " on " + reply.Node + ": " + reply.Source
		if len(reply.Lines) == 0 {
			note += " is empty"
		}
		if others := lists.Without(reply.Nodes, reply.Node); len(others) > 0 {
			note += "; it also runs or has failed on " + strings.Join(others, ", ") + " (see --node)"
		}
		in.note(note)
	}
	if reply.Skipped {
		in.note("some lines are left out")
	}
	if len(reply.Lines) == 0 {
		return nil
	}
	_, err := fmt.Fprintln(in.Out, strings.Join(reply.Lines, "\n"))
	return err
}
