/**
 * Executes one attempt with one fence method: precheck, power off and verify. The exit code of the power-off
 * command is not proof. The target is confirmed off when every device that can read the power reports off twice in a
 * row, and the target shows no sign of life afterwards.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { type AgentFailure, type Answer, isUnreachable } from '#src/fencing/drivers/driver.ts';
import { rulesOutPassword } from '#src/fencing/drivers/select.ts';
import type { Confirmation } from '#src/fencing/fence-types.ts';
import type { MethodPlan, UnusableMethod } from '#src/fencing/plan.ts';
import { pollingTime, powerWait } from '#src/fencing/power-times.ts';
import { type AttemptPorts, agentMessage, powerDevices, readAll, signOfLife } from '#src/fencing/readings.ts';

export interface AttemptFailure {
  readonly kind: 'failed';
  readonly device: string;
  readonly reason: string;
  /** The device did not respond. */
  readonly unreachable?: true;
  /** See `rulesOutPassword`. */
  readonly notPassword?: true;
  /** The device rejected the login, and its driver sends the password again after this time. */
  readonly retryIn?: Millis;
}

/** Every device of the method has accepted its command or reads off. Nothing is proven yet. */
export interface PowerOffResult {
  readonly kind: 'sent';
  readonly agentMs: Millis;
  readonly shotMs: Millis;
  /** Whether the method's only device read off after the command, which serves as the first of the two readings. */
  readonly readOff: boolean;
}

/** The node's turn in the fence race ended before the command could be sent. */
export interface Postponed {
  readonly kind: 'postponed';
}

export type Proof = { readonly kind: 'proven' } & Omit<Confirmation, 'shotMs' | 'powerOn' | 'method'>;

/** The result of the precheck, which is `found` if it confirms that the target is off. */
export type PowerCheck =
  | { readonly kind: 'found'; readonly plan: MethodPlan; readonly proof: Proof }
  /** `device` is a device that reads on, if there is one. */
  | { readonly kind: 'nothing'; readonly device?: string };

/** The interval between readings. The first intervals are shorter. */
const BETWEEN_READINGS: Millis = 1_000;
const FIRST_PAUSE: Millis = 125;
/** The pause between the two precheck readings. After a command there is no such pause, because agents are slow. */
const PRECHECK_INTERVAL: Millis = 1_000;
/** The timeout of the reading after a failed command. It is short so that a dead device does not delay the fence. */
const DOUBT_TIMEOUT: Millis = 10_000;
/** How long packets that the target sent before it lost power may still arrive. */
export const IN_FLIGHT: Millis = 5_000;
const DOUBTED = 'the device reported off while the node was alive, so it is not trusted until it reports on';
/** Failures in which no command reached the device, and a reading would fail in the same way. */
const NOT_SENT: readonly AgentFailure[] = ['missing', 'cancelled', 'silent', 'login'];

const POSTPONED: Postponed = { kind: 'postponed' };

/**
 * Sends the power-off command to each device in order. If a command fails, continues only if the device reads off.
 * `isInTurn` applies only to the first device, because a turn is long enough for all devices of a method.
 */
export async function powerOff(
  ports: AttemptPorts,
  plan: MethodPlan,
  cancel: AbortSignal,
  isInTurn: () => boolean = () => true,
): Promise<PowerOffResult | Postponed | AttemptFailure> {
  let commandMs = 0;
  let readMs = 0;
  let readOff = false;
  for (const { device, verifiable, doubted, leavesHostUp } of plan.off) {
    if (cancel.aborted) return failed(device, 'canceled');
    if (doubted === true) {
      const before = await ports.call(device, 'status', cancel);
      readMs += before.ms;
      if (before.kind !== 'power')
        return failed(device, `status ${agentMessage(before, '')}; ${DOUBTED}`, before);
      if (!before.on) return failed(device, `status reads off before the power-off command; ${DOUBTED}`);
    } else if (verifiable && leavesHostUp !== true && ports.trust(device) !== 'trusted') {
      // An "on" before the command restores the trust, which saves the wait for a stable "off".
      const before = await ports.call(device, 'status', cancel);
      readMs += before.ms;
      if (before.kind === 'failed') return failed(device, before.reason, before);
    }
  }
  if (!isInTurn()) return POSTPONED;
  for (const [index, { device, command, verifiable }] of plan.off.entries()) {
    if (cancel.aborted) return failed(device, 'canceled');
    ports.report({
      type: 'shot',
      method: plan.method,
      device: device.name,
      action: command,
    });
    const answer = await ports.call(device, command, cancel, index === 0 ? isInTurn : undefined);
    commandMs += answer.ms;
    if (answer.kind === 'ok') readOff = plan.off.length === 1 && verifiable && answer.readOff === true;
    if (answer.kind !== 'failed') continue;
    if (answer.failure === 'postponed') return POSTPONED;
    if (!verifiable || NOT_SENT.includes(answer.failure)) return failed(device, answer.reason, answer);
    const reading = await ports.call(
      { ...device, timeout: Math.min(device.timeout, DOUBT_TIMEOUT) },
      'status',
      cancel,
    );
    readMs += reading.ms;
    if (reading.kind === 'power' && !reading.on) continue;
    return failed(
      device,
      `${answer.reason}; status ${agentMessage(reading, answer.reason)}`,
      answer,
      reading,
    );
  }
  const wait = powerWait(devicesOf(plan));
  if (wait > 0) await pause(ports.clock, wait, cancel);
  return { kind: 'sent', agentMs: commandMs + readMs, shotMs: commandMs, readOff: readOff && wait === 0 };
}

/**
 * Polls the power state until the target is confirmed off, for at most `pollingTime` plus one reading. A timeout, a
 * rejected login or a missing agent ends the polling immediately.
 *
 * If `readOff` is set, the power-off call has already provided the first of the two readings. The second is always a
 * separate call, because two readings in one session could both return a value that the device cached when it received
 * the command. If the devices read off but the target still responds, polling continues as if they read on, because
 * the power may take a moment to drop or packets may still be in flight.
 */
export async function verify(
  ports: AttemptPorts,
  plan: MethodPlan,
  readOff: boolean,
  cancel: AbortSignal,
): Promise<Proof | AttemptFailure> {
  const provable = plan.off.filter(({ verifiable }) => verifiable);
  let agentMs = 0;
  // If no device can read the power, the success of the agents is the only evidence.
  let offs = provable.length === 0 ? 2 : Number(readOff);
  let hasResponded = false;
  let deadline = ports.clock.now() + pollingTime(devicesOf(plan));
  const isOver = (): boolean => ports.clock.now() >= deadline || cancel.aborted;
  for (let wait = FIRST_PAUSE; ; wait = Math.min(BETWEEN_READINGS, 2 * wait)) {
    while (offs < 2) {
      const reading = await readAll(ports, provable, cancel);
      agentMs += reading.ms;
      if (reading.kind !== 'off') {
        if (reading.hopeless || isOver())
          return failed(reading.device, `after the power-off command, status ${reading.reason}`);
        break;
      }
      offs += 1;
    }
    if (offs === 2) {
      const readAt = ports.clock.now();
      const sign = await signOfLife(ports, plan.off, cancel);
      const checkMs = ports.clock.now() - readAt;
      const verified = provable.length > 0;
      if (sign === undefined)
        return { kind: 'proven', evidence: evidence(plan), verified, alreadyOff: false, agentMs, checkMs };
      // Extend the deadline once, so that a late packet from the target does not cause a slow device to be distrusted.
      if (!hasResponded) deadline = Math.max(deadline, ports.clock.now() + IN_FLIGHT);
      hasResponded = true;
      if (isOver()) return cancel.aborted ? failed('', 'canceled') : rejected(ports, plan, sign);
    }
    offs = 0;
    await pause(ports.clock, wait, cancel);
  }
}

/** Fails an attempt because the target showed a sign of life, described by `sign`, while its devices reported "off". */
export function rejected(ports: AttemptPorts, plan: MethodPlan, sign: string): AttemptFailure {
  ports.liveness?.contradicted(powerDevices(plan.off.filter(({ verifiable }) => verifiable)), sign);
  return failed(powerDevices(plan.off)[0] ?? '', `the device reports off, but the node is alive: ${sign}`);
}

/**
 * The precheck. Uses the first method that responds, and confirms the target off if all its devices read off twice.
 * Devices that reject the login are added to `refused`, and methods with a device in that set are skipped.
 */
export async function checkPower(
  ports: AttemptPorts,
  plans: readonly (MethodPlan | UnusableMethod)[],
  cancel: AbortSignal,
  refused = new Set<string>(),
): Promise<PowerCheck> {
  for (const plan of plans) {
    if (
      plan.kind === 'unusable' ||
      !plan.off.every(
        ({ device, cutsPower, doubted }) => cutsPower && doubted !== true && !refused.has(device.name),
      )
    )
      continue;
    const first = await readAll(ports, plan.off, cancel);
    if (cancel.aborted) return { kind: 'nothing' };
    if (first.kind === 'unreadable' && first.isLoginRefused === true) refused.add(first.device);
    if (first.kind === 'unreadable') continue;
    if (first.kind === 'on') return { kind: 'nothing', device: first.device };
    // The coordinator of an earlier view may just have sent a power-off command, so `power_wait` applies here too.
    await pause(ports.clock, Math.max(PRECHECK_INTERVAL, powerWait(devicesOf(plan))), cancel);
    const second = await readAll(ports, plan.off, cancel);
    if (second.kind !== 'off') return { kind: 'nothing' };
    if ((await signOfLife(ports, plan.off, cancel)) !== undefined || cancel.aborted)
      return { kind: 'nothing' };
    const agentMs = first.ms + second.ms;
    const description = 'already off (status read off twice, a second apart, before any power-off command)';
    return {
      kind: 'found',
      plan,
      proof: {
        kind: 'proven',
        evidence: description,
        verified: true,
        alreadyOff: true,
        agentMs,
      },
    };
  }
  return { kind: 'nothing' };
}

function devicesOf(plan: MethodPlan): readonly FenceDevice[] {
  return plan.off.map(({ device }) => device);
}

function evidence(plan: MethodPlan): string {
  const provable = plan.off.filter(({ verifiable }) => verifiable).map(({ device }) => device.name);
  const blind = plan.off
    .filter(({ verifiable }) => !verifiable)
    .map(
      ({ device, command }) =>
        `${device.agent} (${device.name}) reported a successful ${command}, but cannot verify it`,
    );
  const proven =
    provable.length > 0 ? [`status read off twice on ${[...new Set(provable)].join(' and ')}`] : [];
  return [...proven, ...blind].join('; ');
}

function failed(device: FenceDevice | string, reason: string, ...answers: readonly Answer[]): AttemptFailure {
  const retryIn = answers.find((one) => one.kind === 'failed')?.retryIn;
  const notPassword =
    typeof device !== 'string' && answers.some((one) => rulesOutPassword(device.agent, one));
  return {
    kind: 'failed',
    device: typeof device === 'string' ? device : device.name,
    reason,
    ...(answers.some(isUnreachable) && { unreachable: true }),
    ...(notPassword && { notPassword }),
    ...(retryIn !== undefined && { retryIn }),
  };
}
