#!/bin/bash
# A node whose operating system is a real systemd, with a disk of its own over this machine's system: systemd.sh LAB NODE .|clean
#   .      as pid 1 of the node's namespaces: prepares what a kernel gives, and becomes systemd
#   clean  removes what a dead node leaves on this machine
# If the directory LAB/base exists, the disk overlays the system in it.
# A node boots this way once the directory LAB/nodes/NODE/system exists. Its writes are stored there.
set -eu
lab=$1 node=$2
dir=$lab/nodes/$node
cgroup=$(cat "$lab/cgroup")$node
if [ "$3" = clean ]; then
  # They are free as soon as the kernel has killed their last process.
  for _ in $(seq 100); do
    [ -d "$cgroup" ] || break
    find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null || sleep 0.05
  done
  exit 0
fi

# Otherwise systemd would treat this machine's processes as its own.
mkdir -p "$cgroup"
echo $$ >"$cgroup/cgroup.procs"
# The cgroups and the disk image limit a node that is put under pressure (pressure.ts).
if [ -e "$dir/cgroups" ]; then
  while read -r group; do echo $$ >"${cgroup%%/root/*}/root$group/cgroup.procs"; done <"$dir/cgroups"
  mount -o loop "$dir/system.img" "$dir/system"
fi
hostname "$node"
mkdir -p "$dir/system/changes" "$dir/system/work" "$dir/system/root"
root=$dir/system/root
base=/
[ ! -d "$lab/base" ] || base=$lab/base
mount -t overlay -o "lowerdir=$base,upperdir=$dir/system/changes,workdir=$dir/system/work" node "$root"
if [ ! -e "$root/etc/systemd/system/default.target" ]; then
  # On the first boot, disable this machine's own units and those that manage hardware.
  rm -rf "$root"/etc/{systemd/system,rc?.d}/* "$root"/{usr/lib/tmpfiles.d/tmp.conf,etc/fstab,etc/picket,etc/cluster,var/lib/picket,usr/lib/picket}
  find "$root"/lib/systemd/system/*.wants ! -type d ! -name 'systemd-journald*' ! -name systemd-journal-flush.service ! -name systemd-tmpfiles-setup.service \
    ! -name dbus.socket ! -name '*.target' -delete
  mkdir -p "$root/etc/systemd/system/multi-user.target.wants" "$root/var/log/journal"
  ln -s /lib/systemd/system/remote-fs.target "$root/etc/systemd/system/multi-user.target.wants/"
  ln -s /lib/systemd/system/multi-user.target "$root/etc/systemd/system/default.target"
  for unit in 'modprobe@.service' systemd-remount-fs.service console-getty.service; do ln -s /dev/null "$root/etc/systemd/system/$unit"; done
  tr -d - </proc/sys/kernel/random/uuid >"$root/etc/machine-id"
  echo "$node" >"$root/etc/hostname"
  cp "$lab/hosts" "$root/etc/hosts"
  # The login script of this machine would run, and could block, in each SSH command.
  rm -f "$root/root/.bashrc"
fi
mount -t proc proc "$root/proc"
# A node must never change the real machine: its reset paths, its settings.
mount --bind "$root/proc/sys" "$root/proc/sys"
mount -o remount,bind,ro "$root/proc/sys"
[ ! -e "$root/proc/sysrq-trigger" ] || mount --bind /dev/null "$root/proc/sysrq-trigger"
sed 's/\(.\{8\}\)\(.\{4\}\)\(.\{4\}\)\(.\{4\}\)/\1-\2-\3-\4-/' "$dir/boot-id" >"$dir/boot-uuid"
mount --bind "$dir/boot-uuid" "$root/proc/sys/kernel/random/boot_id"
mount -t sysfs -o ro sysfs "$root/sys"
# These would make the nodes appear to be one machine.
[ ! -d "$root/sys/class/dmi/id" ] || mount -t tmpfs -o ro tmpfs "$root/sys/class/dmi/id"
unshare --cgroup mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mount -t tmpfs -o mode=1777 tmpfs "$root/tmp"

mount -t tmpfs -o mode=755 tmpfs "$root/dev"
mkdir "$root"/dev/{net,pts,shm,mqueue}
for device in null zero full random urandom tty net/tun; do
  [ -e "/dev/$device" ] || continue
  : >"$root/dev/$device"
  mount --bind "/dev/$device" "$root/dev/$device"
done
mount -t devpts -o newinstance,ptmxmode=0666,mode=0620,gid=5 devpts "$root/dev/pts"
mount -t tmpfs tmpfs "$root/dev/shm"
ln -s pts/ptmx "$root/dev/ptmx"
ln -s /proc/self/fd "$root/dev/fd"
for name in stdin:0 stdout:1 stderr:2; do ln -s "fd/${name#*:}" "$root/dev/${name%:*}"; done
: >"$root/dev/console"
# Disks of its guests (libvirt.ts).
if [ -d "$dir/libvirt/luns" ]; then
  ln -s "$dir/libvirt/luns" "$root/run/luns"
  for disk in "$dir"/libvirt/luns/*; do cp -a "$(readlink -f "$disk")" "$root/dev/"; done
fi

# The overlay lacks a checkout that is on another file system, and the node's own /tmp hides one that is below /tmp.
if [ "$base" = / ]; then
  checkout=$(cat "$lab/checkout")
  mkdir -p "$root$checkout"
  mount --bind -o ro "$checkout" "$root$checkout"
fi
# The lab's directory has the same path inside and outside.
mkdir -p "$root$lab"
mount --bind "$lab" "$root$lab"
cd "$root"
mkdir -p old
pivot_root . old
cd /
umount -l /old
# systemd does this on a real host, but not in a container.
mount --make-rshared /
exec env -i container=picket-lab PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
  unshare --cgroup /lib/systemd/systemd --log-target=console --log-level=warning --show-status=0 -- "$lab" "$node" .
