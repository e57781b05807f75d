/** Reads the power of a node that nobody is about to shoot. Changes nothing on any device. */
import type { FenceDevice, FenceMethod, NodeConfig } from '#src/config/model.ts';
import { checkDevice } from '#src/fencing/agents/calls.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import {
  deviceMethods,
  fenceDevices,
  type ListedDevice,
  sameDevice,
} from '#src/fencing/agents/device-list.ts';
import { look } from '#src/fencing/attempt.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import type { Liveness } from '#src/fencing/fence-types.ts';
import { planMethod } from '#src/fencing/plan.ts';
import { attemptPorts } from '#src/fencing/readings.ts';
import { type Millis, pause } from '#src/host/ports.ts';

export type Power =
  /** `proof`, in words: every device of a method read off twice, a second apart, and none of them is doubted. */
  | { readonly is: 'off'; readonly proof: string }
  | { readonly is: 'on'; readonly device: string }
  | { readonly is: 'unknown' };

/** Reads the power by the first method that can tell. Never rejects; bounded by the timeouts of the devices. */
export async function readPower(
  ports: AgentPorts & { readonly catalog: AgentCatalog },
  node: { readonly name: string; readonly fence: readonly FenceMethod[] },
  cancel: AbortSignal,
  doubted: (device: FenceDevice) => boolean,
  liveness: Liveness,
): Promise<Power> {
  const agents = new Set(node.fence.flatMap(({ devices }) => devices.map(({ agent }) => agent)));
  const known = await Promise.all(
    [...agents].map(async (agent) => [agent, await ports.catalog.metadata(agent)] as const),
  );
  const abilities = new Map(known);
  const plans = node.fence.map((method) =>
    planMethod(method, 'off', (agent) => abilities.get(agent), doubted),
  );
  const found = await look(attemptPorts(ports, node.name, liveness), plans, cancel);
  if (found.kind === 'found') return { is: 'off', proof: found.proof.evidence };
  return found.device === undefined ? { is: 'unknown' } : { is: 'on', device: found.device };
}

/**
 * Finds a device that reads on; undefined when none does, or when all devices of one method read off, which is proof. A
 * device that has not answered `within` that time can't be read. Never rejects.
 */
export async function readsOn(
  ports: AgentPorts,
  node: NodeConfig,
  within: Millis,
): Promise<string | undefined> {
  const late = new AbortController();
  const done = new AbortController();
  void pause(ports.clock, within, done.signal).then(() => late.abort());
  const devices = fenceDevices(node);
  const readings = new Map<ListedDevice, 'on' | 'off' | undefined>();
  /** Asks the entries of one device one after the other, as it may allow a single session. */
  const inTurn = async (ofOne: readonly ListedDevice[]): Promise<void> => {
    for (const listed of ofOne) {
      if (late.signal.aborted) return;
      const check = await checkDevice(ports, listed.device, node.name, late.signal);
      readings.set(listed, check.ok ? check.power : undefined);
    }
  };
  await Promise.all([...Map.groupBy(devices, ({ device }) => device.name).values()].map(inTurn));
  done.abort();
  const reading = (device: ListedDevice['device']) =>
    readings.get(devices.find((listed) => sameDevice(listed.device, device)) as ListedDevice);
  const isOff = deviceMethods(node).some(
    (method) => method.devices.length > 0 && method.devices.every((device) => reading(device) === 'off'),
  );
  return isOff ? undefined : devices.find((listed) => readings.get(listed) === 'on')?.label;
}
