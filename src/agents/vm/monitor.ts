/** Monitors a guest through libvirt. Depth 10 also checks QEMU, the status program and the guest agent. */
import type { Millis } from '#src/base/ports.ts';
import type { MonitorResult } from '#src/config/agent.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { isJobLockTimeout } from '#src/libvirt/refusal.ts';
import { xenDomain } from '#src/libvirt/xl.ts';
import { findArrival } from './arrival.ts';
import { mayBeFrozen } from './backup.ts';
import { busyWith } from './busy.ts';
import { type GuestState, judgeOperatorStop, judgeState, kindOf, stateText } from './domain-state.ts';
import { endMigration } from './end-migration.ts';
import { type FullDisks, hasIoError } from './full-disk.ts';
import { type Guest, isHere, type Observation, observedKind } from './guest.ts';
import { dismissGuard, readHandoverNote, removeHandoverNote } from './handover-note.ts';
import { livenessCheck } from './liveness-check.ts';
import { findQemu } from './qemu-process.ts';
import { guestSettings } from './settings.ts';
import { clearStalePause } from './stale-pause.ts';
import { runStatusProgram } from './status-program.ts';
import { isHalted, isLocalQemu, strayGuest } from './stray-guest.ts';

/** Deep checks begin here. */
const DEEP_CHECK_DEPTH = 10;
/** The timeout of a query to QEMU. QEMU normally responds in milliseconds, or in seconds on a slow disk. */
const QEMU_MS: Millis = 20_000;
const QEMU_AGAIN_MS: Millis = 5_000;

const PROBE_PAUSE_MS: Millis = 500;

/**
 * Has no side effects, except that a probe aborts an unsupervised migration, which would invalidate its result, and a
 * periodic monitor resumes a guest that is waiting for disk space.
 */
export async function monitorGuest(
  guest: Guest,
  depth: number,
  fullDisks: FullDisks,
): Promise<MonitorResult> {
  const { operation } = guest;
  let observation = await guest.observe();
  if (operation.passive === true) {
    // After a failed migration, no other operation may follow on its target.
    if (operation.migrationEnded === true && !guest.cancelled()) await dismissGuard(operation);
    return judgePassively(guest, observation);
  }
  if (hasIoError(observation)) {
    const waiting = await fullDisks.judge(guest);
    if (waiting !== undefined) return waiting;
    observation = await guest.observe();
  }
  let result = await judge(guest, observation);
  // A probe decides where the guest may start, so it waits for transient states to settle.
  while (operation.probe === true && result.status === 'unknown' && isTransient(guest, observation)) {
    await guest.wait(PROBE_PAUSE_MS);
    observation = await guest.observe();
    result = await judge(guest, observation);
  }
  if (operation.probe === true && result.status === 'not-running') {
    // Until the migration has ended, a source that has lost its daemon may still send the guest.
    if (operation.migrationEnded === true) await dismissGuard(operation);
    return withHandover(guest, result);
  }
  // Any earlier migration is over once the guest is known to stay on this host.
  if (operation.probe === true && isHere(observation) && result.status !== 'unknown')
    await removeHandoverNote(operation);
  if (result.status !== 'running' || depth < DEEP_CHECK_DEPTH || observation.kind !== 'known') return result;
  return (await checkXen(guest)) ?? (await checkQemu(guest)) ?? (await checkInside(guest)) ?? result;
}

/** While a backup has frozen the guest, its programs cannot write, and its agent refuses most commands. */
async function checkInside(guest: Guest): Promise<MonitorResult | undefined> {
  const fault = (await checkProgram(guest)) ?? (await checkAgent(guest));
  return fault === undefined || (await mayBeFrozen(guest.operation)) ? undefined : fault;
}

/**
 * If the guest left this host by Picket's own migration, adds proof of that (`handover`) to the result. A guest that is
 * off for any other reason gets no proof, because it may have run here after the target received its copy.
 */
async function withHandover(guest: Guest, result: MonitorResult): Promise<MonitorResult> {
  const { leftFor } = guest.operation;
  const note = await readHandoverNote(guest.operation);
  if (note?.role !== 'source' || (!note.gone && (!result.migrated || leftFor === undefined))) return result;
  const isUnobserved = leftFor?.isAbsent === true && note.guest === 'running';
  if (leftFor !== undefined && (isUnobserved || !note.gone)) {
    const arrival = await findArrival(guest, leftFor);
    // A target that has died must not prevent the recovery of the guest.
    if (arrival === undefined && leftFor.isAbsent)
      return undecided(`the guest has left for ${leftFor.nodeName}, where libvirt does not respond`);
    if (!note.gone && arrival?.isCurrent !== true) {
      const reason = `the guest has migrated, but its arrival on ${leftFor.nodeName} cannot be verified`;
      return { ...undecided(reason), migrated: true };
    }
    const state = arrival?.state;
    if (isUnobserved && (state === undefined || kindOf(state) !== 'running'))
      return undecided(`the guest is ${state ? stateText(state) : 'missing'} on ${leftFor.nodeName}`);
  }
  return { ...result, handover: note.guest };
}

function undecided(reason: string): MonitorResult {
  return { status: 'unknown', reason };
}

/** Queries only libvirt, because this runs periodically for every guest that belongs to another node. */
function judgePassively(guest: Guest, observation: Observation): MonitorResult {
  if (observation.kind === 'known') return judgeKnown(guest, observation.domain);
  return observation.kind === 'absent'
    ? { status: 'not-running', reason: '' }
    : { status: 'unknown', reason: observation.message };
}

/** Whether a retry may be conclusive, because libvirt may be starting up or about to finish a job. */
function isTransient(guest: Guest, observation: Observation): boolean {
  if (guest.cancelled() || guest.left() <= guest.operation.timeout / 2) return false;
  return observation.kind === 'silent' ? !observation.missing : observedKind(observation) === 'busy';
}

async function judge(guest: Guest, observation: Observation): Promise<MonitorResult> {
  switch (observation.kind) {
    case 'known':
      if (guest.operation.probe === true && isHere(observation)) return judgeStaying(guest);
      return crossCheck(guest, judgeKnown(guest, observation.domain));
    case 'absent':
      return crossCheck(guest, { status: 'not-running', reason: 'the guest is not defined in libvirt' });
    case 'silent':
      if (observation.missing) return { status: 'unknown', reason: observation.message, notInstalled: true };
      return withoutLibvirt(guest, observation.message);
  }
}

async function judgeStaying(guest: Guest): Promise<MonitorResult> {
  const end = await endMigration(guest);
  if (typeof end === 'object') {
    const { why, ...flags } = end;
    return { status: 'unknown', reason: why, ...flags };
  }
  await clearStalePause(guest);
  const observation = await guest.observe();
  return observation.kind === 'known'
    ? crossCheck(guest, judgeKnown(guest, observation.domain))
    : judge(guest, observation);
}

/** A periodic monitor tolerates a guest that may still start or disappear, but a probe needs a definite result. */
function judgeKnown({ operation, name }: Guest, domain: GuestState): MonitorResult {
  const isExpected = operation.periodic === true || operation.expected === true;
  const result = (isExpected ? judgeOperatorStop(domain, name) : undefined) ?? judgeState(domain, name);
  const kind = operation.probe === true ? kindOf(domain) : undefined;
  if (kind === 'busy' || kind === 'source') return { ...result, status: 'unknown', migrating: true };
  const isArriving = kind === 'copy' && ['migrating', 'starting up'].includes(domain.reason);
  if (isArriving && operation.leftFor === undefined) return { ...result, migrating: true };
  // A guest whose memory is still on the source dies with the source, although libvirt may report it as running.
  // It can still write to its disks until it needs a missing page.
  if (kind !== undefined && domain.state === 'running' && domain.reason.startsWith('post-copy'))
    return { ...result, status: 'unknown', alive: true };
  if (kind !== 'held') return result;
  // The message does not suggest resuming the guest, because it may be running elsewhere.
  return {
    status: 'unknown',
    reason: `the guest is ${stateText(domain)} and may be a copy left by a migration`,
  };
}

/** Verifies libvirt's result against the hypervisor for a probe, which decides whether the guest starts elsewhere. */
async function crossCheck(guest: Guest, result: MonitorResult): Promise<MonitorResult> {
  if (guest.operation.probe !== true) return result;
  if (result.status === 'running') return (await checkXen(guest)) ?? result;
  if (result.status !== 'not-running') return result;
  const stray = await strayGuest(guest);
  if (stray === undefined) return result;
  // An unresponsive Xen is not evidence that the guest exists.
  const alive =
    !guest.driver.ownsGuests || (await xenDomain(guest.operation.ports.commands, guest.name)) !== undefined;
  return { status: 'unknown', reason: stray, ...(alive && { alive }) };
}

/** An aborted migration may leave the guest permanently halted on the source while libvirt reports it as running. */
async function checkXen(guest: Guest): Promise<MonitorResult | undefined> {
  if (!(await isHalted(guest))) return undefined;
  return {
    status: 'failed',
    reason: 'Xen has halted the guest, although libvirt reports it as running (see xl list)',
  };
}

/** Guests keep running while libvirt restarts or hangs, so a live guest is not treated as failed. */
async function withoutLibvirt(guest: Guest, message: string): Promise<MonitorResult> {
  const { operation, name, uri, driver } = guest;
  const unknown = { status: 'unknown', reason: message, unresponsive: true } as const;
  if (driver.ownsGuests) {
    const domain = await xenDomain(operation.ports.commands, name);
    const alive = domain === 'runs' || domain === 'paused';
    if (operation.probe === true) return { ...unknown, ...(alive && { alive }) };
    if (alive) return { status: 'degraded', reason: `${message}; the guest still exists in Xen` };
    // An overloaded host is no reason to stop its guests. A dead guest is detected once the host responds again.
    if (domain === undefined)
      return { status: 'degraded', reason: `${message}; Xen does not respond either (xl list)` };
  }
  if (!isLocalQemu(uri) || operation.cancel.aborted) return unknown;
  const trace = await findQemu(operation.ports, name);
  switch (trace.kind) {
    case 'lives':
      // The guest's state is unknown, so a probe cannot report it as running.
      if (operation.probe === true) return { ...unknown, alive: true };
      return {
        status: 'degraded',
        reason: `${message}; the guest's QEMU process is alive (pid ${trace.pid})`,
      };
    case 'gone':
      return {
        status: 'not-running',
        reason: `${message}; neither libvirt nor the guest's QEMU process is running`,
      };
    case 'unclear':
      return { ...unknown, reason: `${message}; the guest's QEMU process was not found, but ${trace.why}` };
  }
}

/** Sends a query that goes through the QEMU monitor. Unlike `qemu-monitor-command`, it does not taint the guest. */
async function checkQemu(guest: Guest): Promise<MonitorResult | undefined> {
  if (!guest.driver.hasMonitor) return undefined;
  // Half of the time is reserved for querying libvirt afterward.
  const limit = Math.min(QEMU_MS, guest.left() / 2);
  const query = ['domstats', '--iothread', guest.name];
  const answer = await guest.call(query, limit);
  if (answer.kind === 'done') return undefined;
  const observation = await guest.observe();
  if (hasIoError(observation))
    return { status: 'unknown', reason: 'the guest has just been paused after an I/O error' };
  const after = await judge(guest, observation);
  // The guest or libvirt may have exited during the query.
  if (after.status !== 'running') return after;
  if (answer.kind === 'silent' && !answer.late) return { status: 'degraded', reason: answer.message };
  if (answer.kind === 'refused' && !isJobLockTimeout(answer)) return undefined;
  const busy = await busyWith(guest);
  if (busy !== undefined)
    return {
      status: 'degraded',
      reason: `cannot query QEMU while libvirt is busy with the guest (${busy})`,
    };
  // A stall of the host's storage or memory may have ended in the meantime.
  if ((await guest.call(query, QEMU_AGAIN_MS)).kind === 'done') return undefined;
  return { status: 'unknown', reason: 'libvirt reports the guest as running, but QEMU does not respond' };
}

async function checkProgram(guest: Guest): Promise<MonitorResult | undefined> {
  const { operation } = guest;
  const { statusProgram } = guestSettings(operation.resource.attributes);
  if (statusProgram === undefined) return undefined;
  const result = await runStatusProgram(operation, statusProgram, operation.timeout);
  if (result.status !== 'failed') return result.status === 'running' ? undefined : result;
  // A guest cannot respond if it was paused during the check, for a snapshot or because its disk is full.
  const observation = await guest.observe();
  if (observation.kind !== 'known' || observation.domain.state !== 'paused') return result;
  return { status: 'degraded', reason: `the guest is ${stateText(observation.domain)}` };
}

/**
 * Checks the guest agent if it is connected, unless the guest has a liveness check. A stopped agent does not imply that
 * the guest is unhealthy.
 */
async function checkAgent(guest: Guest): Promise<MonitorResult | undefined> {
  if (!guest.driver.hasMonitor || livenessCheck(guest.operation.resource.attributes) !== undefined)
    return undefined;
  const live = await guest.call(['dumpxml', guest.name]);
  if (live.kind !== 'done' || parseDomain(live.stdout)?.agent !== 'connected') return undefined;
  // libvirt waits up to 5 s for the agent.
  const answer = await guest.call(['domtime', guest.name]);
  if (answer.kind === 'done') return undefined;
  return {
    status: 'degraded',
    reason: `the guest agent does not respond, so the guest may be hung (${answer.message})`,
  };
}
