package command

import (
	"slices"
	"strings"
)

// foreign is a command of another cluster shell that there is nothing for here: why, and what serves instead.
type foreign struct{ why, instead string }

// foreignCommands are such commands, or levels of them, by their path there; a flag stands behind its command. They are wrong
// usage, and are answered in words that are of use.
var foreignCommands = map[string]foreign{
	"assist": {"constraint wizards are not supported",
		"use `paceline configure rsc_template` for settings that primitives share; for weak affinity, use a colocation with a finite score: paceline " +
			"configure colocation together 100: web db"},
	"cibstatus":   {"the cluster status cannot be edited", "simulate node, resource and ticket failures instead: paceline simulate --node-down node1 --run"},
	"cluster add": {"a new node joins with a join token", "paceline cluster token | ssh NODE paceline cluster join -"},
	"cluster copy": {"paceline does not copy files between nodes",
		"the cluster configuration is replicated automatically; for other files, use a tool such as ssh or Ansible"},
	"cluster crash_test": {"crash tests are not supported",
		"preview a node failure with `paceline simulate --node-down NODE --run`, or cause one with `paceline node fence NODE`, which cuts its power"},
	"cluster diff":                {"paceline does not compare files between nodes", "run `paceline doctor` to find differences in agents, versions and timeouts"},
	"cluster geo_init":            {"sites connect with tokens and do not need booth", "paceline site init NAME"},
	"cluster geo_init_arbitrator": {"an arbitrator joins with a token and does not need booth", "paceline site join --arbitrator NAME TOKEN"},
	"cluster geo_join":            {"a site joins with a token and does not need booth", "paceline site join NAME TOKEN"},
	"cluster join -c":             {"a node joins with a token, not by logging in to a cluster node", "ssh node1 paceline cluster token | paceline cluster join -"},
	"cluster disable --all":       everywhere("disable"),
	"cluster enable --all":        everywhere("enable"),
	"cluster restart --all":       everywhere("restart"),
	"cluster start --all":         everywhere("start"),
	"cluster stop --all": {"each daemon is started and stopped by the service manager of its own node",
		"to avoid failovers, stop all resources with `paceline configure property stop-all-resources=true --wait`, then run `paceline cluster stop` on each node"},
	"cluster rename": {"a cluster cannot be renamed", "the name is only for display: nothing depends on it"},
	"cluster run":    {"paceline does not run commands on other nodes", "the CLI manages the whole cluster from any node; for other commands, use ssh or Ansible"},
	"corosync": {"there is no corosync.conf: membership and quorum are built into the daemon",
		"view them with `paceline cluster status`; addresses are set by `paceline cluster init` and `paceline cluster join`"},
	"corosync log": {"there is no corosync log", "run `journalctl -u pacelined` for the daemon log, or `paceline history` for cluster events"},
	"options": {"paceline does not store user preferences",
		"set EDITOR or VISUAL to choose the editor, use NO_COLOR or --display plain to disable color, and pass --wait and --yes to each command"},
	"resource secret": {"passwords do not belong in the configuration", "run `paceline secret set SECRET`, then: paceline resource param RESOURCE set NAME secret:cluster:SECRET"},
	"sbd": {"there is no separate SBD service: it is built into the daemon",
		"pass --watchdog /dev/watchdog to paceline cluster init and join; fence devices are resources (paceline ra list stonith); check both with paceline doctor fencing"},
	"script": {"cluster scripts are not supported",
		"apply a desired state with `paceline configure apply FILE`, or run commands from a file with `paceline --file FILE`"},
	"session": {"history sessions are not supported", "view events with `paceline history`, or save them to a file with `paceline report`"},
	"template": {"interactive templates are not supported",
		"use `paceline configure rsc_template` for settings that primitives share, or load a prepared file with `paceline configure load update FILE`"},
}

// everywhere answers a verb of the daemon's service that is meant for all nodes.
func everywhere(verb string) foreign {
	return foreign{"each daemon is started and stopped by the service manager of its own node", "for each node, run: ssh NODE paceline cluster " + verb}
}

// foreignLevels are levels that other shells have within configure as well.
var foreignLevels = []string{"assist", "cibstatus", "options", "script", "template"}

// foreignWord finds the answer to a word that is no command in a level.
func foreignWord(level, word string) (foreign, bool) {
	for _, path := range []string{strings.TrimSpace(level + " " + word), level} {
		if f, ok := foreignCommands[path]; ok {
			return f, true
		}
	}
	if level == "configure" && slices.Contains(foreignLevels, word) {
		return foreignCommands[word], true
	}
	return foreign{}, false
}

// refuse puts the answer into the error that it is.
func (f foreign) refuse(where string) *usageError {
	e := usagef("%s: %s", where, f.why)
	e.hint, e.answered = f.instead, true
	return e
}
