package command

import (
	"fmt"
	"os"
	"os/user"
	"strings"

	"paceline/ctl/keepalived"
)

// namesNodeFiles reports whether the arguments of `configure import` have the form NODE=FILE.
func namesNodeFiles(args []string) bool {
	node, _, found := strings.Cut(args[0], "=")
	_, err := os.Stat(args[0])
	return found && keepalived.ValidNode(node) && err != nil
}

// importNodeFiles converts the keepalived.conf of each node.
func (in *invocation) importNodeFiles() error {
	if len(in.args) > keepalived.NodesMax {
		return usagef("paceline configure import: more than %d files", keepalived.NodesMax)
	}
	var sources []keepalived.Source
	for _, arg := range in.args {
		node, file, found := strings.Cut(arg, "=")
		if !found || !keepalived.ValidNode(node) {
			return usagef("paceline configure import: invalid argument %q: expected NODE=FILE", arg)
		}
		text, err := in.readBytes(file, keepalived.SizeMax)
		if err != nil {
			return err
		}
		if !keepalived.Detect(text) {
			return invalidf("import "+nameOf(file), "the input is not a keepalived configuration")
		}
		sources = append(sources, keepalived.Source{Node: node, File: nameOf(file), Text: text})
	}
	return in.importKeepalived(sources)
}

// importLocalFile converts the keepalived.conf of this machine.
func (in *invocation) importLocalFile(file string, text []byte) error {
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("read the host name: %w", err)
	}
	return in.importKeepalived([]keepalived.Source{{Node: host, File: nameOf(file), Text: text}})
}

func (in *invocation) importKeepalived(sources []keepalived.Source) error {
	if in.json() {
		return usagef("paceline configure import: --json does not apply to a keepalived configuration")
	}
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	o := keepalived.Options{Root: os.DirFS("/"), Dir: dir, ScriptUser: "root"}
	if u, err := user.Lookup("keepalived_script"); err == nil {
		o.ScriptUser = u.Username
	}
	result := keepalived.Import(sources, o)
	in.printf("%s", result.Text)
	for _, n := range result.Notes {
		fmt.Fprintln(in.Err, n)
	}
	switch {
	case result.Count(keepalived.Refused) > 0:
		return invalidf("import the keepalived configuration", "it has errors, so nothing was converted").
			WithHint("correct the lines above in a copy of the file")
	case result.Count(keepalived.Lost) > 0:
		return invalidf("import the keepalived configuration", "the output lacks some of its behavior").
			WithHint("review the lines marked `lost` before you load the output")
	}
	return nil
}
