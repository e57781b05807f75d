/** Reads the sector sizes and resync limits of this host's DRBD backing disks, including detached ones. */

import type { BackingDisk } from '#src/api/types/host-facts.ts';
import { type LinkSpeedPorts, linkSpeedTo } from '#src/base/link-speed.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { type DrbdDefinition, valuesOf } from '#src/drbd/definitions.ts';
import { blockSizeOf } from '#src/drbd/options.ts';
import { hasLongPeerTimeout } from '#src/drbd/peer-timeout.ts';
import { resyncLimit } from '#src/drbd/resync-rate.ts';
import { type AskPorts, ask } from '#src/preflight/ask-host.ts';
import { askForPartialOutput } from '../ask-outcome.ts';
import { definitionsHere } from './definitions-here.ts';

/** Omits the disks that cannot be opened. Never rejects. */
export async function backingDisksHere(
  ports: AskPorts & LinkSpeedPorts,
  services: readonly ServiceConfig[],
): Promise<readonly BackingDisk[]> {
  if (!services.flatMap(startOrder).some(({ type }) => type === 'drbd')) return [];
  const [{ definitions = [] }, hostname = ''] = await Promise.all([
    definitionsHere(ports),
    ask(ports, 'uname', ['-n']),
  ]);
  const disks = definitions.flatMap((definition) =>
    (definition.hosts.find(({ names }) => names.includes(hostname.trim()))?.volumes ?? [])
      .map(({ disk }, index) => ({ definition, index, path: disk }))
      .filter(({ path }) => path.startsWith('/')),
  );
  if (disks.length === 0) return [];
  const report = await askForPartialOutput(ports, 'blockdev', ['--report', ...disks.map(({ path }) => path)]);
  const sizes = new Map(
    [...report.matchAll(/^r[ow] +\d+ +(\d+) .*? (\/.*)$/gm)].map(([, size, path]) => [path, Number(size)]),
  );
  const peerOf = ({ hosts }: DrbdDefinition): string =>
    hosts.find(({ names }) => !names.includes(hostname.trim()))?.ips[0] ?? '';
  const speeds = new Map<string, number | undefined>();
  for (const peer of new Set(disks.map(({ definition }) => peerOf(definition))))
    if (peer !== '') speeds.set(peer, await linkSpeedTo(ports, peer));
  return disks.flatMap(({ definition, index, path }) => {
    const size = sizes.get(path);
    if (size === undefined) return [];
    const [limit, linkSpeed] = [resyncLimit(definition), speeds.get(peerOf(definition))];
    const isKnown = linkSpeed !== undefined && limit > 0;
    const hasDefaultLog = valuesOf(definition, 'disk/al-extents', '').includes('');
    return {
      resource: definition.name,
      index,
      path,
      sectorSize: Math.max(size, blockSizeOf(definition)),
      ...(hasLongPeerTimeout(definition) && { longPeerTimeout: true }),
      ...(isKnown && { resync: { limit, linkSpeed } }),
      ...(isKnown && hasDefaultLog && { defaultActivityLog: true }),
    };
  });
}
