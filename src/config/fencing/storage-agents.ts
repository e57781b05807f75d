/** Requirements of fence agents that cut off a node's storage and leave the node running. */

import type { XmlElement } from '#src/config/xml/element.ts';
import type { FenceDevice, FenceMethod, NodeConfig } from '../model.ts';
import type { Problems } from '../reading/problems.ts';
import { programOf } from './idle-agents.ts';

/** Agents for SCSI reservations. A node can remove another node's registration only while it is registered itself. */
const RESERVATIONS: readonly string[] = ['fence_scsi', 'fence_mpath'];
/** Agents for SAN switches. */
const SWITCHES: readonly string[] = [
  ...['fence_brocade', 'fence_sanbox2', 'fence_mcdata', 'fence_vixel', 'fence_cisco_mds', 'fence_ifmib'],
];
/** The agent for sanlock leases. A node that loses its lease is reset by its own watchdog. */
const LEASES = 'fence_sanlock';

export function leavesRunning(agent: string): boolean {
  return [...RESERVATIONS, ...SWITCHES].includes(programOf(agent));
}

/** Whether a node that is fenced by this method stays powered on. */
export function keepsPower({ devices }: FenceMethod): boolean {
  return devices.length > 0 && devices.every(({ agent }) => leavesRunning(agent));
}

/** Reports each fence device that needs a matching entry in `<unfence>` and has none. */
export function reportMissingUnfence(
  node: XmlElement,
  { fence, unfence }: { readonly fence: readonly FenceMethod[]; readonly unfence: readonly FenceDevice[] },
  problems: Problems,
): void {
  const given = new Set(unfence.map(({ name }) => name));
  const name = node.attributes.get('name')?.value ?? '';
  const all = new Map(fence.flatMap(({ devices }) => devices).map((device) => [device.name, device.agent]));
  for (const [device, agent] of all) {
    const why = needOf(agent);
    if (why === undefined || given.has(device)) continue;
    const message = `node "${name}" has no <unfence> with device "${device}": ${why}`;
    problems.warning(node, message, `add <unfence><device name="${device}" .../></unfence>`);
  }
}

/** Returns the reason why an agent needs `<unfence>`, or undefined if it does not. */
function needOf(agent: string): string | undefined {
  const program = programOf(agent);
  if (RESERVATIONS.includes(program))
    return `${program} works only from a node that has registered by unfencing`;
  if (program === LEASES) return `${program} works only for a node that has acquired its lease by unfencing`;
  return SWITCHES.includes(program)
    ? 'the node does not regain storage access after it is fenced'
    : undefined;
}

/** Whether the method leaves the node running. A device that the node re-enables itself does not control its power. */
export function isStorageMethod({ unfence = [] }: NodeConfig, method: FenceMethod): boolean {
  return keepsPower(method) || method.devices.every(({ name }) => unfence.some((one) => one.name === name));
}
