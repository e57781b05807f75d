/**
 * Determines whether a node can be fenced after it has lost all power, as when its power cords are pulled. Its BMC is
 * then silent too, which its peers cannot distinguish from a cut of all networks.
 */

import { oneOf } from '#src/config/reading/attribute-values.ts';
import type { ClusterConfig, FenceMethod, NodeConfig } from '../model.ts';
import { type PowerSource, powerSource } from './power-sources.ts';

export interface PowerLoss {
  readonly node: string;
  /** Whether the node's services fail over without an operator. */
  readonly survives: 'yes' | 'no' | 'unknown';
  /** The first method that works without the host's power, or that may do so. Absent with `no`. */
  readonly method?: string;
}

type Cluster = Pick<ClusterConfig, 'nodes' | 'quorum' | 'watchdog'>;

/** Each remedy is sufficient on its own. */
export const POWER_LOSS_REMEDIES = {
  witness: 'set up a witness and self-fencing with picket witness add HOST',
  pdu: 'add a switched PDU as a second fence method',
  watchdog: 'add <method name="self"/> with a watchdog',
} as const;

/** Assesses the configuration only. Whether the devices respond and the watchdog is armed is checked at run time. */
export function assessPowerLoss(cluster: Cluster): readonly PowerLoss[] {
  return cluster.nodes.map((node) => ({ node: node.name, ...powerLossOf(node, cluster) }));
}

export function powerLossOf(node: NodeConfig, cluster: Cluster): Omit<PowerLoss, 'node'> {
  const first = (source: PowerSource): FenceMethod | undefined =>
    node.fence.find((method) => methodSource(method, node, cluster) === source);
  const independent = first('independent');
  const method = independent ?? first('unknown');
  if (method === undefined) return { survives: 'no' };
  return { survives: independent === undefined ? 'unknown' : 'yes', method: method.name };
}

/** All devices of a method must succeed, so a single device in the host makes the method depend on the host. */
function methodSource(method: FenceMethod, node: NodeConfig, cluster: Cluster): PowerSource {
  if (method.self === true) return canSelfFence(node, cluster) ? 'independent' : 'host';
  // A failed power-on does not undo a fence.
  const sources = method.devices.filter(({ action }) => action !== 'on').map(powerSource);
  if (sources.length === 0 || sources.includes('host')) return 'host';
  return sources.includes('unknown') ? 'unknown' : 'independent';
}

function canSelfFence(node: NodeConfig, { nodes, quorum, watchdog }: Cluster): boolean {
  const others = nodes.reduce((sum, { id, votes }) => (id === node.id ? sum : sum + votes), 0);
  const hasMajority = 2 * (others + (quorum.witness?.votes ?? 0)) > quorum.expectedVotes;
  return watchdog !== undefined && hasMajority;
}

/** One sentence for each distinct result, such as `If n1 or n2 loses all power, ...`. It contains no remedy. */
export function describePowerLoss(
  results: readonly PowerLoss[],
): readonly { readonly survives: PowerLoss['survives']; readonly nodes: string[]; readonly text: string }[] {
  const groups = Map.groupBy(results, ({ survives, method }) => `${survives} ${method}`);
  return [...groups.values()].map((group) => {
    const [{ survives, method }] = group as [PowerLoss];
    const nodes = group.map(({ node }) => node);
    const names = oneOf(nodes);
    const outcome = {
      yes: `method "${method}" fences it and its services fail over`,
      unknown: `its services fail over only if the device of method "${method}" has its own power supply, which Picket cannot determine for that agent`,
      no: 'none of its fence methods can confirm that it is off, and its services stay down until an operator confirms it',
    }[survives];
    return { survives, nodes, text: `If ${names} loses all power, ${outcome}` };
  });
}
