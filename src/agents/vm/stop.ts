/** Stops a guest by its power button, or else destroys it. Only a guest that libvirt calls off has stopped. */

import type { Operation, OperationResult } from '#src/agents/agent.ts';
import { durationText } from '#src/agents/attributes.ts';
import { failed, outOfTime } from '#src/agents/outcome-messages.ts';
import type { Millis } from '#src/host/ports.ts';
import { isAbsent, isOff, isOutOfTurn } from '#src/libvirt/refusal.ts';
import { busyWith } from './busy.ts';
import { judgeState, kindOf, stateText } from './domain-state.ts';
import { endMigration } from './end-migration.ts';
import { type Guest, openGuest, type Sight } from './guest.ts';
import { isMovedExternally, MOVED_EXTERNALLY } from './moved-externally.ts';
import { findQemu } from './qemu-process.ts';
import { saveGuest } from './saved-guest.ts';
import { type GuestSettings, guestSettings } from './settings.ts';
import { isLocalQemu, strayGuest } from './stray-guest.ts';
import { endJob, PATIENCE_MS } from './stuck-job.ts';

/** Time to destroy a guest: libvirt gives a QEMU that hangs 10 s and then kills it. */
export const DESTROY_MS: Millis = 45_000;
const LOOK_AGAIN_MS: Millis = 1_000;
/** Longer than libvirt lets anything wait for its turn on a guest (30 s). */
const TURN_MS: Millis = 35_000;

/** Guests miss the first press while they boot. */
const PRESS_AGAIN_MS: Millis = 5_000;
/** A press of the button takes QEMU no time, unless it hangs. */
const PRESS_MS: Millis = 20_000;
const FIRST_LOOK_MS: Millis = 50;
const LONGEST_LOOK_MS: Millis = 1_000;

interface PowerButton {
  /**
   * Presses the button when it is time to, and waits a moment; for a guest that libvirt has just called running or
   * about to end. False when the guest has had its time, or its QEMU hangs. Time in which libvirt took no press does
   * not count.
   */
  press(running: boolean): Promise<boolean>;
}

/** `resident`: the guest was seen running here, and Picket has not sent it away. */
export async function stopGuest(operation: Operation, resident = false): Promise<OperationResult> {
  const guest = await openGuest(operation);
  const settings = guestSettings(operation.resource.attributes);
  const button = createPowerButton(guest, () => Math.min(settings.shutdownTimeout, beforeThePlug(guest)));
  const { clock } = operation.ports;
  const began = clock.now();
  let sight = await guest.look();
  let seen = false;
  let ready = false;
  let unanswered = 0;
  // When the time is up, the last sight of the guest says more than another one.
  for (; ; sight = guest.left() > 0 ? await guest.look() : sight) {
    if (resident && isMovedExternally(sight))
      return { ok: false, reason: MOVED_EXTERNALLY, timedOut: false, movedAway: true };
    const over = await conclude(guest, sight);
    if (over?.ok === true && !seen && (await mayBegin(guest, sight))) {
      if (guest.left() > 0) continue;
      return outOfTime('the guest is off, but libvirt does not tell whether a start of it still waits');
    }
    if (over !== undefined) return over;
    const kind = sight.kind === 'known' ? kindOf(sight.domain) : undefined;
    seen ||= kind !== undefined;
    if (kind === 'busy' && clock.now() - began >= PATIENCE_MS) {
      await endJob(guest);
      continue;
    }
    if (kind === undefined || kind === 'source' || kind === 'busy') {
      unanswered = 0;
      await guest.wait(LOOK_AGAIN_MS);
      continue;
    }
    if (kind === 'running' && !ready) {
      const end = await endMigration(guest);
      ready = end === 'none';
      if (ready)
        await saveGuest(guest, Math.max(beforeThePlug(guest) - settings.shutdownTimeout, guest.left() / 3));
      unanswered = typeof end === 'object' ? unanswered + 1 : 0;
      // Unanswered twice, while libvirt itself answers: a request that QEMU has left open blocks this one.
      if (unanswered < 2) continue;
    }
    const orderly = (kind === 'running' && ready) || kind === 'passing';
    if (orderly && (await button.press(kind === 'running'))) continue;
    if (settings.noKill && kind !== 'copy') return failed(spared(sight, settings));
    await guest.call(['destroy', guest.name], DESTROY_MS);
  }
}

/** Time for an orderly end. A short deadline of the administrator's leaves less for the destruction. */
function beforeThePlug(guest: Guest): Millis {
  return Math.max(guest.left() - DESTROY_MS, guest.left() / 2);
}

/**
 * Whether a guest that is off may yet begin to run. libvirt itself keeps a start that was given up: behind another job
 * it waits for its turn without a trace, and so does a press of the power button. The second press finds nothing before
 * it.
 */
async function mayBegin(guest: Guest, sight: Sight): Promise<boolean> {
  if (sight.kind !== 'known') return false;
  for (const _press of [1, 2]) {
    const answer = await guest.call(['shutdown', guest.name], TURN_MS);
    if (answer.kind !== 'refused') return true;
    // Whatever waited before the press has been refused by now, too.
    if (isOutOfTurn(answer)) return false;
    if (!isOff(answer) && !isAbsent(answer)) return true;
  }
  return false;
}

async function conclude(guest: Guest, sight: Sight): Promise<OperationResult | undefined> {
  switch (sight.kind) {
    case 'absent':
      return stopped(guest);
    case 'known': {
      if (kindOf(sight.domain) === 'off') return stopped(guest);
      const state = stateText(sight.domain);
      const words =
        kindOf(sight.domain) === 'source'
          ? judgeState(sight.domain, guest.name).reason
          : `the guest is still ${state}`;
      if (guest.cancelled()) return failed(`cancelled; ${words}`);
      return guest.left() <= 0 ? outOfTime(words) : undefined;
    }
    case 'silent': {
      if (isLocalQemu(guest.uri) && (await findQemu(guest.operation.ports.files, guest.name)).kind === 'gone')
        return { ok: true };
      if (guest.cancelled()) return failed(`cancelled; ${sight.words}`);
      if (sight.missing) return failed(sight.words);
      return guest.left() <= 0
        ? outOfTime(`whether the guest has stopped can not be told: ${sight.words}`)
        : undefined;
    }
  }
}

function spared(sight: Sight, { shutdownTimeout }: GuestSettings): string {
  const words = sight.kind === 'known' ? stateText(sight.domain) : '';
  return `the guest is ${words} after ${durationText(shutdownTimeout)}, and no_kill forbids to destroy it`;
}

async function stopped(guest: Guest): Promise<OperationResult> {
  const stray = await strayGuest(guest);
  return stray === undefined ? { ok: true } : failed(stray);
}

/**
 * A guest's power button: pressed until the guest heeds it, for as long as the guest may take. `patience`: how long the
 * guest may take, asked at the first press.
 */
function createPowerButton(guest: Guest, patience: () => Millis): PowerButton {
  const { clock } = guest.operation.ports;
  let end: Millis | undefined;
  let next = 0;
  let presses = 0;
  let pause = FIRST_LOOK_MS;
  let hangs = false;

  /**
   * Presses the button once. From the third press on a guest agent is asked, too: libvirt waits up to a minute for its
   * answer, so such a press can't tell a hang. While libvirt has a job in progress (a snapshot, a migration that it
   * can't end) only QEMU itself takes the press.
   */
  async function pressNow(left: Millis): Promise<void> {
    const { asksInside } = guest.driver;
    const busy = asksInside && Boolean(await busyWith(guest));
    const plain = asksInside && presses < 2;
    const press = ['shutdown', guest.name, ...(plain ? ['--mode', 'acpi'] : [])];
    const answer = await guest.call(
      busy ? ['qemu-monitor-command', guest.name, '{"execute":"system_powerdown"}'] : press,
      plain || busy ? Math.min(PRESS_MS, left) : left,
    );
    next = clock.now() + PRESS_AGAIN_MS;
    if (answer.kind !== 'silent') presses += 1;
    if (answer.kind !== 'silent' || guest.cancelled()) return;
    const answers = (await guest.look()).kind !== 'silent';
    hangs = plain && !busy && answer.late && answers;
    if (hangs)
      guest.operation.log.warn({}, 'QEMU does not even take the press of the power button: it hangs');
    if (!answers && presses === 0) end = undefined;
  }

  return {
    async press(running) {
      end ??= clock.now() + patience();
      const left = end - clock.now();
      if (hangs || left <= 0) return false;
      if (running && clock.now() >= next) await pressNow(left);
      if (hangs) return false;
      await guest.wait(Math.min(pause, left));
      pause = Math.min(2 * pause, LONGEST_LOOK_MS);
      return true;
    },
  };
}
