/** `<witness>`: a program on a third host that gives its vote to one partition when the nodes lose contact. */
import type { XmlElement } from '#src/config/xml/element.ts';
import { DEFAULT_PORT, WITNESS } from '../grammar/links.ts';
import type { NodeConfig, WitnessConfig } from '../model.ts';
import { readAttributes } from '../reading/attributes.ts';
import type { Problems } from '../reading/problems.ts';
import { pairOf } from './pair.ts';
import { readRemoteAddress } from './ping.ts';

/** The witness can use the same default port as the nodes, because it runs on another host. */
export const WITNESS_PORT = DEFAULT_PORT;

export function readWitness(
  element: XmlElement | undefined,
  nodes: readonly NodeConfig[],
  problems: Problems,
): WitnessConfig | undefined {
  if (element === undefined) return undefined;
  const attributes = readAttributes(element, '<witness>', problems, WITNESS);
  const host = readRemoteAddress(attributes, 'the witness address');
  const port = attributes.integer('port', WITNESS_PORT);
  const votes = attributes.integer('votes', 1);
  const optional = attributes.flag('optional', nodes.length === 2 || pairOf(nodes).length > 0);
  attributes.finishLeaf();
  const all = nodes.reduce((sum, node) => sum + node.votes, 0);
  if (nodes.length > 0 && votes >= all) {
    const message = `with ${votes} votes, the witness would have at least as many votes as all nodes together`;
    attributes.error('votes', message, 'one vote is enough to break a tie');
  }
  if (host === undefined) return undefined;
  const own = nodes.find(({ addresses }) => addresses.some(({ ip }) => ip === host));
  if (own !== undefined) {
    const message = `${host} is an address of ${own.name}, so the witness would fail together with that node`;
    attributes.error('address', message, 'run the witness on a host that is not a cluster node');
  }
  return { host, port, votes, ...(optional && { optional }) };
}
