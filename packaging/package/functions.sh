# What the packages do on a host when they come, are replaced and go; tools/package puts it at the top of their scripts.
# Without systemd as process 1 (a container, an image that is built) nothing runs, and nothing has to be told.

say() { echo "picket: $*" >&2; }

has_systemd() { [ -d /run/systemd/system ]; }

# The daemon listens there, however it was started.
listens() { grep -qs ' /run/picket/control\.sock$' /proc/net/unix; }

# A daemon that is to end counts as one that runs, as its services may.
runs() {
  has_systemd || return 1
  case $(systemctl is-active "$1" 2>/dev/null) in
    active | reloading | activating | deactivating) ;;
    *) return 1 ;;
  esac
}

make_group() {
  systemd-sysusers /usr/lib/sysusers.d/picket.conf 2>/dev/null ||
    getent group picket >/dev/null || groupadd --system picket
}

# libvirt's hook is a copy, as AppArmor lets libvirt run hooks in its own folder alone, and no file of the package: libvirt runs
# whatever lies there, also what a package manager keeps of earlier versions. It comes only where libvirt is.
hook_source=/usr/lib/picket/packaging/libvirt/picket
hooks=/etc/libvirt/hooks

put_hook() {
  [ -d /etc/libvirt ] || return 0
  driver=qemu is_new=
  ! grep -qs control_d /proc/xen/capabilities || driver=libxl
  hook=$hooks/$driver.d/picket
  [ -e "$hook" ] || is_new=yes
  mkdir -p "$hooks/$driver.d"
  # libvirt may run it at any moment, and would also run a half one beside it.
  install -m 0755 "$hook_source" "$hooks/picket.new"
  mv -f "$hooks/picket.new" "$hook"
  ! command -v restorecon >/dev/null || restorecon "$hook" || :
  # libvirt looks for hooks when it starts. Guests go on meanwhile.
  if [ -n "$is_new" ] && has_systemd; then
    systemctl --no-block try-restart libvirtd.service virtqemud.service virtxend.service 2>/dev/null || :
  fi
}

remove_hook() {
  for driver in qemu libxl; do
    [ -e "$hooks/$driver.d/picket" ] || continue
    rm -f "$hooks/$driver.d/picket"
    rmdir "$hooks/$driver.d" 2>/dev/null || :
    say "libvirt's hook is gone: nothing keeps a guest from being started on two hosts now"
  done
}

# picketd writes these drop-ins. Without a daemon that issues permits, the units could never start again.
remove_unit_guards() {
  for guard in /etc/systemd/system/*.d/50-managed-by-picket.conf; do
    [ -e "$guard" ] || continue
    rm -f "$guard"
    rmdir "${guard%/*}" 2>/dev/null || :
    unit=$(basename "${guard%/*}" .d)
    say "$unit is no longer protected from starting on two hosts. Keep it disabled here: systemctl disable $unit"
  done
}

# Runs when another version has replaced this one, before that version reloads systemd and restarts the daemon.
after_replace() {
  grep -qs PICKET_GUARD_UNITS /usr/lib/systemd/system/picket.service && return 0
  # The daemon of this version is still running, and restores the drop-ins unless this file exists.
  [ ! -d /run/picket ] || : >/run/picket/unit-guards-removed
  remove_unit_guards
}

# Compiled code of the programs, which they keep beside them; that of earlier versions would pile up.
drop_cache() { rm -rf /usr/lib/picket/dist/.cache; }

# A new version is in place. The daemon is replaced under its running services; the other nodes are told, and wait for it.
after_install() {
  make_group
  put_hook
  drop_cache
  has_systemd || return 0
  systemctl daemon-reload
  for unit in picket picket-shutdown picket-web picket-witness; do
    [ ! -f "/etc/systemd/system/$unit.service" ] || [ -L "/etc/systemd/system/$unit.service" ] ||
      say "/etc/systemd/system/$unit.service stands in for this package's: remove it unless it is meant to, then: systemctl daemon-reload"
  done
  ! runs picket-witness || systemctl restart picket-witness || say "the witness does not start: journalctl -u picket-witness"
  if ! runs picket; then
    say_next
  elif [ "$(systemctl is-active picket)" = deactivating ]; then
    # A restart would take back what somebody has ordered.
    say "picketd is leaving the cluster, and is not started again"
  elif ! systemctl restart picket; then
    say "picketd does not start: journalctl -u picket. What runs here goes on, but the other nodes fence this host unless it is back soon"
    return 1
  fi
}

say_next() {
  if [ -e /etc/picket/cluster.xml ] || [ -e /etc/cluster/cluster.conf ]; then
    say "installed, not started. Next: picket check; systemctl enable --now picket"
  else
    say "installed. Next, on one host, once all have it: picket init"
  fi
}

# A daemon of an earlier version can't read what a later one has stored: it would not start, and its host be fenced.
# $1: the format that the version to be installed reads.
check_format() {
  { read -r title its _ </var/lib/picket/ledger; } 2>/dev/null || return 0
  [ "$title" = picket-ledger ] && [ "$its" -gt "$1" ] 2>/dev/null || return 0
  say "not installed: /var/lib/picket/ledger was written by a later version, which this one can't read (format $its, not $1)"
  return 1
}

# Before Picket is removed: its services move to other nodes or, on the last one, stop.
leave() {
  if runs picket; then
    # What only a person can end is told before anything has moved.
    stays=$(picket may-leave 2>/dev/null) || [ $? != 1 ] || {
      say "not removed: this host can't leave its cluster:"
      echo "$stays" >&2
      return 1
    }
    say "leaving the cluster: the services here move to other nodes or, on the last one, stop"
    systemctl --no-block stop picket
    told=
    while runs picket; do
      if [ -z "$(systemctl list-jobs --no-legend picket.service)" ] && [ "$(systemctl is-active picket)" = active ]; then
        say "not removed: somebody has taken back that picketd is to end"
        return 1
      fi
      words=$(systemctl show picket --property=StatusText --value)
      case $words in
        "$told") ;;
        *'is to leave'*) say "$words" ;;
      esac
      told=$words
      sleep 0.5
    done
    if systemctl is-failed --quiet picket; then
      say "not removed: picketd could not leave in order: journalctl -u picket"
      return 1
    fi
  fi
  if listens; then
    say "not removed: a picketd runs on this host that systemd has not started. End it by SIGTERM first"
    return 1
  fi
  ! has_systemd || systemctl --quiet disable --now picket picket-witness 2>/dev/null || :
  ! has_systemd || systemctl stop picket-shutdown picket-web 2>/dev/null || :
  # Links to a page that is gone.
  rm -rf /var/lib/picket-web /var/lib/private/picket-web
  remove_hook
  remove_unit_guards
  drop_cache
}

after_remove() {
  ! has_systemd || systemctl daemon-reload
  listens || rm -rf /run/picket
}

purge() {
  if listens; then
    say "/etc/picket and /var/lib/picket stay: a picketd runs on this host"
    return 1
  fi
  rm -rf --one-file-system /etc/picket /var/lib/picket /run/picket /var/lib/picket-witness /etc/default/picket-witness \
    /etc/default/picket-web
}
