#!/bin/sh
# minimal.sh COMMAND...: runs the command with only the programs of a minimal system, so that a test that needs another
# package fails on every machine. Picket also searches the system's directories, so with root they are hidden too.
set -eu

# These come from packages that Debian marks as essential or required.
PROGRAMS='
  sh bash dash awk sed grep find xargs cmp diff gzip tar hostname getent getconf
  [ base64 basename cat chgrp chmod chown comm cp cut date dd df dirname du echo env expr false head id install ln ls
  mkdir mkfifo mktemp mv nice nohup nproc od paste printenv printf pwd readlink realpath rm rmdir seq sha256sum sleep sort
  stat stty sync tail tee test timeout touch tr true truncate uname uniq wc yes
  choom chrt findmnt flock ionice lsblk mount prlimit script setpriv setsid taskset umount unshare'

if [ "$1" = --hide ]; then
  shift
  own=$PICKET_PROGRAMS
  for program in "$own"/*; do
    real=$(readlink -f "$program")
    rm "$program"
    : >"$program"
    mount --bind "$real" "$program"
  done
  for directory in /usr/local/sbin /usr/local/bin /usr/sbin /sbin; do
    [ -L $directory ] || [ ! -d $directory ] || mount -t tmpfs -o ro none $directory
  done
  for directory in /bin /usr/bin; do [ -L $directory ] || mount --rbind "$own" $directory; done
  PATH=$PWD/node_modules/.bin:/usr/bin exec "$@"
fi

own=$(mktemp -d)
trap 'rm -rf "$own"' EXIT
chmod 755 "$own"
ln -s "$(command -v node)" "$own/node"
for program in $PROGRAMS; do
  for directory in /usr/bin /bin; do
    if [ -x "$directory/$program" ] && [ ! -e "$own/$program" ]; then ln -s "$directory/$program" "$own/"; fi
  done
done
if unshare --mount true 2>/dev/null; then
  PICKET_PROGRAMS=$own unshare --mount "$0" --hide "$@"
else
  PATH=$PWD/node_modules/.bin:$own "$@"
fi
