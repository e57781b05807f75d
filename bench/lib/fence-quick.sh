#!/bin/sh
# A low-overhead wrapper for the demo's fence agent. `fence-quick.sh COMMAND ...` runs COMMAND only for off and reboot, and
# handles other actions itself, because starting Node.js for each status call would distort the measurement.
input=$(cat)
while IFS='=' read -r key value; do
  case $key in
    action | option) action=$value ;;
    port) port=$value ;;
    directory) directory=$value ;;
  esac
done <<PARAMETERS
$input
PARAMETERS
power=$directory/$port/power
case $action in
  on) echo "on $(date +%s%N)" >"$power" ;;
  status | monitor)
    # The agent writes "off" only after it has verified that all of the node's processes are gone.
    read -r state <"$power" || exit 1
    case $state in off) echo 'Status: OFF'; exit 2 ;; on*) echo 'Status: ON' ;; *) exit 1 ;; esac ;;
  *) printf '%s\n' "$input" | "$@" ;;
esac
