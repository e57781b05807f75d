/** The context of one fence_ipmi call: the known properties of the BMC, and the deadline. */
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { type AgentPorts, type Failed, failed } from '#src/fencing/drivers/driver.ts';
import { passwordOf } from '#src/fencing/drivers/password.ts';
import { type Keeper, keeperOf } from './keeper.ts';
import { activityOf, type Learned, recall } from './memory.ts';
import type { Refusal } from './messages.ts';
import type { Session, SessionFailure } from './session.ts';
import { type IpmiSettings, readSettings } from './settings.ts';

export const IPMI_AGENT = 'fence_ipmi';

export interface Call {
  readonly ports: AgentPorts;
  readonly device: FenceDevice;
  readonly settings: IpmiSettings;
  /** Runs password_script at most once. A kept session does not need it. */
  readonly password: () => ReturnType<typeof passwordOf>;
  readonly learned: Learned;
  readonly keeper: Keeper;
  /** The remainder of the device's timeout. */
  readonly left: () => Millis;
  readonly cancel: AbortSignal | undefined;
  /** Aborted when the call is canceled or times out. */
  readonly stop: AbortSignal;
}

/** The outcome of a session or a login attempt. `refusal` is the message to show if the BMC refused. */
export type Run =
  | {
      readonly kind: 'ran';
      readonly session: Session;
      readonly refusal: string;
      readonly cause?: Refusal | undefined;
    }
  | Failed;

/** Closes the session of the sensors first, unless `sparesSensors` is set. */
export async function withCall<T>(
  ports: AgentPorts,
  device: FenceDevice,
  cancel: AbortSignal | undefined,
  work: (call: Call) => Promise<T>,
  sparesSensors = false,
): Promise<T | Failed> {
  const { clock, datagrams } = ports;
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit') return failed('refused', settings.reason);
  const until = clock.now() + device.timeout;
  const left = (): Millis => Math.max(0, until - clock.now());
  const late = new AbortController();
  const disarm = clock.after(device.timeout, () => late.abort());
  let password: ReturnType<Call['password']> | undefined;
  const activity = activityOf(datagrams, settings);
  if (!sparesSensors) activity.interrupt?.();
  activity.calls += 1;
  try {
    return await work({
      ports,
      device,
      settings,
      left,
      cancel,
      password: () => (password ??= passwordOf(ports, settings, device.attributes, left(), cancel)),
      learned: recall(datagrams, settings),
      keeper: keeperOf(datagrams, settings),
      stop: cancel === undefined ? late.signal : AbortSignal.any([cancel, late.signal]),
    });
  } finally {
    activity.calls -= 1;
    disarm();
  }
}

/** Whether the call goes through ipmitool from the start. */
export function usesIpmitool({ settings, learned }: Pick<Call, 'settings' | 'learned'>): boolean {
  return settings.ipmitoolFor !== undefined || learned.foreign;
}

export function hindered(by: SessionFailure, refusal = ''): Run {
  return { kind: 'ran', session: { kind: 'hindered', by }, refusal };
}
