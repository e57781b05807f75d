/**
 * Migrates a guest away from this host. Whatever the result, the coordinator probes both nodes to find out where it
 * runs.
 *
 * libvirt resumes the source whenever the reply to its last call to the target is lost, even if the target has the
 * complete guest. The guest therefore arrives paused, and is resumed only after the source is proven to be
 * destroyed by this migration. switchover.ts has the earliest such proof, and handover-guard.ts needs no daemon.
 */
import { failed, timedOutResult } from '#src/agents/outcome-messages.ts';
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import type { MigrationTarget, Operation, OperationResult } from '#src/config/agent.ts';
import { LONGEST_MIGRATION_MS } from '#src/config/services/migration-limits.ts';
import { isAbsent } from '#src/libvirt/refusal.ts';
import { callVirsh, QUERY_MS } from '#src/libvirt/virsh.ts';
import { isUnreached, migrationText } from '#src/libvirt/virsh-errors.ts';
import { distrustBitmaps, endBackup } from './backup.ts';
import { busyWith } from './busy.ts';
import { cpuObjection } from './cpu-check.ts';
import { kindOf, stateText } from './domain-state.ts';
import { withEncryption } from './encryption.ts';
import { uncancelled } from './end-migration.ts';
import { type Guest, isHere, openGuest } from './guest.ts';
import { writeHandoverNote } from './handover-note.ts';
import { type Route, routesTo } from './migrate-command.ts';
import { ABORT_MS, answers, type JobContext, type JobEnd, runMigration } from './migration-job.ts';
import { migrateTimeout, migrationSettings } from './settings.ts';
import { clearStalePause } from './stale-pause.ts';
import { watchSwitchover } from './switchover.ts';

/** Time for libvirt on both hosts to clean up after a failed attempt. */
const CLEANUP_MS: Millis = 20_000;
const PORT_TEST_MS: Millis = 8_000;
const POLL_MS: Millis = 500;

export function migrationTimeout(attributes: Readonly<Record<string, string>>): Millis {
  const timeout = migrateTimeout(attributes);
  return timeout === undefined ? LONGEST_MIGRATION_MS : timeout + ABORT_MS;
}

export async function migrateGuest(
  operation: Operation,
  target: MigrationTarget,
  context: JobContext,
): Promise<OperationResult> {
  const guest = await openGuest(operation);
  // The check can take a while, so the guest's state is read afterward.
  const objection = await cpuObjection(guest, target);
  const observation = await guest.observe();
  if (observation.kind === 'silent')
    return failed(`cannot query the guest on the source node ${operation.nodeName}: ${observation.message}`);
  if (observation.kind === 'absent') return failed('the guest is not defined in libvirt on this node');
  if (!isHere(observation))
    return failed(`the guest is not running on this node: ${stateText(observation.domain)}`);
  if (objection !== undefined) return failed(objection);
  const state = kindOf(observation.domain) === 'running' ? 'running' : 'paused';
  await writeHandoverNote(operation, { role: 'source', guest: state });
  // The note prevents a new backup. A guest that migrated while frozen would never be thawed.
  if (!(await endBackup(guest, `the guest is migrating to ${target.nodeName}`)))
    return failed('the guest is still frozen for a backup, or the backup job has not ended. Try again later');
  await distrustBitmaps(operation);
  const endWatch = state === 'running' ? await watchSwitchover(guest) : undefined;
  const result = await transfer(guest, target, state === 'running', context).finally(endWatch);
  if (!result.ok) {
    if (!result.timedOut) await clearStalePause(guest);
    return result;
  }
  // libvirt also reports success when it fails to destroy the source.
  const after = await (await uncancelled(guest)).observe();
  if (after.kind === 'silent' || (after.kind === 'known' && kindOf(after.domain) !== 'off')) return result;
  await writeHandoverNote(operation, { role: 'source', guest: state, gone: true });
  return result;
}

/**
 * Tries the routes in turn. The first attempt never uses post-copy, because libvirt refuses post-copy for a guest that
 * is to arrive paused. If configured, post-copy is used in a second attempt when the first one is too slow.
 */
async function transfer(
  guest: Guest,
  target: MigrationTarget,
  isRunning: boolean,
  context: JobContext,
): Promise<OperationResult> {
  const configured = migrationSettings(guest.operation.resource.attributes, guest.driver);
  const routes = routesTo(target, configured, guest.driver);
  for (const [index, direct] of routes.entries()) {
    const { route, settings } = await withEncryption(direct, configured, target);
    const postcopy = settings.postcopy && !settings.pause && isRunning;
    const timeout = settings.timeout && settings.timeout / (postcopy ? 2 : 1);
    const precopy = { ...settings, postcopy: false, timeout };
    const end = await runMigration(guest, route, precopy, context);
    if (postcopy && end.tooSlow && (await mayRetry(guest, route)))
      return resultOf(await runMigration(guest, route, settings, context));
    const next = routes[index + 1];
    if (next === undefined || !(await isUnreachable(guest, route, end)) || !(await mayRetry(guest, next)))
      return withBlockedPort(guest, target, route, end);
  }
  return failed(`${target.nodeName} has no address`);
}

/** libvirt may report a blocked port of the memory stream only as a lost connection. */
async function withBlockedPort(
  guest: Guest,
  { blockedPort }: MigrationTarget,
  { data }: Route,
  end: JobEnd,
): Promise<OperationResult> {
  const result = resultOf(end);
  const wasConnected = end.hasSent || end.hasStalled === true;
  if (result.ok || wasConnected || guest.cancelled() || data === undefined || blockedPort === undefined)
    return result;
  const limit = Math.min(PORT_TEST_MS, guest.left() / 2);
  const blocked = await waitAtMost(guest.operation.ports.clock, limit, blockedPort(data));
  return blocked === undefined ? result : { ...result, reason: `${result.reason}; ${blocked}` };
}

/** Whether the attempt failed because the target was unreachable, so that another route may work. */
async function isUnreachable(guest: Guest, route: Route, end: JobEnd): Promise<boolean> {
  const { answer, ended, hasSent } = end;
  if (answer.kind !== 'refused' || ended !== undefined || hasSent) return false;
  // libvirt has no error number for this case.
  if (isUnreached(answer.stderr)) return true;
  return guest.driver.reportsProgress && !guest.cancelled() && !(await answers(guest, route));
}

/** Waits until both hosts have cleaned up. An error message does not prove that an attempt left nothing behind. */
async function mayRetry(guest: Guest, { uri }: Route): Promise<boolean> {
  const { clock } = guest.operation.ports;
  const end = clock.now() + CLEANUP_MS;
  for (; clock.now() < end && !guest.cancelled() && guest.left() > 0; await guest.wait(POLL_MS)) {
    if ((await busyWith(guest)) !== undefined || !isHere(await guest.observe())) continue;
    const there = await callVirsh(guest.operation, uri, ['domstate', '--reason', guest.name], QUERY_MS);
    if (there.kind !== 'done') return there.kind === 'refused' && isAbsent(there);
    if (there.state !== undefined && kindOf(there.state) === 'off') return true;
  }
  return false;
}

function resultOf({ answer, ended, goesOn }: JobEnd): OperationResult {
  if (answer.kind === 'done') return { ok: true };
  if (goesOn !== undefined) return timedOutResult(ended === undefined ? goesOn : `${ended}; ${goesOn}`);
  if (ended !== undefined) return failed(ended);
  if (answer.kind === 'refused') return failed(migrationText(answer));
  if (answer.missing) return failed(answer.message);
  return timedOutResult(`${answer.message}; the migration may still be in progress`);
}
