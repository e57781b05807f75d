/** Fence devices that a node can't use, kept in the ledger (`devices:ID`) so that every node can report them. Pure. */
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
  /** The device read the node's power as off while the node was alive. */
  readonly saysOff?: true;
}

/** Value of the record. A node without one has no faults. */
export interface DevicesRecord {
  readonly faults: readonly DeviceFault[];
  /** Time that a fence by the slowest device may take, ms in whole seconds; only where it is unusually long. */
  readonly slowMs?: Millis;
}

const DEVICES = 'devices:';
/** Faults kept: the ledger must stay small whatever cluster.xml names. Those with `saysOff` are always kept. */
const MOST_FAULTS = 64;

export function devicesKey(node: NodeId): string {
  return `${DEVICES}${node}`;
}

export function deviceFaults(ledger: Ledger, node: NodeId): readonly DeviceFault[] {
  const record = ledger.get(devicesKey(node))?.value as { readonly faults?: unknown } | null | undefined;
  return Array.isArray(record?.faults) ? record.faults.filter(isFault) : [];
}

/** `slowMs` of that node's record; 0 without one. */
export function slowDevice(ledger: Ledger, node: NodeId): Millis {
  const record = ledger.get(devicesKey(node))?.value as { readonly slowMs?: unknown } | null | undefined;
  return typeof record?.slowMs === 'number' ? record.slowMs : 0;
}

/** Record with sorted faults, so that equal records are equal as text. */
export function devicesRecord(faults: Iterable<DeviceFault>, slowMs: unknown = 0): DevicesRecord {
  const key = ({ node, device }: DeviceFault): string => `${node}/${device}`;
  const sorted = [...faults].sort((a, b) => (key(a) < key(b) ? -1 : 1));
  const places = MOST_FAULTS - sorted.filter(({ saysOff }) => saysOff).length;
  const told = sorted.filter(({ saysOff }) => !saysOff).slice(0, Math.max(0, places));
  const slow = typeof slowMs === 'number' && slowMs > 0 ? { slowMs } : {};
  return { faults: sorted.filter((fault) => fault.saysOff === true || told.includes(fault)), ...slow };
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

/** Checks each field: another version may have written the fault, and no fence may fail for that. */
function isFault(value: unknown): value is DeviceFault {
  const { node, device, since, why } = (value ?? {}) as Partial<Record<keyof DeviceFault, unknown>>;
  return [node, device, why].every((one) => typeof one === 'string') && typeof since === 'number';
}
