// Package extensions lists the extensions of built-in agents. It is separate from package builtin so that the CLI need not link the agents.
package extensions

import (
	balancer "paceline/resources/agents/balancer/admin"
	cache "paceline/resources/agents/cache/admin"
	dlm "paceline/resources/agents/dlm/admin"
	dns "paceline/resources/agents/dns/admin"
	job "paceline/resources/agents/job/admin"
	postgres "paceline/resources/agents/postgres/admin"
	vm "paceline/resources/agents/vm/admin"
	"paceline/resources/extension"
)

// All lists the extensions, in the order of their output.
var All = []extension.Extension{
	balancer.Extension,
	dns.Extension,
	postgres.Extension,
	cache.Extension,
	vm.Extension,
	job.Extension,
	dlm.Extension,
	dlm.Controld,
}
