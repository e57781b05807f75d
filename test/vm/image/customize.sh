#!/bin/bash
# Turns the fresh Debian in ROOT into the root of a virtual host: customize.sh ROOT. Called by image.ts, as root.
set -eu
root=$1 here=$(dirname "$0")
cp -a --no-preserve=ownership "$here/files/." "$root/"
chmod 755 "$root"/usr/local/sbin/*
systemctl() { command systemctl --root="$root" --quiet "$@"; }
systemctl set-default multi-user.target
systemctl enable lab-network.service ssh.service libvirtd-tcp.socket
# The kernel command line starts it on Xen hosts.
rm -f "$root"/etc/rc?.d/*xen "$root"/etc/rc?.d/*xendomains "$root"/etc/systemd/system/*.wants/xen*.service
# Only the NFS test needs these, and it starts them itself.
rm -f "$root"/etc/systemd/system/*.wants/{nfs,rpcbind}* "$root"/etc/rc?.d/*{nfs,rpcbind}* "$root"/usr/lib/udev/rules.d/*-nfs.rules \
  "$root"/usr/lib/systemd/system-generators/{nfs,rpc}*
# A host that runs for only minutes needs none of these, and each one slows its boot.
for unit in apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer e2scrub_reap.service \
  fstrim.timer man-db.timer logrotate.timer systemd-tmpfiles-clean.timer systemd-timesyncd.service \
  getty@tty1.service getty.target serial-getty@ttyS0.service console-getty.service \
  systemd-hwdb-update.service systemd-pstore.service systemd-update-utmp.service systemd-random-seed.service \
  systemd-network-generator.service systemd-resolved.service systemd-networkd.service systemd-firstboot.service \
  systemd-journal-flush.service systemd-machine-id-commit.service ldconfig.service systemd-journal-catalog-update.service \
  systemd-binfmt.service proc-sys-fs-binfmt_misc.automount dev-hugepages.mount dev-mqueue.mount sys-kernel-debug.mount sys-kernel-tracing.mount \
  systemd-user-sessions.service systemd-update-utmp-runlevel.service systemd-sysusers.service \
  modprobe@efi_pstore.service modprobe@fuse.service mdmonitor.service \
  modprobe@loop.service logd.service lvm2-monitor.service blk-availability.service drbd.service libvirt-guests.service openipmi.service ipmievd.service; do
  ln -sf /dev/null "$root/etc/systemd/system/$unit"
done
mkdir -p "$root/etc/systemd/system-generators"
for generator in getty gpt-auto hibernate-resume import rc-local run ssh system-update tpm2; do
  ln -sf /dev/null "$root/etc/systemd/system-generators/systemd-$generator-generator"
done
# An empty file avoids the first-boot setup. Each host gets its own ID from the kernel command line.
: >"$root/etc/machine-id"
rm -f "$root"/etc/ssh/ssh_host_* "$root/etc/hostname"
printf '127.0.0.1 localhost\n' >"$root/etc/hosts"
mkdir -p "$root/disk" "$root/shared" "$root/usr/lib/picket" "$root/var/lib/picket" "$root/etc/picket" "$root/etc/drbd.d"
# These are stored on the host's own disk, so that they survive a reboot.
for path in root/.ssh var/lib/drbd etc/lvm/lvmlocal.conf; do
  rm -rf "${root:?}/$path"
  ln -s "/disk/${path##*/}" "$root/$path"
done
command systemd-sysusers --root="$root" "$here/../../../packaging/picket.sysusers"
rm -rf "$root"/var/cache/apt/* "$root"/var/lib/apt/lists/* "$root"/var/log/* "$root"/boot/*
# Its programs exit without this.
mkdir "$root/var/log/xen"
