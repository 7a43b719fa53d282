package command

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/ctl/render"
	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
)

// progressEvery is how often a command with --wait looks at what the cluster is doing. A shorter wait prints nothing.
const progressEvery = 5 * time.Second

// reportProgress makes a command with --wait print on standard error what it is waiting for.
func (in *invocation) reportProgress(every time.Duration) {
	if in.c.Duration("wait") > 0 && !in.json() && !in.isDryRun() {
		in.api.During = func(ctx context.Context) func() { return startProgress(ctx, in.Err, every, in.api.Status) }
	}
}

// startProgress prints a line whenever the cluster is busy with something else, and repeats it every sixth time. Nothing is printed after stop
// has returned.
func startProgress(ctx context.Context, w io.Writer, every time.Duration, status func(context.Context) (*api.Status, error)) (stop func()) {
	return parallel.Start(ctx, func(ctx context.Context) {
		began, last := time.Now(), ""
		for n := 1; clock.Sleep(ctx, every); n++ {
			st, err := status(ctx)
			if err != nil {
				continue // the request that waits reports its own error
			}
			if text := progressText(st); text != last || n%6 == 0 {
				last = text
				_, _ = fmt.Fprintf(w, "waiting (%v): %s\n", time.Since(began).Round(time.Second), text)
			}
		}
	})
}

// progressText says what the cluster is busy with.
func progressText(st *api.Status) string {
	if st.Stale {
		return "there is no coordinator"
	}
	var busy []string
	for _, f := range st.Fencing.Pending {
		busy = append(busy, f.Action+" of "+f.Target)
	}
	for _, a := range st.Transition.Pending {
		if a.InFlight && a.Resource != "" {
			busy = append(busy, a.Label())
		}
	}
	if len(busy) == 0 {
		for _, r := range st.Resources {
			if len(r.Nodes) > 0 && r.Role != "Promoted" && wantsPrimary(st.Resources, r.ID) {
				busy = append(busy, r.ID+" has no promoted instance yet")
			}
		}
		for _, d := range st.Data {
			if d.WritesWait {
				busy = append(busy, "writes to "+d.Resource+" wait for a replica")
			}
		}
	}
	const most = 3
	if len(busy) == 0 {
		return "the cluster has not settled yet"
	}
	text := strings.Join(render.AtMost(busy, most, "%d more"), ", ")
	if t := st.Transition; t.Running && t.Total > 0 {
		text += fmt.Sprintf(" (%d of %d actions done)", t.Done, t.Total)
	}
	return text
}

// statusPoll is how often a command reads the status while it waits for a condition.
const statusPoll = 500 * time.Millisecond

// waitReporter prints what a command that polls is waiting for.
type waitReporter struct {
	w              io.Writer
	began, printed time.Time
	last           string
}

func (in *invocation) newWaitReporter() *waitReporter {
	p := &waitReporter{w: in.Err, began: time.Now()}
	if in.json() {
		p.w = io.Discard
	}
	return p
}

// say prints text if it has changed, at most once a second, and otherwise repeats it now and then.
func (p *waitReporter) say(text string) {
	if since := time.Since(p.printed); since >= 6*progressEvery || text != p.last && since >= time.Second {
		p.last, p.printed = text, time.Now()
		_, _ = fmt.Fprintf(p.w, "waiting (%v): %s\n", time.Since(p.began).Round(time.Second), text)
	}
}
