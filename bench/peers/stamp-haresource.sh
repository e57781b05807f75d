#!/bin/sh
# The equivalent of stamp-ocf.sh for Heartbeat's haresources.
state=/run/stamp-r0
case $1 in
  start) [ -e "$state" ] || { echo "$(date +%s%N) $(uname -n) r0" >>"$(cat /run/lab-shared)/starts" && : >"$state"; } ;;
  stop) rm -f "$state" ;;
  status) if [ -e "$state" ]; then echo running; else echo stopped; exit 3; fi ;;
esac
exit 0
