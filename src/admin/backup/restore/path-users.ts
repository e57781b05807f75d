/** Verifies that nothing uses the paths that a restore is about to write, under any name and on any node. */

import type { SurveyedNode } from '#src/admin/storage/designs/design.ts';
import { type Inventory, requireDefined } from '#src/admin/storage/inventory.ts';
import { fail, type Node } from '#src/admin/storage/node.ts';
import { heldSets } from '#src/admin/storage/snapshot-record.ts';
import { hostOf } from '#src/admin/storage/tools/drbd.ts';
import { volumePath } from '#src/admin/storage/tools/libvirt.ts';
import { lvmReport } from '#src/admin/storage/tools/lvm.ts';
import { blockDevice } from '#src/agents/mapped/block-device.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import { heldGuests } from '#src/config/edit/held-guests.ts';
import { guestsOf } from '#src/config/guests.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { guestDiskUses } from '#src/libvirt/disk-uses.ts';
import { createDiskIdentities, type DiskIdentities } from '#src/preflight/disks/identity.ts';
import { replacedDefinition } from './rollback.ts';

interface Use {
  readonly user: string;
  readonly source: string;
  /** A physical volume may also hold unused logical volumes. */
  readonly isContainer?: true;
}

const TIMEOUT: Millis = 30_000;

/** Also throws if a path is provably not the same device on all nodes. */
export async function requireUnusedPaths(inventory: Inventory, paths: readonly string[]): Promise<void> {
  const common = await configuredUses(inventory);
  const seen = new Map<string, string>();
  for (const node of inventory.nodes) {
    // A resolved path, such as /dev/sdc, is valid only on its own node.
    const own = inventory.guests
      .filter((guest) => guest.node.id === node.id)
      .flatMap(({ name, disks }) =>
        disks.flatMap((disk) => disk.paths.map((source) => ({ source, user: `the guest ${name}` }))),
      );
    const uses = [...common, ...own, ...(await storageUses(inventory, node, common))];
    const identities = identitiesOn(inventory.clock, node);
    const error = await identities.require([...paths, ...uses.map(({ source }) => source)], TIMEOUT);
    if (error !== undefined)
      fail(`cannot determine which disks are in use on ${node.name}: ${error.message}`);
    for (const [index, path] of paths.entries()) {
      const earlier = paths.slice(0, index).map((source) => ({ source, user: 'another --disk option' }));
      const use = [...uses, ...earlier].find((one) => overlaps(identities, path, one));
      if (use !== undefined)
        fail(
          `${path} is used by ${use.user}${use.source === path ? '' : ` (as ${use.source} on ${node.name})`}. Specify another path`,
        );
      const { ids = {} } = (path.startsWith('/dev/') && identities.fingerprintOf(path, 0)) || {};
      for (const [kind, id] of Object.entries<string>(ids)) {
        if ((seen.get(`${path} ${kind}`) ?? id) !== id)
          fail(
            `${path} is a different device on ${node.name} (${kind} ${id}). Specify a shared device by its name in /dev/disk/by-id`,
          );
        seen.set(`${path} ${kind}`, id);
      }
    }
  }
}

function overlaps(identities: DiskIdentities, path: string, { source, isContainer }: Use): boolean {
  const [own, other] = [identities.of(path), identities.of(source)];
  return (
    own.keys.some((key) => other.keys.includes(key) || other.underlying.includes(key)) ||
    (!isContainer && own.underlying.some((key) => other.keys.includes(key)))
  );
}

async function configuredUses(inventory: Inventory): Promise<readonly Use[]> {
  const { client, config, guests, nodes } = inventory;
  const uses: Use[] = [];
  const add = (name: string, xml = ''): unknown =>
    uses.push(...guestDiskUses(xml).map(({ source }) => ({ source, user: `the guest ${name}` })));
  for (const { name, xml } of guests) add(name, xml);
  for (const name of guestsOf(config).keys()) {
    const { ok, definition } = await client.guests.definition(name);
    if (ok) add(name, definition);
    else requireDefined(inventory, name);
  }
  for (const { name } of heldGuests((await client.config.show()).text))
    for (const node of nodes) add(name, await node.text(replacedDefinition(name)));
  for (const { guest, record } of inventory.snapshots)
    for (const { source } of heldSets(record).flatMap(({ definition }) => guestDiskUses(definition)))
      uses.push({ source, user: `the snapshot of ${guest}` });
  for (const service of config.services)
    for (const { attributes } of startOrder(service)) {
      const { device = '', vg_name: group, lv_name: volume = '' } = attributes;
      const values = [
        ...Object.values(attributes),
        blockDevice(device),
        group ? `/dev/${group}/${volume}` : '',
      ];
      uses.push(
        ...values.filter((one) => one.startsWith('/')).map((source) => ({ source, user: service.id })),
      );
    }
  return uses;
}

/** The kernel shows no user of these devices while their DRBD resource is down, or their volumes are inactive. */
async function storageUses(
  { disks, pools }: Inventory,
  node: SurveyedNode,
  uses: readonly Use[],
): Promise<readonly Use[]> {
  const physical = node.groups.length === 0 ? [] : await lvmReport(node, 'pv', ['pv_name', 'vg_name']);
  // The hosts can also see a group inside a guest's former disk.
  const isNeeded = (group: string): boolean =>
    pools.some(({ name }) => name === group) ||
    [`/dev/${group}/`, `/dev/mapper/${group.replaceAll('-', '--')}-`].some((prefix) =>
      uses.some(({ source }) => source.startsWith(prefix)),
    );
  return [
    ...disks
      .filter(({ path }) => path.startsWith('/dev/'))
      .flatMap((disk) => disk.pathsOn(node).map((source) => ({ source, user: `the disk ${disk.name}` }))),
    ...node.definitions.flatMap((one) =>
      (hostOf(one, node)?.volumes ?? []).map(({ disk }) => ({ source: disk, user: `DRBD ${one.name}` })),
    ),
    ...physical
      .filter((row) => isNeeded(row.vg_name))
      .map(
        (row): Use => ({ source: row.pv_name, user: `the volume group ${row.vg_name}`, isContainer: true }),
      ),
  ];
}

function identitiesOn(clock: Clock, node: Node): DiskIdentities {
  return createDiskIdentities({
    clock,
    nodeName: node.name,
    commands: {
      run: async ({ file, args, timeout }) => ({
        kind: 'exited',
        ...(await node.attempt([file, ...args], { timeout })),
      }),
    },
    files: {
      read: (path) => node.read(path, 0),
      list: async (path) => (await node.run(['ls', `${path}/`])).match(/.+/g) ?? [],
    },
    volumePath: (pool, volume) => volumePath(node, pool, volume),
  });
}
