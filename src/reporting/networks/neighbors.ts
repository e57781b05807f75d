/** Lists the addresses that may respond on a guests' network, and thereby show which host is still connected to it. */
import { type Files, readTextOrEmpty } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface Neighbor {
  readonly ip: string;
  readonly kind: 'neighbor' | 'device';
}

/** Each address costs one broadcast per round, and a switch may limit the rate of ARP. */
const MAX_NEIGHBORS = 4;

export async function neighborsOf(
  files: Pick<Files, 'read'>,
  { heartbeat, quorum, health, nodes }: ClusterConfig,
  self: NodeId,
  bridge: string,
): Promise<readonly Neighbor[]> {
  const gateways = (await readTextOrEmpty(files, '/proc/net/route')).split('\n').flatMap((line) => {
    const [device, , gateway = ''] = line.split('\t');
    return device === bridge ? Buffer.from(gateway, 'hex').toReversed().join('.') : [];
  });
  // A BMC that shares the host's network card could respond without the switch.
  const devices = nodes.flatMap(({ id, fence }) => (id === self ? [] : fence.flatMap((one) => one.devices)));
  const addresses = [
    ...gateways,
    ...heartbeat.ping,
    quorum.witness?.host ?? '',
    ...health.flatMap(({ kind, target }) => (kind === 'ping' ? target : [])),
  ];
  const ofDevices = devices.map(({ attributes }) => attributes['ip'] ?? attributes['ipaddr'] ?? '');
  return [...new Set([...addresses, ...ofDevices])]
    .filter((ip) => /^[1-9]\d*(\.\d+){3}$/.test(ip))
    .slice(0, MAX_NEIGHBORS)
    .map((ip) => ({ ip, kind: addresses.includes(ip) ? 'neighbor' : 'device' }));
}
