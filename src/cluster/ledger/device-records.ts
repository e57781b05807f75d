/** The fence devices that a node cannot use, kept in the ledger (`devices:ID`) so that every node can report them. */
import type { Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export interface DeviceFault {
  /** The node that the device would fence. */
  readonly node: string;
  /** Device name as in fencing/agents/device-list.ts. */
  readonly device: string;
  /** Wall-clock ms. */
  readonly since: Millis;
  /** One line, without secrets. */
  readonly why: string;
  /** The device reported the node as off while the node was alive. */
  readonly saysOff?: true;
  /** The device is known to fail for another reason than the password. */
  readonly notPassword?: true;
}

/** The value of the record. A node without a record has no faults. */
export interface DevicesRecord {
  readonly faults: readonly DeviceFault[];
  /** How long a fence with the slowest device may take, in whole seconds. Set only if unusually long or unmeasured. */
  readonly slowMs?: Millis;
}

const DEVICES = 'devices:';
/** Keeps the ledger small however many devices cluster.xml lists. Faults with `saysOff` are always kept. */
const MAX_FAULTS = 64;

export function devicesKey(node: NodeId): string {
  return `${DEVICES}${node}`;
}

export function deviceFaults(ledger: Ledger, node: NodeId): readonly DeviceFault[] {
  const record = ledger.get(devicesKey(node))?.value as { readonly faults?: unknown } | null | undefined;
  return Array.isArray(record?.faults) ? record.faults.filter(isFault) : [];
}

/** The node's `slowMs`, or 0 if it has none. */
export function slowDevice(ledger: Ledger, node: NodeId): Millis {
  const record = ledger.get(devicesKey(node))?.value as { readonly slowMs?: unknown } | null | undefined;
  return typeof record?.slowMs === 'number' ? record.slowMs : 0;
}

/** Sorts the faults, so that equal records serialize identically. */
export function devicesRecord(faults: Iterable<DeviceFault>, slowMs: unknown = 0): DevicesRecord {
  const key = ({ node, device }: DeviceFault): string => `${node}/${device}`;
  const sorted = [...faults].sort((a, b) => (key(a) < key(b) ? -1 : 1));
  const places = MAX_FAULTS - sorted.filter(({ saysOff }) => saysOff).length;
  const kept = sorted.filter(({ saysOff }) => !saysOff).slice(0, Math.max(0, places));
  const slow = typeof slowMs === 'number' && slowMs > 0 ? { slowMs } : {};
  return { faults: sorted.filter((fault) => fault.saysOff === true || kept.includes(fault)), ...slow };
}

export function readDevices(text: string): DevicesRecord | undefined {
  try {
    const value = JSON.parse(text) as { readonly faults?: unknown; readonly slowMs?: unknown } | null;
    if (!Array.isArray(value?.faults)) return undefined;
    return devicesRecord(value.faults.filter(isFault), value.slowMs);
  } catch {
    return undefined;
  }
}

/** Checks each field, because a fault written by another version must not make a fence fail. */
function isFault(value: unknown): value is DeviceFault {
  const { node, device, since, why } = (value ?? {}) as Partial<Record<keyof DeviceFault, unknown>>;
  return [node, device, why].every((one) => typeof one === 'string') && typeof since === 'number';
}
