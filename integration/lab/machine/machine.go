// Package machine builds a minimal test VM for QEMU: a Debian kernel with the program guest as its init.
//
// It uses unpacked packages, never installed ones, from the directory that Dir returns and make test-all prepares.
package machine

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sort"
	"strings"

	"paceline/integration/testrun/suite"
)

// Dir returns where a kernel package (linux-image-*-cloud-amd64) and qemu-guest-agent are unpacked. The error says what to do.
func Dir() (string, error) {
	const dir = suite.Tools + "/guest"
	if found, _ := filepath.Glob(dir + "/boot/vmlinuz-*"); len(found) == 0 {
		return "", fmt.Errorf("needs a kernel for guests: make test-all unpacks one in %s", dir)
	}
	return dir, nil
}

// modules are the drivers that the guest needs, in the order in which they are loaded: Debian's kernel has them apart.
var modules = strings.Fields(`drivers/virtio/virtio_ring drivers/virtio/virtio drivers/virtio/virtio_pci_legacy_dev
	drivers/virtio/virtio_pci_modern_dev drivers/virtio/virtio_pci net/core/failover drivers/net/net_failover drivers/net/virtio_net
	drivers/block/virtio_blk drivers/char/virtio_console drivers/acpi/button drivers/input/evdev drivers/misc/pvpanic/pvpanic drivers/misc/pvpanic/pvpanic-pci
	fs/fat/fat fs/fat/vfat fs/nls/nls_cp437 fs/nls/nls_ascii`)

// Make writes vmlinuz and initrd into a directory. source is any directory of the Go module.
func Make(ctx context.Context, source, into string) error {
	dir, err := Dir()
	if err != nil {
		return err
	}
	kernels, _ := filepath.Glob(dir + "/boot/vmlinuz-*") // Dir has found one
	kernel, err := os.ReadFile(kernels[0])
	if err != nil {
		return err
	}
	drivers := filepath.Join(dir, "lib/modules", strings.TrimPrefix(filepath.Base(kernels[0]), "vmlinuz-"), "kernel")
	files := map[string][]byte{}
	var order []string
	for _, m := range modules {
		name := filepath.Base(m) + ".ko"
		if files["modules/"+name], err = os.ReadFile(filepath.Join(drivers, m+".ko")); err != nil {
			return err
		}
		order = append(order, name)
	}
	files["modules/order"] = []byte(strings.Join(order, "\n"))
	program := filepath.Join(into, "guest")
	build := exec.CommandContext(ctx, "go", "build", "-ldflags=-s -w", "-o", program, "paceline/integration/lab/machine/guest")
	build.Dir, build.Env = source, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build the guest: %w: %s", err, out)
	}
	if files["init"], err = os.ReadFile(program); err != nil {
		return err
	}
	files["sbin/shutdown"] = files["init"] // the guest agent calls it
	if err := addAgent(ctx, files, filepath.Join(dir, "usr/sbin/qemu-ga")); err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(into, "vmlinuz"), kernel, 0o644),
		os.WriteFile(filepath.Join(into, "initrd"), archive(files), 0o644))
}

// addAgent adds QEMU's guest agent and this machine's copies of its libraries.
func addAgent(ctx context.Context, files map[string][]byte, program string) error {
	b, err := os.ReadFile(program)
	if err != nil {
		return fmt.Errorf("the package qemu-guest-agent is not unpacked there: %w", err)
	}
	files["qemu-ga"] = b
	out, err := exec.CommandContext(ctx, "ldd", program).Output()
	if err != nil {
		return fmt.Errorf("find the libraries of %s: %w", program, err)
	}
	for w := range strings.FieldsSeq(string(out)) {
		if !strings.HasPrefix(w, "/") {
			continue
		}
		if files[w[1:]], err = os.ReadFile(w); err != nil {
			return err
		}
	}
	return nil
}

// archive builds a compressed initramfs (cpio, "newc").
func archive(files map[string][]byte) []byte {
	var out bytes.Buffer
	zip, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // the level is valid
	inode := 0
	add := func(name string, mode fs.FileMode, kind int, data []byte) {
		inode++
		header := fmt.Sprintf("070701%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%s\x00",
			inode, kind|int(mode), 0, 0, 1, 0, len(data), 0, 0, 0, 0, len(name)+1, 0, name)
		for _, part := range [][]byte{[]byte(header), data} {
			_, _ = zip.Write(append(part[:len(part):len(part)], make([]byte, -len(part)&3)...)) // a bytes.Buffer takes every write
		}
	}
	const folder, file = 0o040000, 0o100000
	made := map[string]bool{}
	names := make([]string, 0, len(files))
	for name := range files {
		names = append(names, name)
	}
	sort.Strings(names)
	for _, name := range names {
		for i, c := range name {
			if dir := name[:i]; c == '/' && !made[dir] {
				made[dir] = true
				add(dir, 0o755, folder, nil)
			}
		}
		add(name, 0o755, file, files[name])
	}
	add("TRAILER!!!", 0, 0, nil)
	_ = zip.Close()
	return out.Bytes()
}
