/** The fence devices that a node cannot use, kept in the ledger (`devices:ID`) so that every node can report them. */

import { type Infer, list, number, object, onlyTrue, optional, text } from '#src/api/types/schema.ts';
import { defineFact } from '#src/cluster/base/fact.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { isObject } from '#src/wire/record-kind.ts';

export type DeviceFault = Infer<typeof DeviceFault>;
const DeviceFault = object({
  /** The node that the device would fence. */
  node: text(),
  /** Device name as in fencing/agents/device-list.ts. */
  device: text(),
  /** Wall-clock ms. */
  since: number(),
  /** One line, without secrets. */
  why: text(),
  /** The device reported the node as off while the node was alive. */
  saysOff: optional(onlyTrue()),
  /** The device is known to fail for another reason than the password. */
  notPassword: optional(onlyTrue()),
});

/** See `Latency`. It applies to the node's first fence device. */
export type DeviceLatency = Infer<typeof DeviceLatency>;
const DeviceLatency = object({ node: number(), readingMs: number(), fenceMs: number() });

const DevicesRecord = object({
  faults: list(DeviceFault),
  /** How long a fence with the slowest device may take, in whole seconds. See cluster/fencing/off-times.ts. */
  slowMs: optional(number()),
  /** Only for devices that are noticeably slow. */
  latencies: optional(list(DeviceLatency)),
});

/** Keeps the ledger small however many devices cluster.xml lists. Faults with `saysOff` are always kept. */
const MAX_FAULTS = 64;

export const DEVICES = defineFact({
  prefix: 'devices',
  schema: DevicesRecord,
  normalize({ faults, slowMs = 0, latencies = [] }) {
    const key = ({ node, device }: DeviceFault): string => `${node}/${device}`;
    const sorted = faults.toSorted((a, b) => (key(a) < key(b) ? -1 : 1));
    const places = MAX_FAULTS - sorted.filter(({ saysOff }) => saysOff).length;
    const kept = sorted.filter(({ saysOff }) => !saysOff).slice(0, Math.max(0, places));
    return {
      faults: sorted.filter((fault) => fault.saysOff === true || kept.includes(fault)),
      ...(slowMs > 0 && { slowMs }),
      ...(latencies.length > 0 && { latencies: latencies.slice(0, MAX_FAULTS) }),
    };
  },
  isEmpty: ({ faults, slowMs, latencies }) => faults.length === 0 && !slowMs && !latencies?.length,
  // An entry that another version has written must not hide a distrusted or slow device from a fence.
  salvage(stored) {
    const { faults, slowMs } = isObject(stored) ? stored : {};
    return {
      faults: Array.isArray(faults) ? faults.filter((one) => conforms(DeviceFault, one)) : [],
      ...(typeof slowMs === 'number' && { slowMs }),
    };
  },
});

export function deviceFaults(ledger: Ledger, node: NodeId): readonly DeviceFault[] {
  return DEVICES.read(ledger, node)?.faults ?? [];
}

/** The names of the nodes that have no fence device, or one that a node cannot use. */
export function unfenceable(nodes: readonly NodeConfig[], ledger: Ledger): readonly string[] {
  const faulty = nodes.flatMap(({ id }) => deviceFaults(ledger, id)).map(({ node }) => node);
  return nodes.flatMap((node) =>
    faulty.includes(node.name) || !deviceMethods(node).length ? node.name : [],
  );
}
