/** Describes what this node has observed about a node that sends no heartbeats. */
import { type Advice, advise } from '#src/conditions/advise.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { NodeId } from '#src/membership/types.ts';
import { isCutOff, type Observation, signOfPower } from './signs-of-life.ts';

/** This node's observations about a node that sends no heartbeats. Empty if nothing else is known. */
export function observationsOf(id: NodeId, observed: Observation, isDeviceSilent = false): readonly string[] {
  const power = signOfPower(id, observed);
  if (power !== undefined) return [power.what];
  const name = nameOfNode(observed.config.nodes, id);
  const own = nameOfNode(observed.config.nodes, observed.self);
  const deaf = deafLinks(observed).join(', ');
  if (isCutOff(observed)) return [`all links on ${own} are down (${deaf}), so ${own} itself may be cut off`];
  const silent = isDeviceSilent
    ? `its host does not respond to ping either, so ${name} has probably lost all power, or is still running but cut off from all networks`
    : `its host does not respond to ping: ${name} has lost power, has crashed, or is still running but unreachable`;
  return [
    ...(observed.silent?.has(id) === true ? [silent] : []),
    ...(deaf === '' ? [] : [`${own} itself cannot use some links (${deaf})`]),
  ];
}

function deafLinks({ deaf = new Map<number, string>(), config }: Observation): readonly string[] {
  return [...deaf].map(([link, why]) => `${config.heartbeat.links[link] ?? link}: ${why}`);
}

/** The first repair for an operator to make if all links on this node are down. Empty otherwise. */
export function repairOwnLinks(observed: Observation): Advice {
  if (!isCutOff(observed)) return advise``;
  const own = nameOfNode(observed.config.nodes, observed.self);
  const check = { command: ['ip', '-brief', 'link'], on: own };
  return advise`the cables and switch ports of ${own} are repaired (check for "UP" on ${own} with: ${check})`;
}
