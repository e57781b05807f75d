#!/bin/sh
# Installs the lab's DRBD tools on a host, hiding those of this machine: boot.sh LAB NODE
mount -t overlay -o "lowerdir=$1/drbd-tools:/usr/sbin" drbd /usr/sbin
ln -s "$1/nodes/$2/drbd.sock" /run/drbd.sock
