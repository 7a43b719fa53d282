#!/bin/bash
# Builds a guest with Debian's cloud-init for TestCloudInit: vmlinuz and initrd in the given directory. Needs root, mmdebstrap and cpio, and a
# directory with an unpacked kernel package, as make test-all leaves one.
set -euo pipefail
out=${1:?the directory for the guest}
kernel=${2:?the directory of an unpacked kernel package}
root=$out/root
mkdir -p "$out"
if [ ! -e "$root/usr/bin/cloud-init" ]; then
	mmdebstrap --variant=essential --include=cloud-init,iproute2,ifupdown,udev,kmod,util-linux,mount \
		--dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='path-exclude=/usr/share/man/*' \
		"$(. /etc/os-release && echo "$VERSION_CODENAME")" "$root" http://deb.debian.org/debian
fi

version=$(basename "$kernel"/lib/modules/*)
mkdir -p "$root/usr/lib/modules"
cp -a "$kernel/lib/modules/$version" "$root/usr/lib/modules/"
depmod -b "$root" "$version" 2>/dev/null
cp "$kernel/boot/vmlinuz-$version" "$out/vmlinuz"

# NoCloud only: the guest never looks for a metadata service.
cat >"$root/etc/cloud/cloud.cfg.d/99-test.cfg" <<'END'
datasource_list: [NoCloud]
cloud_init_modules: [bootcmd]
END

# The two stages that set up the network, without systemd. What cloud-init remembers between boots is on the machine's disk.
cat >"$root/init" <<'END'
#!/bin/sh
export PATH=/usr/sbin:/usr/bin
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev; mount -t tmpfs run /run
modprobe -a virtio_pci virtio_blk virtio_net virtio_rng vfat nls_cp437 nls_ascii
mkdir -p /var/lib/cloud /run/network; mount -o sync /dev/vda /var/lib/cloud
cloud-init init --local
ifup -a
cloud-init init
echo "guest: booted"
exec sleep infinity
END
chmod 755 "$root/init"
(cd "$root" && find . | cpio --quiet -o -H newc) >"$out/initrd"
