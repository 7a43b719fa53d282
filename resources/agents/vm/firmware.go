package vm

import (
	"errors"
	"fmt"
	"os"

	"paceline/resources/host/statefile"
)

// firmware is a build of OVMF: its code, and the template of a machine's variable store.
type firmware struct{ code, template string }

// firmwares are the builds without Secure Boot, where Debian, Red Hat, SUSE and Arch install them.
var firmwares = []firmware{
	{"/usr/share/OVMF/OVMF_CODE_4M.fd", "/usr/share/OVMF/OVMF_VARS_4M.fd"},
	{"/usr/share/OVMF/OVMF_CODE.fd", "/usr/share/OVMF/OVMF_VARS.fd"},
	{"/usr/share/edk2/ovmf/OVMF_CODE.fd", "/usr/share/edk2/ovmf/OVMF_VARS.fd"},
	{"/usr/share/qemu/ovmf-x86_64-4m-code.bin", "/usr/share/qemu/ovmf-x86_64-4m-vars.bin"},
	{"/usr/share/edk2/x64/OVMF_CODE.4m.fd", "/usr/share/edk2/x64/OVMF_VARS.4m.fd"},
}

// findFirmware returns the first installed build that fits a machine's variable store, which need not exist yet.
func findFirmware(builds []firmware, nvram string) (firmware, error) {
	store, err := os.Stat(nvram)
	if statefile.IsFailure(err) {
		return firmware{}, fmt.Errorf("UEFI variables: %w", err)
	}
	err = errors.New("UEFI firmware is not installed on this node (Debian: apt-get install ovmf; RHEL: dnf install edk2-ovmf; SUSE: zypper install qemu-ovmf-x86_64)")
	for _, f := range builds {
		_, noCode := os.Stat(f.code)
		template, noTemplate := os.Stat(f.template)
		if noCode != nil || noTemplate != nil {
			continue
		}
		if store == nil || store.Size() == template.Size() {
			return f, nil
		}
		err = fmt.Errorf("no UEFI firmware on this node matches the variables in %s (%d bytes): install the same build on all nodes",
			nvram, store.Size())
	}
	return firmware{}, err
}

// createStore copies the template to a machine's variable store, unless that exists. A crash leaves it complete or absent.
func (f firmware) createStore(nvram string) error {
	if _, err := os.Stat(nvram); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	out, err := os.OpenFile(nvram+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = copyTo(out, f.template)
	if err = errors.Join(err, out.Sync(), out.Close()); err != nil {
		return err
	}
	return os.Rename(out.Name(), nvram)
}

// arguments attach the firmware and a variable store.
func (f firmware) arguments(nvram string) []string {
	return []string{
		"-drive", "if=pflash,unit=0,format=raw,readonly=on,file=" + escapeCommas(f.code),
		"-drive", "if=pflash,unit=1,format=raw,cache=directsync,file=" + escapeCommas(nvram),
	}
}
