/**
 * Resumes a guest that has arrived on this host if the daemons have not done so, because one of them is down or hung.
 * libvirt completes a migration without them, so the guard is a separate process that outlives picketd.
 *
 * - The guard uses the same proof as a probe of the source (arrival.ts). The source's libvirt must report
 *   `shut off (migrated)`, with the same statistics as the migration that delivered the copy.
 * - Xen has no statistics, so the guard must watch the source without a gap. It uses one address, and exits if it loses
 *   contact after the copy has arrived. It also exits if the elapsed time of the source's job decreases while the copy
 *   exists, because another migration has then begun between two polls.
 * - If the source has resumed the guest, the copy is stale. The guard destroys it unless the daemons do so first.
 * - It acts only while the handover note of its own migration is unchanged. picketd changes the note before it pauses or
 *   stops the guest, or reports it as stopped after the migration.
 */
import type { MigrationTarget } from '#src/config/agent.ts';
import { VIRSH_ENVIRONMENT } from '#src/libvirt/virsh.ts';
import { IDENTIFYING, LAST_MIGRATION } from './arrival.ts';
import type { Guest } from './guest.ts';
import { handoverNotePath, writeHandoverNote } from './handover-note.ts';
import { routesTo } from './migrate-command.ts';
import { migrationSettings } from './settings.ts';

/**
 * The arguments are the guest, the path and the text of the note, the local URI, whether libvirt has statistics, and the
 * URIs of the source. The first query of the source finds a guest that an operator has paused, which must stay paused.
 */
const SCRIPT = `
guest=$1 path=$2 note=$3 here=$4 statistics=$5
shift 5
call() { timeout 20 virsh --quiet --connect "$1" "$2" $3 --domain "$guest"; }
awaited() { [ "$(cat "$path")" = "$note" ]; }
settled() {
  job=$(call "$1" domjobinfo)
  case $?:$job in 124:*) ;; *ounded*) echo busy ;; *) call "$1" domstate --reason ;; esac
}
identity() { call "$1" domjobinfo '${LAST_MIGRATION.join(' ')}' | grep -E '${IDENTIFYING.source}'; }
current() { ! $statistics || { received=$(identity "$here") && [ "$received" = "$(identity "$1")" ]; }; }
same_job() {
  now=$(call "$1" domjobinfo | sed -n 's/^Time elapsed: *\\([0-9]*\\).*/\\1/p')
  [ -z "$now" ] || { [ "$now" -ge "$elapsed" ] && elapsed=$now; }
}
for source; do
  state=$(call "$source" domstate --reason) && break
done
[ "$state" != 'paused (user)' ] || exit 0
$statistics || set -- "$source"
elapsed=0
while sleep 1 && awaited; do
  state=$(settled "$here")
  $statistics || case $elapsed:$state in 0: | *:'shut off'*) elapsed=0 ;; *) same_job "$1" || exit ;; esac
  case $state in
    'paused (migrating)' | 'paused (starting up)') continue ;;
    paused*) ;;
    *) continue ;;
  esac
  responded=false
  for source; do
    case $(settled "$source") in
      '') continue ;;
      'shut off (migrated)') current "$source" && sleep 1 && awaited && call "$here" resume && exit ;;
      running*) sleep 20 && awaited && call "$here" destroy; exit ;;
      'shut off'*) exit ;;
    esac
    responded=true
  done
  $statistics || $responded || exit
done`;

/** Writes the target's handover note. Rejects with HostError if the guard cannot start, which refuses the migration. */
export async function awaitHandover(guest: Guest, source: MigrationTarget | undefined): Promise<void> {
  const { operation, driver, name, uri } = guest;
  const note = { role: 'target', guard: operation.ports.clock.wall() } as const;
  await writeHandoverNote(operation, note);
  if (source === undefined) return;
  const routes = routesTo(source, migrationSettings(operation.resource.attributes, driver), driver);
  const args = [
    name,
    handoverNotePath(operation),
    JSON.stringify(note),
    uri,
    String(driver.reportsProgress),
    ...routes.map((one) => one.uri),
  ];
  await operation.ports.commands.launch({
    // The next daemon would terminate a process with the operation's mark (src/resources/node/process-marks.ts).
    file: '/usr/bin/env',
    args: ['-u', 'PICKET_OPERATION', 'sh', '-c', SCRIPT, 'picket-handover', ...args],
    env: VIRSH_ENVIRONMENT,
    log: '/dev/null',
  });
}
