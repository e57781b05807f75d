/** The plan of `picket guest create` or `import` for a guest that it has already added. */
import type { KeptGuest } from '#src/config/guests.ts';
import { isSameNode } from '#src/config/node-names.ts';
import { differenceText, differingSettings } from '#src/config/services/guest-settings.ts';
import type { GuestSettings } from './guest-addition.ts';
import { type Inventory, requireAllPools, usersOf } from './inventory.ts';
import { fail } from './node.ts';
import { type IfNeeded, type Plan, success } from './plan.ts';
import type { Placement } from './scope.ts';

export async function planRepetition(
  inventory: Inventory,
  name: string,
  guest: KeptGuest,
  request: GuestSettings & Placement & IfNeeded,
  message: string,
  uncompared: readonly string[] = [],
): Promise<Plan> {
  const { pool, peer } = request;
  if (pool !== undefined) requireAllPools(inventory);
  const nodes = inventory.config.services.find(({ id }) => id === guest.service)?.nodes;
  const pools = inventory.disks
    .filter((disk) => usersOf(inventory, disk).guests.includes(name))
    .map((disk) => disk.pool);
  const differences = [
    ...differingSettings((await inventory.client.config.show()).text, guest, request),
    ...(pool === undefined || pools.includes(pool) ? [] : [`it has no disk in the pool ${pool}`]),
    ...(peer !== undefined && nodes?.some((node) => isSameNode(node, peer)) === false
      ? [`it has no copy on ${peer}`]
      : []),
  ];
  const warnings = [...uncompared, ...(request.link === undefined ? [] : ['--link'])].map(
    (option) => `${option} is not applied to an existing guest.`,
  );
  if (differences.length === 0) return { steps: [], warnings, result: success(message) };
  const text = differenceText(`guest ${name}`, differences);
  // Without the option, released versions have exited with 0.
  return request.ifNeeded === true
    ? fail(text)
    : { steps: [], warnings: [text, ...warnings], result: success(message) };
}
