/** Converts the agents that publish a node's connectivity as an attribute to `<health>` checks. */
import { canonicalIp } from '#src/base/address.ts';
import type { XmlText } from '../xml-text.ts';
import type { Report } from './document.ts';
import { isOcf, type Primitive } from './resources.ts';

export interface HealthSource {
  /** The node attribute that the agent sets. */
  readonly attribute: string;
  /** The attribute's value on a node that reaches every target. */
  readonly healthy: number;
  /** Undefined if the agent has no target that Picket can check. */
  readonly check: XmlText | undefined;
}

/** Returns undefined for any other agent. */
export function healthSourceOf(primitive: Primitive, name: string, report: Report): HealthSource | undefined {
  const { element, parameters } = primitive;
  const multiplier = Number(parameters.get('multiplier')) || 1;
  if (isOcf(primitive, 'ethmonitor')) {
    const carrier = parameters.get('interface');
    report.note(element, `converted to a <health> check of the carrier of ${carrier}`);
    return {
      attribute: parameters.get('name') ?? `ethmonitor-${carrier}`,
      healthy: multiplier,
      check: { name: 'health', attributes: { name, carrier } },
    };
  }
  if (!isOcf(primitive, 'ping', 'pingd')) return undefined;
  const hosts = parameters.get('host_list')?.match(/\S+/g) ?? [];
  const ping = hosts.find((host) => canonicalIp(host) !== undefined);
  const others = hosts.filter((host) => host !== ping);
  if (ping === undefined)
    report.note(
      element,
      'not converted, because Picket does not resolve host names. Add <health ping="IP"/>, and list it in needs',
    );
  else
    report.note(
      element,
      `converted to a <health> check that pings ${ping}${others.length > 0 ? `, but not ${others.join(', ')}` : ''}. If it fails on all nodes, the services keep running`,
    );
  return {
    attribute: parameters.get('name') ?? 'pingd',
    healthy: multiplier * Math.max(1, hosts.length),
    check: ping === undefined ? undefined : { name: 'health', attributes: { name, ping } },
  };
}
