package status

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
)

// causeText is the cause as a sentence part, with since when it holds.
func causeText(c api.Cause) string {
	switch {
	case c.Commit != nil:
		text := fmt.Sprintf("%s (since %s, by %s", c.Text, stamp(c.Commit.Time), c.Commit.User)
		if c.Commit.Message != "" {
			text += ": " + c.Commit.Message
		}
		return text + ")"
	case !c.Since.IsZero():
		return c.Text + " (since " + stamp(c.Since) + ")"
	}
	return c.Text
}

// stamp writes a moment as the clocks on the wall show it, as everything that people read does.
func stamp(t time.Time) string { return t.Local().Format(time.DateTime) }

// originOf finds the newest commit whose changes speak of an object, and of a word about it ("" is any).
func originOf(commits []api.Commit, object, word string) *api.Origin {
	if object == "" {
		return nil
	}
	quoted := `"` + object + `"`
	for _, c := range commits {
		for _, ch := range c.Changes {
			if strings.Contains(ch.Text, word) && (strings.Contains(ch.Object, quoted) || ch.Object == object || strings.Contains(ch.Text, quoted)) {
				return &api.Origin{Revision: c.Revision, Time: c.Time, User: c.User, Message: c.Message}
			}
		}
	}
	return nil
}

// causesOf completes what the plan says with since when it holds.
func causesOf(list []scheduler.Why, c *cib.CIB, st *api.Status, commits []api.Commit) []api.Cause {
	out := []api.Cause{}
	for _, w := range list {
		cause := api.Cause{Why: w}
		switch w.Kind {
		case scheduler.WhyLocation, scheduler.WhyColocation, scheduler.WhyOrder, scheduler.WhyTargetRole, scheduler.WhyUnmanaged:
			cause.Commit = originOf(commits, w.Object, "")
		case scheduler.WhyTicket:
			cause.Text += ticketHolderText(w.Object, st.Sites)
		case scheduler.WhyNode, scheduler.WhyFencing:
			for _, n := range st.Nodes {
				if n.Name == w.Object {
					cause.Since = n.Since
				}
			}
		case scheduler.WhyFailure:
			for _, f := range st.Failures {
				if f.Node == w.Node && BaseID(f.Resource) == BaseID(w.Resource) {
					cause.Since = f.When
				}
			}
			if cause.Since.IsZero() {
				cause.Since = lastFailure(c, w.Node, BaseID(w.Resource))
			}
		}
		out = append(out, cause)
	}
	return out
}

// lastFailure is when a resource failed last on a node, by the node's attributes.
func lastFailure(c *cib.CIB, node, resource string) time.Time {
	var last time.Time
	st := c.NodeState(node)
	if st == nil {
		return last
	}
	for p := range cib.Pairs(st.Attributes) {
		name, ok := strings.CutPrefix(p.Name, "last-failure-")
		if who, _, _ := strings.Cut(name, "#"); !ok || BaseID(who) != resource {
			continue
		}
		if n, err := strconv.ParseInt(p.Value, 10, 64); err == nil && time.Unix(n, 0).After(last) {
			last = time.Unix(n, 0)
		}
	}
	return last
}

// remedies are the commands that would take a cause away.
func remedies(c api.Cause, state *cib.CIB) []string {
	conf, id, object := &state.Configuration, BaseID(c.Resource), cib.ShellWord(c.Object)
	switch c.Kind {
	case scheduler.WhyLocation:
		if strings.HasPrefix(c.Object, "cli-") {
			return []string{"paceline resource clear " + id}
		}
		return []string{"paceline configure delete " + object}
	case scheduler.WhyColocation, scheduler.WhyOrder:
		var out []string
		if c.Partner != "" && c.Node == "" {
			out = append(startOf(conf, c.Partner), "paceline explain "+c.Partner)
		}
		if c.Needed != "" {
			return out // it is for good reason that nothing runs beside an instance of another role
		}
		if slices.ContainsFunc(conf.Constraints, func(k *cib.Constraint) bool { return k.ID() == c.Object }) {
			out = append(out, "paceline configure delete "+object)
		}
		return out
	case scheduler.WhyTicket:
		if _, shared := settings.BySites(state, c.Object); shared {
			return []string{"paceline ticket grant " + object + " --auto", "paceline site status"}
		}
		return []string{"paceline ticket grant " + object}
	case scheduler.WhyUtilization:
		return []string{fmt.Sprintf("paceline node utilization %s set %s %s", cib.ShellWord(c.Node), object, cib.ShellWord(c.Needed))}
	case scheduler.WhyHealth:
		return []string{"paceline node status-attr " + cib.ShellWord(c.Node) + " delete " + object}
	case scheduler.WhyQuorum:
		return []string{"paceline cluster status"}
	case scheduler.WhyFencing:
		return []string{"paceline node fence " + object, "paceline node fence " + object + " --confirmed"}
	case scheduler.WhyTargetRole:
		if c.Needed != "" {
			return []string{"paceline resource promote " + object}
		}
		return []string{"paceline resource start " + object}
	case scheduler.WhyPromotion:
		return []string{"paceline resource refresh " + object} // its agent is asked, and may give another score
	case scheduler.WhyUnmanaged:
		switch c.Object {
		case "maintenance-mode":
			return []string{"paceline maintenance off"}
		case "":
			return []string{"paceline resource manage " + id}
		}
		return []string{"paceline resource maintenance " + object + " off"}
	case scheduler.WhyFailure:
		if c.Node != "" {
			return []string{"paceline resource cleanup " + id + " " + cib.ShellWord(c.Node)}
		}
	case scheduler.WhyClone:
		if c.Object != "" {
			return []string{fmt.Sprintf("paceline resource meta %s set clone-max %s", c.Object, c.Needed)}
		}
	case scheduler.WhyAsymmetric:
		return []string{fmt.Sprintf("paceline configure location %s %s 0: %s", cib.FitID(id+"-on-"+c.Node), id, cib.ShellWord(c.Node))}
	}
	return nil
}

// startOf is how to start what a person stopped.
func startOf(conf *cib.Configuration, id string) []string {
	t, err := Find(conf, id)
	if err != nil {
		return nil
	}
	for _, a := range append([]*cib.Resource{t.Resource}, t.Ancestors...) {
		if Stopped(a.Meta) {
			return []string{"paceline resource start " + a.ID}
		}
	}
	return nil
}

// activeSince is when an instance became active on a node, by the newest start, promotion or migration in its history.
func activeSince(c *cib.CIB, node string, mine func(string) bool) time.Time {
	var last time.Time
	st := c.NodeState(node)
	if st == nil {
		return last
	}
	for _, h := range st.Resources {
		if !mine(h.ID) {
			continue
		}
		for _, op := range h.Ops {
			activates := op.Operation == "start" || op.Operation == "promote" || op.Operation == "migrate_from"
			if n := number64(op.LastRCChange); activates && n > 0 && op.RC == "0" && time.Unix(n, 0).After(last) {
				last = time.Unix(n, 0)
			}
		}
	}
	return last
}
