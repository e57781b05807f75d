/**
 * Faults at the lab's switch that drop packets without affecting the carrier. They form one nftables ruleset that is replaced
 * atomically, so that a partition of five nodes happens at one instant.
 */
import type { NetworkName } from './network.ts';
import { must } from './run.ts';

/** Packets from one node to another get lost; the other direction is another fault. */
export interface Fault {
  readonly from: string;
  readonly to: string;
  /** The percentage of packets that are dropped at random. Default 100. */
  readonly percent?: number;
  /** Drops only IP packets longer than this, like a smaller MTU that the hosts are unaware of. */
  readonly longerThan?: number;
  /** Default: the heartbeat links, but not the BMC network. */
  readonly networks?: readonly NetworkName[];
}

const HEARTBEAT_LINKS: readonly NetworkName[] = ['lan0', 'lan1'];

/** Drops all traffic between the groups, and none within a group. */
export function partition(...groups: readonly (readonly string[])[]): readonly Fault[] {
  return groups.flatMap((group) => {
    const others = groups.filter((other) => other !== group).flat();
    return group.flatMap((from) => others.map((to) => ({ from, to })));
  });
}

/** Every packet between any two of these nodes is lost with that chance. */
export function loss(percent: number, nodes: readonly string[]): readonly Fault[] {
  return nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => ({ from, to, percent })));
}

/** The ruleset for `nft -f` that makes exactly these faults, whatever was there before. */
function ruleset(faults: readonly Fault[]): string {
  const rules = faults.flatMap(({ from, to, percent, longerThan, networks = HEARTBEAT_LINKS }) => {
    const length = longerThan === undefined ? '' : `meta length > ${longerThan} `;
    const chance = percent === undefined ? '' : `numgen random mod 100 < ${percent} `;
    return networks.map(
      (name) => `    iifname "${name}${from}" oifname "${name}${to}" ${length}${chance}drop`,
    );
  });
  return `table bridge faults
delete table bridge faults
table bridge faults {
  chain forward {
    type filter hook forward priority 0; policy accept;
${rules.join('\n')}
  }
}
`;
}

/** Replaces all faults. Resolves with the time just before the change, in ms since 1970. */
export async function applyFaults(prefix: string, faults: readonly Fault[]): Promise<number> {
  const at = Date.now();
  await must(['ip', 'netns', 'exec', `${prefix}sw`, 'nft', '-f', '-'], { input: ruleset(faults) });
  return at;
}

/** Drops all traffic to exactly these addresses at the switch. */
export async function silence(prefix: string, addresses: readonly string[]): Promise<void> {
  const rules = addresses.map((address) => `    ip daddr ${address} drop`);
  const input = `table inet silence
delete table inet silence
table inet silence {
  chain input {
    type filter hook input priority 0; policy accept;
${rules.join('\n')}
  }
}
`;
  await must(['ip', 'netns', 'exec', `${prefix}sw`, 'nft', '-f', '-'], { input });
}
