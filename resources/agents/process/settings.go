package process

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"paceline/resources"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"

	"golang.org/x/sys/unix"
)

// Agent is the agent's name.
var Agent = supervisor.Builtin("process")

var meta = resources.MetaData{
	Name: "process", AgentVersion: "1.0",
	ShortDesc: "Runs and supervises a foreground process",
	LongDesc: "Starts a command in its own session and supervises it. The command must stay in the foreground. It keeps running when the paceline daemon " +
		"restarts, and its exit is detected immediately.",
	Parameters: []resources.Parameter{
		{Name: "command", Required: true, ShortDesc: "Program to run: an absolute path, or a name that is looked up in the standard directories"},
		{Name: "args", ShortDesc: "Arguments of the program, quoted as in a shell; nothing is expanded"},
		{Name: "user", ShortDesc: "User to run as, by name or ID"},
		{Name: "group", ShortDesc: "Group to run as, by name or ID; by default the user's primary group"},
		{Name: "directory", Default: "/", ShortDesc: "Working directory"},
		{Name: "env", ShortDesc: "Environment variables as NAME=value, separated by spaces and quoted as in a shell"},
		{Name: "limits", ShortDesc: "Resource limits as name=value or name=soft:hard, as in nofile=65536 core=0:unlimited; the names are as, core, cpu, data, fsize, memlock, nofile, nproc and stack"},
		{Name: "stop_signal", Default: "TERM", ShortDesc: "Signal that stops the command gracefully"},
		{
			Name: "kill_mode", Type: "select", Default: "group", Values: []string{"group", "mixed"},
			ShortDesc: "Which processes receive stop_signal: group means all, mixed only the main process; SIGKILL always goes to all",
		},
		{Name: "kill_after", Type: "time", ShortDesc: "Time after which a stop sends SIGKILL; by default when a fifth of the stop timeout remains"},
		{Name: "log_file", ShortDesc: "File that receives the command's output; by default the node keeps the last 1 to 2 MiB for paceline resource logs; /dev/null discards it"},
		{Name: "ready_tcp", ShortDesc: "Readiness check: the start completes when this host:port accepts a connection"},
		{Name: "ready_http", ShortDesc: "Readiness check: the start completes when this URL returns an HTTP status below 400"},
		{Name: "ready_notify", Type: "boolean", Default: "no", ShortDesc: "Readiness check: the start completes when the command sends READY=1 to its NOTIFY_SOCKET, as systemd services do"},
		{Name: "ready_file", ShortDesc: "Readiness check: the start completes when this file exists; the file is deleted before the start"},
		{Name: "pidfile", ShortDesc: "File to write the process ID to. A probe adopts a copy of the command that was started by hand only if this file names it"},
		{Name: "state", ShortDesc: "State file in which the agent records the process; it must not survive a reboot"},
	},
	Actions: supervisor.Actions(supervisor.Timeouts{resources.Monitor: 10 * time.Second}),
}

// settings are a request's parameters, read.
type settings struct {
	path      string // absolute
	args, env []string
	who       Identity
	dir       string
	signal    unix.Signal
	mixed     bool
	killAfter time.Duration // 0: by the budget
	logFile   string
	limits    []rlimit
	// At most one of these is set.
	readyTCP, readyHTTP, readyFile string
	readyNotify                    bool
	pidfile                        string
}

// lookup finds commands, by the same path that OCF agents get.
var lookup = []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}

// parse makes settings of a request, without looking at this node.
func parse(req resources.Request) (settings, resources.Result) {
	v := resources.NewValues(&meta, req.Params)
	s := settings{
		dir: v.String("directory"), logFile: v.String("log_file"), readyTCP: v.String("ready_tcp"),
		readyHTTP: v.String("ready_http"), readyNotify: v.Bool("ready_notify"),
		readyFile: v.String("ready_file"), pidfile: v.String("pidfile"),
		mixed: v.Select("kill_mode") == "mixed", killAfter: v.Duration("kill_after"),
	}
	s.args = supervisor.Parameter(v, "args", Words)
	s.env = supervisor.Parameter(v, "env", Variables)
	name := "SIG" + strings.TrimPrefix(strings.ToUpper(v.String("stop_signal")), "SIG")
	if s.signal = unix.SignalNum(name); s.signal == 0 {
		v.Failf("stop_signal", "invalid signal %q", v.String("stop_signal"))
	}
	if s.readyTCP != "" {
		if _, port, err := net.SplitHostPort(s.readyTCP); err != nil || port == "" {
			v.Failf("ready_tcp", "%q is not host:port", s.readyTCP)
		}
	}
	s.limits = supervisor.Parameter(v, "limits", parseLimits)
	if s.readyHTTP != "" {
		if u, err := url.Parse(s.readyHTTP); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			v.Failf("ready_http", "invalid URL %q: use http or https", s.readyHTTP)
		}
	}
	ways := 0
	for _, given := range []bool{s.readyTCP != "", s.readyHTTP != "", s.readyFile != "", s.readyNotify} {
		if given {
			ways++
		}
	}
	if ways > 1 {
		v.Failf("ready_notify", "only one of ready_tcp, ready_http, ready_file and ready_notify can be set")
	}
	for _, p := range []string{"directory", "log_file", "ready_file", "pidfile"} {
		if f := v.String(p); f != "" && !filepath.IsAbs(f) {
			v.Failf(p, "%q is not an absolute path", f)
		}
	}
	for _, name := range []string{"command", "args"} {
		if req.IsSecret(name) {
			return s, supervisor.Invalidf("parameter %s: a secret here would be visible in the process list: pass it in env or in a file", name)
		}
	}
	s.path = v.String("command")
	return s, native.Refuse(v.Err())
}

// read is parse, and finds on this node what the parameters name. A fault of this node (no such command, user, folder) has another code than a
// fault of the configuration, since the resource may run elsewhere.
func read(req resources.Request) (settings, resources.Result) {
	s, res := parse(req)
	if res.Code != resources.OK {
		return s, res
	}
	var err error
	command := s.path
	if s.path, err = find(command); err != nil {
		code := resources.NotInstalled
		if os.IsPermission(err) {
			code = resources.InsufficientPriv
		}
		return s, resources.Errorf(code, "command %s: %v", command, err)
	}
	if !statefile.IsDir(s.dir) {
		return s, supervisor.Failf("%s is not a directory on this node", s.dir) // it may come
	}
	if s.who, err = Identify(req.Params["user"], req.Params["group"]); err != nil {
		return s, resources.Errorf(resources.InvalidArgument, "%v", err)
	}
	return s, resources.Result{}
}

func find(command string) (string, error) {
	if strings.Contains(command, "/") {
		if !filepath.IsAbs(command) {
			return "", fmt.Errorf("is not an absolute path: %w", os.ErrNotExist)
		}
		return command, executable(command)
	}
	for _, dir := range lookup {
		if p := filepath.Join(dir, command); executable(p) == nil {
			return p, nil
		}
	}
	return "", fmt.Errorf("not found in %s: %w", strings.Join(lookup, ":"), exec.ErrNotFound)
}

func executable(path string) error {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return fmt.Errorf("cannot find %s: %w", path, os.ErrNotExist)
	case info.IsDir():
		return fmt.Errorf("%s is a directory: %w", path, os.ErrNotExist)
	case info.Mode().Perm()&0o111 == 0:
		return &os.PathError{Op: "execute", Path: path, Err: os.ErrPermission}
	}
	return nil
}
