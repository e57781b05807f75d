/** `picket disk list`. */
import { hasTag, isIncomplete, OWNED } from '#src/apps/storage/designs/design.ts';
import { takeInventory, usersOf } from '#src/apps/storage/inventory.ts';
import type { Cluster } from '#src/apps/storage/node.ts';
import { sizeText } from '#src/apps/storage/values.ts';
import { oneLine } from '#src/config/safe-text.ts';
import { columns } from '#src/views/columns.ts';
import { palette, print, width } from '../shared/terminal.ts';

export async function listDisks(cluster: Cluster, json: boolean): Promise<number> {
  const inventory = await takeInventory(cluster);
  const pools = inventory.pools.map(({ name, design, free }) => ({ name, design, freeBytes: free }));
  const disks = inventory.disks
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
    .map((disk) => {
      const { name, design, pool, path, size: bytes, problem = null } = disk;
      const state = isIncomplete(disk) ? 'incomplete' : problem === null ? 'ok' : 'degraded';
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
      };
    });
  if (json) print(JSON.stringify({ disks, pools }));
  else {
    const rows = disks.map(
      ({ name, bytes, pool, path, state, problem, guests, services, createdByPicket }) => [
        name,
        sizeText(bytes),
        pool,
        path,
        (guests.length > 0 ? guests : services).join(', '),
        `${state === 'degraded' ? problem : state}${createdByPicket ? '' : ' (created manually)'}`,
      ],
    );
    print(
      disks.length === 0
        ? 'There are no disks.'
        : table(['Disk', 'Size', 'Pool', 'Path', 'Used by', 'State'], rows),
    );
    if (pools.length > 0)
      print(
        `\n${table(
          ['Pool', 'Design', 'Free'],
          pools.map(({ name, design, freeBytes }) => [name, design, sizeText(freeBytes)]),
        )}`,
      );
  }
  return cluster.nodes.length === cluster.config.nodes.length ? 0 : 1;
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const cells = rows.map((row) => row.map((text) => ({ text: oneLine(text) || '-' })));
  return columns([head.map((text) => ({ text, paint: palette().dim })), ...cells], width(), 0).join('\n');
}
