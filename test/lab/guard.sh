#!/bin/bash
# Removes the lab when its owner closes standard input, deliberately or by dying: guard.sh LAB NODE ...
lab=$1
shift
trap '' INT TERM HUP
cat >/dev/null
touch "$lab/closing" 2>/dev/null || exit 0
prefix=$(cat "$lab/prefix")
for node; do "$lab/bin/power.sh" "$lab" "$node" off >/dev/null 2>&1; done
cat "$lab"/nodes/*/cgroups 2>/dev/null | while read -r group; do
  for _ in $(seq 100); do [ -d "$group" ] && ! rmdir "$group" 2>/dev/null && sleep 0.1 || break; done
done
for file in "$lab"/bmc/*/pid; do
  read -r pid 2>/dev/null <"$file" || continue
  case $(tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline") in *"$lab/bmc/"*) kill -9 "$pid" ;; esac
done
for disk in "$lab"/nodes/*/libvirt/luns/*; do
  device=$(readlink "$disk") || continue
  case $(losetup -n -O BACK-FILE "$device" 2>/dev/null) in "$lab/"*) ;; *) continue ;; esac
  # libvirt has given the device to QEMU's user, and cannot restore its owner after a power-off.
  chown --reference=/dev/loop-control "$device"
  losetup -d "$device"
done
for name in sw router client "$@"; do ip netns del "$prefix$name" 2>/dev/null; done
rm -rf "$lab"
