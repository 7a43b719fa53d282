package vm

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paceline/resources"
	"paceline/resources/host/statefile"
)

// A parameter change never reboots a VM. The agent records the parameters that it booted with. These describe the running hardware, also
// across migrations, and the monitor reports the difference from the configuration until the next boot.

var (
	// immediate parameters take effect when they are changed.
	immediate = []string{"ready", "guest_timeout", "io_timeout", "migrate_pause", "memory_check", "assume_shared"}
	// neverPending parameters are read only at boot, but a change does not call for a reboot.
	neverPending = []string{"seed", "slots"}
)

// boot is the record of how a QEMU was started.
type boot struct {
	Params map[string]string `json:"params"`
	// Command is the content of commandFile. Earlier releases replace that file and leave this one, which is then outdated.
	Command json.RawMessage `json:"command"`
}

// recordBoot records how QEMU is started. The arguments have their own file, which earlier releases read.
func recordBoot(dir string, arguments []string, params map[string]string) error {
	command, err := json.Marshal(arguments)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, commandFile), command, 0o600)
	}
	if err != nil {
		return err
	}
	return boot{params, command}.save(dir)
}

func (b boot) save(dir string) error { return statefile.Write(filepath.Join(dir, bootFile), 0o600, b) }

// loadBoot returns the record of the running QEMU; its Params are nil if an earlier release started it.
func loadBoot(dir string) (boot, error) {
	command, err := os.ReadFile(filepath.Join(dir, commandFile))
	if err != nil {
		return boot{}, err
	}
	var b boot
	if statefile.Read(filepath.Join(dir, bootFile), &b) != nil || string(b.Command) != string(command) {
		return boot{Command: command}, nil
	}
	return b, nil
}

// adopt records the parameters of a VM that an earlier release started. Until the first reload, requests carry the start's parameters.
func adopt(dir string, params map[string]string) error {
	b, err := loadBoot(dir)
	if errors.Is(err, os.ErrNotExist) || b.Params != nil || params["disk"] == "" {
		return nil
	} else if err != nil {
		return err
	}
	b.Params = params
	return b.save(dir)
}

// effectiveParams returns the parameters that are in force for a running machine, given the configured ones.
func effectiveParams(dir string, configured map[string]string) map[string]string {
	b, err := loadBoot(dir)
	if err != nil || b.Params == nil {
		return configured
	}
	params := maps.Clone(b.Params)
	for _, name := range immediate {
		if delete(params, name); configured[name] != "" {
			params[name] = configured[name]
		}
	}
	return params
}

// pendingParams names the parameters whose change waits for the next boot.
func pendingParams(inForce, configured map[string]string) []string {
	var out []string
	for _, p := range meta.Parameters {
		value := func(params map[string]string) []string { return strings.Fields(cmp.Or(params[p.Name], p.Default)) }
		if !slices.Contains(neverPending, p.Name) && !slices.Equal(value(inForce), value(configured)) {
			out = append(out, p.Name)
		}
	}
	return out
}

// checkDrift reports how a healthy machine differs from its configuration, and reconnects its network.
func (r *Runner) checkDrift(req resources.Request) resources.Result {
	dir := r.runDir(req.Resource)
	if err := adopt(dir, req.Params); err != nil {
		r.log.Warn("cannot record the parameters of a running VM", "res", req.Resource, "err", err)
	}
	var notes []string
	if err := r.reconnect(req); err != nil {
		notes = append(notes, "the VM has no network: "+err.Error())
	}
	if len(req.Params) > 0 {
		if _, err := r.settingsOf(req); err != nil {
			notes = append(notes, "the next boot will fail: "+err.Error())
		} else if names := pendingParams(effectiveParams(dir, req.Params), req.Params); len(names) > 0 {
			notes = append(notes, "changes are pending until the next boot: "+strings.Join(names,
				", ")+" (`paceline resource restart "+req.Resource+"` applies them)")
		}
	}
	if len(notes) == 0 {
		return resources.Result{}
	}
	return resources.Errorf(resources.Degraded, "%s", strings.Join(notes, "; "))
}
