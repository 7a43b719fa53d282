// Package file is the native agent ocf:paceline:file, which delivers a secret as a file and reloads its users when it changes.
//
// Guarantees: the file is replaced atomically, and only root can read it. If the reload fails, the previous content is restored.
package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"paceline/resources/agents/health/script"
	"paceline/resources/host/secret"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
	"paceline/resources/plugin"
)

// Agent is the agent's name.
var Agent = supervisor.Builtin("file")

type file struct {
	Path     string `ra:"path,required" stop:"unused" short:"Absolute path of the file; its directory must exist"`
	Content  string `ra:"content,required" stop:"unused" short:"Content of the file, usually secret:cluster:NAME; a newline is appended"`
	OnChange string `ra:"on_change" short:"Command to run with /bin/sh after the content has changed, such as a reload"`

	notes native.Notes // of active resources: whether on_change is still due
}

// New makes the agent.
func New(runDir string) *native.Agent {
	return plugin.NewWith(plugin.Info{
		Name: Agent.Type, Version: "1.0", Short: "Delivers a secret as a file, and reloads its users when it changes",
		Long: "Run this resource as a clone with a recurring monitor. The start and each monitor write the file if its content differs, with mode 600, " +
			"and then run on_change. If that fails, the previous content is restored. A stop leaves the file in place.",
	}, func(f *file) { f.notes = native.NewNotes(runDir, Agent.Type) })
}

func (f *file) Validate(ctx context.Context) error {
	switch req := plugin.Request(ctx); {
	case !filepath.IsAbs(f.Path):
		return plugin.Errorf(plugin.NotConfigured, "parameter path: %q is not an absolute path", f.Path)
	case req.IsSecret("on_change"):
		return plugin.Errorf(plugin.NotConfigured, "parameter on_change: a secret is not allowed here, because it would be visible in the process list")
	}
	return nil
}

func (f *file) Start(ctx context.Context) error { return f.deliver(ctx, false) }

func (f *file) Stop(ctx context.Context) error { return f.notes.Forget(plugin.Request(ctx).Resource) }

func (f *file) Monitor(ctx context.Context) (plugin.State, error) {
	var due bool
	switch req := plugin.Request(ctx); {
	case !f.notes.Load(req.Resource, &due):
		return plugin.Stopped, nil
	case req.Interval == 0 || secret.Unresolved(req, "content"):
		return plugin.Running, nil
	}
	return plugin.Running, f.deliver(ctx, due)
}

// deliver updates the file. due says that an earlier daemon has done so, and may not have run on_change.
func (f *file) deliver(ctx context.Context, due bool) error {
	resource := plugin.Request(ctx).Resource
	if info, err := os.Lstat(f.Path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file: choose another path", f.Path)
	}
	old, err := os.ReadFile(f.Path)
	if statefile.IsFailure(err) {
		return err
	}
	due = due || string(old) != f.Content+"\n"
	if err := f.notes.Save(resource, due); err != nil || !due {
		return err
	}
	if err = f.write([]byte(f.Content + "\n")); err == nil && f.OnChange != "" {
		if _, err = (script.Command{Line: f.OnChange}).Run(ctx); err != nil {
			err = errors.Join(fmt.Errorf("on_change failed: %w", err), f.write(old))
		}
	}
	return errors.Join(err, f.notes.Save(resource, false))
}

// write replaces the file, or removes it if content is nil.
func (f *file) write(content []byte) error {
	if content == nil {
		return os.Remove(f.Path)
	}
	next, err := os.CreateTemp(filepath.Dir(f.Path), ".paceline-")
	if err != nil {
		return err
	}
	_, err = next.Write(content)
	if err = errors.Join(err, next.Sync(), next.Close()); err == nil {
		err = os.Rename(next.Name(), f.Path)
	}
	if err != nil {
		_ = os.Remove(next.Name())
	}
	return err
}
