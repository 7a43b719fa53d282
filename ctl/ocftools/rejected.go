package ocftools

import (
	"context"
	"os"
	"slices"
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
	hide := parameterNames()
	text := c.name
	for _, arg := range c.args {
		text += " " + cib.ShellWord(hide.Replace(arg))
	}
	text = printable(text) + ": " + printable(hide.Replace(cause.Error()))
	// The call has already failed, and the next one repeats a report that is lost.
	_ = c.daemon.SetAttributes(ctx, api.AttributesRequest{Changes: []api.AttributeChange{{Scope: api.ScopeTransient, Name: name, Value: &text}}, Origin: c.origin()})
}

// parameterNames replaces the values of the agent's parameters by their names, because any of them may be a secret.
func parameterNames() *strings.Replacer {
	var pairs [][]string
	for _, v := range os.Environ() {
		name, value, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "OCF_RESKEY_") && !strings.HasPrefix(name, "OCF_RESKEY_CRM_") && len(value) >= secretMin {
			pairs = append(pairs, []string{value, "$" + name})
		}
	}
	slices.SortFunc(pairs, func(a, b []string) int { return len(b[0]) - len(a[0]) }) // one value may begin with another
	return strings.NewReplacer(slices.Concat(pairs...)...)
}

// printable shortens a text, and replaces its control characters by spaces.
func printable(text string) string {
	return strings.Map(func(r rune) rune { return max(r, ' ') }, text[:min(len(text), rejectionMax)])
}
