/**
 * Carrier detection for `<health carrier="..."/>` and service addresses. A bridge has carrier if any of its ports does,
 * and a guest's tap device always does. For a bridge, only the uplink ports are therefore considered.
 */
import type { Files } from '#src/host/ports.ts';

const NET_DIRECTORY = '/sys/class/net';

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
    const bytes = await files.read(`${NET_DIRECTORY}/${name}/carrier`);
    if (bytes === undefined) return `interface ${name} does not exist`;
    return new TextDecoder().decode(bytes).trim() === '1' ? '' : `${name} has no carrier`;
  } catch {
    return `${name} is down`;
  }
}

/** Returns the ports of a bridge, excluding tap devices. Other interfaces have none. */
async function uplinks(files: Pick<Files, 'list' | 'stat'>, name: string): Promise<readonly string[]> {
  const ports = await files.list(`${NET_DIRECTORY}/${name}/brif`).catch(() => []);
  const taps = await Promise.all(ports.map((port) => isTap(files, port)));
  return ports.filter((_port, index) => taps[index] !== true).toSorted();
}

async function isTap(files: Pick<Files, 'stat'>, name: string): Promise<boolean> {
  return (await files.stat(`${NET_DIRECTORY}/${name}/tun_flags`).catch(() => undefined)) !== undefined;
}
