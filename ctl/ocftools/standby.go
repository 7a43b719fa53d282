package ocftools

import (
	"fmt"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// crmStandby sets, deletes or prints whether a node is in standby.
func crmStandby(c *call) error {
	var node, update, lifetime string
	var quiet bool
	command := "query"
	o := commonOptions(c)
	o.text(&node, "node", "N", "node-uname", "U", "uname")
	o.commandWith(&command, &update, "update", "v", "attr-value")
	o.section(&lifetime)
	o.command(&command, "query", "G", "get-value")
	o.command(&command, "delete", "D", "delete-attr")
	o.bool(&quiet, "quiet", "q", "Q")
	o.refused("a node has only one attribute with that name", "id", "i")
	if err := o.parse(c); err != nil {
		return err
	}
	node, err := c.knownNode(node)
	if err != nil {
		return err
	}
	scopes := []string{api.ScopePermanent, api.ScopeTransient} // without a lifetime: what holds, and what there is to delete
	switch lifetime {
	case "":
	case "nodes":
		scopes = scopes[:1]
	case "status":
		scopes = scopes[1:]
	default:
		return fail(exitUsage, "invalid --lifetime %s: expected reboot or forever", lifetime)
	}
	if command == "query" {
		return c.printStandby(node, scopes, quiet)
	}
	var value *string
	if command == "update" {
		if _, err := cib.ParseBool(update); err != nil {
			return fail(exitUsage, "invalid --update %s: expected on or off", update)
		}
		value, scopes = &update, scopes[:1] // for good, unless said otherwise
	}
	r := api.AttributesRequest{Origin: c.origin()}
	for _, s := range scopes {
		r.Changes = append(r.Changes, api.AttributeChange{Scope: s, Node: node, Name: "standby", Value: value})
	}
	return c.daemon.SetAttributes(c.ctx, r)
}

// printStandby prints the first value of the scopes that is "on", or else any, or else the default.
func (c *call) printStandby(node string, scopes []string, quiet bool) error {
	scope, value := scopes[0], "off"
	for _, s := range scopes {
		reply, err := c.daemon.Attributes(c.ctx, api.Attribute{Scope: s, Node: node, Name: "standby"})
		if err != nil {
			return err
		}
		if len(reply.Attributes) > 0 && !settings.True(value, false) {
			scope, value = s, reply.Attributes[0].Value
		}
	}
	if quiet {
		fmt.Fprintln(c.stdout, value)
		return nil
	}
	fmt.Fprintf(c.stdout, "scope=%s  name=standby value=%s\n", section[scope], value)
	return nil
}
