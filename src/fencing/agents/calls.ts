/** Calls fence devices through their drivers, for single actions, periodic checks and device tests. */
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import {
  type AgentAction,
  type AgentAnswer,
  type AgentPorts,
  type Answer,
  type DeviceDetails,
  type Latency,
  logAnswer,
} from '#src/fencing/drivers/driver.ts';
import { compatibleDriver, driverOf, rulesOutPassword } from '#src/fencing/drivers/select.ts';
import type { AgentCatalog } from './catalog.ts';
import type { ListedDevice } from './device-list.ts';
import { outagesOf } from './outages.ts';

/** Calls the device's driver (see `FenceDriver.call`) and records outages. */
export function callAgent(
  ports: AgentPorts,
  device: FenceDevice,
  action: AgentAction,
  nodeName: string,
  cancel?: AbortSignal,
): Promise<AgentAnswer> {
  return recorded(ports, device, action, nodeName, () =>
    driverOf(device.agent).call(ports, device, action, nodeName, cancel),
  );
}

/** Whether the device responds without a login. A device that cannot be tested in this way yields false. */
export async function pingDevice(ports: AgentPorts, device: FenceDevice, nodeName: string): Promise<boolean> {
  const answer = driverOf(device.agent).ping?.(ports, device);
  return (
    answer !== undefined && (await recorded(ports, device, 'monitor', nodeName, () => answer)).kind === 'ok'
  );
}

async function recorded(
  ports: AgentPorts,
  device: FenceDevice,
  action: AgentAction,
  nodeName: string,
  call: () => Promise<Answer>,
): Promise<AgentAnswer> {
  const began = ports.clock.now();
  const outages = outagesOf(ports.clock, device, nodeName);
  const isEarly = ports.isLate?.(nodeName);
  outages.begin();
  const result = await call();
  const answer = { ...result, ms: Math.max(0, Math.round(ports.clock.now() - began)) };
  logAnswer(ports.log, device, action, nodeName, answer);
  outages.record(action, answer, isEarly);
  return answer;
}

export type DeviceCheck =
  | {
      readonly ok: true;
      /** Undefined if the agent cannot read the power state. */
      readonly power: 'on' | 'off' | undefined;
      /** The response time, without one-time discovery. The fence delay is estimated from it. */
      readonly ms: Millis;
      readonly latency?: Latency;
    }
  /** `reason` is one line for an administrator, without secrets. */
  | { readonly ok: false; readonly reason: string; readonly ms: Millis; readonly notPassword?: true };

/**
 * Checks the device with `status`, or with `monitor` if the agent does not support `status`. Changes nothing on the
 * device. Never rejects, and settles within twice the device's timeout. If the daemon's catalog is passed, this also
 * caches the metadata that a failover will need.
 */
export async function checkDevice(
  ports: AgentPorts & { readonly catalog?: AgentCatalog },
  device: FenceDevice,
  nodeName: string,
  cancel?: AbortSignal,
): Promise<DeviceCheck> {
  const metadata = await ports.catalog?.metadata(device.agent);
  const action = metadata === undefined || metadata.actions.has('status') ? 'status' : 'monitor';
  const answer = await callAgent(ports, device, action, nodeName, cancel);
  switch (answer.kind) {
    case 'ok':
      return { ok: true, power: undefined, ms: answer.ms };
    case 'power':
      return {
        ok: true,
        power: answer.on ? 'on' : 'off',
        ms: Math.max(0, answer.ms - (answer.discoveryMs ?? 0)),
        ...(answer.latency && { latency: answer.latency }),
      };
    case 'failed':
      return {
        ok: false,
        reason: answer.reason,
        ms: answer.ms,
        ...(rulesOutPassword(device.agent, answer) && { notPassword: true }),
      };
  }
}

/** The test result from one node. It is plain data because it is sent to the coordinator. */
export interface DeviceTest extends DeviceDetails {
  readonly device: string;
  readonly method: string;
  /** Whether the login succeeded and the device reported its status. */
  readonly ok: boolean;
  /** The reason for a failure; otherwise empty. */
  readonly why: string;
  /** See `rulesOutPassword`. */
  readonly notPassword?: true;
  /** Undefined if the device cannot read the power state. */
  readonly power: 'on' | 'off' | undefined;
  /** How long the `status` call took. */
  readonly ms: Millis;
}

/** Tests a device without switching the power. Never rejects; settles within twice its timeout plus a minute. */
export async function testDevice(
  ports: AgentPorts & { readonly catalog?: AgentCatalog },
  { label, method, device }: ListedDevice,
  nodeName: string,
): Promise<DeviceTest> {
  const unseen = { right: 'unseen', privilege: undefined, identity: undefined } as const;
  const about = { device: label, method };
  const check = await checkDevice(ports, device, nodeName);
  if (!check.ok) {
    const { reason: why, ...failure } = check;
    return { ...about, ...unseen, ...failure, why, power: undefined };
  }
  const found = { ...about, ok: true, why: '', power: check.power, ms: check.ms };
  return { ...found, ...((await compatibleDriver(device.agent)?.inspect?.(ports, device)) ?? unseen) };
}
