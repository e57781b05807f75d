/** `<witness>`: a program on a third host that gives its vote to one partition when the nodes lose contact. */
import { canonicalIp, unusableIp } from '#src/base/address.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { DEFAULT_PORT, WITNESS } from '../grammar/links.ts';
import type { NodeConfig, WitnessConfig } from '../model.ts';
import { readAttributes } from '../reading/attributes.ts';
import { expectNoChildren } from '../reading/children.ts';
import type { Problems } from '../reading/problems.ts';
import { pairOf } from './pair.ts';

/** The witness can use the same default port as the nodes, because it runs on another host. */
export const WITNESS_PORT = DEFAULT_PORT;

export function readWitness(
  element: XmlElement | undefined,
  nodes: readonly NodeConfig[],
  problems: Problems,
): WitnessConfig | undefined {
  if (element === undefined) return undefined;
  const attributes = readAttributes(element, '<witness>', problems, WITNESS);
  const text = attributes.required('address');
  const port = attributes.integer('port', WITNESS_PORT);
  const votes = attributes.integer('votes', 1);
  const optional = attributes.flag('optional', nodes.length === 2 || pairOf(nodes).length > 0);
  attributes.finish();
  expectNoChildren(element, problems);
  const all = nodes.reduce((sum, node) => sum + node.votes, 0);
  if (nodes.length > 0 && votes >= all) {
    const message = `with ${votes} votes, the witness would have at least as many votes as all nodes together`;
    attributes.error('votes', message, 'one vote is enough to break a tie');
  }
  if (text === undefined) return undefined;
  const host = canonicalIp(text);
  if (host === undefined) {
    attributes.error('address', `"${text}" is not an IP address`, 'host names are not resolved');
    return undefined;
  }
  const useless = unusableIp(host);
  if (useless !== undefined) {
    attributes.error('address', `${host} cannot be the witness address: ${useless}`);
    return undefined;
  }
  const own = nodes.find(({ addresses }) => addresses.some(({ ip }) => ip === host));
  if (own !== undefined) {
    const message = `${host} is an address of ${own.name}, so the witness would fail together with that node`;
    attributes.error('address', message, 'run the witness on a host that is not a cluster node');
  }
  return { host, port, votes, ...(optional && { optional }) };
}
