/** Generates clusters and latent faults, which cause no outage until a node fails. See readiness-check.ts. */

import type { Dice } from '#src/sim/random.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import type { World } from '#test/simulator/world-type.ts';
import { randomCluster } from './cluster.ts';
import { withGuests } from './guests.ts';
import { withStorage } from './storage.ts';
import { withWatchdogs } from './watchdogs.ts';

const SIZES = [2, 2, 2, 2, 3, 3, 4, 5];
export const GUEST_MIB = 4_096;
export const HOST_MIB = 8 * GUEST_MIB;
/** The time for a relocation to reach the start on its target. */
const RELOCATION_MS = 10_000;

export function latentCluster(dice: Dice): string {
  // Each feature applies to certain seeds. Even seeds double the share of clusters with guests or watchdogs.
  const evenSeed = (): number => 2 * dice.below(2 ** 24);
  const plain = randomCluster(dice.fork(), dice.pick(SIZES));
  const { xml } = withStorage(evenSeed(), withGuests(evenSeed(), withWatchdogs(evenSeed(), plain)));
  return (
    xml
      .replaceAll('<simguest ', `<simguest memory="${GUEST_MIB}" `)
      .replace('<rm ', dice.chance(0.6) ? '<rm overcommit="1.0" ' : '<rm ')
      // The simulated devices use an external agent, which is checked only every five minutes by default.
      .replace('<fence_daemon', '<fence_daemon fence_check_interval="45s"')
  );
}

/** The memory that the guests on the node use. */
export function usedMiB(world: World, node: number): number {
  const guests = world.config.services.filter(
    ({ id, resources }) =>
      world.where(id).includes(node) && resources.some(({ type }) => type === 'simguest'),
  );
  return guests.length * GUEST_MIB;
}

interface Target {
  readonly world: World;
  readonly dice: Dice;
  /** A running node that receives operator commands. */
  readonly via: number;
  /** A running service, and a running node other than its owner. */
  readonly service: string;
  readonly spare: number;
  /** Any running node. */
  readonly node: number;
}

/** Returns the actions that stage the fault, or undefined if it does not apply to this cluster. */
type Fault = (target: Target) => readonly Action[] | undefined | Promise<readonly Action[] | undefined>;

const FAULTS: Readonly<Record<string, Fault>> = {
  'fence-device': ({ dice, node }) => [
    { kind: 'device', node, mode: dice.pick(['fails', 'hangs'] as const) },
  ],
  'fence-password': ({ node }) => [{ kind: 'device', node, mode: 'wrong-password' }],
  'fence-path': ({ node, spare }) =>
    node === spare ? undefined : [{ kind: 'device-path', node, by: spare, up: false }],
  'drbd-disk': ({ world: { drbd }, dice, node }) =>
    drbd.devices.length === 0
      ? undefined
      : [{ kind: 'drbd-disk', resource: dice.pick(drbd.devices).name, node, dead: true }],
  'drbd-disconnect'({ world: { drbd }, dice, node }) {
    const devices = drbd.devices.filter((device) => drbd.side(device, node).role === 'Secondary');
    if (devices.length === 0) return undefined;
    drbd.disconnect(dice.pick(devices), node);
    drbd.changed();
    return [];
  },
  memory: ({ world, dice, spare }) =>
    world.hosts.every(({ id }) => usedMiB(world, id) === 0)
      ? undefined
      : [
          {
            kind: 'memory',
            node: spare,
            mebibytes: usedMiB(world, spare) + dice.pick([0.5, 1.5]) * GUEST_MIB,
          },
        ],
  unit: ({ service, spare }) => [{ kind: 'unit', service, node: spare, missing: true }],
  witness: ({ world, dice, node }) =>
    world.config.quorum.witness && [{ kind: 'witness', up: false, ...(dice.chance(0.6) && { node }) }],
  // The health checks and the ping tiebreaker share one target.
  ping: ({ world: { config }, spare }) =>
    config.heartbeat.ping.length > 0 || config.services.some(({ needs }) => needs.length > 0)
      ? [{ kind: 'ping-target', up: false, node: spare }]
      : undefined,
  standby: ({ via, spare }) => [{ kind: 'standby', node: via, on: true, target: spare }],
  lock: ({ dice, via }) => [
    { kind: 'restrict', node: via, verb: dice.pick(['lock', 'maintenance-on'] as const) },
  ],
  freeze: ({ via, service }) => [{ kind: 'operator', node: via, verb: 'freeze', service }],
  async 'failed-start'({ world, via, service, spare }) {
    const start = { kind: 'behave', service, node: spare, operation: 'start' } as const;
    const before = world.events.length;
    world.apply({ ...start, manner: 'fail' });
    world.apply({ kind: 'operator', node: via, verb: 'relocate', service, target: spare });
    await world.run(RELOCATION_MS);
    const { name } = world.host(spare);
    const events = world.events.slice(before).filter(({ who }) => who === name);
    if (events.some(({ text }) => text.startsWith('resource.start-failed ') && text.includes(service)))
      return [];
    // The relocation was refused. Nothing can predict the failure of a start that has never been attempted.
    world.apply({ ...start, manner: 'ok' });
    return undefined;
  },
  'node-down': ({ world, dice, spare }) =>
    world.hosts.length > 2 ? [{ kind: dice.pick(['power-off', 'leave'] as const), node: spare }] : undefined,
};

/** The faults that need a feature which few clusters have are listed again, so that they occur often enough. */
const RARE = ['drbd-disk', 'drbd-disconnect', 'memory', 'witness', 'ping'];
const KINDS = [...Object.keys(FAULTS), ...RARE, ...RARE];

/** Stages a random fault that applies to the cluster, and returns its kind and actions. */
export async function stageLatentFault(
  world: World,
  dice: Dice,
): Promise<{ readonly kind: string; readonly actions: readonly Action[] } | undefined> {
  for (;;) {
    const nodes = world.hosts.filter(({ hasDaemon }) => hasDaemon).map(({ id }) => id);
    const running = world.config.services.filter(({ id }) => world.where(id).length === 1);
    if (nodes.length < 2 || running.length === 0) return undefined;
    const service = dice.pick(running).id;
    const spare = dice.pick(nodes.filter((id) => !world.where(service).includes(id)));
    const kind = dice.pick(KINDS);
    const target = { world, dice, service, spare, via: dice.pick(nodes), node: dice.pick(nodes) };
    const actions = await FAULTS[kind]?.(target);
    if (actions === undefined) continue;
    for (const action of actions) world.apply(action);
    return { kind, actions };
  }
}
