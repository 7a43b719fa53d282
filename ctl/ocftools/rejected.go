package ocftools

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// reportRejection records a call that an agent made in vain, for `paceline status`: agents rarely check the exit status. Only the first
// one is kept, so a monitor that repeats it causes no commits.
func (c *call) reportRejection(cause error) {
	resource, code := cib.BaseID(c.env("OCF_RESOURCE_INSTANCE")), exitOf(cause)
	if code != exitUsage && code != exitUnsupported || resource == "" || c.env("OCF_RESKEY_CRM_meta_on_node") == "" || c.file() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), coordinatorWait)
	defer cancel()
	name := api.RejectedCallPrefix + resource
	if r, err := c.daemon.Attributes(ctx, api.Attribute{Scope: api.ScopeTransient, Name: name}); err == nil && len(r.Attributes) > 0 {
		return
	}
	hide := secretsOf(c.args)
	text := c.name
	for _, arg := range c.args {
		text += " " + cib.ShellWord(hide.Replace(arg))
	}
	text = printable(text) + ": " + printable(hide.Replace(cause.Error()))
	// The call has already failed, and the next one repeats a report that is lost.
	_ = c.daemon.SetAttributes(ctx, api.AttributesRequest{Changes: []api.AttributeChange{{Scope: api.ScopeTransient, Name: name, Value: &text}}, Origin: c.origin()})
}

var (
	// publicVariable matches the variables that describe the operation.
	publicVariable = regexp.MustCompile(`^(OCF_RESKEY_(CRM|crm)_|OCF_RESOURCE_|HA_|_$)`)
	// dataOption matches an option that carries data, and captures the value if it is attached.
	dataOption = regexp.MustCompile(`(?s)^(?:-[qQVpmz]*[vUBX]|--(?:up[a-z-]*|(?:attr|parameter)-value|option|xml-t[a-z]*)(?:=|$))(.*)`)
)

// secretsOf hides what may be a secret: the values of the agent's parameters and other variables, and the data that the call would store.
func secretsOf(args []string) *strings.Replacer {
	var pairs [][]string
	hide := func(value, shown string) {
		if quoted := strconv.Quote(value); len(value) >= secretMin {
			pairs = append(pairs, []string{value, shown}, []string{quoted[1 : len(quoted)-1], shown})
		}
	}
	for _, v := range os.Environ() {
		if name, value, _ := strings.Cut(v, "="); !publicVariable.MatchString(name) {
			hide(value, "$"+name)
		}
	}
	for i, arg := range args {
		if m := dataOption.FindStringSubmatch(arg); m != nil && m[1] != "" {
			hide(m[1], "...")
		} else if m != nil && i+1 < len(args) {
			hide(args[i+1], "...")
		}
	}
	slices.SortStableFunc(pairs, func(a, b []string) int { return len(b[0]) - len(a[0]) }) // one value may begin with another
	return strings.NewReplacer(slices.Concat(pairs...)...)
}

// printable shortens a text, and replaces its control characters by spaces.
func printable(text string) string {
	return strings.Map(func(r rune) rune { return max(r, ' ') }, text[:min(len(text), rejectionMax)])
}
