#!/bin/sh
# offline.sh COMMAND...: runs the command in a new network namespace that has only a loopback interface. Requires root.
exec unshare --net --mount sh -ec '
  ip link set lo up
  # sysfs lists the interfaces of the namespace that mounted it. The labs also need the control groups below it.
  sys=$(mktemp -d)
  mount -t sysfs sysfs "$sys"
  mount --rbind /sys/fs/cgroup "$sys/fs/cgroup"
  mount --no-mtab --move "$sys" /sys
  rmdir "$sys"
  exec "$@"' offline "$@"
