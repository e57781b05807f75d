/** Reads the power state from all devices of a method. It is off only if every device reports off. */
import type { Clock, Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { callAgent } from '#src/fencing/agents/calls.ts';
import { outagesOf, STABLE_FOR, type Trust } from '#src/fencing/agents/outages.ts';
import type { AgentAction, AgentAnswer, AgentPorts } from '#src/fencing/drivers/driver.ts';
import type { FenceProgress, Liveness } from '#src/fencing/fence-types.ts';
import type { PlannedPowerOff } from '#src/fencing/plan.ts';

/** The ports of one attempt. */
export interface AttemptPorts {
  readonly clock: Clock;
  readonly call: (
    device: FenceDevice,
    action: AgentAction,
    cancel: AbortSignal,
    isInTurn?: AgentPorts['isInTurn'],
  ) => Promise<AgentAnswer>;
  readonly report: (progress: FenceProgress) => void;
  /** Whether an "off" from the device is currently accepted. */
  readonly trust: (device: FenceDevice) => Trust;
  readonly liveness?: Liveness | undefined;
}

export function attemptPorts(
  ports: AgentPorts,
  node: string,
  liveness: Liveness | undefined,
  report: AttemptPorts['report'] = () => {},
): AttemptPorts {
  return {
    clock: ports.clock,
    call: (device, action, cancel, isInTurn) =>
      callAgent(isInTurn ? { ...ports, isInTurn } : ports, device, action, node, cancel),
    trust: (device) => outagesOf(ports.clock, device, node).trust(ports.isLate?.(node)),
    liveness,
    report,
  };
}

/** Returns evidence that the target is alive although these devices report it off, if there is any. */
export async function signOfLife(
  { liveness }: AttemptPorts,
  commands: readonly PlannedPowerOff[],
  cancel: AbortSignal,
): Promise<string | undefined> {
  const devices = powerDevices(commands);
  return devices.length === 0 ? undefined : liveness?.check(devices, cancel);
}

export function powerDevices(commands: readonly PlannedPowerOff[]): readonly FenceDevice[] {
  return commands.filter(({ leavesHostUp }) => leavesHostUp !== true).map(({ device }) => device);
}

const UNSTABLE = `reads off, but the device has failed since it last reported on and may have restarted; the reading is accepted once it has been stable for ${STABLE_FOR / 1_000} s`;

export type Reading =
  | { readonly kind: 'off'; readonly ms: Millis }
  | {
      readonly kind: 'on' | 'unreadable';
      readonly ms: Millis;
      readonly device: string;
      readonly reason: string;
      /** An immediate retry would have the same result. */
      readonly hopeless: boolean;
      /** The device rejected the login. */
      readonly isLoginRefused?: boolean;
    };

/** Reads the devices in order, and stops at the first one that does not read off. */
export async function readAll(
  ports: AttemptPorts,
  commands: readonly PlannedPowerOff[],
  cancel: AbortSignal,
): Promise<Reading> {
  let ms = 0;
  let unstable: string | undefined;
  for (const { device, leavesHostUp } of commands) {
    const answer = await ports.call(device, 'status', cancel);
    ms += answer.ms;
    if (answer.kind === 'power' && !answer.on) {
      if (leavesHostUp !== true && ports.trust(device) !== 'trusted') unstable ??= device.name;
      continue;
    }
    const failure = answer.kind === 'failed' ? answer.failure : undefined;
    const isLoginRefused = failure === 'login';
    const hopeless = isLoginRefused || failure === 'timeout' || failure === 'missing';
    const kind = answer.kind === 'power' ? 'on' : 'unreadable';
    return {
      kind,
      ms,
      device: device.name,
      reason: agentMessage(answer, ''),
      hopeless,
      isLoginRefused,
    };
  }
  if (unstable === undefined) return { kind: 'off', ms };
  return { kind: 'unreadable', ms, device: unstable, reason: UNSTABLE, hopeless: true };
}

/** Describes a reading, to follow the word "status". `known` is a reason that the message already contains. */
export function agentMessage(reading: AgentAnswer, known: string): string {
  if (reading.kind === 'failed')
    return reading.reason === known ? 'cannot be read either' : `cannot be read: ${reading.reason}`;
  return reading.kind === 'power' && reading.doubt !== undefined
    ? `still reads on: ${reading.doubt}`
    : 'still reads on';
}
