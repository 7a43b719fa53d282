package command

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/settings"
	"paceline/ctl/crm/ids"
	"paceline/resources/extension"
)

// primitiveNamed finds a primitive of what is edited, or else committed.
func (in *invocation) primitiveNamed(what, id string) (*cib.Configuration, *cib.Resource, error) {
	s, _, _, err := in.session()
	if err != nil {
		return nil, nil, err
	}
	c := s.Configuration()
	r := c.Resource(id)
	if r == nil || r.Kind != cib.KindPrimitive {
		hint := didYouMean(id, ids.Keys(c.Primitives()), "run `paceline configure show type:primitive` to list primitives")
		return nil, nil, notThere(what, "primitive", id, hint)
	}
	return c, r, nil
}

var configureValidateAllCommand = command{
	path: "configure validate-all", short: "validate the parameters of a primitive against its agent's metadata", run: runValidateAll,
	long: "Like 'configure verify' for one primitive: checks names, required parameters, numbers, allowed values and timeouts. Does\nnot run the agent; use 'rsctest' for that.",
	args: []arg{{name: "PRIMITIVE", kind: argResource}}, flags: onlyJSON,
	examples: []string{"paceline configure validate-all web"},
}

func runValidateAll(in *invocation) error {
	c, r, err := in.primitiveNamed("validate "+in.arg(0), in.arg(0))
	if err != nil {
		return err
	}
	k := newChecker(c, in.agents(c, []*cib.Resource{r}))
	k.primitive(r)
	return in.problemsFound(nonNil(k.list))
}

var configureRsctestCommand = command{
	path: "configure rsctest", short: "test a stopped primitive by running its agent on this node", run: runResourceTest,
	long: "Starts, monitors and stops the resource with its configured parameters, outside the cluster, like 'ra test'. The\n" +
		"resource must not be running anywhere: stop it first with 'resource stop'. To test on another node, run the command\n" +
		"there.",
	args:     []arg{{name: "PRIMITIVE", kind: argResource, repeat: true}},
	flags:    agentTestFlags,
	examples: []string{"paceline configure rsctest web"},
}

// runResourceTest runs the agents of stopped primitives, with their own parameters.
func runResourceTest(in *invocation) error {
	st, err := in.status()
	if err != nil {
		return err
	}
	var ids []string
	for _, word := range in.args {
		switch {
		case extension.FindNode(st.Nodes, word) == nil:
			ids = append(ids, word)
		case word != st.Node:
			return refusedf("test on "+word, "agents can only be tested on the local node, which is %s", st.Node).
				WithHint("ssh %s paceline configure rsctest ...", word)
		}
	}
	for _, id := range ids {
		what := "test " + id
		c, r, err := in.primitiveNamed(what, id)
		if err != nil {
			return err
		}
		name := agentOf(c, r)
		if class, _, _ := agentName(name); class != "ocf" {
			return refusedf(what, "only OCF agents can be tested outside the cluster, and this is %s", name).
				WithHint("paceline configure validate-all %s", id)
		}
		if r := extension.FindResource(st.Resources, id); r != nil && len(r.Nodes) > 0 {
			return refusedf(what, "it is running on %s, and a second instance could cause damage", r.Nodes[0]).
				WithHint("paceline resource stop %s --wait", id)
		}
		if err := in.checkTicketsHeld(what, c, id); err != nil {
			return err
		}
		params := map[string]string{}
		k := newChecker(c, nil)
		for _, pair := range k.params(r) {
			if name, value, ok := k.index.Pair(&pair); ok && name != "" {
				if _, have := params[name]; !have {
					params[name] = value
				}
			}
		}
		if err := in.testAgent(name, params); err != nil {
			return err
		}
	}
	return nil
}

// checkTicketsHeld refuses a primitive that needs a ticket which this site does not hold, by the committed or the edited configuration.
func (in *invocation) checkTicketsHeld(what string, edited *cib.Configuration, id string) error {
	state, err := in.state()
	if err != nil {
		return err
	}
	for _, d := range slices.Concat(settings.Covered(state.CIB), settings.Covered(&cib.CIB{Configuration: *edited})) {
		if d.Resource == id && !settings.True(settings.Ticket(state.CIB, d.Ticket).Granted, false) {
			return refusedf(what, "this site does not hold ticket %s, so another site could be running it", d.Ticket).
				WithHint("stop and test it at the site that holds the ticket")
		}
	}
	return nil
}

var configureSchemaCommand = command{
	path: "configure schema", short: "print the name of the configuration's XML schema", run: runSchema,
	args: []arg{optionalNameArg}, examples: []string{"paceline configure schema"},
}

func runSchema(in *invocation) error {
	if name := in.arg(0); name != "" && name != cibxml.SchemaName {
		return refusedf("choose schema "+name, "the only supported schema is %s, and the configuration always uses it", cibxml.SchemaName).
			WithHint("run `paceline configure xml` to print the configuration in that schema")
	}
	in.printf("%s\n", cibxml.SchemaName)
	return nil
}

var configureUpgradeCommand = command{
	path: "configure upgrade", short: "do nothing: the configuration always uses the latest schema", run: runUpgrade,
	long: "Provided for compatibility. 'configure import' and 'configure load' upgrade their input automatically.",
	args: []arg{forceArg}, examples: []string{"paceline configure upgrade"},
}

func runUpgrade(in *invocation) error {
	in.printf("the configuration already uses the latest schema, %s: nothing to upgrade\n", cibxml.SchemaName)
	return nil
}
