/** Suggests DRBD settings that suit the speed of the link. These are notes, because a limit may be intended. */
import type { DoctorResult } from '#src/api/types/doctor.ts';
import { firstOf } from '#src/conditions/format.ts';
import { activityLogExtents, DEFAULT_EXTENTS, mibPerSecond, resyncOptions } from '#src/drbd/resync-rate.ts';
import type { Note } from './finding.ts';

/** Above this speed in Mbit/s, DRBD 8.4 reaches its highest possible rate. */
const FASTEST = 20_000;
const COMMON = 'the "common" section of /etc/drbd.d/global_common.conf';

export function resyncNotes({ nodes }: Pick<DoctorResult, 'nodes'>): readonly Note[] {
  const disks = nodes.flatMap(({ node, look }) =>
    (look?.host.backingDisks ?? []).flatMap(({ resource, resync, defaultActivityLog }) =>
      resync === undefined ? [] : { node, resource, defaultActivityLog, ...resync },
    ),
  );
  // The slower network card determines the speed of the link.
  const speedOf = (name: string): number =>
    Math.min(...disks.filter(({ resource }) => resource === name).map(({ linkSpeed }) => linkSpeed));
  const slow = disks.filter(
    ({ resource, limit }) => limit < 0.8 * mibPerSecond(Math.min(speedOf(resource), FASTEST)),
  );
  // The size of the activity log assumes that a resync can fill the link.
  const smallLogs = disks.filter(
    (disk) =>
      disk.defaultActivityLog &&
      !slow.includes(disk) &&
      activityLogExtents(speedOf(disk.resource)) > DEFAULT_EXTENTS,
  );
  const bySpeed = (some: typeof disks) =>
    [...Map.groupBy(some, ({ resource }) => speedOf(resource))].map(([speed, group]) => ({
      speed,
      group,
      names: firstOf([...new Set(group.map(({ resource }) => resource))], 3),
    }));
  const note = (group: typeof disks, text: string, remedy: string): Note => ({
    area: 'storage',
    nodes: [...new Set(group.map(({ node }) => node))],
    text,
    remedies: [remedy],
  });
  return [
    ...bySpeed(slow).map(({ speed, group, names }) => {
      const limit = Number(Math.max(...group.map((one) => one.limit)).toFixed(1));
      const { disk, net } = resyncOptions(speed);
      const rates = disk.filter((option) => !option.startsWith('al-extents'));
      return note(
        group,
        `DRBD's settings limit a resync of ${names} to ${limit} MiB/s, but the link carries ${mibPerSecond(speed)} MiB/s`,
        `on each node, add disk { ${rates.join(' ')} } and net { ${net.join(' ')} } to ${COMMON}, then run drbdadm adjust all; see "Resync rate" in docs/disks.md`,
      );
    }),
    // DRBD 8.4 drains the device before it resizes the log (disk_opts_check_al_size), and blocks all DRBD commands until
    // then. On a Primary, a write that waits for a dead peer would block the commands that resume it.
    ...bySpeed(smallLogs).map(({ speed, group, names }) =>
      note(
        group,
        `DRBD's default activity log slows down random writes to ${names} that span more than 4.8 GiB`,
        `on one node at a time, move its guests away with picket standby NODE --wait, add disk { al-extents ${activityLogExtents(speed)}; } to ${COMMON}, then run drbdadm adjust all and picket online NODE; see "Activity log" in docs/disks.md`,
      ),
    ),
  ];
}
