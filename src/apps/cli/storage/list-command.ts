/** `picket disk list`. */
import { hasTag, isIncomplete, OWNED } from '#src/admin/storage/designs/design.ts';
import { takeInventory, usersOf } from '#src/admin/storage/inventory.ts';
import type { Cluster } from '#src/admin/storage/node.ts';
import {
  type SnapshotRecord,
  type StoredSnapshot,
  snapshotWith,
} from '#src/admin/storage/snapshot-record.ts';
import { sizeText } from '#src/admin/storage/values.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { headings, print, printError, printJson, tableText } from '../shared/terminal.ts';

export async function listDisks(cluster: Cluster, json: boolean): Promise<number> {
  const [inventory, { conditions = [] }] = await Promise.all([
    takeInventory(cluster),
    cluster.client.status(),
  ]);
  const snapshotState = ({ guest, record }: StoredSnapshot): string =>
    conditions.some(({ code, resource }) => code === 'snapshot.copying' && resource === guest)
      ? 'copying'
      : stateOf(record);
  const pools = inventory.pools.map(({ name, design, free }) => ({ name, design, freeBytes: free }));
  const disks = inventory.disks
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
    .map((disk) => {
      const { name, design, pool, path, size: bytes, problem = null } = disk;
      const health = disk.isMissing ? 'missing' : problem === null ? 'ok' : 'degraded';
      const stored = snapshotWith(inventory.snapshots, disk);
      const snapshot = stored && {
        guest: stored.guest,
        time: stored.record?.time || null,
        state: snapshotState(stored),
      };
      const unfinished = snapshot?.state === 'copying' ? 'copying' : 'incomplete';
      const state = isIncomplete(disk) ? unfinished : health;
      return {
        name,
        design,
        pool,
        path,
        bytes,
        state,
        problem,
        createdByPicket: hasTag(disk, OWNED),
        ...usersOf(inventory, disk),
        snapshot: snapshot ?? null,
      };
    });
  if (json) printJson({ disks, pools });
  else {
    const rows = disks.map(
      ({ name, bytes, pool, path, state, problem, guests, services, createdByPicket, snapshot }) => [
        name,
        sizeText(bytes),
        pool,
        path,
        guests.join(', ') || (snapshot === null ? services.join(', ') : `snapshot of ${snapshot.guest}`),
        `${state === 'degraded' ? problem : state}${createdByPicket ? '' : ' (created manually)'}`,
      ],
    );
    print(
      disks.length === 0
        ? `There are no disks${inventory.unavailable?.size ? ' in the available pools' : ''}.`
        : table(['Disk', 'Size', 'Pool', 'Path', 'Used by', 'State'], rows),
    );
    const snapshots = inventory.snapshots.map((one) => [
      one.guest,
      one.record?.time.replace(/\.\d+Z$/, 'Z') ?? '',
      sizeText(
        disks.reduce((sum, { snapshot, bytes }) => sum + (snapshot?.guest === one.guest ? bytes : 0), 0),
      ),
      snapshotState(one),
    ]);
    if (snapshots.length > 0) print(`\n${table(['Snapshot of', 'Time', 'Size', 'State'], snapshots)}`);
    const free = pools.map(({ name, design, freeBytes }) => [name, design, sizeText(freeBytes)]);
    if (pools.length > 0) print(`\n${table(['Pool', 'Design', 'Free'], free)}`);
  }
  for (const problem of inventory.unavailable?.values() ?? []) printError(oneLine(problem));
  return cluster.nodes.length === cluster.config.nodes.length && !inventory.unavailable?.size ? 0 : 1;
}

function stateOf(record: SnapshotRecord | undefined): string {
  if (record === undefined) return 'damaged';
  if (record.state !== 'ready') return 'incomplete';
  if (record.leaving !== undefined) return 'switching';
  if (record.isReverted) return 'reverted';
  return record.inactive.wasUsed ? 'undone' : 'ready';
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return tableText([headings(...head), ...rows.map((row) => row.map((text) => oneLine(text) || '-'))]);
}
