package packaging

import (
	"os"
	"os/exec"
	"testing"

	"paceline/integration/testrun/suite"
)

// rpmDiversions builds small packages: a stand-in for Pacemaker, and paceline's real scripts. Release 0 cannot restore anything.
const rpmDiversions = `set -e
cd /tmp; tar xf scripts.tar
rm -f /etc/debian_version /usr/sbin/crm_attribute
tool=/usr/sbin/crm_attribute lib=/usr/lib/paceline
build() {
	printf 'Name: %s\nVersion: %s\nRelease: 1\nSummary: test\nLicense: none\nAutoReqProv: no\n%%description\n%%install\ncp -a /tmp/%s/usr %%{buildroot}\n%%files\n%b\n' $1 $2 $1 "$3" >spec
	rpmbuild --quiet -bb -D '_rpmdir /tmp' -D "_rpmfilename $1$2.rpm" -D '__os_install_post %nil' spec
}
mkdir -p pacemaker/usr/sbin paceline$lib/tools; echo paceline >paceline$lib/tools/crm_attribute
for v in 0 1 2; do
	echo "Pacemaker $v" >pacemaker$tool; build pacemaker $v $tool
	install link-tools paceline$lib; [ $v != 0 ] || echo 'exit 0' >paceline$lib/link-tools
	build paceline $v "$lib\n%post -f /tmp/rpm/post\n%preun -f /tmp/rpm/preun\n%postun -f /tmp/rpm/postun"
done
put() { rpm --upgrade --nodeps --oldpackage $1.rpm; }
expect() { got=$(cat $tool || readlink $tool || :); [ "$got" = "$2" ] || { echo "after $1, the tool is '$got', want '$2'"; exit 1; }; }

put pacemaker1; put paceline1; expect installation 'Pacemaker 1'
$lib/link-tools divert; put paceline2; expect upgrade paceline
$lib/link-tools restore; expect give-back 'Pacemaker 1'; rpm --verify --nodeps pacemaker
$lib/link-tools divert; put pacemaker2; $lib/link-tools restore; expect "Pacemaker's upgrade and give-back" 'Pacemaker 2'
$lib/link-tools divert; put pacemaker1; $lib/link-tools divert; expect 'a repeated diversion' paceline
put paceline0; expect downgrade 'Pacemaker 1'
put paceline1; $lib/link-tools divert; rpm --erase paceline; expect removal 'Pacemaker 1'
put paceline1; $lib/link-tools divert; rpm --erase pacemaker; $lib/link-tools divert; expect "Pacemaker's removal" paceline
rpm --erase paceline; expect 'the removal of both' ''
put pacemaker1; put paceline1; $lib/link-tools divert; rpm --erase pacemaker; rpm --erase paceline; expect 'the direct removal of both' ''
echo unpackaged >$tool; put paceline1; $lib/link-tools divert; rpm --erase paceline; expect 'removal beside a build from source' unpackaged
test ! -e $lib
`

func TestDivertedToolsWithRPM(t *testing.T) {
	suite.Need(t, "test-dist")
	need(t, "rpmbuild", "rpm")
	if os.Geteuid() != 0 {
		t.Skip("needs root: installs packages into a copy of this machine's root")
	}
	scripts := t.TempDir() + "/scripts.tar"
	run(t, ".", "tar", "cf", scripts, "link-tools", "rpm")
	cmd := exec.Command("unshare", "--mount", "sh", "-c", overlay, "sh", t.TempDir(), scripts, rpmDiversions)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/tmp"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
