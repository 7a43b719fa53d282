package ocftools

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
	"paceline/resources/host/statefile"
)

// shadowPath returns the file of a shadow CIB.
func shadowPath(name string, env func(string) string) string {
	dir := "/var/lib/pacemaker/cib"
	if os.Geteuid() != 0 {
		dir = filepath.Join(env("HOME"), ".cib")
	}
	return filepath.Join(cmp.Or(env("CIB_shadow_dir"), dir), "shadow."+name)
}

// crmShadow manages shadow CIBs: copies in files, on which the tools work while CIB_shadow is set. It never starts a shell.
func crmShadow(c *call) error {
	var command, name string
	var force bool
	o := commonOptions(c)
	o.commands(&command, [][]string{{"which", "w"}, {"display", "p"}, {"diff", "d"}, {"file", "F"}})
	for _, names := range [][]string{{"create", "c"}, {"create-empty", "e"}, {"commit", "C"}, {"delete", "D"}, {"reset", "r"}, {"switch", "s"}} {
		o.commandWith(&command, &name, names...)
	}
	o.bool(&force, "force", "f")
	o.accept(noValue, "batch", "b")
	o.refused("edit the file that --file names", "edit", "E")
	o.refused("only the configuration is committed, in the current schema", "all", "a", "validate-with", "v")
	if err := o.parse(c); err != nil {
		return err
	}
	switch name = cmp.Or(name, c.env("CIB_shadow")); {
	case command == "":
		return fail(exitUsage, "a command is required, such as --create, --diff or --commit")
	case name == "":
		return fail(exitNoSuch, "no shadow CIB is active: set CIB_shadow")
	case strings.Contains(name, "/"):
		return fail(exitUsage, "invalid name %q: it must not contain a slash", name)
	case !force && (command == "commit" || command == "delete"):
		return fail(exitUsage, "--%s cannot be undone here, and requires --force", command)
	}
	path := shadowPath(name, c.env)
	switch command {
	case "which":
		c.say(name + "\n")
		return nil
	case "file":
		c.say(path + "\n")
		return nil
	case "delete":
		return statefile.Remove(path)
	case "create", "create-empty", "reset":
		if _, err := os.Stat(path); err == nil && !force && command != "reset" {
			return fail(exitCannotCreate, "the shadow CIB %s already exists: use --force to overwrite it", name)
		}
		if err := c.createShadow(path, command == "create-empty"); err != nil {
			return err
		}
	}
	return c.useShadow(command, name, path)
}

func (c *call) createShadow(path string, empty bool) (err error) {
	root := emptyCIB()
	if !empty {
		if root, err = c.document(false); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return fail(exitCannotCreate, "%v", err)
	}
	// A CIB can hold passwords. Renaming a new file neither inherits the mode of an existing one nor follows a symbolic link.
	file, err := os.CreateTemp(filepath.Dir(path), ".new-*")
	if err != nil {
		return fail(exitCannotCreate, "%v", err)
	}
	_, err = file.WriteString(xmlText(root))
	if err = errors.Join(err, file.Close()); err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return fail(exitCannotCreate, "%v", errors.Join(err, os.Remove(file.Name())))
	}
	return nil
}

// commitShadow replaces the configuration, unless it has changed since the shadow was copied from it. A shadow that began empty has
// epoch 0, and replaces any configuration.
func (c *call) commitShadow(path string, shadow *etree.Element) error {
	err := c.edit(func(root *etree.Element) error {
		if err := outdated(shadow, root); err != nil && get(shadow, "epoch") != "0" {
			return fail(exitOld, "the configuration has changed since the shadow CIB was created, and a commit would undo that: "+
				"use --reset and repeat the edit, or overwrite it with `cibadmin --replace --scope configuration --xml-file %s`", cib.ShellWord(path))
		}
		return (&cibCall{scope: "configuration"}).replace(root, shadow)
	})
	if err != nil {
		return err
	}
	if err := c.createShadow(path, false); err != nil { // so that it can be edited and committed again
		c.warn("the shadow CIB was committed, but needs --reset before further edits: %v", err)
	}
	return nil
}

func (c *call) useShadow(command, name, path string) error {
	shadow, err := (&cibFile{path: path}).document()
	if err != nil {
		return err
	}
	switch command {
	case "display":
		return writeXML(c.stdout, shadow)
	case "commit":
		return c.commitShadow(path, shadow)
	case "diff":
		live, err := c.document(false)
		if err != nil {
			return err
		}
		a, b := element("cib"), element("cib")
		a.AddChild(child(live, "configuration"))
		b.AddChild(child(shadow, "configuration"))
		return c.printDifference(a, b, false)
	}
	c.say("The tools still work on the cluster. To use the shadow CIB, run:\n  export CIB_shadow=" + cib.ShellWord(name) + "\n")
	return nil
}
