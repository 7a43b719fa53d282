package command

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/ctl/crm/draft"
	"paceline/ctl/render"
)

// configurationMax bounds a file to load: what a request may carry.
const configurationMax = api.BodyMax

var configureLoadCommand = command{
	path: "configure load", short: "load configuration from a file", run: runLoad,
	long: "The file can be in the crm language, or a CIB in XML or JSON; the format is detected automatically. 'update' (the\n" +
		"default) adds new objects and replaces those with the same ID. 'replace' makes the configuration match the file exactly,\n" +
		"but never removes a cluster node; 'push' is an alias for it. The change is atomic: a file with an error changes nothing.",
	args: []arg{optionalChoice("METHOD", "update", "replace", "push"), fileArg}, flags: writes,
	examples: []string{
		"paceline configure load update web.crm", "paceline configure load replace cib.xml --dry-run",
		"echo 'property maintenance-mode=true' | paceline configure load update -",
	},
}

func runLoad(in *invocation) error {
	method, file := "update", in.arg(0)
	if len(in.args) == 2 {
		method, file = in.arg(0), in.arg(1)
	}
	if method == "push" {
		method = "replace"
	}
	if method != "update" && method != "replace" {
		return usagef("paceline configure load: unknown method %q", method).withHint("valid methods: update, replace")
	}
	text, err := in.readFile(file)
	if err != nil {
		return err
	}
	return in.reconfigure("load "+method+" "+file, func(base *cib.Configuration) (*cib.Configuration, []string, error) {
		return applyFile(base, file, text, method == "replace")
	})
}

var configureRollbackCommand = command{
	path: "configure rollback", short: "roll back to an earlier revision of the configuration", run: runRollback,
	long: "Commits the old configuration as a new revision. Nodes that have joined since then are kept, and so are the current\nstandby, maintenance, stops, moves and bans.",
	args: []arg{{name: "REVISION", kind: argRevision}}, flags: withWrites(flagReplaceState),
	examples: []string{"paceline configure rollback 41 --dry-run"},
}

func runRollback(in *invocation) error {
	rev, err := strconv.ParseUint(in.arg(0), 10, 64)
	if err != nil || rev == 0 {
		return usagef("paceline configure rollback: invalid revision %q", in.arg(0)).
			withHint("run `paceline configure commit-history` to list revisions")
	}
	old, err := in.api.Configuration(in.ctx, rev)
	if err != nil {
		return err
	}
	return in.bringBack(fmt.Sprintf("rollback to %d", rev), old.Configuration, false)
}

var configureXMLCommand = command{
	path: "configure xml", short: "print the configuration and status as Pacemaker XML", run: runXML,
	examples: []string{"paceline configure xml > cib.xml"},
}

func runXML(in *invocation) error {
	b, err := in.api.CIBXML(in.ctx)
	if err != nil {
		return err
	}
	_, err = in.Out.Write(b)
	return err
}

var configureShowCommand = command{
	path: "configure show", short: "print the configuration in the crm language", run: runShow,
	long:  selectors + "\n'obscure:PATTERN' hides the values of matching names. --json prints the typed configuration.",
	args:  []arg{argSelection},
	flags: []flag{numberFlag("revision", "the current revision", "show the configuration at this `REVISION`"), flagJSON},
	examples: []string{
		"paceline configure show", "paceline configure show web", "paceline configure show type:location and related:web",
		"paceline configure show xml", "paceline configure show --revision 12",
	},
}

func runShow(in *invocation) error {
	var s *draft.Session
	var err error
	if rev := in.c.Int("revision"); rev != 0 {
		s, err = in.sessionAt(uint64(max(0, rev)))
	} else {
		s, err = in.looking()
	}
	if err != nil {
		return err
	}
	conf := s.Configuration()
	revision, base := s.Base()
	words := in.args
	xml := len(words) > 0 && words[0] == "xml"
	if xml {
		words = words[1:]
	}
	chosen, err := choose(conf, base, words)
	if err != nil {
		return err
	}
	if !xml && !in.json() {
		text, err := chosen.text(conf)
		in.printf("%s", text)
		return err
	}
	if conf, err = chosen.part(conf); err != nil {
		return err
	}
	if xml {
		return cibxml.EncodeConfiguration(in.Out, conf)
	}
	return in.writeJSON(api.ConfigurationReply{Schema: api.Schema, Revision: revision, Configuration: conf})
}

var configureGetPropertyCommand = command{
	path: "configure get_property", aliases: []string{"get-property"}, short: "print the value of a cluster option", run: runGetProperty,
	args: []arg{{name: "NAME", kind: argOption}}, examples: []string{"paceline configure get_property no-quorum-policy"},
}

// runGetProperty prints the value that counts: the configured one, else the default.
func runGetProperty(in *invocation) error {
	s, err := in.looking()
	if err != nil {
		return err
	}
	name := in.arg(0)
	value, set := s.Configuration().Option(name)
	if !set {
		known, ok := cib.Find(cib.ClusterOptions(), name)
		if !ok {
			e := notFoundf("get_property "+name, "it is not set, and is not a known cluster option")
			e.Hint = suggestion(name, cib.Names(cib.ClusterOptions()), "")
			return e
		}
		value = known.Default
	}
	in.printf("%s\n", value)
	return nil
}

var configureCommitHistoryCommand = command{
	path: "configure commit-history", aliases: []string{"history"}, short: "list configuration commits: who changed what, and when", run: runHistory,
	flags:    []flag{numberFlag("number", "20", "number of `COMMITS` to show"), flagJSON},
	examples: []string{"paceline configure commit-history --number 5"},
}

func runHistory(in *invocation) error {
	n := cmp.Or(in.c.Int("number"), api.HistoryDefault)
	r, err := in.api.History(in.ctx, n)
	if hasCode(err, api.CodeNoCoordinator) {
		if last, lerr := in.api.LastHistory(in.ctx, n); lerr == nil && len(last.Commits) > 0 {
			in.lastKnown(err)
			r, err = last, nil
		}
	}
	return in.respond(r, err, func() { in.folding(func(w io.Writer) { writeCommits(w, r.Commits, 3) }) })
}

// writeCommits lists commits, each with the first of its changes.
func writeCommits(w io.Writer, commits []api.Commit, most int) {
	for _, c := range commits {
		fmt.Fprintf(w, "revision %d, %s, by %s: %s\n", c.Revision, render.Moment(c.Time), c.User, render.OrDash(c.Message))
		var texts []string
		for _, change := range c.Changes {
			texts = append(texts, change.Text)
		}
		printEach(w, "    %s\n", render.AtMost(texts, most, "... and %d more"))
	}
}
