/** The ip type: a floating address, managed by the OCF agent IPaddr2. */
import { canonicalIp, ipv4Bits, unusableIp } from '#src/base/address.ts';
import type { AttributeFinding } from '#src/config/agent.ts';
import type { Attributes } from '../attributes.ts';
import { attribute, ignored, NFS_LOCK, passed, wrong } from './attribute-kinds.ts';
import { given, type MappedType } from './mapped-type.ts';

export const IP: MappedType = {
  type: 'ip',
  primary: 'address',
  agent: 'heartbeat:IPaddr2',
  attributes: [
    attribute('address', {
      shapes: 'ip',
      required: true,
      unique: true,
      uniqueKey: (value) => ipOf(value) ?? value,
    }),
    attribute('family', { choices: ['auto', 'inet', 'inet6'], formerly: { ipv4: 'inet', ipv6: 'inet6' } }),
    attribute('monitor_link', { type: 'boolean', default: 'yes' }),
    attribute('detect_duplicates', { type: 'boolean', default: 'yes', reconfigurable: true }),
    attribute('sleeptime', { type: 'duration', default: '0', stretches: 'stop' }),
    passed('prefer_interface', 'nic'),
    ignored('disable_rdisc', 'rdisc is not used'),
    NFS_LOCK,
  ],
  derived: {
    ip: ({ address }) => ipOf(address ?? ''),
    cidr_netmask: ({ address }) => lengthOf(address ?? ''),
  },
  review: reviewAddress,
};

/** Returns the address in canonical form, without the prefix length. */
export function ipOf(address: string): string | undefined {
  return canonicalIp(address.trim().split('/')[0] ?? '');
}

function lengthOf(address: string): string | undefined {
  const length = address.trim().split('/')[1];
  if (length === undefined) return undefined;
  return length.includes('.') ? String(bitsOf(length)) : length;
}

/** Returns 24 for 255.255.255.0, and undefined for an invalid netmask. */
function bitsOf(mask: string): number | undefined {
  const ip = canonicalIp(mask);
  if (ip === undefined) return undefined;
  const bits = ipv4Bits(ip);
  return /^1*0*$/.test(bits) ? bits.replaceAll('0', '').length : undefined;
}

function reviewAddress(attributes: Attributes): readonly AttributeFinding[] {
  const address = given(attributes, 'address');
  if (address === undefined) return [];
  const ip = ipOf(address);
  if (ip === undefined)
    return [wrong('address', `address must be an IP address, not "${address}"`, 'e.g. 10.0.0.5/24')];
  const why = unusableIp(ip);
  if (why !== undefined) return [wrong('address', `cannot use ${address}: ${why}`)];
  const version = ip.includes(':') ? 'inet6' : 'inet';
  const longest = version === 'inet' ? 32 : 128;
  const length = lengthOf(address);
  if (length !== undefined && !(/^\d+$/.test(length) && Number(length) <= longest))
    return [wrong('address', `the prefix length in "${address}" must be between 0 and ${longest}`)];
  const family = given(attributes, 'family') ?? 'auto';
  if (['inet', 'inet6'].includes(family) && family !== version)
    return [wrong('family', `${address} is an ${version} address, not ${family}`)];
  return [];
}
