package ocftools

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/xpath"
)

// scopes are the valid values of --scope.
var scopes = []string{"configuration", "crm_config", "nodes", "resources", "constraints", "rsc_defaults", "op_defaults", "acls",
	"fencing-topology", "tags", "alerts", "status"}

// cibCall holds the options of cibadmin.
type cibCall struct {
	interrupted func() error // ends the evaluation of --xpath

	command                 string
	scope, xpath            string
	text, file              string
	pipe, local, force      bool
	create, bare, pathsOnly bool
	timeout                 string
}

// cibAdmin prints the CIB or a part of it, and changes the configuration.
func cibAdmin(c *call) error {
	var a cibCall
	var node string
	a.interrupted = c.ctx.Err
	o := commonOptions(c)
	o.commands(&a.command, [][]string{
		{"query", "Q"}, {"create", "C"}, {"modify", "M"}, {"replace", "R"}, {"delete", "D"},
		{"delete-all", "d"}, {"bump", "B"}, {"upgrade", "u"}, {"empty", "a"},
	})
	o.refused("use `paceline configure erase`, which keeps the erased configuration in the history", "erase", "E")
	o.command(&a.command, "patch", "P")
	o.refused("the cluster compares revisions, not document digests", "md5-sum", "5", "md5-sum-versioned", "6")
	o.refused("run `paceline configure show` as that user to see what the user may read", "show-access", "S", "user", "U")
	o.text(&a.scope, "scope", "o", "obj_type")
	o.text(&a.xpath, "xpath", "A")
	o.text(&a.text, "xml-text", "X")
	o.text(&a.file, "xml-file", "x")
	o.bool(&a.pipe, "xml-pipe", "p")
	o.bool(&a.local, "local", "l")
	o.bool(&a.force, "force", "f")
	o.bool(&a.create, "allow-create", "c")
	o.bool(&a.bare, "no-children", "n")
	o.bool(&a.pathsOnly, "node-path", "e")
	o.accept(noValue, "sync-call", "s") // every call waits for its commit
	o.text(&a.timeout, "timeout", "t")
	o.text(&node, "node", "N", "host", "h") // every node has the same answer
	if err := o.parse(c); err != nil {
		return err
	}
	if o.has("scope") && !slices.Contains(scopes, a.scope) {
		return fail(exitUsage, "invalid --scope %s: expected one of %s", a.scope, strings.Join(scopes, ", "))
	}
	if o.has("timeout") {
		d, err := timeoutOf(a.timeout)
		if err != nil {
			return err
		}
		var cancel context.CancelFunc
		c.ctx, cancel = context.WithTimeout(c.ctx, min(d, budget))
		defer cancel()
	}
	var err error
	if a.xpath, err = c.numbered(a.xpath); err != nil {
		return err
	}
	switch a.command {
	case "":
		return fail(exitUsage, "a command is required: --query, --create, --modify, --replace or --delete")
	case "query":
		return a.query(c)
	case "empty":
		return writeXML(c.stdout, emptyCIB())
	case "bump", "upgrade":
		if f := c.file(); f != nil {
			return f.edit(a.renew)
		}
		return nil // every commit has its own epoch, and the schema is always current
	}
	return a.change(c)
}

func emptyCIB() *etree.Element { return cibxml.Tree(cibxml.Exported(&cib.CIB{})) }

// renew gives a file the next epoch for --bump, and at least the schema that the cluster exports for --upgrade.
func (a *cibCall) renew(root *etree.Element) error {
	if a.command == "bump" {
		version, err := configurationVersion(root)
		if err == nil {
			root.CreateAttr("epoch", fmt.Sprint(version[1]+1))
		}
		return err
	}
	if slices.Compare(schemaVersion(get(root, "validate-with")), schemaVersion(cibxml.SchemaName)) >= 0 {
		return nil
	}
	state, err := model(root)
	if err != nil {
		return err
	}
	current, err := cibxml.Document(state)
	if err != nil {
		return err
	}
	root.CreateAttr("validate-with", cibxml.SchemaName)
	return (&cibCall{scope: "configuration"}).replace(root, current)
}

// schemaVersion returns the numbers in a name such as pacemaker-3.9.
func schemaVersion(name string) []int {
	var major, minor int
	if _, err := fmt.Sscanf(name, "pacemaker-%d.%d", &major, &minor); err != nil {
		return nil
	}
	return []int{major, minor}
}

var errStatusReadOnly = fail(exitUnsupported, "the status section is read-only: use `paceline resource refresh` to rebuild it")

// find returns the elements that --xpath, or else --scope, selects.
func (a *cibCall) find(root *etree.Element) ([]*etree.Element, error) {
	switch {
	case a.xpath != "":
		x, err := xpath.ParseQuery(a.xpath)
		if err != nil {
			return nil, fail(exitUsage, "--xpath: %v", err)
		}
		found, err := x.Select(root, a.interrupted)
		if err != nil {
			return nil, fail(exitTimeout, "--xpath: the query did not finish in time: use fewer nested predicates")
		}
		return found, nil
	case a.scope == "":
		return []*etree.Element{root}, nil
	case a.scope == "configuration" || a.scope == "status":
		return root.SelectElements(a.scope), nil
	}
	if conf := root.SelectElement("configuration"); conf != nil {
		return conf.SelectElements(a.scope), nil
	}
	return nil, nil
}

func (a *cibCall) query(c *call) error {
	root, err := c.document(a.local)
	if err != nil {
		return err
	}
	found, err := a.find(root)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return fail(exitNoSuch, "Call failed: No such device or address")
	}
	var out strings.Builder
	all := etree.NewElement("xpath-query")
	for _, e := range found {
		if a.pathsOnly && a.xpath != "" {
			out.WriteString(pathOf(e) + "\n")
			continue
		}
		one := e.Copy()
		if a.bare {
			one.Child = nil
		}
		all.AddChild(one)
	}
	switch n := len(all.Child); {
	case n == 1:
		out.WriteString(xmlText(all.ChildElements()[0]))
	case n > 1:
		out.WriteString(xmlText(all))
	}
	_, err = io.WriteString(c.stdout, out.String())
	return err
}

// pathOf returns the path of an element, such as /cib/configuration/resources/clone[@id='c'].
func pathOf(e *etree.Element) string {
	out := ""
	for ; e != nil && e.Tag != ""; e = e.Parent() {
		step := "/" + e.Tag
		if id := get(e, "id"); id != "" {
			step += "[@id='" + id + "']"
		}
		out = step + out
	}
	return out
}

// input reads the XML input. It returns nil if there is none.
func (a *cibCall) input(c *call) (*etree.Element, error) {
	b := []byte(a.text)
	var err error
	switch {
	case a.file != "":
		file, errOpen := os.Open(a.file)
		if errOpen != nil {
			return nil, fail(exitNoInput, "--xml-file: %v", errOpen)
		}
		defer file.Close() //nolint:errcheck // only read
		b, err = readInput(a.file, file)
	case a.pipe:
		b, err = readInput("standard input", c.stdin)
	case a.text == "":
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	text, err := c.numbered(string(b))
	if err != nil {
		return nil, err
	}
	d := etree.NewDocument()
	if err := d.ReadFromString(text); err != nil || d.Root() == nil {
		return nil, fail(exitConfig, "invalid XML: %v", cmp.Or(err, io.ErrUnexpectedEOF))
	}
	return d.Root(), nil
}

// change runs the commands that modify the configuration. The status section is read-only.
func (a *cibCall) change(c *call) error {
	given, err := a.input(c)
	if err != nil {
		return err
	}
	all := a.command == "delete-all"
	switch {
	case a.scope == "status" || given != nil && given.Tag == "status":
		return errStatusReadOnly
	case all && !a.force:
		return fail(exitUnsafe, "--delete-all can delete many objects and requires --force")
	case all && a.xpath == "":
		return fail(exitUsage, "--delete-all requires --xpath")
	case given == nil && (a.xpath == "" || a.command != "delete" && !all):
		return fail(exitUsage, "XML input is required: use --xml-text, --xml-file or --xml-pipe")
	case a.command == "patch":
		return c.patch(given)
	}
	return c.edit(func(root *etree.Element) error {
		switch a.command {
		case "create":
			return a.add(root, given)
		case "modify":
			return a.modify(root, given)
		case "replace":
			return a.replace(root, given)
		}
		return a.remove(root, given, all)
	})
}
