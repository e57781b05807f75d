/**
 * Carrier detection for the guests' networks, `<health carrier="..."/>` and service addresses. A bridge has carrier if any
 * of its ports does, and a guest's tap device always does. For a bridge, only the uplink ports are therefore considered.
 */
import { GUEST_PORT, type Interface, type Interfaces } from './ports.ts';

/** With `none`, the interface does not exist or is a bridge without an uplink port. */
export type Uplink = { readonly kind: 'up' } | { readonly kind: 'down' | 'none'; readonly reason: string };

export function findInterface(all: Interfaces, name: string): Interface | undefined {
  return all.find((one) => one.name === name);
}

/**
 * Follows an interface down through bridges, bonds and VLANs. Its own carrier is not sufficient: a VLAN inherits the
 * carrier of a bridge below it, and a bond without link monitoring never loses carrier.
 */
export function uplinkOf(all: Interfaces, name: string): Uplink {
  const found = findInterface(all, name);
  if (found === undefined) return { kind: 'none', reason: ownFault(all, name) };
  const isBridge = found.kind === 'bridge';
  const ports = portsOf(all, name).filter((port) => !isBridge || !GUEST_PORT.test(port));
  if (isBridge && ports.length === 0) return { kind: 'none', reason: `no interface is attached to ${name}` };
  const below = (found.parent === undefined ? ports : [found.parent]).map((one) => uplinkOf(all, one));
  const reasons = below.flatMap((one) => (one.kind === 'up' ? [] : one.reason));
  if (below.length > 0 && reasons.length === below.length)
    return { kind: below.some(({ kind }) => kind === 'down') ? 'down' : 'none', reason: reasons.join(', ') };
  const reason = ownFault(all, name);
  return reason === '' ? { kind: 'up' } : { kind: 'down', reason };
}

/** Returns the reason why the interface has no carrier, or an empty string. */
export function carrierFault(all: Interfaces, name: string): string {
  const own = ownFault(all, name);
  if (own !== '' || findInterface(all, name)?.kind !== 'bridge') return own;
  const faults = portsOf(all, name).map((port) => ownFault(all, port));
  return faults.length === 0 || faults.includes('')
    ? ''
    : `no port of ${name} has carrier: ${faults.join(', ')}`;
}

function ownFault(all: Interfaces, name: string): string {
  const flags = findInterface(all, name)?.flags;
  if (flags === undefined) return `interface ${name} does not exist`;
  if (flags.includes('LOWER_UP')) return '';
  return flags.includes('UP') ? `${name} has no carrier` : `${name} is down`;
}

/** Returns the ports of a bridge or a bond, excluding tap devices. */
function portsOf(all: Interfaces, name: string): readonly string[] {
  return all.flatMap((one) => (one.master === name && one.kind !== 'tun' ? one.name : [])).toSorted();
}
