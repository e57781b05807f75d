# Functions for installing, upgrading and removing the packages. tools/package inserts them into each maintainer script.
# Without systemd as PID 1 (in a container or an image build), no daemon is running and no unit needs a reload.

say() { echo "picket: $*" >&2; }

has_systemd() { [ -d /run/systemd/system ]; }

# Detects a running daemon by its socket, however it was started.
listens() { grep -qs ' /run/picket/control\.sock$' /proc/net/unix; }

# A stopping daemon is treated as running, because its services may still be running.
runs() {
  has_systemd || return 1
  case $(systemctl is-active "$1" 2>/dev/null) in
    active | reloading | activating | deactivating) ;;
    *) return 1 ;;
  esac
}

# Includes a daemon that rejected its configuration or state, because another version may accept them.
should_run() {
  runs "$1" && return 0
  systemctl --quiet is-enabled "$1" && systemctl --quiet is-failed "$1" &&
    [ "$(systemctl show "$1" --property=ExecMainStatus --value)" = 78 ]
}

make_group() {
  systemd-sysusers /usr/lib/sysusers.d/picket.conf 2>/dev/null ||
    getent group picket >/dev/null || groupadd --system picket
}

# The libvirt hook is a copy, because AppArmor lets libvirt run hooks only from its own directory. The package does not own
# the copy, because libvirt runs every file there, including the package manager's backups. Hosts without libvirt get none.
hook_source=/usr/lib/picket/packaging/libvirt/picket
hooks=/etc/libvirt/hooks

put_hook() {
  [ -d /etc/libvirt ] || return 0
  driver=qemu is_new=
  ! grep -qs control_d /proc/xen/capabilities || driver=libxl
  hook=$hooks/$driver.d/picket
  [ -e "$hook" ] || is_new=yes
  mkdir -p "$hooks/$driver.d"
  # libvirt can run any file in the hook directory at any time, so write the file elsewhere and rename it.
  install -m 0755 "$hook_source" "$hooks/picket.new"
  mv -f "$hooks/picket.new" "$hook"
  ! command -v restorecon >/dev/null || restorecon "$hook" || :
  # libvirt detects hooks only when it starts. Guests keep running during the restart.
  if [ -n "$is_new" ] && has_systemd; then
    systemctl --no-block try-restart libvirtd.service virtqemud.service virtxend.service 2>/dev/null || :
  fi
}

remove_hook() {
  for driver in qemu libxl; do
    [ -e "$hooks/$driver.d/picket" ] || continue
    rm -f "$hooks/$driver.d/picket"
    rmdir "$hooks/$driver.d" 2>/dev/null || :
    say "removed the libvirt hook. Guests are no longer protected from starting on two hosts"
  done
}

has_selinux() { [ -f /etc/selinux/config ] && command -v semodule >/dev/null; }

# Lets DRBD run Picket's handlers. This takes several seconds, so it runs after the daemon has been restarted.
load_policy() {
  has_selinux || return 0
  semodule -X 200 -i /usr/lib/picket/packaging/selinux/picket.cil && restorecon -R /usr/lib/picket/bin ||
    say "cannot load the SELinux policy module. In enforcing mode, services on DRBD may not fail over. See: picket doctor"
}

remove_policy() { ! has_selinux || semodule -X 200 -r picket 2>/dev/null || :; }

# firewalld rejects a configuration that refers to an unknown service.
keep_firewalld_service() {
  grep -qsE "<service +name=.picket[\"']" /etc/firewalld/zones/*.xml /etc/firewalld/policies/*.xml || return 0
  [ ! -e /etc/firewalld/services/picket.xml ] || return 0
  install -D -m 0644 /usr/lib/firewalld/services/picket.xml /etc/firewalld/services/picket.xml || return 0
  say "firewalld still uses the service picket, so its definition was copied to /etc/firewalld/services"
}

starts_at_boot() {
  case $(systemctl is-enabled "$1" 2>/dev/null) in enabled*) return 0 ;; esac
  has_systemd && [ -n "$(systemctl show --property=WantedBy --value "$1" 2>/dev/null)" ]
}

# picketd writes these drop-ins. Without a daemon that issues permits, the units could never start again. A unit is disabled
# first, because it would start at the next boot as a second copy.
remove_unit_guards() {
  for guard in /etc/systemd/system/*.d/50-managed-by-picket.conf; do
    [ -e "$guard" ] || continue
    unit=$(basename "${guard%/*}" .d)
    if starts_at_boot "$unit"; then
      systemctl --quiet disable "$unit" 2>/dev/null || :
      if ! starts_at_boot "$unit"; then
        say "disabled $unit. If no other host runs it, run: systemctl enable --now $unit"
      else
        say "$unit stays blocked, because another unit would start it at boot. If no other host runs it, run: rm $guard; systemctl daemon-reload"
        continue
      fi
    fi
    rm -f "$guard"
    rmdir "${guard%/*}" 2>/dev/null || :
    say "$unit is no longer protected from starting on two hosts"
  done
}

# Without the hook, libvirt would start these guests at the next boot as second copies.
disable_autostart() {
  for link in /etc/libvirt/qemu/autostart/*.xml /etc/libvirt/libxl/autostart/*.xml; do
    guest=$(basename "$link" .xml)
    [ -L "$link" ] && cut -f 1 /var/lib/picket/guests/managed 2>/dev/null | grep -qxF -- "$guest" || continue
    virsh --quiet autostart --disable -- "$guest" >/dev/null 2>&1 || :
    rm -f "$link"
    say "disabled the autostart of $guest. If no other host runs it, run: virsh autostart $guest"
  done
}

# Removes the compile cache, where entries from earlier versions would otherwise accumulate.
drop_cache() { rm -rf /usr/lib/picket/dist/.cache; }

# Runs once a new version is installed. The daemon restarts while its services keep running and its peers wait for it.
after_install() {
  make_group
  put_hook
  drop_cache
  result=0
  ! has_systemd || restart_daemons || result=1
  load_policy
  return $result
}

restart_daemons() {
  systemctl daemon-reload || return 1
  for unit in picket picket-backup picket-shutdown picket-web picket-witness; do
    [ ! -f "/etc/systemd/system/$unit.service" ] || [ -L "/etc/systemd/system/$unit.service" ] ||
      say "/etc/systemd/system/$unit.service overrides the packaged unit. Unless that is intended, remove it and run: systemctl daemon-reload"
  done
  if should_run picket-witness; then
    systemctl restart picket-witness || say "the witness failed to start. See: journalctl -u picket-witness"
  elif systemctl --quiet is-enabled picket-witness; then
    say "the witness is enabled but not running. To start it, run: systemctl start picket-witness"
  fi
  if ! should_run picket; then
    say_next
  elif [ "$(systemctl is-active picket)" = deactivating ]; then
    # A restart would cancel the stop that an operator requested.
    say "picketd is leaving the cluster and was not restarted"
  elif ! systemctl restart picket; then
    say "picketd failed to start. Services keep running, but the other nodes will fence this host unless picketd is back soon. See: journalctl -u picket"
    return 1
  fi
}

say_next() {
  if [ -e /etc/picket/cluster.xml ] || [ -e /etc/cluster/cluster.conf ]; then
    say "installed but not started. Next, run: picket check; systemctl enable --now picket"
  elif ! systemctl --quiet is-enabled picket-witness; then
    say "installed. Next, install Picket on the other hosts, then run this on one of them: picket init"
  fi
}

# An older daemon cannot read a newer ledger format. It would fail to start, and its host could be fenced.
check_format() {
  { read -r title format _ </var/lib/picket/ledger; } 2>/dev/null || return 0
  [ "$title" = picket-ledger ] && [ "$format" -gt "$1" ] 2>/dev/null || return 0
  say "not installed: a newer version wrote /var/lib/picket/ledger in format $format, and this version reads only up to format $1"
  return 1
}

# Runs the JavaScript in $1 on the status of the running daemon. The daemon is queried directly, because the installed
# command may already belong to another version. A daemon that does not respond must not block its own repair.
query_status() {
  timeout 60 /usr/lib/picket/bin/node -e '
    require("http").get({ socketPath: process.argv[1], path: "/v1/status" }, async (response) => {
      const { node, version, nodes, view, services } = await require("stream/consumers").json(response);
      '"$1"'
    });' /run/picket/control.sock 2>/dev/null || :
}

# Prints the version of the running daemon and of each member of its cluster.
running_versions() {
  query_status 'console.log(node, version);
    for (const one of nodes) if (view?.members.includes(one.name)) console.log(one.name, one.version ?? "");'
}

# This version can neither work with a daemon before 0.3.0, nor take over from one.
check_origin() {
  installed=$(/usr/lib/picket/bin/picket --version 2>/dev/null) || :
  old=$({ running_versions; echo "$(uname -n) $installed"; } | sed -n 's/^\([^ ]*\) \(0\.[012]\.[0-9]*\).*/\1 has version \2/p' | head -n 1)
  [ -n "$old" ] || return 0
  say "not installed: $old. Install version 0.3.0 on this host and on all other nodes first"
  return 1
}

# Under Xen, a restarted daemon cannot prove which migration delivered a guest, so the guest could stay paused.
check_migrations() {
  grep -qs control_d /proc/xen/capabilities || return 0
  migrating=$(query_status 'console.log(services.find(({ state }) => state === "migrating")?.id ?? "");')
  [ -n "$migrating" ] || return 0
  say "not installed: $migrating is migrating. Repeat the installation when the migration has finished"
  return 1
}

# Runs before the daemon is stopped. $1 is the ledger format that the version being installed can read.
before_install() {
  check_format "$1" && check_origin && check_migrations
}

# Runs before removal. Services move to other nodes, or stop if this is the last node.
leave() {
  if runs picket; then
    # Report obstacles that need an operator before any service moves.
    stays=$(picket may-leave 2>/dev/null) || [ $? != 1 ] || {
      say "not removed: this host cannot leave its cluster:"
      echo "$stays" >&2
      return 1
    }
    say "leaving the cluster. Services move to other nodes, or stop if this is the last node"
    systemctl --no-block stop picket
    previous=
    while runs picket; do
      if [ -z "$(systemctl list-jobs --no-legend picket.service)" ] && [ "$(systemctl is-active picket)" = active ]; then
        say "not removed: the request to stop picketd was canceled"
        return 1
      fi
      status=$(systemctl show picket --property=StatusText --value)
      case $status in
        "$previous") ;;
        # These phrases are from leave.postponed and leave.blocked in src/conditions/waits.ts.
        *'is waiting to leave'* | *'cannot leave'*) say "$status" ;;
      esac
      previous=$status
      sleep 0.5
    done
    if systemctl is-failed --quiet picket; then
      say "not removed: picketd did not leave the cluster cleanly. See: journalctl -u picket"
      return 1
    fi
  fi
  if listens; then
    say "not removed: picketd is running outside systemd on this host. Stop it with SIGTERM first"
    return 1
  fi
  # The feeder holds this lock. Without the run directory, its lease would end.
  if [ -e /run/picket/watchdog-lease ] && ! flock --nonblock /run/picket/watchdog-lease true; then
    say "not removed: the watchdog is still armed, and would reset this host. Start picketd first, or install a version that works"
    return 1
  fi
  ! has_systemd || systemctl --quiet disable --now picket picket-witness 2>/dev/null || :
  ! has_systemd || systemctl --quiet disable --now picket-backup.timer 2>/dev/null || :
  ! has_systemd || systemctl --quiet disable picket-rebuild@.service 2>/dev/null || :
  ! has_systemd || systemctl stop 'picket-rebuild@*' picket-backup picket-shutdown picket-web 2>/dev/null || :
  # Login links are useless without the web page.
  rm -rf /var/lib/picket-web /var/lib/private/picket-web
  disable_autostart
  remove_hook
  remove_unit_guards
  keep_firewalld_service
  drop_cache
}

after_remove() {
  remove_policy
  ! has_systemd || systemctl daemon-reload
  listens || rm -rf /run/picket /run/picket-storage.lock /run/picket-extents.lock /run/picket-snapshots
}

purge() {
  if listens; then
    say "not removing /etc/picket and /var/lib/picket: picketd is running on this host"
    return 1
  fi
  rm -rf --one-file-system /etc/picket /var/lib/picket /run/picket /var/lib/picket-witness /etc/default/picket-witness \
    /etc/default/picket-web /var/cache/picket-backup
}
