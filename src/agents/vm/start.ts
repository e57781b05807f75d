/** Starts a guest: nothing counts as started but a guest that libvirt calls running. */

import { failed, outOfTime } from '#src/agents/outcome-messages.ts';
import type { Millis } from '#src/host/ports.ts';
import { isActive } from '#src/libvirt/refusal.ts';
import type { Operation, OperationResult } from '../agent.ts';
import { defineGuest } from './definition.ts';
import { judgeState, kindOf, stateText } from './domain-state.ts';
import { endMigration } from './end-migration.ts';
import { type Guest, lookPatiently, openGuest, type Sight } from './guest.ts';
import { removeHandoverNote } from './handover-note.ts';
import { restoreGuest } from './saved-guest.ts';
import { guestSettings } from './settings.ts';
import { runStatusProgram } from './status-program.ts';
import { strayGuest } from './stray-guest.ts';
import { endJob, PATIENCE_MS } from './stuck-job.ts';

/** Longest wait for libvirt: it may be restarting. */
const LIBVIRT_MS: Millis = 10_000;
/** Time for a guest that is ending, before it is destroyed. */
const ENDING_MS: Millis = 10_000;
const PROGRAM_PAUSE_MS: Millis = 5_000;
const LOOK_PAUSE_MS: Millis = 200;

export async function startGuest(operation: Operation): Promise<OperationResult> {
  const guest = await openGuest(operation);
  const first = await staying(guest, await lookPatiently(guest, LIBVIRT_MS));
  const sight = typeof first === 'string' ? first : await cleared(guest, first);
  if (typeof sight === 'string') return failed(sight);
  await removeHandoverNote(operation);
  if (!isRunning(sight)) {
    const why =
      (await strayGuest(guest)) ??
      (await defineGuest(guest, sight.kind === 'known')) ??
      (guest.cancelled() ? 'cancelled' : ((await restoreGuest(guest)) ?? (await boot(guest))));
    if (typeof why === 'string') return guest.left() <= 0 ? outOfTime(why) : failed(why);
    const running = await untilRunning(guest);
    if (!running.ok) return running;
  }
  return untilContent(guest);
}

/** Sight of the guest once no migration leads away. A string if it may go on elsewhere: started here, it runs twice. */
async function staying(guest: Guest, sight: Sight): Promise<Sight | string> {
  if (!isRunning(sight)) return sight;
  const end = await endMigration(guest);
  if (typeof end === 'object') return end.why;
  const now = await guest.look();
  const gone = now.kind === 'known' && now.domain.reason === 'migrated' && !isRunning(now);
  return gone ? 'the guest has just gone to another host' : now;
}

/** Clears what stands in the way of a start, so that the guest runs or is off then; a string says why it can't. */
async function cleared(guest: Guest, sight: Sight): Promise<Sight | string> {
  const { log, ports } = guest.operation;
  const began = ports.clock.now();
  for (let now = sight; ; now = await guest.look()) {
    if (now.kind === 'silent') return now.words;
    if (now.kind === 'absent') return now;
    const kind = kindOf(now.domain);
    if (kind === 'running' || kind === 'off') return now;
    if (guest.cancelled()) return 'cancelled';
    if (kind === 'source') return judgeState(now.domain, guest.name).reason;
    const words = stateText(now.domain);
    if (guest.left() <= 0) return `the guest is ${words}`;
    const waited = ports.clock.now() - began;
    if ((kind === 'busy' && waited < PATIENCE_MS) || (kind === 'passing' && waited < ENDING_MS)) {
      await guest.wait(LOOK_PAUSE_MS);
    } else if (kind === 'busy') {
      await endJob(guest);
    } else {
      // A paused guest is never resumed here: the disks may have been written on another node since it was paused.
      log.warn({ state: words }, 'ending what is left of the guest before it is started');
      const answer = await guest.call(['destroy', guest.name], 30_000);
      if (answer.kind === 'silent') return `the guest is ${words}; ${answer.words}`;
      await guest.wait(LOOK_PAUSE_MS);
    }
  }
}

function isRunning(sight: Sight): boolean {
  return sight.kind === 'known' && kindOf(sight.domain) === 'running';
}

/** Boots the guest: true when begun. Memory that libvirt saved is thrown away: the disk may have changed elsewhere. */
async function boot(guest: Guest): Promise<true | string> {
  const fresh = guest.driver.forcesBoot ? ['--force-boot'] : [];
  if (fresh.length === 0) {
    const removed = await guest.call(['managedsave-remove', guest.name]);
    if (removed.kind !== 'done') return `its saved memory may be older than its disk: ${removed.words}`;
  }
  for (let attempt = 1; ; attempt += 1) {
    const answer = await guest.call(['start', guest.name, ...fresh], guest.left());
    if (answer.kind === 'done') return true;
    if (answer.kind === 'silent') return answer.words;
    if (!isActive(answer) || attempt > 2) return answer.words;
    // Somebody was quicker, or the copy of a migration is in the way: that would vanish, and the guest with it.
    const sight = await cleared(guest, await guest.look());
    if (typeof sight === 'string') return sight;
    if (isRunning(sight)) return true;
  }
}

/** virsh returns when QEMU's processors have been let go; but only what libvirt says afterwards counts. */
async function untilRunning(guest: Guest): Promise<OperationResult> {
  for (;;) {
    const sight = await guest.look();
    if (isRunning(sight)) return { ok: true };
    const words = wordsOf(sight);
    if (guest.left() <= 0) return outOfTime(words);
    if (guest.cancelled()) return failed('cancelled');
    const kind = sight.kind === 'known' ? kindOf(sight.domain) : undefined;
    if (sight.kind === 'absent' || kind === 'off' || kind === 'halted') return failed(words);
    await guest.wait(LOOK_PAUSE_MS);
  }
}

function wordsOf(sight: Sight): string {
  switch (sight.kind) {
    case 'known':
      return `the guest does not run after its start: ${stateText(sight.domain)}`;
    case 'absent':
      return 'the guest is gone after its start';
    case 'silent':
      return `whether the guest runs can not be told: ${sight.words}`;
  }
}

/** With `status_program`: waits until that succeeds. */
async function untilContent(guest: Guest): Promise<OperationResult> {
  const { statusProgram } = guestSettings(guest.operation.resource.attributes);
  if (statusProgram === undefined) return { ok: true };
  for (;;) {
    const why = await runStatusProgram(guest.operation, statusProgram, guest.left());
    if (why === undefined) return { ok: true };
    if (guest.cancelled()) return failed('cancelled');
    if (guest.left() <= PROGRAM_PAUSE_MS) return outOfTime(`the guest runs, but does not work: ${why}`);
    await guest.wait(PROGRAM_PAUSE_MS);
    const sight = await guest.look();
    if (sight.kind === 'absent' || (sight.kind === 'known' && kindOf(sight.domain) !== 'running'))
      return failed(wordsOf(sight));
  }
}
