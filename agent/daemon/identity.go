package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"paceline/agent/network/peer"
	"paceline/agent/services/config"
	"paceline/agent/sys/durable"
	"paceline/resources/host/procfs"
	"paceline/resources/host/statefile"
)

type identity struct {
	ID          string // of the node; stored in the data directory
	Boot        string // of the machine's boot; stored in the run directory
	Incarnation string // of this daemon process
}

// identity also creates the directories that hold it.
func (o *Options) identity() (identity, error) {
	id := identity{Incarnation: peer.NewID()}
	err := errors.Join(os.MkdirAll(o.DataDir, 0o700), os.MkdirAll(o.RunDir, 0o755))
	if err != nil {
		return id, err
	}
	if id.ID, err = loadOrCreateName(o.idPath()); err != nil {
		return id, err
	}
	if err := o.forgetOldBoot(machineStart()); err != nil {
		return id, err
	}
	id.Boot, err = loadOrCreateName(o.bootPath())
	return id, err
}

func (o *Options) idPath() string   { return filepath.Join(o.DataDir, "node-id") }
func (o *Options) bootPath() string { return filepath.Join(o.RunDir, "boot-id") }

// forgetOldBoot removes the boot ID if the machine has rebooted since it was generated: some containers keep their run directory. start
// identifies the current boot; empty if unknown.
func (o *Options) forgetOldBoot(start string) error {
	path := filepath.Join(o.RunDir, "machine-start")
	known, err := os.ReadFile(path)
	if start == "" || err == nil && strings.TrimSpace(string(known)) == start {
		return nil
	}
	if err == nil {
		if err := statefile.Remove(o.bootPath()); err != nil {
			return fmt.Errorf("remove the record of the previous boot: %w", err)
		}
	}
	return durable.Write(path, 0o640, []byte(start+"\n"))
}

// machineStart identifies the boot of this machine or container: the kernel's boot ID and the start time of PID 1.
func machineStart() string {
	kernel, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	first, err1 := procfs.Stat(1)
	if err != nil || err1 != nil {
		return ""
	}
	return fmt.Sprintf("%s %d", strings.TrimSpace(string(kernel)), first.Start)
}

func readName(path string) (string, error) {
	data, err := os.ReadFile(path)
	name := strings.TrimSpace(string(data))
	if err == nil && !config.ValidName(name) {
		return "", fmt.Errorf("read %s: invalid identity %q; remove the file only if the cluster may forget this node", path, name)
	}
	return name, err
}

// loadOrCreateName returns the name in a file; if the file is missing, it generates and stores one.
func loadOrCreateName(path string) (string, error) {
	if name, err := readName(path); !errors.Is(err, fs.ErrNotExist) {
		return name, err
	}
	name := peer.NewID()
	return name, durable.Write(path, 0o640, []byte(name+"\n"))
}
