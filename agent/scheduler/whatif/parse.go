package whatif

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// crmOperation is crm_simulate's way to name an operation: RESOURCE_TASK_INTERVAL@NODE=RC.
var crmOperation = regexp.MustCompile(`^(.+)_(start|stop|monitor|promote|demote|notify|migrate_to|migrate_from)_([0-9]+)(?:@([^=]+))?(?:=([0-9]+))?$`)

// ParseFailure reads RESOURCE[@NODE][:OPERATION[/INTERVAL_MS]][=RC], in which the number of a clone's instance (web:1) is
// part of the resource, or crm_simulate's RESOURCE_OPERATION_INTERVALMS@NODE=RC.
func ParseFailure(text string) (Failure, error) {
	f := Failure{IntervalMS: -1}
	bad := func(why string) (Failure, error) {
		return f, fmt.Errorf("fail %q: %s; expected RESOURCE[@NODE][:OPERATION][=RC], for example web@node1:start=5, or the crm_simulate form, web_start_0@node1=5", text, why)
	}
	if m := crmOperation.FindStringSubmatch(text); m != nil {
		f.Resource, f.Operation, f.Node = m[1], m[2], m[4]
		f.IntervalMS, _ = strconv.ParseInt(m[3], 10, 64)
		f.RC, _ = strconv.Atoi(m[5])
		return f, nil
	}
	rest, rc, hasRC := strings.Cut(text, "=")
	if hasRC {
		n, err := strconv.Atoi(rc)
		if err != nil || n < 1 || n > 255 {
			return bad(fmt.Sprintf("invalid failure exit code %q (expected 1 to 255)", rc))
		}
		f.RC = n
	}
	if subject, operation, _ := strings.CutLast(rest, ":"); strings.Trim(operation, "0123456789") != "" {
		op, interval, has := strings.Cut(operation, "/")
		if has {
			n, err := strconv.ParseInt(interval, 10, 64)
			if err != nil || n < 0 {
				return bad(fmt.Sprintf("invalid interval %q (expected milliseconds)", interval))
			}
			f.IntervalMS = n
		}
		switch op {
		case "start", "stop", "monitor", "promote", "demote", "migrate_to", "migrate_from":
			f.Operation = op
		default:
			return bad(fmt.Sprintf("invalid operation %q", op))
		}
		rest = subject
	}
	f.Resource, f.Node, _ = strings.Cut(rest, "@")
	if f.Resource == "" {
		return bad("no resource specified")
	}
	return f, nil
}

// ParseTicket reads NAME=STATE.
func ParseTicket(text string) (Event, error) {
	name, state, ok := strings.Cut(text, "=")
	if !ok || name == "" || state == "" {
		return Event{}, fmt.Errorf("ticket %q: expected NAME=granted, NAME=revoked, NAME=standby or NAME=active", text)
	}
	return Event{Kind: Ticket, Name: name, State: state}, nil
}
