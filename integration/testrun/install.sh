#!/bin/bash
# Installs what the tests of make test-all use, as root on Debian. It says what it installs before it does so, and asks if it has a terminal.
set -euo pipefail

tools=/opt/paceline-tests # suite.Tools
packages=(gcc libc6-dev tzdata curl python3 iproute2 nftables iptables mount procps kmod systemd dbus libxml2-utils) # the race detector, and common tools
packages+=(resource-agents pacemaker-resource-agents pacemaker-cli-utils iputils-ping)                              # OCF agents, and crm_simulate
packages+=(fence-agents openipmi ipmitool redfishtool)                                                              # fence agents, and simulated BMCs
packages+=(e2fsprogs xfsprogs btrfs-progs btrbk drbd-utils rsync restic)                                            # storage and backups
packages+=(redis-server postgresql pgbackrest pgbouncer mariadb-server mariadb-backup galera-4 patroni python3-etcd etcd-server)
packages+=(nginx-light bird2 haproxy keepalived)
packages+=(bind9 bind9-dnsutils unbound dnsmasq-base pdns-recursor knot-resolver knot pdns-server pdns-backend-sqlite3 sqlite3 krb5-kdc krb5-admin-server)
packages+=(python3-aiosmtpd ssmtp snmp snmptrapd prometheus prometheus-alertmanager) # receivers of alerts and metrics
packages+=(qemu-system-x86 qemu-utils ovmf dosfstools mtools libvirt-daemon-system libvirt-clients openssh-server podman crun)
packages+=(chromium ansible-core)

if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
	echo "nothing is installed, because that needs root on Debian; tests skip if their programs are missing. These are Debian's packages: ${packages[*]}"
	exit
fi

missing=()
for p in "${packages[@]}"; do
	dpkg-query -W -f '${Status}' "$p" 2>/dev/null | grep -q 'ok installed' || missing+=("$p")
done

steps=()
# plan STEP DESCRIPTION announces a step.
plan() {
	[ ${#steps[@]} -gt 0 ] || echo "make test-all installs the following on this machine. Some packages start services, so use a test machine."
	steps+=("$1")
	echo "* $2"
}
[ ${#missing[@]} = 0 ] || plan debian "Debian packages, with their dependencies: ${missing[*]}"
[ -e /usr/lib/ocf/resource.d/heartbeat/pgsqlms ] || plan paf "the agent of resource-agents-paf, without Pacemaker, in /usr/lib/ocf"
[ -e $tools/guest/usr/sbin/qemu-ga ] || plan guest "Debian's cloud kernel and qemu-guest-agent, unpacked in $tools/guest"
[ -e $tools/axe.min.js ] || ! command -v npm >/dev/null || plan axe "axe-core from npm, in $tools"
[ -e $tools/postgresql-18/bin/postgres ] || ! command -v micromamba >/dev/null || plan postgresql "PostgreSQL 18 from conda-forge, in $tools/postgresql-18"
[ ${#steps[@]} -gt 0 ] || exit 0
if [ -t 0 ]; then
	read -r -p "Continue? [y/N] " answer
	[[ $answer == [yY]* ]] || { echo "canceled; make test installs nothing" >&2 && exit 1; }
fi

debian() { DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"; }
unpack() { apt-get download -qq "${@:2}" && for deb in ./*.deb; do dpkg-deb -x "$deb" "$1" && rm "$deb" || return; done; }
paf() { unpack paf resource-agents-paf && cp -a paf/usr/lib/ocf/. /usr/lib/ocf/; }
guest() { unpack $tools/guest "$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/.*Depends: //p' | head -n 1)" qemu-guest-agent; }
axe() { npm pack --silent axe-core@4.14.2 >/dev/null && tar -xzf axe-core-4.14.2.tgz -C $tools --strip-components=1 package/axe.min.js; }
postgresql() { micromamba create -q -y --always-copy -p $tools/postgresql-18 -c conda-forge postgresql=18 >/dev/null; }

work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
chmod 755 "$work"
cd "$work"
mkdir -p $tools
apt-get update -qq
for step in "${steps[@]}"; do
	"$step" || echo "installation step $step failed; the tests that need it will be skipped" >&2
done
