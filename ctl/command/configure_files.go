package command

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/sys/encoding"
	"paceline/agent/sys/lists"
	"paceline/ctl/adopt"
	"paceline/ctl/crm"
	"paceline/ctl/crm/draft"
	"paceline/ctl/keepalived"
	"paceline/ctl/render"
)

var configureSaveCommand = command{
	path: "configure save", short: "save the configuration to a file", run: runSave,
	long:     "The last argument is the file; '-' means standard output.\n" + selectors,
	args:     []arg{{name: "SELECTOR|FILE", kind: argFile, repeat: true}},
	examples: []string{"paceline configure save cluster.crm", "paceline configure save xml type:primitive web.xml"},
}

// runSave writes the configuration, or chosen objects, to a file: the last word; "-" is standard output.
func runSave(in *invocation) error {
	words, file := in.args[:len(in.args)-1], in.args[len(in.args)-1]
	s, err := in.looking()
	if err != nil {
		return err
	}
	conf := s.Configuration()
	_, base := s.Base()
	xml := len(words) > 0 && words[0] == "xml"
	if xml {
		words = words[1:]
	}
	var state []string
	if len(words) == 0 && !xml {
		conf, state = draft.ForFile(conf)
	}
	chosen, err := choose(conf, base, words)
	if err != nil {
		return err
	}
	var text string
	if xml {
		if conf, err = chosen.part(conf); err != nil {
			return err
		}
		var b bytes.Buffer
		if len(words) == 0 { // a whole CIB, which other cluster managers take
			err = cibxml.Export(&b, &cib.CIB{Configuration: *conf})
		} else {
			err = cibxml.EncodeConfiguration(&b, conf)
		}
		text = b.String()
	} else {
		text, err = chosen.text(conf)
		for _, s := range slices.Backward(state) {
			text = stateComment(s) + "\n" + text
		}
	}
	if err != nil {
		return err
	}
	if file == "-" {
		in.printf("%s", text)
		return nil
	}
	return replaceFile(file, []byte(text), 0o600) // it may hold passwords
}

var configureFmtCommand = command{
	path: "configure fmt", short: "format files written in the crm language", run: runFmt,
	long:     "Comments are preserved. Without FILE, reads standard input and writes to standard output. Does not need a cluster.",
	args:     anyFiles,
	flags:    []flag{boolFlag("check", "list unformatted files without changing them; exit with status 1 if there are any")},
	examples: []string{"paceline configure fmt web.crm", "paceline configure fmt --check web.crm"},
}

// runFmt rewrites files of the crm language in their tidy form; needs no cluster.
func runFmt(in *invocation) error {
	untidy := false
	for _, file := range in.files() {
		raw, err := in.readBytes(file, configurationMax)
		if err != nil {
			return err
		}
		text, err := plainText(file, raw, configurationMax)
		if err != nil {
			return err
		}
		conf, notes, err := crm.Add(&cib.Configuration{}, string(text))
		if err != nil {
			return mistakes(nameOf(file), err)
		}
		in.printNotes(remarks(nameOf(file), notes))
		tidy := crm.Print(conf)
		switch {
		case in.c.Bool("check"):
			if tidy != string(raw) {
				untidy = true
				in.printf("%s\n", nameOf(file))
			}
		case file == "-":
			in.printf("%s", tidy)
		case tidy != string(raw):
			if err := replaceFile(file, []byte(tidy), 0o600); err != nil {
				return err
			}
		}
	}
	return failIf(untidy)
}

// sameForm compares texts line by line. With what lines are indented is no matter of form: pages and mails turn tabs into blanks.
func sameForm(a, b string) bool {
	x, y := strings.Split(strings.TrimSpace(a), "\n"), strings.Split(strings.TrimSpace(b), "\n")
	return slices.EqualFunc(x, y, func(p, q string) bool {
		indented := func(l string) bool { return strings.HasPrefix(l, " ") || strings.HasPrefix(l, "\t") }
		return strings.TrimSpace(p) == strings.TrimSpace(q) && indented(p) == indented(q)
	})
}

func nameOf(file string) string {
	if file == "-" {
		return "standard input"
	}
	return file
}

// files returns the arguments, or standard input without any.
func (in *invocation) files() []string {
	if len(in.args) == 0 {
		return []string{"-"}
	}
	return in.args
}

// anyFiles are the arguments that files reads.
var anyFiles = []arg{{name: "FILE", kind: argFile, optional: true, repeat: true}}

var configureLintCommand = command{
	path: "configure lint", short: "check configuration files offline", run: runLint,
	long: "Reports errors by line and column, and warns about questionable settings. Exits with status 1 on errors, but not on warnings.",
	args: anyFiles, flags: onlyJSON,
	examples: []string{"paceline configure lint web.crm"},
}

// runLint checks files by themselves, without a cluster: what is wrong, and what is doubtful.
func runLint(in *invocation) error {
	type result struct {
		File     string        `json:"file"`
		Problems []api.Problem `json:"problems"`
	}
	results := []result{}
	wrong := false
	for _, file := range in.files() {
		text, err := in.readFile(file)
		if err != nil {
			return err
		}
		r := result{File: nameOf(file), Problems: []api.Problem{}}
		conf, notes, err := readConfiguration(nameOf(file), text)
		if e, ok := errors.AsType[*api.Error](err); ok {
			r.Problems = append(r.Problems, e.Problems...)
			if len(e.Problems) == 0 {
				r.Problems = append(r.Problems, api.Problem{Name: "syntax", Severity: api.SeverityError, Object: nameOf(file), What: e.Why})
			}
		} else if err != nil {
			return err
		} else {
			for _, n := range notes {
				r.Problems = append(r.Problems, api.Problem{Name: "note", Severity: api.SeverityWarning, What: n})
			}
			r.Problems = append(r.Problems, check(conf, nil)...)
			if !isXML(text) && !encoding.IsJSON(text) && !sameForm(crm.Print(conf), string(text)) {
				r.Problems = append(r.Problems, api.Problem{
					Name: "format", Severity: api.SeverityWarning, Object: nameOf(file), What: "the file is not in canonical format",
					Hint: "run `paceline configure fmt " + cib.ShellWord(file) + "` to format it",
				})
			}
		}
		wrong = wrong || faulty(r.Problems)
		results = append(results, r)
	}
	return in.conclude(map[string]any{"schema": api.Schema, "files": results}, failIf(wrong), func() {
		for _, r := range results {
			render.Problems(in.Out, r.Problems)
		}
	})
}

var configureImportCommand = command{
	path: "configure import", short: "import the configuration of a Pacemaker cluster, or convert that of keepalived", run: runImport,
	long: "Reads the output of `cibadmin -Q` from a file or standard input ('-'). Reports what is imported and what cannot be\n" +
		"mapped: unknown elements, options without effect, missing agents, tickets and transient attributes. The import uses\n" +
		"maintenance mode if resources on these nodes depend on such state, or if Pacemaker, or a keepalived with the same\n" +
		"addresses, is running or enabled on any node.\n" +
		"\n" +
		"A keepalived.conf is only converted: the command prints crm text, and does not need or change a cluster. Give NODE=FILE\n" +
		"for each node; a single FILE is taken as this host's. Lines that are left out are reported on standard error. Exits with\n" +
		"status 1 if behavior is lost or the file has errors. auth_pass is never printed, nor is a command with a recognizable\n" +
		"password. Limits for each node: 1 MiB, 50,000 words, 256 included files, and 8 levels of includes, blocks and\n" +
		"parameters; in all, 16 nodes and 500 resources.",
	args: []arg{{name: "FILE", kind: argFile, repeat: true}}, flags: writes,
	examples: []string{
		"paceline configure import cib.xml --dry-run", "ssh old cibadmin -Q | paceline configure import -",
		"paceline configure import node1=keepalived.conf node2=peer.conf > pair.crm",
	},
}

// runImport brings a Pacemaker cluster's configuration in, with a report.
func runImport(in *invocation) error {
	if namesNodeFiles(in.args) {
		return in.importNodeFiles()
	}
	if len(in.args) > 1 {
		return usagef("paceline configure import: unexpected argument %q", in.arg(1)).withHint("give one FILE, or NODE=FILE for each node of keepalived")
	}
	file := in.arg(0)
	raw, err := in.readBytes(file, configurationMax)
	if err != nil {
		return err
	}
	text, err := plainText(file, raw, configurationMax)
	if !isXML(text) && !isXML(raw) && keepalived.Detect(raw) { // its comments may be in any encoding
		return in.importLocalFile(file, raw)
	}
	if err != nil {
		return err
	}
	if !isXML(text) {
		return invalidf("import "+nameOf(file), "the input is not XML").
			WithHint("export the XML with `cibadmin -Q` on the old cluster; for a file in the crm language, use `paceline configure load`")
	}
	told := false
	return in.reconfigure("import "+nameOf(file), func(base *cib.Configuration) (*cib.Configuration, []string, error) {
		state, notes, err := parseState(nameOf(file), text)
		if err != nil {
			return nil, nil, err
		}
		translated, omitted := adopt.Translate(state), omittedStatus(state, base)
		conf := &state.Configuration
		next, more := draft.Load(base, conf, true)
		next, held, err := in.besideOtherManagers(next)
		if err == nil && len(omitted) > 0 && ranHere(state, base) {
			next, err = inMaintenanceMode(next)
			held = append(held, heldForStatus)
		}
		if err == nil && !told {
			told = true
			out := in.Out
			if in.json() {
				out = in.Err
			}
			importReport(out, conf, len(notes), slices.Concat(in.foreign(conf), notes, more, translated, omitted))
		}
		return next, held, err
	})
}

// foreign lists what of an imported configuration the cluster will not act upon.
func (in *invocation) foreign(conf *cib.Configuration) []string {
	out := stackNeeds(conf)
	known := cib.ClusterOptions()
	for p := range cib.Pairs(conf.Options) {
		o, ok := cib.Find(known, p.Name)
		why, idle := o.Idle()
		switch {
		case p.Name == "":
		case !ok:
			out = append(out, "cluster option "+p.Name+" is kept but is unknown to paceline")
		case idle && !o.Written && p.Value != o.Default:
			out = append(out, "cluster option "+p.Name+" is kept but has no effect: "+why)
		}
	}
	agents, err := in.api.Agents(in.ctx)
	if err != nil {
		return append(out, "could not check which agents are installed on this node: "+err.Error())
	}
	missing := map[string][]string{}
	var order []string
	for r := range conf.Walk() {
		name := r.Agent.String()
		if name == "" || in.hasAgent(agents.Agents, name) {
			continue
		}
		if p, glue := gluePluginOf(name); glue {
			pairs := slices.Collect(cib.Pairs(r.Params))
			out = append(out, fmt.Sprintf("%s: %s; %s", r.ID, p.problem(name), p.hint(pairs)))
			continue
		}
		order = lists.AppendNew(order, name)
		missing[name] = append(missing[name], r.ID)
	}
	for _, name := range order {
		out = append(out, fmt.Sprintf("agent %s (used by %s) is not installed on %s", name, strings.Join(missing[name], ", "), agents.Node))
	}
	return out
}

// importReport tells what maps, and what does not.
func importReport(w io.Writer, conf *cib.Configuration, left int, unlike []string) {
	counts := map[string]int{}
	var order []string
	asXML := 0
	for _, o := range crm.Objects(conf) {
		k := keyword(o.Text)
		if strings.HasPrefix(o.Key, "#") {
			continue
		}
		if strings.HasPrefix(uncommented(o.Text), "xml ") {
			asXML++
		}
		order = lists.AppendNew(order, k)
		counts[k]++
	}
	fmt.Fprintln(w, "Objects to import:")
	for _, k := range order {
		fmt.Fprintf(w, "  %d %s\n", counts[k], k)
	}
	if asXML > 0 {
		fmt.Fprintf(w, "  (%s kept as XML: not expressible in the crm language)\n", render.Plural(asXML, "object"))
	}
	if len(unlike) == 0 {
		fmt.Fprintln(w, "Everything is supported.")
		return
	}
	fmt.Fprintf(w, "Unsupported or partly supported (%d omitted):\n", left)
	printEach(w, "  %s\n", unlike)
}
