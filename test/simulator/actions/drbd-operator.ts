/** An operator who chooses a copy of a DRBD device, and who later resolves the resulting split brain. */
import { hasCode } from '#src/conditions/catalog.ts';
import type { Step } from '#src/conditions/step.ts';
import { type Device, isSplit } from '#src/sim/drbd-device.ts';
import { drbdadm } from '#src/sim/drbd-tools.ts';
import type { World } from '#test/simulator/world-type.ts';
import { keepUnplugged } from './unplugged.ts';

/** Runs `picket drbd use-data` as the CLI does, with a dry run first. Returns true if a decision may be needed. */
export function useData(world: World, node: number, resource: string): boolean {
  const { daemon, name } = world.host(node);
  const device = world.drbd.devices.find((one) => one.name === resource);
  if (daemon === undefined || device === undefined) return false;
  const command = { resource, node: name, who: 'operator' };
  void daemon.drbd.useData({ ...command, dryRun: true }).then(async ({ code }) => {
    if (code !== 'SUCCESS' || world.host(node).daemon !== daemon) return;
    world.drbd.copyOf(world.drbd.side(device, node)).chosen = true;
    await daemon.drbd.useData(command);
  });
  return !device.connected;
}

/** Runs `picket drbd use-data --all` as the CLI does. Returns false if the node has no daemon that responds. */
export function useAllData(world: World, node: number, confirmDown: boolean): boolean {
  const { daemon, name, still } = world.host(node);
  if (daemon === undefined || still) return false;
  const command = { node: name, who: 'operator', confirmDown };
  void daemon.drbd.useAllData({ ...command, dryRun: true }).then(async ({ code }) => {
    if (code !== 'SUCCESS' || world.host(node).daemon !== daemon) return;
    const sides = world.drbd.devices.flatMap((device) =>
      device.connected ? [] : world.drbd.side(device, node),
    );
    for (const side of sides)
      world.drbd.copyOf(side).chosen ||= side.role !== 'Primary' && side.disk !== 'Inconsistent';
    for (const { id, powered } of world.hosts) if (confirmDown && !powered) keepUnplugged(world, id, false);
    await daemon.drbd.useAllData(command);
  });
  return true;
}

/**
 * Resolves each split brain that the node's status reports, with the proposed drbdadm commands. True if there was one.
 */
export function resolveSplitBrains(world: World, node: number): boolean {
  const { daemon, still } = world.host(node);
  const split = world.drbd.devices.filter(
    (device) => isSplit(device) && device.sides.every(({ up, discardMine }) => up && !discardMine),
  );
  if (split.length === 0 || daemon === undefined || still) return false;
  const { conditions = [] } = daemon.status();
  let found = false;
  for (const device of split) {
    const warning = conditions.find(
      (one) => hasCode(one, 'drbd.split-brain') && one.resource === device.name,
    );
    const { excused } = world.drbd.historyOf(device);
    // After a false fence result, Picket cannot determine which copies were written.
    if (!excused && warning === undefined) continue;
    const proposed = warning?.steps.filter(({ command }) => command[0] === 'drbdadm') ?? [];
    void run(world, device, proposed.length > 0 && !excused ? proposed : ownSteps(world, device));
    found = true;
  }
  return found;
}

/** If status leaves the choice open, these commands keep the copy that is in use or was written last. */
function ownSteps(world: World, device: Device): readonly Step[] {
  const [first, second] = device.sides;
  const keepsFirst = first.role === second.role ? first.data >= second.data : first.role === 'Primary';
  const [kept, discarded] = keepsFirst ? [1, 2] : [2, 1];
  return [
    { command: ['drbdadm', 'disconnect', device.name], on: world.host(discarded).name },
    { command: ['drbdadm', 'connect', '--discard-my-data', device.name], on: world.host(discarded).name },
    { command: ['drbdadm', 'connect', device.name], on: world.host(kept).name },
  ];
}

async function run(world: World, device: Device, steps: readonly Step[]): Promise<void> {
  for (const { command, on } of steps) {
    const host = world.hosts.find(({ name }) => name === on);
    if (host === undefined) throw new Error(`no node specified for ${command.join(' ')}`);
    if (command.includes('--discard-my-data'))
      world.drbd.applyChoice(device, world.drbd.side(device, 3 - host.id));
    await drbdadm(world.drbd, host.id, device, command.slice(1));
  }
  world.drbd.changed();
}
