package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// declaredPrograms are all that make test uses beside Go: git, make, and programs of Debian's essential packages.
var declaredPrograms = strings.Fields(`git make sh bash awk sed grep find xargs diff cmp tar gzip hostname getent ldd
	nsenter unshare setsid flock logger
	[ base64 basename cat chgrp chmod chown cp cut date dd df dirname du echo env expr false head id install ln ls mkdir mkfifo mktemp mv nice nohup od
	printenv printf pwd readlink realpath rm rmdir seq sha256sum sleep sort stat stty sync tail tee test timeout touch tr true truncate uname uniq wc whoami yes`)

// declaredFiles are needed to download modules, and to find shared libraries.
var declaredFiles = []string{
	"/etc/ld.so.cache", "/etc/resolv.conf", "/etc/gitconfig", "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
}

// hidden are the directories that the view replaces.
var hidden = []string{"/bin", "/sbin", "/lib", "/lib64", "/etc", "/opt", "/run", "/var/lib", "/usr"}

// A view is a directory that holds the replacements of the hidden directories.
type view struct{ root string }

// place returns where the view has a path, and creates its parent directory. It returns "" for a path that stays visible.
func (v view) place(path string) (string, error) {
	top, rest, _ := strings.Cut(path[1:], "/")
	top, err := filepath.EvalSymlinks("/" + top) // links such as /lib -> usr/lib stay
	if path = filepath.Join(top, rest); err != nil || !isHidden(filepath.Dir(path)) {
		return "", err
	}
	return v.root + path, os.MkdirAll(filepath.Dir(v.root+path), 0o755)
}

func isHidden(path string) bool {
	return slices.ContainsFunc(hidden, func(dir string) bool { return strings.HasPrefix(path+"/", dir+"/") })
}

// share keeps a file or directory of the machine visible, if it exists.
func (v view) share(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return nil
	}
	to, err := v.place(path)
	if _, missing := os.Stat(to); to == "" || err != nil || missing == nil && !info.IsDir() {
		return err
	}
	if !info.IsDir() {
		return copyFile(path, to, info.Mode().Perm())
	}
	if err := os.MkdirAll(to, 0o755); err != nil {
		return err
	}
	return unix.Mount(path, to, "", unix.MS_BIND|unix.MS_REC, "")
}

func copyFile(from, to string, mode os.FileMode) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, mode)
}

// addPrograms copies the declared programs into /usr/bin, and the libraries that they load.
func (v view) addPrograms(ctx context.Context) error {
	if err := os.MkdirAll(v.root+"/usr/bin", 0o755); err != nil {
		return err
	}
	var paths []string
	for _, name := range declaredPrograms {
		path, err := exec.LookPath(name)
		if err != nil {
			continue // the tests that need it say so
		}
		if err := copyFile(path, filepath.Join(v.root, "usr/bin", name), 0o755); err != nil {
			return err
		}
		paths = append(paths, path)
	}
	out, err := exec.CommandContext(ctx, "ldd", paths...).Output()
	if len(out) == 0 { // it also fails for each script and static program
		return fmt.Errorf("ldd: %w", err)
	}
	for _, m := range regexp.MustCompile(`(/\S+) \(0x`).FindAllSubmatch(out, -1) {
		if err := v.share(string(m[1])); err != nil {
			return err
		}
	}
	return nil
}

// addAccounts writes the accounts that every Debian has, and that of the user.
func (v view) addAccounts() error {
	passwd := "root:x:0:0::/root:/bin/sh\ndaemon:x:1:1::/:/bin/false\nnobody:x:65534:65534::/nonexistent:/bin/false\n"
	group := "root:x:0:\ndaemon:x:1:\nnogroup:x:65534:\n"
	if os.Getuid() != 0 {
		passwd += fmt.Sprintf("tester:x:%d:%d::%s:/bin/sh\n", os.Getuid(), os.Getgid(), os.Getenv("HOME"))
		group += fmt.Sprintf("tester:x:%d:\n", os.Getgid())
	}
	return errors.Join(os.MkdirAll(v.root+"/etc", 0o755),
		os.WriteFile(v.root+"/etc/passwd", []byte(passwd), 0o644), os.WriteFile(v.root+"/etc/group", []byte(group), 0o644))
}

// addHosts copies a hosts file, and adds localhost. A minimal Debian has no such file.
func (v view) addHosts(path string) error {
	hosts, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return errors.Join(os.MkdirAll(v.root+"/etc", 0o755), os.WriteFile(v.root+"/etc/hosts", append(hosts, "\n127.0.0.1 localhost\n"...), 0o644))
}

// mount replaces the hidden directories. Where /bin is not a link to /usr/bin, it gets the same contents.
func (v view) mount() error {
	for _, dir := range hidden {
		if info, err := os.Lstat(dir); err != nil || !info.IsDir() {
			continue
		}
		from := v.root + dir
		if dir == "/bin" {
			from = v.root + "/usr/bin"
		}
		if err := errors.Join(os.MkdirAll(from, 0o755), unix.Mount(from, dir, "", unix.MS_BIND|unix.MS_REC, "")); err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
	}
	return unix.Unmount(v.root, unix.MNT_DETACH)
}
