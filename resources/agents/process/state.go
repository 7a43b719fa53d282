package process

import (
	"fmt"

	"paceline/resources/host/cgroup"
	"paceline/resources/host/output"
	"paceline/resources/host/procfs"
	"paceline/resources/host/statefile"
	"paceline/resources/native"
)

// state is what is remembered of a command. It is written before the fork without the process, and again after it: a daemon
// that dies between the two leaves a mark to look for.
type state struct {
	procfs.ID        // pid 0: about to begin
	Boot      string `json:"boot"` // of the kernel: pids and start times begin anew with it
	Mark      string `json:"mark"` // in the environment of all that the command begins; of this start alone
	Command   string `json:"command"`
	Resource  string `json:"resource,omitempty"`   // empty: that of the file's name
	Cgroup    string `json:"cgroup,omitempty"`     // in which it began; empty: it has none of its own
	Pipe      string `json:"pipe,omitempty"`       // through which its output is collected
	LogFile   string `json:"log_file,omitempty"`   // to which it writes; empty if that is unknown, as for an adopted process
	LogCursor string `json:"log_cursor,omitempty"` // where its output begins there
}

// of says whether the state is one of the resource's: several may have been given the same file.
func (s state) of(resource string) bool { return s.Resource == "" || s.Resource == resource }

// tree is everything that the command began.
func (s state) tree() procfs.Tree {
	return procfs.Tree{Root: s.ID, Mark: s.Mark, Also: func() ([]int, error) { return cgroup.Members(s.Cgroup) }}
}

// release removes the cgroup of a command that has ended. A zombie may keep it for a moment; then it goes with a later one.
func (s state) release() {
	output.Remove(s.Pipe)
	if s.Cgroup != "" {
		_ = cgroup.Remove(s.Cgroup)
	}
}

// load reads a state file. No file, a torn one and one of an earlier boot all mean: nothing is remembered.
func load(path string) (state, bool) {
	var s state
	if statefile.Read(path, &s) != nil || s.Mark == "" || s.Boot != native.BootID() {
		return state{}, false
	}
	return s, true
}

func (s state) save(path string) error {
	if err := statefile.Create(path, 0o644, s); err != nil {
		return fmt.Errorf("record process %d: %w", s.PID, err)
	}
	return nil
}

func forget(path string) error {
	if err := statefile.Remove(path); err != nil {
		return fmt.Errorf("remove the state file: %w", err)
	}
	return nil
}

func (s state) hasMembers() bool {
	members, err := s.tree().Members()
	return len(members) > 0 || err != nil
}
