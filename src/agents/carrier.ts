/**
 * Carrier detection for the guests' networks, `<health carrier="..."/>` and service addresses. A bridge has carrier if any
 * of its ports does, and a guest's tap device always does. For a bridge, only the uplink ports are therefore considered.
 */
import { type Files, GUEST_PORT, readText, readTextOrEmpty } from '#src/base/ports.ts';

const NET_DIRECTORY = '/sys/class/net';
const LOWER = 'lower_';

/** With `none`, the interface does not exist or is a bridge without an uplink port. */
export type Uplink = { readonly kind: 'up' } | { readonly kind: 'down' | 'none'; readonly reason: string };

/**
 * Follows an interface down through bridges, bonds and VLANs. Its own carrier is not sufficient: a VLAN inherits the
 * carrier of a bridge below it, and a bond without link monitoring never loses carrier. Never rejects.
 */
export async function probeUplink(
  files: Pick<Files, 'read' | 'list' | 'stat'>,
  name: string,
): Promise<Uplink> {
  const entries = await files.list(`${NET_DIRECTORY}/${name}`).catch((): readonly string[] => []);
  if (entries.length === 0) return { kind: 'none', reason: `interface ${name} does not exist` };
  const isBridge = entries.includes('brif');
  const lower = isBridge
    ? (await uplinks(files, name)).filter((port) => !GUEST_PORT.test(port))
    : entries.flatMap((entry) => (entry.startsWith(LOWER) ? entry.slice(LOWER.length) : [])).toSorted();
  if (isBridge && lower.length === 0) return { kind: 'none', reason: `no interface is attached to ${name}` };
  const below = await Promise.all(lower.map((one) => probeUplink(files, one)));
  const reasons = below.flatMap((one) => (one.kind === 'up' ? [] : one.reason));
  if (lower.length > 0 && reasons.length === lower.length)
    return { kind: below.some(({ kind }) => kind === 'down') ? 'down' : 'none', reason: reasons.join(', ') };
  const reason = await carrier(files, name);
  return reason === '' ? { kind: 'up' } : { kind: 'down', reason };
}

/** Returns all ports of a bridge. Never rejects. */
export function bridgePorts(files: Pick<Files, 'list'>, name: string): Promise<readonly string[]> {
  return files.list(`${NET_DIRECTORY}/${name}/brif`).catch(() => []);
}

/** Whether the interface exists and is not a port of any bridge. Never rejects. */
export async function isDetached(files: Pick<Files, 'stat'>, name: string): Promise<boolean> {
  return !(await has(files, name, 'master')) && (await interfaceExists(files, name));
}

/** Whether the bridge assigns VLANs to its ports. Never rejects. */
export async function filtersVlans(files: Pick<Files, 'read'>, name: string): Promise<boolean> {
  return (await readTextOrEmpty(files, `${NET_DIRECTORY}/${name}/bridge/vlan_filtering`)).trim() === '1';
}

/** Never rejects. */
export function interfaceExists(files: Pick<Files, 'stat'>, name: string): Promise<boolean> {
  return has(files, name, 'ifindex');
}

/** Returns the reason why the interface has no carrier, or an empty string. Never rejects. */
export async function checkCarrier(
  files: Pick<Files, 'read' | 'list' | 'stat'>,
  name: string,
): Promise<string> {
  const own = await carrier(files, name);
  return own === '' ? checkBridgePorts(files, name) : own;
}

/** Like checkCarrier, for an interface that reports carrier. A bridge may still have no working uplink. */
export async function checkBridgePorts(
  files: Pick<Files, 'read' | 'list' | 'stat'>,
  name: string,
): Promise<string> {
  const ports = await uplinks(files, name);
  if (ports.length === 0) return '';
  const found = await Promise.all(ports.map((port) => carrier(files, port)));
  return found.includes('') ? '' : `no port of ${name} has carrier: ${found.join(', ')}`;
}

/** Reading the carrier file fails while the interface is down. */
async function carrier(files: Pick<Files, 'read'>, name: string): Promise<string> {
  try {
    const text = await readText(files, `${NET_DIRECTORY}/${name}/carrier`);
    if (text === undefined) return `interface ${name} does not exist`;
    return text.trim() === '1' ? '' : `${name} has no carrier`;
  } catch {
    return `${name} is down`;
  }
}

/** Returns the ports of a bridge, excluding tap devices. Other interfaces have none. */
async function uplinks(files: Pick<Files, 'list' | 'stat'>, name: string): Promise<readonly string[]> {
  const ports = await bridgePorts(files, name);
  const taps = await Promise.all(ports.map((port) => has(files, port, 'tun_flags')));
  return ports.filter((_port, index) => taps[index] !== true).toSorted();
}

async function has(files: Pick<Files, 'stat'>, name: string, entry: string): Promise<boolean> {
  return (await files.stat(`${NET_DIRECTORY}/${name}/${entry}`).catch(() => undefined)) !== undefined;
}
