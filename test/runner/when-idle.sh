#!/bin/sh
# when-idle.sh COMMAND...: runs the command with the CPU time that no other process needs.
# The kernel may share the CPU among sessions before it considers nice values, so the command gets a session with its
# own nice value (see "The autogroup feature" in sched(7)). Ctrl-C does not reach that session, so it ends with its parent.
exec setsid setpriv --pdeathsig TERM sh -c '
  [ ! -e /proc/self/autogroup ] || echo 19 >/proc/self/autogroup
  exec nice -n 19 "$@"' when-idle "$@"
