package daemon

import (
	"log/slog"
	"os"
	"path/filepath"

	"paceline/agent/sys/envfile"
	"paceline/resources/builtin"
	"paceline/resources/host/cgroup"
	"paceline/resources/host/statefile"
	"paceline/resources/ocf"
)

// socketPath is where the daemon listens.
func (o *Options) socketPath() string { return filepath.Join(o.RunDir, "paceline.sock") }

// toolsPath is the folder of the tools that agents call.
func (o *Options) toolsPath() string { return filepath.Join(o.RunDir, "tools") }

// linkTools makes a folder of links to this program, by the names of the tools that resource agents call. It returns the
// folder, empty if there is none.
func (o *Options) linkTools(log *slog.Logger) string {
	if o.Program == "" {
		return ""
	}
	dir := o.toolsPath()
	err := os.MkdirAll(filepath.Join(dir, ocf.DaemonsDir), 0o755)
	for _, name := range o.Tools {
		if err != nil {
			break
		}
		path := filepath.Join(dir, name)
		if dest, linkErr := os.Readlink(path); linkErr == nil && dest == o.Program {
			continue
		}
		_ = os.Remove(path) // of another program; Symlink says so if it is still there
		err = os.Symlink(o.Program, path)
	}
	if err != nil {
		log.Error("resource agents cannot set node attributes: their tools could not be installed", "path", dir, "cause", err)
		return ""
	}
	return dir
}

// agentEnvironment returns the operator's variables for agents. It reads the file each time, so a change needs no reload.
func (o *Options) agentEnvironment() map[string]string {
	text, err := os.ReadFile(filepath.Join(o.ConfigDir, envfile.Name))
	if statefile.IsFailure(err) {
		o.Logger.Error("an agent runs without its environment variables", "err", err)
	}
	return envfile.Parse(text)
}

// agentConfig returns the settings that the agents of members and of remote nodes have in common. It links the tools.
func (o *Options) agentConfig() builtin.Config {
	return builtin.Config{
		StateDir: o.RunDir, Tools: o.linkTools(o.Logger), Socket: o.socketPath(), Cgroup: cgroup.Own(), TraceDir: o.traceDir(),
		JobLogs: o.jobLogs(), Output: o.outputStore(), Variables: o.agentEnvironment, Logger: o.Logger,
	}
}
