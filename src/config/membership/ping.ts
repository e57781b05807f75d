/**
 * `<ping>`: external addresses that a node in a two-node cluster pings to detect whether it is isolated. The result can
 * prevent a node from fencing, but never causes a fence.
 */
import { canonicalIp, unusableIp } from '#src/base/address.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { PING } from '../grammar/links.ts';
import type { NodeConfig, QuorumConfig } from '../model.ts';
import { readAttributes } from '../reading/attributes.ts';
import { expectNoChildren } from '../reading/children.ts';
import type { Problems } from '../reading/problems.ts';

export function readPing(elements: readonly XmlElement[], problems: Problems): readonly string[] {
  const targets: string[] = [];
  for (const element of elements) {
    const attributes = readAttributes(element, '<ping>', problems, PING);
    const text = attributes.required('address');
    attributes.finish();
    expectNoChildren(element, problems);
    if (text === undefined) continue;
    const ip = canonicalIp(text);
    const useless = ip === undefined ? undefined : unusableIp(ip);
    if (ip === undefined)
      attributes.error('address', `"${text}" is not an IP address`, 'host names are not resolved');
    else if (useless !== undefined) attributes.error('address', `${ip} cannot be a ping target: ${useless}`);
    else if (targets.includes(ip)) attributes.error('address', `${ip} is listed twice`);
    else targets.push(ip);
  }
  return targets;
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
