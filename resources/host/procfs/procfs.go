package procfs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ID is one process for good: a pid comes again, a pid with its start time does not before the next boot.
type ID struct {
	PID   int    `json:"pid"`
	Start uint64 `json:"start"` // field 22 of /proc/PID/stat: clock ticks since boot
}

// Process is a line of the process table.
type Process struct {
	ID
	Parent  int
	Group   int
	Session int
	State   byte   // R, S, D, T, Z ...
	Kernel  bool   // a thread of the kernel
	Name    string // the kernel's short name
	loading bool   // it has no code yet, as during an exec
	threads int
}

// Ended reports whether the process has exited. The state is that of its first thread: the others may still run, and keep its files open.
func (p Process) Ended() bool { return (p.State == 'Z' || p.State == 'X') && p.threads <= 1 }

// Stat reads one process. The error is os.ErrNotExist if there is none.
func Stat(pid int) (Process, error) {
	b, err := readSmall("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return Process{}, fmt.Errorf("process %d: %w", pid, os.ErrNotExist) // ESRCH and ENOENT alike: it is gone
	}
	return parseStat(b)
}

// parseStat reads a stat line. The name stands in parentheses and may hold any bytes, so the last ')' ends it.
func parseStat(b []byte) (Process, error) {
	open, end := bytes.IndexByte(b, '('), bytes.LastIndexByte(b, ')')
	if open < 1 || end < open {
		return Process{}, errors.New("process table: no name in stat line")
	}
	p := Process{Name: string(b[open+1 : end])}
	var err error
	if p.PID, err = strconv.Atoi(strings.TrimSpace(string(b[:open]))); err != nil {
		return Process{}, fmt.Errorf("process table: %w", err)
	}
	f := strings.Fields(string(b[end+1:]))
	if len(f) < 20 {
		return Process{}, errors.New("process table: short stat line")
	}
	p.State = f[0][0]
	p.Parent, _ = strconv.Atoi(f[1])
	p.Group, _ = strconv.Atoi(f[2])
	p.Session, _ = strconv.Atoi(f[3])
	p.threads, _ = strconv.Atoi(f[17])
	flags, _ := strconv.ParseUint(f[6], 10, 64)
	p.Kernel = flags&kernelThread != 0
	p.loading = flags&exiting == 0 && len(f) > 23 && f[23] == "0" // field 26, startcode, is set after the environment
	p.Start, err = strconv.ParseUint(f[19], 10, 64)
	return p, err
}

// Alive says whether exactly this process still runs.
func (id ID) Alive() bool {
	p, err := Stat(id.PID)
	return err == nil && p.Start == id.Start && !p.Ended()
}

// List reads the process table, in the order of pids. Processes that end meanwhile are left out.
func List() ([]Process, error) {
	pids, err := PIDs()
	if err != nil {
		return nil, err
	}
	out := make([]Process, 0, len(pids))
	for _, pid := range pids {
		if p, err := Stat(pid); err == nil {
			out = append(out, p)
		}
	}
	return out, nil
}

// PIDs lists the processes there are.
func PIDs() ([]int, error) {
	d, err := os.Open("/proc")
	if err != nil {
		return nil, fmt.Errorf("read process table: %w", err)
	}
	defer d.Close()
	names, err := d.Readdirnames(-1)
	if err != nil {
		return nil, fmt.Errorf("read process table: %w", err)
	}
	var out []int
	for _, n := range names {
		if pid, err := strconv.Atoi(n); err == nil {
			out = append(out, pid)
		}
	}
	return out, nil
}

// Command returns a process's command line, spaces between arguments, at most limit bytes; of a process without one (a
// kernel thread, a zombie) its name in brackets.
func (p Process) Command(limit int) string {
	b, err := readSmall("/proc/" + strconv.Itoa(p.PID) + "/cmdline")
	if err != nil || len(b) == 0 {
		return "[" + p.Name + "]"
	}
	s := strings.ReplaceAll(strings.TrimRight(string(b), "\x00"), "\x00", " ")
	if len(s) > limit {
		s = s[:limit] + "..."
	}
	return s
}

// mark is a NAME=value to look for in the environments that processes were begun with. It is for one pass over the table.
type mark struct {
	entry  string
	waits  int // that were spent on processes during an exec
	buffer []byte
}

// on says whether a process carries the mark.
func (m *mark) on(p Process) bool {
	if m.entry == "" || p.Kernel || p.Ended() {
		return false
	}
	for empty := 0; empty < environReads; {
		b, err := m.environ(p.PID)
		switch {
		case err != nil:
			return false
		case len(b) > 0:
			return bytes.HasPrefix(b, []byte(m.entry+"\x00")) || bytes.Contains(b, []byte("\x00"+m.entry+"\x00"))
		}
		if p, _ := Stat(p.PID); p.loading && m.waits < environWaits {
			m.waits++
			time.Sleep(environPause)
		} else {
			empty++
		}
	}
	return false
}

// Variable returns what a process has in the environment that it was begun with.
func Variable(pid int, name string) (value string, ok bool) {
	b, err := new(mark).environ(pid)
	if err != nil {
		return "", false
	}
	for entry := range bytes.SplitSeq(b, []byte{0}) {
		if value, ok := bytes.CutPrefix(entry, []byte(name+"=")); ok {
			return string(value), true
		}
	}
	return "", false
}

// environ returns a process's environment. It reads once, because an exec between two reads would truncate the result.
func (m *mark) environ(pid int) ([]byte, error) {
	if m.buffer == nil {
		m.buffer = make([]byte, environMax)
	}
	return readOnce("/proc/"+strconv.Itoa(pid)+"/environ", m.buffer)
}

func readSmall(path string) ([]byte, error) { return readOnce(path, make([]byte, 4096)) }

func readOnce(path string, b []byte) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	n, err := f.Read(b)
	if err != nil && err != io.EOF {
		return nil, err
	}
	return b[:n], nil
}

// Seal marks all open files of this process as not to be inherited by the commands that it runs. Go opens its own files so; what
// the process got from its parent is not, and what daemonizes would carry it along for ever.
func Seal() {
	_ = unix.CloseRange(3, math.MaxInt32, unix.CLOSE_RANGE_CLOEXEC) // a kernel without the call: nothing is lost but tidiness
}
