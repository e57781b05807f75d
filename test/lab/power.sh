#!/bin/bash
# Controls the power of one node: power.sh LAB NODE on|off|off-in|reset|crash|plug|get
#   on     powers the node; it boots after LAB/nodes/NODE/boot-delay seconds ("never": it stays at its firmware)
#          Does nothing while LAB/nodes/NODE/unplugged exists
#   off    disconnects the cables and kills the node's pid 1; no process of the node runs when this returns
#   off-in returns immediately, and powers off after that many seconds
#   crash  like off, but the BMC still reports on, as after a kernel crash
#   plug   the cables that are not cut work again, unless the node is dead
#   get    prints 1 or 0
# Prints the time of the failure (ms since 1970) for off and crash. LAB/nodes/NODE/power.log records the actual events:
# `MS off` and `MS crash` when nothing of the node runs any more, `MS boot` when its pid 1 runs.
set -u
lab=$1 node=$2 do=$3
dir=$lab/nodes/$node
prefix=$(cat "$lab/prefix")

cables() { # the switch's side: a dead node must not answer a ping nor send a FIN
  for net in lan0 lan1 bmc; do
    [ "$1" = up ] && [ -e "$dir/cut-$net" ] && continue
    echo "link set $net$node $1"
  done | ip -n "${prefix}sw" -batch - 2>/dev/null
}
pid1() { # only if it still is this node's init, and not a later process with its number
  local pid
  read -r pid 2>/dev/null <"$dir/pid" || return 1
  case $(tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline") in *" $lab $node . "*) echo "$pid" ;; *) return 1 ;; esac
}
dead() {
  local pid
  date +%s%3N
  cables down
  if pid=$(pid1); then
    kill -9 "$pid"
    # pid 1 of a pid namespace is gone only after the kernel has killed everything in it
    for _ in $(seq 500); do [ -d "/proc/$pid" ] || break; sleep 0.01; done
    : >"$dir/pid"
  fi
  [ ! -d "$dir/system" ] || "$lab/bin/systemd.sh" "$lab" "$node" clean
}
boot() {
  [ ! -e "$lab/closing" ] && [ "$(cat "$dir/power")" = 1 ] && ! pid1 >/dev/null || return 0
  tr -d - </proc/sys/kernel/random/uuid >"$dir/boot-id"
  cables up
  ip -n "$prefix$node" -batch "$dir/interfaces" >>"$dir/init.log" 2>&1
  : >"$dir/pid"
  setsid "$0" "$lab" "$node" run >>"$dir/init.log" 2>&1 </dev/null 9>&- &
  for _ in $(seq 500); do [ -s "$dir/pid" ] && break; sleep 0.01; done
  happened boot
}
run() { # until the node's pid 1 is gone; where its own system ended it by reboot(2), the machine does what that says
  ip netns exec "$prefix$node" unshare --mount --uts --ipc --pid --fork --kill-child --propagation private \
    /bin/bash "$lab/bin/node-init.sh" "$lab" "$node" . &
  local child=
  for _ in $(seq 500); do
    child=$(cat "/proc/$!/task/$!/children" 2>/dev/null) && [ -n "$child" ] && break
    sleep 0.01
  done
  echo ${child%% *} >"$dir/pid"
  wait $!
  # pid_namespaces(7): to the parent it looks like a signal, which unshare passes on.
  case $? in
    129) exec "$0" "$lab" "$node" reset ;; # SIGHUP: restart
    130) exec "$0" "$lab" "$node" off ;; # SIGINT: power off
  esac
}
happened() { echo "$(date +%s%3N) $1" >>"$dir/power.log"; }
reads() { echo "$1" 1<>"$dir/power"; } # without truncation, so that a concurrent `get` never finds the file empty
locked() { exec 9>"$dir/lock"; flock -w 30 9 || exit 1; }

case $do in
  get) cat "$dir/power" ;;
  off) locked; dead; happened off; reads 0 ;;
  off-in) setsid "$0" "$lab" "$node" off-now "$4" >/dev/null 2>&1 </dev/null & ;;
  off-now) sleep "$4"; [ -d "$dir" ] || exit 0; exec "$0" "$lab" "$node" off ;;
  crash) locked; dead; happened crash ;;
  plug) locked; pid1 >/dev/null && cables up ;;
  reset) locked; dead >/dev/null; happened off; exec 9>&-; "$0" "$lab" "$node" on ;;
  on)
    locked
    [ ! -e "$dir/unplugged" ] || exit 0
    reads 1
    delay=$(cat "$dir/boot-delay")
    case $delay in
      never) ;;
      0) boot ;;
      *) exec 9>&-; setsid "$0" "$lab" "$node" boot "$delay" >/dev/null 2>&1 </dev/null & ;;
    esac ;;
  run) run ;;
  boot) sleep "${4:-0}"; [ -d "$dir" ] || exit 0; locked; boot ;;
  *) echo "power.sh: $do?" >&2; exit 2 ;;
esac
exit 0
