/** Monitors a guest: asks libvirt, and from depth 10 on also QEMU, the administrator's program and the guest agent. */
import type { Millis } from '#src/host/ports.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { isOutOfTurn } from '#src/libvirt/refusal.ts';
import { xenDomain } from '#src/libvirt/xl.ts';
import type { MonitorResult, Operation } from '../agent.ts';
import { busyWith } from './busy.ts';
import { type GuestState, judgeState, kindOf, stateText } from './domain-state.ts';
import { endMigration } from './end-migration.ts';
import { type Guest, isHere, openGuest, type Sight } from './guest.ts';
import { readHandoverNote, removeHandoverNote } from './handover-note.ts';
import { discardOnTarget, resumeOnTarget } from './migrate.ts';
import { findQemu } from './qemu-process.ts';
import { guestSettings } from './settings.ts';
import { clearStalePause } from './stale-pause.ts';
import { runStatusProgram } from './status-program.ts';
import { isHalted, isLocalQemu, strayGuest } from './stray-guest.ts';

/** Deep checks begin here. */
const DEEP = 10;
/** A QEMU that answers nothing for so long hangs; healthy ones take milliseconds, those on a slow disk some seconds. */
const QEMU_MS: Millis = 20_000;

const PROBE_PAUSE_MS: Millis = 500;

/** Changes nothing, but a probe ends a migration that nobody watches any more: its answer would not hold otherwise. */
export async function monitorGuest(operation: Operation, depth: number): Promise<MonitorResult> {
  const guest = await openGuest(operation);
  let sight = await guest.look();
  if (operation.passive === true) return judgePassively(guest, sight);
  let result = await judge(guest, sight);
  // A probe decides whether the guest may run here: it waits for what is about to settle.
  while (operation.probe === true && result.status === 'unknown' && isPassing(guest, sight)) {
    await guest.wait(PROBE_PAUSE_MS);
    sight = await guest.look();
    result = await judge(guest, sight);
  }
  if (operation.probe === true && result.status === 'not-running') return withHandover(guest, result);
  if (operation.probe === true && isHere(sight) && result.status !== 'unknown') await endHandover(guest);
  if (result.status !== 'running' || depth < DEEP || sight.kind !== 'known') return result;
  return (
    (await askXen(guest)) ??
    (await askQemu(guest)) ??
    (await askProgram(operation)) ??
    (await askAgent(guest)) ??
    result
  );
}

/** Adds the proof that a migration from this host succeeded. A guest that is off for any other reason may have run since. */
async function withHandover(guest: Guest, result: MonitorResult): Promise<MonitorResult> {
  const { coordinatorResumes, leftFor } = guest.operation;
  const note = await readHandoverNote(guest.operation);
  const source = note?.role === 'source' ? note : undefined;
  if (!result.migrated && !source?.gone) return result;
  if (source !== undefined && coordinatorResumes) return { ...result, handover: source.guest };
  // Earlier releases leave no note. Their guests arrive paused only under Xen, which cannot migrate a paused guest.
  const isWaiting = source === undefined ? guest.driver.ownsGuests : source.guest === 'running';
  const why = isWaiting && leftFor !== undefined ? await resumeOnTarget(guest, leftFor) : undefined;
  return why === undefined ? result : { status: 'unknown', reason: why };
}

/** The guest is on this host to stay, so any migration of it is over. */
async function endHandover(guest: Guest): Promise<void> {
  const { operation } = guest;
  const { coordinatorResumes, leftFor } = operation;
  const isSource = leftFor !== undefined && (await readHandoverNote(operation))?.role === 'source';
  if (isSource && !coordinatorResumes && isHere(await guest.look())) await discardOnTarget(guest, leftFor);
  await removeHandoverNote(operation);
}

/** Only libvirt is asked, because this runs periodically for every guest that belongs to another node. */
function judgePassively(guest: Guest, sight: Sight): MonitorResult {
  if (sight.kind === 'known') return judgeKnown(guest, sight.domain);
  return sight.kind === 'absent'
    ? { status: 'not-running', reason: '' }
    : { status: 'unknown', reason: sight.words };
}

/** Whether another look may soon say more: libvirt may be about to start, or to be done with the guest. */
function isPassing(guest: Guest, sight: Sight): boolean {
  if (guest.cancelled() || guest.left() <= guest.operation.timeout / 2) return false;
  return sight.kind === 'silent' ? !sight.missing : isBusy(sight);
}

function isBusy(sight: Sight): boolean {
  return sight.kind === 'known' && kindOf(sight.domain) === 'busy';
}

async function judge(guest: Guest, sight: Sight): Promise<MonitorResult> {
  switch (sight.kind) {
    case 'known':
      if (guest.operation.probe === true && isHere(sight)) return judgeStaying(guest);
      return doubted(guest, judgeKnown(guest, sight.domain));
    case 'absent':
      return doubted(guest, { status: 'not-running', reason: 'libvirt knows no such guest' });
    case 'silent':
      if (sight.missing) return { status: 'unknown', reason: sight.words, notInstalled: true };
      return withoutLibvirt(guest, sight.words);
  }
}

async function judgeStaying(guest: Guest): Promise<MonitorResult> {
  const end = await endMigration(guest);
  if (typeof end === 'object') {
    const { why, migrating } = end;
    return { status: 'unknown', reason: why, ...(migrating && { migrating }) };
  }
  await clearStalePause(guest);
  const sight = await guest.look();
  return sight.kind === 'known' ? doubted(guest, judgeKnown(guest, sight.domain)) : judge(guest, sight);
}

/** A guest that may yet begin to run, or vanish, goes on for a monitor; a probe has to know. */
function judgeKnown({ operation, name }: Guest, domain: GuestState): MonitorResult {
  const result = judgeState(domain, name);
  const kind = operation.probe === true ? kindOf(domain) : undefined;
  if (kind === 'busy' || kind === 'source') return { ...result, status: 'unknown', migrating: true };
  // A guest whose memory is still on the source dies with the source, although libvirt may report it as running.
  // It can still write to its disks until it needs a missing page.
  if (kind !== undefined && domain.state === 'running' && domain.reason.startsWith('post-copy'))
    return { ...result, status: 'unknown', alive: true };
  if (kind !== 'held') return result;
  // No advice to let it go on: it may run elsewhere.
  return {
    status: 'unknown',
    reason: `the guest is ${stateText(domain)}: it may be the copy of a migration`,
  };
}

/** Asks others than libvirt, too, for a probe: the guest is started elsewhere, or left here, after that answer. */
async function doubted(guest: Guest, result: MonitorResult): Promise<MonitorResult> {
  if (guest.operation.probe !== true) return result;
  if (result.status === 'running') return (await askXen(guest)) ?? result;
  if (result.status !== 'not-running') return result;
  const stray = await strayGuest(guest);
  if (stray === undefined) return result;
  // A Xen that does not answer is no evidence of the guest.
  const alive =
    !guest.driver.ownsGuests || (await xenDomain(guest.operation.ports.commands, guest.name)) !== undefined;
  return { status: 'unknown', reason: stray, ...(alive && { alive }) };
}

/** A migration that broke off may leave a guest at its source that will never go on, while libvirt calls it running. */
async function askXen(guest: Guest): Promise<MonitorResult | undefined> {
  if (!(await isHalted(guest))) return undefined;
  return { status: 'failed', reason: 'Xen has halted the guest, which libvirt calls running (xl list)' };
}

/** A libvirt that restarts or hangs leaves its guests running: no reason to touch them, as long as they live. */
async function withoutLibvirt(guest: Guest, words: string): Promise<MonitorResult> {
  const { operation, name, uri, driver } = guest;
  if (driver.ownsGuests) {
    const domain = await xenDomain(operation.ports.commands, name);
    const alive = domain === 'runs' || domain === 'paused';
    if (operation.probe === true) return { status: 'unknown', reason: words, ...(alive && { alive }) };
    if (alive) return { status: 'degraded', reason: `${words}; Xen has the guest` };
    // A host that is too busy to answer is no reason to stop its guests: a dead one is found when it answers again.
    if (domain === undefined) return { status: 'degraded', reason: `${words}, nor does Xen (xl list)` };
  }
  if (!isLocalQemu(uri) || operation.cancel.aborted) return { status: 'unknown', reason: words };
  const trace = await findQemu(operation.ports.files, name);
  switch (trace.kind) {
    case 'lives':
      // Nobody can tell what the guest does: for a probe that is too little to call it running.
      if (operation.probe === true) return { status: 'unknown', reason: words, alive: true };
      return { status: 'degraded', reason: `${words}; the QEMU of the guest lives (pid ${trace.pid})` };
    case 'gone':
      return { status: 'not-running', reason: `${words}; no QEMU of the guest and no libvirt runs here` };
    case 'unclear':
      return { status: 'unknown', reason: `${words}; no QEMU of the guest was found, but ${trace.why}` };
  }
}

/** Asks a question that goes through QEMU's monitor. Unlike `qemu-monitor-command` it leaves no taint on the guest. */
async function askQemu(guest: Guest): Promise<MonitorResult | undefined> {
  if (!guest.driver.asksInside) return undefined;
  // Time must be left to ask libvirt afterwards.
  const limit = Math.min(QEMU_MS, guest.left() / 2);
  const answer = await guest.call(['domstats', '--iothread', guest.name], limit);
  if (answer.kind === 'done') return undefined;
  const after = await judge(guest, await guest.look());
  // The guest, or libvirt, may have ended meanwhile.
  if (after.status !== 'running') return after;
  if (answer.kind === 'silent' && !answer.late) return { status: 'degraded', reason: answer.words };
  if (answer.kind === 'refused' && !isOutOfTurn(answer)) return undefined;
  const busy = await busyWith(guest);
  if (busy !== undefined)
    return {
      status: 'degraded',
      reason: `QEMU can't be asked while libvirt is busy with the guest (${busy})`,
    };
  return {
    status: 'failed',
    reason: `QEMU hangs: libvirt calls the guest running, but its monitor does not answer (${answer.words})`,
  };
}

async function askProgram(operation: Operation): Promise<MonitorResult | undefined> {
  const { statusProgram } = guestSettings(operation.resource.attributes);
  if (statusProgram === undefined) return undefined;
  const why = await runStatusProgram(operation, statusProgram, operation.timeout);
  return why === undefined ? undefined : { status: 'failed', reason: why };
}

/** Asks the guest agent, if it is connected: one that was stopped inside the guest says nothing about the guest. */
async function askAgent(guest: Guest): Promise<MonitorResult | undefined> {
  if (!guest.driver.asksInside) return undefined;
  const live = await guest.call(['dumpxml', guest.name]);
  if (live.kind !== 'done' || parseDomain(live.stdout)?.agent !== 'connected') return undefined;
  // libvirt gives an agent 5 s to answer.
  const answer = await guest.call(['domtime', guest.name]);
  if (answer.kind === 'done') return undefined;
  return {
    status: 'degraded',
    reason: `the guest agent does not answer: the guest may hang (${answer.words})`,
  };
}
