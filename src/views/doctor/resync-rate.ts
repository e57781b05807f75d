/** Suggests DRBD settings with which a resync uses the whole link. This is a note, because a limit may be intended. */
import type { DoctorResult } from '#src/api/types/doctor.ts';
import { firstOf } from '#src/conditions/format.ts';
import { mibPerSecond, resyncOptions } from '#src/preflight/drbd/resync-rate.ts';
import type { Note } from './finding.ts';

/** Above this speed in Mbit/s, DRBD 8.4 reaches its highest possible rate. */
const FASTEST = 20_000;

export function resyncNotes({ nodes }: Pick<DoctorResult, 'nodes'>): readonly Note[] {
  const disks = nodes.flatMap(({ node, look }) =>
    (look?.host.backingDisks ?? []).flatMap(({ resource, resync }) =>
      resync === undefined ? [] : { node, resource, ...resync },
    ),
  );
  // The slower network card determines the speed of the link.
  const speedOf = (name: string): number =>
    Math.min(...disks.filter(({ resource }) => resource === name).map(({ linkSpeed }) => linkSpeed));
  const slow = disks.filter(
    ({ resource, limit }) => limit < 0.8 * mibPerSecond(Math.min(speedOf(resource), FASTEST)),
  );
  return [...Map.groupBy(slow, ({ resource }) => speedOf(resource))].map(([speed, group]) => {
    const names = firstOf([...new Set(group.map(({ resource }) => resource))], 3);
    const limit = Number(Math.max(...group.map((one) => one.limit)).toFixed(1));
    const { disk, net } = resyncOptions(speed);
    return {
      area: 'storage',
      nodes: [...new Set(group.map(({ node }) => node))],
      text: `DRBD's settings limit a resync of ${names} to ${limit} MiB/s, but the link carries ${mibPerSecond(speed)} MiB/s`,
      remedies: [
        `on each node, add disk { ${disk.join(' ')} } and net { ${net.join(' ')} } to the "common" section of /etc/drbd.d/global_common.conf, then run drbdadm adjust all; see "Resync rate" in the manual`,
      ],
    };
  });
}
