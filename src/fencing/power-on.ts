/**
 * Powers a node on and verifies the result. A BMC may reject or silently discard the command for up to a minute after a
 * power-off, so the command is repeated while the device reads off.
 *
 * A command that has reached a device cannot be recalled. If it takes effect during a later fence, that fence does not
 * read off and tries again. If it takes effect after the proof, the node boots as it would from its power button, and
 * runs nothing until it is admitted.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import type { AgentAnswer } from '#src/fencing/drivers/driver.ts';
import type { PowerOnLimits, PowerOnResult } from '#src/fencing/fence-types.ts';
import type { MethodPlan } from '#src/fencing/plan.ts';
import type { AttemptPorts } from '#src/fencing/readings.ts';

/** How long the command is repeated. */
export const POWER_ON_TIMEOUT: Millis = 90_000;
const REPEAT_AFTER: Millis = 5_000;
/** After each command, the interval between readings doubles from the first value to the second. */
const FIRST_PAUSE: Millis = 250;
const LONGEST_PAUSE: Millis = 2_500;
/** The interval while calls fail. It is long because an external agent does not report that a login was rejected. */
const AFTER_FAILURE: Millis = 15_000;

/** The progress of one device. */
interface Progress {
  readonly device: FenceDevice;
  readonly canRead: boolean;
  commands: number;
  sentAt: Millis;
  /** The result of the last command. */
  answer: AgentAnswer | undefined;
  reading: AgentAnswer | undefined;
}

/**
 * Resolves when every device of the plan reads on, or has accepted the command if it cannot read the power. `cancel`
 * aborts everything, whereas `limits` never prevent the first command and reading of each device. Never rejects.
 */
export async function powerOn(
  ports: AttemptPorts,
  plan: MethodPlan,
  cancel: AbortSignal,
  limits: PowerOnLimits = {},
): Promise<PowerOnResult> {
  const { clock } = ports;
  const stop = limits.stop === undefined ? cancel : AbortSignal.any([cancel, limits.stop]);
  const isOver = (): boolean => stop.aborted || limits.isOver?.() === true;
  const devices = plan.on.map((device): Progress => {
    const canRead = !plan.unreadable?.includes(device);
    return { device, canRead, commands: 0, sentAt: 0, answer: undefined, reading: undefined };
  });

  async function send(one: Progress, signal: AbortSignal): Promise<void> {
    ports.report({ type: 'shot', method: plan.method, device: one.device.name, action: 'on' });
    const answer = await ports.call(one.device, 'on', signal);
    if (signal.aborted) return;
    Object.assign(one, { answer, commands: one.commands + 1, sentAt: clock.now() });
  }

  function isHopeless({ answer, reading }: Progress): boolean {
    if (isFinal(answer) || isFinal(reading)) return true;
    return limits.failFast === true && answer?.kind === 'failed' && reading?.kind !== 'power';
  }

  for (const one of devices) if (!cancel.aborted) await send(one, cancel);
  const deadline = clock.now() + POWER_ON_TIMEOUT;
  for (let wait = FIRST_PAUSE; ; wait = Math.min(LONGEST_PAUSE, 2 * wait)) {
    for (const one of devices) {
      const signal = one.reading === undefined ? cancel : stop;
      if (signal.aborted || isOn(one) || isFinal(one.answer) || isFinal(one.reading)) continue;
      const reading = one.canRead ? await ports.call(one.device, 'status', signal) : undefined;
      if (!signal.aborted) one.reading = reading;
      const isDue = clock.now() >= one.sentAt + REPEAT_AFTER && clock.now() < deadline;
      if (isDue && needsCommand(one) && !isHopeless(one) && !isOver()) {
        await send(one, stop);
        wait = FIRST_PAUSE;
      }
    }
    const pending = devices.filter((one) => !isOn(one));
    if (pending.length === 0) return { kind: 'on', verified: devices.every(({ canRead }) => canRead) };
    if (isOver()) {
      // A node with two power supplies boots on one. The operator must still learn that the other one is off.
      const stuck = pending.filter((one) => one.commands > 1 || one.answer?.kind === 'failed');
      return stuck.length > 0 && pending.length < devices.length ? failure(stuck) : { kind: 'stopped' };
    }
    if (clock.now() >= deadline || pending.every(isHopeless)) return failure(pending);
    const isMute = pending.every(({ answer, reading }) => (reading ?? answer)?.kind === 'failed');
    await pause(clock, isMute ? AFTER_FAILURE : wait, stop);
  }
}

function isOn({ canRead, answer, reading }: Progress): boolean {
  return canRead ? reading?.kind === 'power' && reading.on : answer?.kind === 'ok';
}

/** An accepted command is not repeated while the power is unknown, because the node may have booted and shut down. */
function needsCommand({ answer, reading }: Progress): boolean {
  return reading?.kind === 'power' ? !reading.on : answer?.kind === 'failed';
}

/** Whether further calls would fail in the same way, or could lock the account. */
function isFinal(answer: AgentAnswer | undefined): boolean {
  return answer?.kind === 'failed' && (answer.failure === 'login' || answer.failure === 'missing');
}

function failure(pending: readonly Progress[]): PowerOnResult {
  return { kind: 'failed', reason: pending.map((one) => `${one.device.name}: ${cause(one)}`).join('; ') };
}

function cause({ answer, reading, commands }: Progress): string {
  if (answer?.kind === 'failed') return answer.reason;
  if (reading?.kind === 'failed')
    return `the command was accepted, but status cannot be read: ${reading.reason}`;
  return `status still reads off after ${commands} power-on ${commands === 1 ? 'command' : 'commands'}`;
}
