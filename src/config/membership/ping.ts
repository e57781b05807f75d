/**
 * `<ping>`: external addresses that a node in a two-node cluster pings to detect whether it is isolated. The result can
 * prevent a node from fencing, but never causes a fence.
 */
import { canonicalIp, unusableIp } from '#src/base/address.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { PING } from '../grammar/links.ts';
import type { NodeConfig, QuorumConfig } from '../model.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import type { Problems } from '../reading/problems.ts';

export function readPing(elements: readonly XmlElement[], problems: Problems): readonly string[] {
  const targets: string[] = [];
  for (const element of elements) {
    const attributes = readAttributes(element, '<ping>', problems, PING);
    const ip = readRemoteAddress(attributes, 'a ping target');
    attributes.finishLeaf();
    if (ip === undefined) continue;
    if (targets.includes(ip)) attributes.error('address', `${ip} is listed twice`);
    else targets.push(ip);
  }
  return targets;
}

/** Reads the required attribute `address` of a host outside the cluster. `role` completes "cannot be". */
export function readRemoteAddress(attributes: Attributes, role: string): string | undefined {
  const text = attributes.required('address');
  if (text === undefined) return undefined;
  const ip = canonicalIp(text);
  const why = ip && unusableIp(ip);
  if (ip === undefined)
    attributes.error('address', `"${text}" is not an IP address`, 'host names are not resolved');
  else if (why !== undefined) attributes.error('address', `${ip} cannot be ${role}: ${why}`);
  return why === undefined ? ip : undefined;
}

/** Warns about a `<ping>` that has no effect, or whose target proves nothing. */
export function warnAboutPing(
  element: XmlElement | undefined,
  targets: readonly string[],
  { twoNode, witness }: QuorumConfig,
  nodes: readonly NodeConfig[],
  problems: Problems,
): void {
  if (element === undefined) return;
  const own = nodes.find(({ addresses }) => addresses.some(({ ip }) => targets.includes(ip)));
  if (own !== undefined) {
    const message = `<ping>: a target is an address of ${own.name}, so it does not test network connectivity`;
    problems.warning(element, message, 'use a router or switch that both nodes can reach');
  }
  if (twoNode) return;
  const why = witness === undefined ? 'votes decide' : 'the witness decides';
  problems.warning(
    element,
    `<ping> has no effect: it applies only with two_node, and in this cluster ${why}`,
  );
}
