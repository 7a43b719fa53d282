package software

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/resources/host/statefile"
)

// Machine is the host that is scanned for other cluster software.
type Machine struct {
	Root string // "/", except in tests
	// Enabled says whether the service manager starts a unit at boot.
	Enabled func(ctx context.Context, unit string) bool
}

// Scan returns the other cluster software on the machine.
func (m Machine) Scan(ctx context.Context) cib.Software {
	var s cib.Software
	var files []string
	for _, p := range m.processes() {
		switch p.name {
		case "pacemakerd", "pacemaker-contr": // the controller outlives a killed pacemakerd; the kernel cuts names at 15 bytes
			// pcs and crmsh run `pacemaker-controld metadata`, and agents ask pacemakerd for its version. Neither manages anything.
			if !lists.Overlap(p.args[1:], queries) {
				s.Pacemaker = cib.SoftwareRunning
			}
		case "keepalived":
			s.Keepalived, files = cib.SoftwareRunning, append(files, keepalivedFile(p.args, p.dir))
		case "sbd":
			if strings.HasPrefix(strings.Join(p.args, " "), "sbd: watcher: /") {
				s.SBDWatcher = cib.SoftwareRunning
			}
		}
	}
	if s.Pacemaker == "" && m.Enabled(ctx, "pacemaker.service") {
		s.Pacemaker = cib.SoftwareEnabled
	}
	if s.Keepalived == "" && m.Enabled(ctx, "keepalived.service") {
		s.Keepalived, files = cib.SoftwareEnabled, []string{keepalivedDefault}
	}
	for _, file := range lists.SortUnique(files) {
		s.Addresses = append(s.Addresses, keepalivedAddresses(m.Root, file)...)
	}
	s.Addresses = lists.SortUnique(s.Addresses)
	return s
}

type process struct {
	name string
	args []string
	dir  string // its working directory
}

var queries = []string{"metadata", "-$", "--version", "-F", "--features"}

var programs = []string{"pacemakerd", "pacemaker-contr", "keepalived", "sbd"}

// processes lists the living processes of these programs in this network namespace. An ordinary user must not be able to fake one, so only
// those of this daemon's user count, and Pacemaker's controller, which runs as a system user.
func (m Machine) processes() []process {
	proc := filepath.Join(m.Root, "proc")
	entries, err := os.ReadDir(proc)
	if err != nil {
		return nil
	}
	network, _ := os.Readlink(filepath.Join(proc, "self", "ns", "net"))
	var out []process
	for _, e := range entries {
		if e.Name()[0] < '0' || e.Name()[0] > '9' {
			continue
		}
		dir := filepath.Join(proc, e.Name())
		name := statefile.Text(filepath.Join(dir, "comm"))
		if !slices.Contains(programs, name) || !trusted(dir, name) {
			continue
		}
		line, _ := os.ReadFile(filepath.Join(dir, "cmdline")) // empty for a zombie, or if it has ended meanwhile
		if theirs, _ := os.Readlink(filepath.Join(dir, "ns", "net")); len(line) > 0 && theirs == network {
			cwd, _ := os.Readlink(filepath.Join(dir, "cwd"))
			out = append(out, process{name, strings.Split(strings.TrimRight(string(line), "\x00"), "\x00"), cwd})
		}
	}
	return out
}

// systemUsers is the first UID that distributions give to regular users.
const systemUsers = 1000

func trusted(dir, name string) bool {
	var st syscall.Stat_t
	return syscall.Stat(dir, &st) == nil && (int(st.Uid) == os.Geteuid() || name == "pacemaker-contr" && st.Uid < systemUsers)
}
