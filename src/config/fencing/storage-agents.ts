/** Fence agents that take a node's disks and leave it running: what else they need. */

import type { XmlElement } from '#src/config/xml/element.ts';
import type { FenceDevice, FenceMethod } from '../model.ts';
import type { Problems } from '../problems.ts';
import { programOf } from './idle-agents.ts';

/** Fence agents for SCSI reservations: a node takes another's away only while it has one itself. */
const RESERVATIONS: readonly string[] = ['fence_scsi', 'fence_mpath'];
/** Switches of storage networks. */
const SWITCHES: readonly string[] = [
  ...['fence_brocade', 'fence_sanbox2', 'fence_mcdata', 'fence_vixel', 'fence_cisco_mds', 'fence_ifmib'],
];
/** Fence agent for sanlock's leases: a node without a lease is reset by its own watchdog. */
const LEASES = 'fence_sanlock';

export function leavesRunning(agent: string): boolean {
  return [...RESERVATIONS, ...SWITCHES].includes(programOf(agent));
}

/** Whether a node that is fenced by this method keeps its power. */
export function keepsPower({ devices }: FenceMethod): boolean {
  return devices.length > 0 && devices.every(({ agent }) => leavesRunning(agent));
}

/** Reports devices of the methods that `<unfence>` does not turn on again, each once. */
export function reportNotGivenBack(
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

/** Why an agent needs `<unfence>`; undefined for one that does not. */
function needOf(agent: string): string | undefined {
  const program = programOf(agent);
  if (RESERVATIONS.includes(program)) return `${program} only works from a node that has registered so`;
  if (program === LEASES) return `${program} only works for a node that has taken its lease so`;
  return SWITCHES.includes(program) ? 'after a fence it stays without its disks' : undefined;
}
