#!/bin/bash
# The chassis script for ipmi_sim: chassis.sh LAB NODE [ADDRESS] get|set NAME VALUE ...
# These files in LAB/nodes/NODE inject BMC faults:
#   stuck        acknowledges every command and does nothing
#   drops-on     acknowledges "on" and does nothing
#   order-delay  waits that many seconds before acknowledging each command
#   off-delay    acknowledges "off" immediately, and cuts the power that many seconds later
#   false-off    "always": reports off and discards commands; "early": reports off from the power-off command on
lab=$1 node=$2
shift 2
case $1 in get | set | check) ;; *) shift ;; esac
dir=$lab/nodes/$node
echo "$(date +%s%3N) $*" >>"$dir/bmc.log"
power() { "$lab/bin/power.sh" "$lab" "$node" "$@"; }
false_off=
[ -e "$dir/false-off" ] && read -r false_off <"$dir/false-off"
case $1 in
  get)
    shift
    for name; do
      case $name in
        power) case $false_off in always | ordered) echo power:0 ;; *) echo "power:$(power get)" ;; esac ;;
        boot) echo boot:none ;;
        identify) echo identify:0 ;;
      esac
    done ;;
  set)
    [ -e "$dir/order-delay" ] && sleep "$(cat "$dir/order-delay")"
    [ -e "$dir/stuck" ] || [ "$false_off" = always ] && exit 0
    case "$false_off $2 $3" in
      'early power 0') echo ordered >"$dir/false-off" ;;
      'ordered power 1') echo early >"$dir/false-off" ;;
    esac
    case "$2 $3" in
      'power 1') [ -e "$dir/drops-on" ] || power on ;;
      'power 0' | 'shutdown '*)
        if [ -e "$dir/off-delay" ]; then power off-in "$(cat "$dir/off-delay")"; else power off; fi ;;
      'reset '* | 'cycle '*) power reset ;;
    esac >>"$dir/bmc.out" 2>&1 </dev/null ;;
esac
exit 0
