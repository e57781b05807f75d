/** Relates DRBD's resync settings to the speed of the replication link. */

import { type DrbdDefinition, valuesOf } from './definitions.ts';
import { TRAITS } from './versions.ts';

/**
 * DRBD 8.4 requests data ten times a second, and at most half of `max-buffers` pages each time. The default of 2048
 * therefore limits a resync to 40 MiB/s on any link.
 */
const BUFFERS_PER_MIB = 2048 / 40;
export const DEFAULT_EXTENTS = 1237;
/** More extents do not fit into the default layout of the metadata. */
const MAX_EXTENTS = 6433;
const UNITS: Readonly<Record<string, number>> = { k: 2 ** 10, m: 2 ** 20, g: 2 ** 30 };

export function mibPerSecond(mbits: number): number {
  return Math.round((mbits * 1e6) / 8 / 2 ** 20);
}

/**
 * A write outside the activity log first waits for a flushed metadata write. After a crash of the Primary, however, DRBD
 * resyncs all extents in the log, so it covers what the link carries in two minutes. An extent has 4 MiB.
 */
export function activityLogExtents(mbits: number): number {
  return Math.min(Math.max((120 * mibPerSecond(mbits)) / 4, DEFAULT_EXTENTS), MAX_EXTENTS);
}

/** The `c-min-rate` for a link, both in MiB/s. */
export function busyResyncRate(linkRate: number): number {
  return Math.max(10, Math.round(linkRate / 20));
}

/** The options with which the resync of an idle disk fills the link, each as `NAME VALUE;`. */
export function resyncOptions(mbits: number): Readonly<Record<'disk' | 'net', readonly string[]>> {
  // DRBD accepts at most 4 GiB/s and 131072 buffers.
  const rate = Math.min(mibPerSecond(mbits), 4096);
  const buffers = Math.min(Math.ceil((1.5 * rate * BUFFERS_PER_MIB) / 2048) * 2048, 131_072);
  const fill = mbits < 1_000 ? `${Math.max(mbits, 100)}k` : `${Math.ceil(rate / 120)}M`;
  return {
    disk: [
      // This is only the initial rate. After a reboot, all resources start their resyncs together.
      `resync-rate ${Math.ceil(rate / 3)}M;`,
      `c-max-rate ${rate}M;`,
      // A guest's writes wait behind this data, which takes about 10 ms at the full speed of the link. DRBD applies the
      // target to each resource, which is why reporting/resyncs runs only a few at a time.
      `c-fill-target ${fill};`,
      // DRBD slows down to this rate while a guest uses the disk. A resync that is already slower is not throttled.
      `c-min-rate ${busyResyncRate(rate)}M;`,
      `al-extents ${activityLogExtents(mbits)};`,
    ],
    net: [`max-buffers ${buffers};`],
  };
}

/** The highest rate in MiB/s that the settings of a resource allow. */
export function resyncLimit(definition: DrbdDefinition): number {
  const amount = (option: `${string}/${string}`, fallback: string, unit = 1): number => {
    const [, digits, suffix = ''] =
      /^(\d+)([kmg]?)/i.exec(valuesOf(definition, option, fallback)[0] ?? '') ?? [];
    return Number(digits) * (UNITS[suffix.toLowerCase()] ?? unit);
  };
  const rate =
    amount('disk/c-plan-ahead', '20') === 0
      ? amount('disk/resync-rate', '250', 1024)
      : amount('disk/c-max-rate', '100M', 1024);
  const buffered = TRAITS[definition.version].resyncsFromBuffers
    ? amount('net/max-buffers', '2048') / BUFFERS_PER_MIB
    : Infinity;
  return Math.min(rate / 2 ** 20, buffered);
}
