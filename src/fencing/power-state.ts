/** Reads the power state of a node outside a fence job. Changes nothing on any device. */
import { type Millis, pause } from '#src/base/ports.ts';
import type { FenceDevice, FenceMethod, NodeConfig } from '#src/config/model.ts';
import { checkDevice } from '#src/fencing/agents/calls.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import {
  deviceMethods,
  fenceDevices,
  type ListedDevice,
  sameDevice,
} from '#src/fencing/agents/device-list.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import { checkPower } from './attempt.ts';
import type { Liveness } from './fence-types.ts';
import { type MethodPlan, planMethod, type UnusableMethod } from './plan.ts';
import { attemptPorts } from './readings.ts';

export type Power =
  /** Every device of a method read off twice, a second apart, and all are trusted. `proof` describes this. */
  | { readonly is: 'off'; readonly proof: string }
  | { readonly is: 'on'; readonly device: string }
  | { readonly is: 'unknown' };

/** Plans a power-off with each method. */
export async function planAll(
  catalog: AgentCatalog,
  methods: readonly FenceMethod[],
  doubted: (device: FenceDevice) => boolean,
): Promise<readonly (MethodPlan | UnusableMethod)[]> {
  const agents = new Set(methods.flatMap(({ devices }) => devices.map(({ agent }) => agent)));
  const known = await Promise.all(
    [...agents].map(async (agent) => [agent, await catalog.metadata(agent)] as const),
  );
  const abilities = new Map(known);
  return methods.map((method) => planMethod(method, 'off', (agent) => abilities.get(agent), doubted));
}

/** Uses the first method that can read the power. Never rejects, and is bounded by the devices' timeouts. */
export async function readPower(
  ports: AgentPorts & { readonly catalog: AgentCatalog },
  node: { readonly name: string; readonly fence: readonly FenceMethod[] },
  cancel: AbortSignal,
  doubted: (device: FenceDevice) => boolean,
  liveness: Liveness,
): Promise<Power> {
  const plans = await planAll(ports.catalog, node.fence, doubted);
  const found = await checkPower(attemptPorts(ports, node.name, liveness), plans, cancel);
  if (found.kind === 'found') return { is: 'off', proof: found.proof.evidence };
  return found.device === undefined ? { is: 'unknown' } : { is: 'on', device: found.device };
}

/**
 * Returns the label of a device that reads on. Returns undefined if there is none, or if all devices of one method read
 * off, which proves that the node is off. A device that takes longer than `within` is treated as unreadable. Never
 * rejects.
 */
export async function readsOn(
  ports: AgentPorts,
  node: NodeConfig,
  within: Millis,
): Promise<string | undefined> {
  const { isOff, on } = await readDevices(ports, node, within);
  return isOff ? undefined : on;
}

/** Whether all devices of one method read off. This single reading is no proof. Never rejects. */
export async function readsOff(
  ports: AgentPorts,
  node: NodeConfig,
  within: Millis,
  cancel: AbortSignal,
): Promise<boolean> {
  return (await readDevices(ports, node, within, cancel)).isOff;
}

async function readDevices(
  ports: AgentPorts,
  node: NodeConfig,
  within: Millis,
  cancel?: AbortSignal,
): Promise<{ readonly isOff: boolean; readonly on: string | undefined }> {
  const late = new AbortController();
  const done = new AbortController();
  const over = cancel === undefined ? done.signal : AbortSignal.any([done.signal, cancel]);
  void pause(ports.clock, within, over).then(() => late.abort());
  const devices = fenceDevices(node);
  const readings = new Map<ListedDevice, 'on' | 'off' | undefined>();
  /** Checks the entries of one device sequentially, because it may allow only one session. */
  const checkSequentially = async (ofOne: readonly ListedDevice[]): Promise<void> => {
    for (const listed of ofOne) {
      if (late.signal.aborted) return;
      const check = await checkDevice(ports, listed.device, node.name, late.signal);
      readings.set(listed, check.ok ? check.power : undefined);
    }
  };
  await Promise.all([...Map.groupBy(devices, ({ device }) => device.name).values()].map(checkSequentially));
  done.abort();
  const reading = (device: ListedDevice['device']) =>
    readings.get(devices.find((listed) => sameDevice(listed.device, device)) as ListedDevice);
  const isOff = deviceMethods(node).some(
    (method) => method.devices.length > 0 && method.devices.every((device) => reading(device) === 'off'),
  );
  return { isOff, on: devices.find((listed) => readings.get(listed) === 'on')?.label };
}
