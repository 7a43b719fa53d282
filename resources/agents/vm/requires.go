package vm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"paceline/resources"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
)

// requires checks what only a boot needs of this node. A change does not reboot the VM, so a typo would otherwise show at the next failover.
func (r *Runner) requires(ctx context.Context, req resources.Request) resources.Result {
	s, err := r.settingsOf(req)
	if err == nil {
		err = s.checkBootFiles()
	}
	if err == nil {
		err = r.checkModel(ctx, "-machine", "machine type", s.machine)
	}
	if err == nil && s.cpu != "host" { // not every build lists it
		err = r.checkModel(ctx, "-cpu", "CPU model", s.cpu)
	}
	if err == nil && s.cpu != "host" && req.Params["cpu"] != "" {
		err = r.checkCPU(ctx, s.cpu)
	}
	if err == nil {
		err = checkTotalMemory(s)
	}
	return supervisor.Result(err)
}

// checkBootFiles checks the file that a boot reads, and the directories in which it creates files.
func (s settings) checkBootFiles() error {
	if s.seed != "" {
		if info, err := os.Stat(s.seed); err != nil || info.IsDir() {
			return fmt.Errorf("the cloud-init seed %s is not a file on this node", s.seed)
		}
	}
	for _, file := range []string{s.lease, s.nvram} {
		if file != "" && !statefile.IsDir(filepath.Dir(file)) {
			return fmt.Errorf("directory %s does not exist on this node", filepath.Dir(file))
		}
	}
	return nil
}

// checkModel fails if QEMU's list for an option lacks the name with which a value begins. Without a list, it is left to the boot.
func (r *Runner) checkModel(ctx context.Context, option, what, value string) error {
	qemu, err := r.program()
	if err != nil {
		return err
	}
	name, _, _ := strings.Cut(value, ",")
	list, err := exec.CommandContext(ctx, qemu, option, "help").Output()
	if err == nil && !strings.Contains(name, "=") && !slices.Contains(strings.Fields(string(list)), name) {
		return fmt.Errorf("QEMU on this node has no %s %s (`%s %s help` lists them)", what, name, qemu, option)
	}
	return nil
}

// checkCPU fails if this node cannot provide a CPU. QEMU lists every model that it knows, so only a trial tells: it has no devices, and never runs.
func (r *Runner) checkCPU(ctx context.Context, cpu string) error {
	qemu, err := r.program()
	if err != nil {
		return err
	}
	trial := exec.CommandContext(ctx, qemu, "-S", "-machine", "q35", "-accel", host{kvm: hasKVM()}.accelerator(), "-cpu", cpu+enforceFlag(cpu),
		"-m", "16M", "-nodefaults", "-no-user-config", "-display", "none", "-monitor", "stdio")
	trial.Stdin = strings.NewReader("quit\n")
	_, err = trial.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return fmt.Errorf("this node cannot provide the CPU: %s", lastQEMUError(string(exit.Stderr)))
	}
	return nil // without an answer, it is left to the boot
}
