/**
 * Determines whether the target of a migration has the current guest, if no daemon has seen the migration succeed.
 * The source's state `shut off (migrated)` does not prove that. The source may have resumed the guest after a lost reply,
 * and an operator may have migrated it to a third host since.
 *
 * libvirt keeps the statistics of a guest's last migration on both hosts. The source sends them to the target with the
 * Finish call (qemuMigrationDstFinishFresh), discards its own if it resumes the guest (qemuMigrationSrcConfirmPhase), and
 * replaces them in each later migration. Equal statistics therefore identify the migration. There are none under Xen,
 * after post-copy, or after a restart of libvirt.
 */
import type { MigrationTarget } from '#src/config/agent.ts';
import { type Answer, callVirsh, QUERY_MS } from '#src/libvirt/virsh.ts';
import { type GuestState, kindOf } from './domain-state.ts';
import type { Guest } from './guest.ts';
import { routesTo } from './migrate-command.ts';
import { migrationSettings } from './settings.ts';

/** The options of `virsh domjobinfo`. Without --keep-completed, the query would delete the statistics. */
export const LAST_MIGRATION: readonly string[] = ['--completed', '--keep-completed', '--rawstats'];
/** Matches the statistics that neither host adjusts afterward. */
export const IDENTIFYING: RegExp = /^(setup_time|memory_processed|memory_bps): /;

export interface Arrival {
  /** Undefined if the guest is not defined on the target. */
  readonly state: GuestState | undefined;
  /** The guest runs on the target, or its copy there stems from the migration that destroyed this host's copy. */
  readonly isCurrent: boolean;
}

/** Queries the target's libvirt. Returns undefined if it does not respond. */
export async function findArrival(guest: Guest, target: MigrationTarget): Promise<Arrival | undefined> {
  const { driver, operation, name } = guest;
  const settings = migrationSettings(operation.resource.attributes, driver);
  for (const { uri } of routesTo(target, settings, driver)) {
    const call = (args: readonly string[]): Promise<Answer> =>
      callVirsh(operation, uri, args, Math.min(QUERY_MS, guest.left() / 3));
    const answer = await call(['domstate', '--reason', name]);
    if (answer.kind === 'silent') continue;
    const state = answer.kind === 'done' ? answer.state : undefined;
    if (state !== undefined && kindOf(state) === 'running') return { state, isCurrent: true };
    const query = ['domjobinfo', ...LAST_MIGRATION, name];
    const received = identityOf(await call(query));
    return { state, isCurrent: received !== '' && received === identityOf(await guest.call(query)) };
  }
  return undefined;
}

function identityOf(answer: Answer): string {
  const lines = answer.kind === 'done' ? answer.stdout.split('\n') : [];
  return lines.filter((line) => IDENTIFYING.test(line)).join();
}
