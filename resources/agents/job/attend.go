package job

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"paceline/resources/agents/process"
	"paceline/resources/host/statefile"
)

// attend is the argument that makes this program supervise a command. The path of the runSpec follows.
const attend = "attend-job"

// runSpec is the input of the supervising process. A later version of this program may read it.
type runSpec struct {
	Key       string
	Command   string
	Directory string
	Env       []string
	Cred      *syscall.Credential
	Log       string
	Secrets   []string // to mask in the log
	Result    string   // file for the runResult
}

// runResult is how a command ended.
type runResult struct {
	Key   string
	Code  int    // exit status, or -1 if there is none
	How   string // description of a failure
	Ended time.Time
}

// Attend supervises one run if the process was started for that, and otherwise returns false at once. main must call it first.
func Attend(args []string) bool {
	if len(args) != 3 || args[1] != attend {
		return false
	}
	var o runSpec
	b, err := os.ReadFile(args[2])
	if err == nil {
		err = errors.Join(json.Unmarshal(b, &o), os.Remove(args[2])) // it may hold secrets
	}
	if err == nil {
		err = o.run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err) // stderr may be unread; the agent reports the missing result
	}
	return true
}

func (o runSpec) run() error {
	log, err := openLog(o.Log)
	if err != nil {
		return err
	}
	defer log.Close()
	log.secrets = o.Secrets
	for _, e := range os.Environ() { // the mark identifies all descendants of the command
		if strings.HasPrefix(e, process.Mark) {
			o.Env = append(o.Env, e)
		}
	}
	// A stop sends SIGTERM to this process too. If it exited then, the command's handler would get SIGPIPE at its first output.
	stopped := make(chan os.Signal, 1)
	signal.Notify(stopped, syscall.SIGTERM)
	from, to, err := os.Pipe()
	if err != nil {
		return err
	}
	drained := make(chan struct{})
	go func() {
		_, _ = io.Copy(log, from) // the log accepts every write
		close(drained)
	}()
	cmd := &exec.Cmd{
		Path: "/bin/sh", Args: []string{"sh", "-c", o.Command}, Dir: o.Directory, Env: o.Env, Stdout: to, Stderr: to,
		SysProcAttr: &syscall.SysProcAttr{Credential: o.Cred},
	}
	err = cmd.Run()
	to.Close()
	time.AfterFunc(pipeDelay, func() {
		if len(stopped) == 0 {
			from.Close()
		}
	})
	if <-drained; len(stopped) > 0 {
		return nil // the exit status of an interrupted run is not its result
	}
	end := runResult{Key: o.Key, Ended: time.Now()}
	var exit *exec.ExitError
	switch {
	case err == nil:
	case errors.As(err, &exit):
		end.Code, end.How = exit.ExitCode(), exit.String()
	default:
		end.Code, end.How = -1, err.Error()
	}
	return statefile.Create(o.Result, 0o600, end)
}
