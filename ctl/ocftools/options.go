package ocftools

import (
	"cmp"
	"slices"
	"strings"

	"paceline/agent/sys/lists"
)

// version is what --version says first: agents compare the number.
const version = "Pacemaker " + featureVersion

// featureVersion is the release of Pacemaker whose tools these follow.
const featureVersion = "2.1.5"

// options reads a command line as Pacemaker's tools do: long and short names, values in the next argument, after '=' or attached to a
// short name, and several short names in one argument. The last of an option given twice counts.
type options struct {
	known   map[string]option
	given   map[string]bool
	nodes   []*string // values that name a node
	rest    []string  // arguments that belong to no option
	stopped error     // what an option that ends the call says
}

type option struct {
	name  string // the first of its names
	value arity
	set   func(value string)
}

type arity int

const (
	noValue arity = iota
	needsValue
	optionalValue
)

var (
	// abbreviating are the tools that accept a unique prefix of a long option.
	abbreviating = []string{"cibadmin", "crm_failcount", "crm_master", "crm_standby"}
	// strict are the tools that refuse an argument that belongs to no option. The others ignore it.
	strict = []string{"cibadmin", "crm_resource", "crm_shadow"}
)

// add adds an option; the first name is the one that has asks for.
func (o *options) add(value arity, set func(string), names ...string) {
	for _, n := range names {
		o.known[n] = option{name: names[0], value: value, set: set}
	}
}

// text adds an option with a value.
func (o *options) text(to *string, names ...string) {
	o.add(needsValue, func(s string) { *to = s }, names...)
}

// node adds an option whose value names a node: see nodeName.
func (o *options) node(to *string, names ...string) {
	o.text(to, names...)
	o.nodes = append(o.nodes, to)
}

// list adds an option with a value that may be given several times.
func (o *options) list(to *[]string, names ...string) {
	o.add(needsValue, func(s string) { *to = append(*to, s) }, names...)
}

func (o *options) bool(to *bool, names ...string) {
	o.add(noValue, func(string) { *to = true }, names...)
}

// command adds options of which the last one given says what is to be done: to gets the first of its names.
func (o *options) command(to *string, names ...string) {
	o.add(noValue, func(string) { *to = names[0] }, names...)
}

// commands declares one command for each row of names.
func (o *options) commands(to *string, rows [][]string) {
	for _, names := range rows {
		o.command(to, names...)
	}
}

// commandWith adds a command that has a value.
func (o *options) commandWith(to, value *string, names ...string) {
	o.add(needsValue, func(s string) { *to, *value = names[0], s }, names...)
}

// maybe adds an option whose value may be missing.
func (o *options) maybe(to *string, names ...string) {
	o.add(optionalValue, func(s string) { *to = s }, names...)
}

// accept adds an option whose value has no effect; has reports whether it was given.
func (o *options) accept(value arity, names ...string) { o.add(value, func(string) {}, names...) }

// refused adds an option of the manual that does not exist here, with the reason or what does it instead.
func (o *options) refused(why string, names ...string) {
	for _, n := range names {
		o.add(noValue, func(string) { o.stopped = fail(exitUnsupported, "%s is not supported: %s", dashed(n), why) }, n)
	}
}

// has says whether an option was given, by the first of its names.
func (o *options) has(name string) bool { return o.given[name] }

// commonOptions returns the options that all tools have. A tool may give their names another meaning.
func commonOptions(c *call) *options {
	o := &options{known: map[string]option{}, given: map[string]bool{}}
	o.text(&c.out.form, "output-as")
	o.text(&c.out.to, "output-to")
	o.accept(noValue, "text-fancy")
	o.bool(&c.verbose, "verbose", "V")
	o.add(noValue, func(string) {
		c.say(version + " (the tools of paceline)\n")
		o.stopped = failure{code: exitOK}
	}, "version", "$")
	o.add(noValue, func(string) {
		text := c.name + " of paceline:"
		for _, name := range lists.SortedKeys(o.known) {
			text += " " + dashed(name)
		}
		c.say(text + "\n")
		o.stopped = failure{code: exitOK}
	}, "help", "help-all", "h", "?")
	return o
}

// parse reads the arguments, and begins the output.
func (o *options) parse(c *call) error {
	o.read(c.args, slices.Contains(abbreviating, c.name))
	if err := cmp.Or(c.open(), o.stopped); err != nil {
		return err
	}
	if len(o.rest) > 0 && slices.Contains(strict, c.name) {
		return fail(exitUsage, "unexpected argument %q", o.rest[0])
	}
	for _, node := range o.nodes {
		*node = c.nodeName(*node)
	}
	return nil
}

func (o *options) read(args []string, abbreviated bool) {
	take := func(name, value string, attached bool) {
		opt, known := o.known[name]
		switch {
		case !known:
			o.stopped = fail(exitUsage, "unknown option %s: this tool follows %s; --help lists its options", dashed(name), version)
			return
		case attached || opt.value == noValue:
		case len(args) > 0 && (opt.value == needsValue || !strings.HasPrefix(args[0], "-")):
			value, args = args[0], args[1:]
		case opt.value == needsValue:
			o.stopped = fail(exitUsage, "%s needs a value", dashed(name))
		}
		o.given[opt.name] = true
		opt.set(value)
	}
	for len(args) > 0 && o.stopped == nil {
		arg := args[0]
		args = args[1:]
		switch {
		case arg == "--":
			o.rest, args = append(o.rest, args...), nil
		case len(arg) < 2 || arg[0] != '-':
			o.rest = append(o.rest, arg)
		case arg[1] == '-':
			name, value, attached := strings.Cut(arg[2:], "=")
			if abbreviated {
				name = o.complete(name)
			}
			take(name, value, attached)
		default: // -Gq, -lreboot
			for rest := arg[1:]; rest != "" && o.stopped == nil; rest = rest[1:] {
				if take(rest[:1], rest[1:], len(rest) > 1); o.known[rest[:1]].value != noValue {
					break
				}
			}
		}
	}
}

// complete returns the only option that begins with prefix, or else the prefix.
func (o *options) complete(prefix string) string {
	found := ""
	for name, opt := range o.known {
		if strings.HasPrefix(name, prefix) {
			if found != "" && found != opt.name {
				return prefix
			}
			found = opt.name
		}
	}
	return cmp.Or(found, prefix)
}

func dashed(name string) string {
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + name
}
