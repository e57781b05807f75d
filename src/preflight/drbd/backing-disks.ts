/** Reads the sector sizes of this host's DRBD backing disks, including detached ones. */
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import { type AskPorts, ask, askAsRoot, askForPartialOutput } from '#src/preflight/ask-host.ts';
import type { BackingDisk } from '#src/preflight/host-facts.ts';
import { blockSizeOf, parseDefinitions } from './definitions.ts';

/** Omits the disks that cannot be opened. Never rejects. */
export async function backingDisksHere(
  ports: AskPorts,
  services: readonly ServiceConfig[],
): Promise<readonly BackingDisk[]> {
  if (!services.flatMap(startOrder).some(({ type }) => type === 'drbd')) return [];
  const [xml = '', hostname = ''] = await Promise.all([
    askAsRoot(ports, 'drbdadm', ['dump-xml']),
    ask(ports, 'uname', ['-n']),
  ]);
  const disks = (parseDefinitions(xml) ?? []).flatMap((definition) =>
    (definition.hosts.find(({ names }) => names.includes(hostname.trim()))?.volumes ?? [])
      .map(({ disk }, index) => ({ definition, index, path: disk }))
      .filter(({ path }) => path.startsWith('/')),
  );
  if (disks.length === 0) return [];
  const report = await askForPartialOutput(ports, 'blockdev', ['--report', ...disks.map(({ path }) => path)]);
  const sizes = new Map(
    [...report.matchAll(/^r[ow] +\d+ +(\d+) .*? (\/.*)$/gm)].map(([, size, path]) => [path, Number(size)]),
  );
  return disks.flatMap(({ definition, index, path }) => {
    const size = sizes.get(path);
    if (size === undefined) return [];
    return { resource: definition.name, index, path, sectorSize: Math.max(size, blockSizeOf(definition)) };
  });
}
