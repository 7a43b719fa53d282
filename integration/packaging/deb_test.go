package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paceline/agent/pacelined/install"
)

// life runs in a copy of this machine's root, with a package of the real scripts and little else.
const life = `set -e
wants=/etc/systemd/system/multi-user.target.wants/pacelined.service
is() { if [ -e "$1" ] || [ -L "$1" ]; then echo "$2: yes"; else echo "$2: no"; fi; }
dpkg -i /tmp/paceline.deb; is $wants "enabled by the first installation"
echo secret >/etc/paceline/key; echo state >/var/lib/paceline/state
systemctl disable pacelined.service
dpkg -i /tmp/paceline.deb; is $wants "enabled by an upgrade after it was switched off"
systemctl enable pacelined.service
dpkg -i /tmp/paceline.deb; is $wants "enabled after an upgrade"
dpkg -r paceline; is /etc/paceline/key "key after a removal"; is /var/lib/paceline/state "state after a removal"
dpkg -i /tmp/paceline.deb; is $wants "enabled by a new installation"
dpkg -P paceline; is /etc/paceline "configuration after a purge"; is /var/lib/paceline "state after a purge"; is $wants "enabled after a purge"
`

const lifeWant = `enabled by the first installation: yes
enabled by an upgrade after it was switched off: no
enabled after an upgrade: yes
key after a removal: yes
state after a removal: yes
enabled by a new installation: yes
configuration after a purge: no
state after a purge: no
enabled after a purge: no
`

// The root is an overlay in mounts of its own: this machine's packages stay what they are.
const overlay = `set -e
mount --make-rprivate /
mount -t tmpfs tmpfs "$1"
mkdir "$1/upper" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$1/root"
for dir in run tmp; do mount -t tmpfs tmpfs "$1/root/$dir"; done
cp "$2" "$1/root/tmp/"
exec chroot "$1/root" sh -c "$3"`

// diversions runs with a stand-in for Pacemaker, and with an earlier release, whose link-tools cannot restore anything.
const diversions = `set -e
cd /tmp
dpkg-deb -R paceline.deb old; echo 'exit 0' >old/usr/lib/paceline/link-tools; dpkg-deb -b old
rm -f /usr/sbin/crm_attribute; echo Pacemaker >/usr/sbin/crm_attribute
restored() {
	if grep -qs Pacemaker /usr/sbin/crm_attribute && [ -z "$(dpkg-divert --list paceline)" ]; then echo "$1: yes"; else echo "$1: no"; fi
}
dpkg -i paceline.deb; /usr/lib/paceline/link-tools divert
dpkg -i paceline.deb; restored upgrade
/usr/lib/paceline/link-tools restore; restored give-back
/usr/lib/paceline/link-tools divert; dpkg -r paceline; restored removal
dpkg -i paceline.deb; /usr/lib/paceline/link-tools divert
dpkg -i old.deb; restored downgrade
`

func TestLifeOfThePackage(t *testing.T) { withPackage(t, life, lifeWant) }

func TestDivertedToolsAreRestored(t *testing.T) {
	withPackage(t, diversions, "upgrade: no\ngive-back: yes\nremoval: yes\ndowngrade: yes\n")
}

// withPackage runs commands beside /tmp/paceline.deb, and compares the lines that end in yes or no.
func withPackage(t *testing.T, commands, want string) {
	for _, tool := range []string{"dpkg-deb", "deb-systemd-helper", "systemctl", "unshare"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("needs %s, as Debian has it", tool)
		}
	}
	if os.Geteuid() != 0 {
		t.Skip("needs root: installs the package into a copy of this machine's root")
	}
	if exec.Command("dpkg", "--status", "paceline").Run() == nil {
		t.Skip("paceline is installed here: its first installation cannot be seen")
	}
	tree := filepath.Join(t.TempDir(), "tree")
	write := func(name, text string, mode os.FileMode) {
		t.Helper()
		path := filepath.Join(tree, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	write("lib/systemd/system/pacelined.service", install.Unit, 0o644)
	write("DEBIAN/control", "Package: paceline\nVersion: 0\nArchitecture: all\nMaintainer: test <test@paceline.invalid>\nDescription: test\n", 0o644)
	for _, script := range []string{"postinst", "prerm", "postrm"} {
		text, err := os.ReadFile(filepath.Join("debian", script))
		if err != nil {
			t.Fatal(err)
		}
		write("DEBIAN/"+script, string(text), 0o755)
	}
	linkTools, err := os.ReadFile("link-tools")
	if err != nil {
		t.Fatal(err)
	}
	write("usr/lib/paceline/link-tools", string(linkTools), 0o755)
	write("usr/lib/paceline/tools/crm_attribute", "", 0o755)
	for _, dir := range []string{"etc/paceline", "var/lib/paceline"} {
		if err := os.MkdirAll(filepath.Join(tree, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	deb := filepath.Join(t.TempDir(), "paceline.deb")
	if out, err := exec.Command("dpkg-deb", "--root-owner-group", "--build", tree, deb).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	cmd := exec.Command("unshare", "--mount", "sh", "-c", overlay, "sh", t.TempDir(), deb, commands)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive", "LC_ALL=C"}
	out, err := cmd.CombinedOutput()
	if strings.Contains(string(out), "mount: ") {
		t.Skipf("needs an overlay in mounts of its own: %s", out)
	}
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var got strings.Builder
	for line := range strings.Lines(string(out)) {
		if strings.HasSuffix(line, ": yes\n") || strings.HasSuffix(line, ": no\n") {
			got.WriteString(line)
		}
	}
	if got.String() != want {
		t.Errorf("got\n%swant\n%s%s", got.String(), want, out)
	}
}
