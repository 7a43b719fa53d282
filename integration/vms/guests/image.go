package guests

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	"paceline/integration/testrun/suite"
)

const nfpmVersion = "v2.49.1"

// checkHost reports what this machine lacks.
func checkHost() error {
	if os.Geteuid() != 0 || runtime.GOARCH != "amd64" {
		return errors.New("the guests' image can only be built as root, on Debian for amd64")
	}
	for _, program := range []string{"qemu-system-x86_64", "qemu-img", "mmdebstrap", "mke2fs", "depmod", "xz", "systemctl"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%s is missing: apt-get install qemu-system-x86 qemu-utils mmdebstrap e2fsprogs kmod xz-utils systemd", program)
		}
	}
	return nil
}

// sourceDir returns the top of the module that the test runs in.
var sourceDir = sync.OnceValues(func() (string, error) {
	out, err := exec.Command("go", "env", "GOMOD").Output()
	return filepath.Dir(strings.TrimSpace(string(out))), err
})

// currentPackage returns the Debian package under test: that of the suite test-vms, or one made of the programs in PACELINE_BIN.
var currentPackage = sync.OnceValues(func() (string, error) {
	if found, _ := filepath.Glob(os.Getenv(suite.InputVariable) + "/paceline_*_amd64.deb"); len(found) == 1 {
		return found[0], nil
	}
	if os.Getenv("PACELINE_BIN") == "" {
		return "", errors.New("no package to test: use make run SUITE=test-vms, or set PACELINE_BIN to the directory of make build")
	}
	bin, err := filepath.Abs(os.Getenv("PACELINE_BIN"))
	if err != nil {
		return "", err
	}
	source, err := sourceDir()
	if err != nil {
		return "", err
	}
	script := source + "/integration/vms/guests/image/package.sh"
	key, err := hashFiles(bin+"/paceline", bin+"/pacelined", script, source+"/agent/pacelined/install/pacelined.service",
		source+"/integration/packaging/stage.sh", source+"/integration/packaging/nfpm.yaml", source+"/integration/packaging/debian/postinst")
	if err != nil {
		return "", err
	}
	nfpm, err := cached("nfpm", nfpmVersion, func(dir string) error {
		install := exec.Command("go", "install", "github.com/goreleaser/nfpm/v2/cmd/nfpm@"+nfpmVersion)
		install.Env = append(os.Environ(), "GOBIN="+dir)
		return execute(install)
	})
	if err != nil {
		return "", err
	}
	dir, err := cached("package", key, func(dir string) error {
		return errors.Join(prune("package"), execute(exec.Command(script, dir+"/paceline.deb", bin, source, nfpm+"/nfpm")))
	})
	return dir + "/paceline.deb", err
})

// buildImage returns a directory with vmlinux, initrd and root.img, in which the package is installed.
func buildImage(deb string) (string, error) {
	source, err := sourceDir()
	if err != nil {
		return "", err
	}
	here := source + "/integration/vms/guests"
	key, err := hashFiles(here + "/image/bootstrap.sh")
	if err != nil {
		return "", err
	}
	debian, err := cached("debian", key, func(dir string) error { return execute(exec.Command(here+"/image/bootstrap.sh", dir)) })
	if err != nil {
		return "", err
	}
	inputs, _ := filepath.Glob(here + "/lab-agent/*.go") // the pattern is valid
	key, err = hashFiles(append(inputs, deb, here+"/wire/wire.go", here+"/image/bootstrap.sh", here+"/image/configure.sh", here+"/image/init")...)
	if err != nil {
		return "", err
	}
	return cached("image", key, func(dir string) error {
		build := exec.Command("go", "build", "-ldflags=-s -w", "-o", dir, "./lab-agent")
		build.Dir, build.Env = here, append(os.Environ(), "CGO_ENABLED=0")
		if err := errors.Join(prune("image"), execute(build)); err != nil {
			return err
		}
		return execute(exec.Command("unshare", "--mount", here+"/image/configure.sh", dir, debian+"/root", dir+"/lab-agent", deb))
	})
}
