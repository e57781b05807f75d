#!/bin/bash
# Sets up libvirt inside one node: libvirt.sh LAB NODE mount|start
#   mount  mounts the node's own directories for libvirt's persistent data (LAB/nodes/NODE/libvirt), and
#          its shared disks as /run/luns/NAME; hides /dev/kvm
#   start  starts virtlogd and libvirtd unless they are running, and returns when libvirtd responds
# If LAB/nodes/NODE/libvirt/root links to a root file system, its libvirt and QEMU replace those of this machine.
lab=$1 node=$2
dir=$lab/nodes/$node
root=$(readlink "$dir/libvirt/root")
own() { mkdir -p "$dir/libvirt/$1" "$2" && mount --bind "$dir/libvirt/$1" "$2"; }
case $3 in
  mount)
    own etc /etc/libvirt
    own lib /var/lib/libvirt
    own log /var/log/libvirt
    own cache /var/cache/libvirt
    mkdir -p /run/libvirt
    own luns /run/luns
    mount --bind "$lab/hosts" /etc/hosts
    # libvirtd requires this even if its settings name another one. Debian's libvirt-daemon-system normally creates it.
    for base in passwd group; do
      getent "$base" libvirt-qemu >/dev/null && continue
      { cat "/etc/$base"; echo "libvirt-qemu:x:64055:$([ $base = group ] || echo 64055::/nonexistent:/bin/false)"; } >"/run/$base"
      mount --bind "/run/$base" "/etc/$base"
    done
    # Read-only, or libvirt takes the file for a device that it can use.
    if [ -e /dev/kvm ]; then : >/run/no-kvm; mount --bind /run/no-kvm /dev/kvm; mount -o remount,bind,ro /dev/kvm; fi
    if [ -n "$root" ]; then
      mkdir /run/guest-memory && mount -t tmpfs -o huge=always,size=90% tmpfs /run/guest-memory
      for path in /dev /proc /sys /run /etc/libvirt /var/{lib,log,cache}/libvirt "$lab"; do
        mkdir -p "$root$path" && mount --rbind "$path" "$root$path"
      done
      touch "$root/etc/hosts" && mount --bind "$lab/hosts" "$root/etc/hosts"
    fi ;;
  start)
    pidof virtlogd >/dev/null || ${root:+chroot "$root"} virtlogd --daemon
    pidof libvirtd >/dev/null || ${root:+chroot "$root"} libvirtd --daemon --listen ;;
esac
