/**
 * Adds host network faults to some random scenarios: failed interfaces, addresses, routes and socket calls, a
 * reduced path MTU, and nodes that return with a different key. A separate random generator leaves the seed's other
 * actions unchanged.
 */

import type { Millis } from '#src/base/ports.ts';
import type { SocketCall } from '#src/sim/interfaces.ts';
import { createDice, type Dice } from '#src/sim/random.ts';
import type { Action, Planned } from '#test/simulator/actions/action.ts';
import { ERRNOS } from '#test/simulator/errnos.ts';
import { WHOLE_MTU } from '#test/simulator/network.ts';
import type { RandomCluster } from './cluster.ts';
import { type Invent, type Later, later, now, soon } from './faults.ts';
import { hasFeature } from './features.ts';

const SALT = 0x4057;
/** These range from smaller than a heartbeat to larger than any message between two nodes. */
const MTUS: readonly number[] = [150, 300, 400, 450, 500, 600, 800, 1_200];
const CALLS: readonly SocketCall[] = ['bind', 'connect', 'send'];

export function hostFaults(seed: number, cluster: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'hostFaults')) return [];
  const dice = createDice(seed ^ SALT);
  const plan: Planned[] = [];
  for (let at = 10_000 + dice.below(30_000); at < length; at += 5_000 + dice.below(50_000))
    for (const { after, what } of dice.pick(KINDS)(dice, cluster)) plan.push({ at: at + after, what });
  return plan.filter((planned) => planned.at < length);
}

/** Schedules the end of a fault. Occasionally the fault lasts until the final repair. */
function ends(dice: Dice, what: Action): readonly Later[] {
  return dice.chance(0.85) ? later(500 + soon(dice, 60_000), what) : [];
}

const interfaceFails: Invent = (dice, { nodes, links }) => {
  const node = dice.pick(nodes);
  const at = { kind: 'interface', node, link: dice.below(links) } as const;
  const mode = dice.pick(['down', 'no-address', 'no-route'] as const);
  return [...now({ ...at, mode }), ...restarts(dice, node), ...ends(dice, { ...at, mode: 'up' })];
};

const socketFails: Invent = (dice, { nodes, links }) => {
  const node = dice.pick(nodes);
  const at = { kind: 'socket', node, link: dice.below(links), call: dice.pick(CALLS) } as const;
  const begin = now({ ...at, error: dice.pick(ERRNOS) });
  return [...begin, ...restarts(dice, node), ...ends(dice, { ...at, error: 'ok' })];
};

/** Restarts the daemon half of the time, because errors in opening a socket appear only at startup. */
function restarts(dice: Dice, node: number): readonly Later[] {
  return dice.chance(0.5) ? later(soon(dice, 10_000), { kind: 'restart-daemon', node }) : [];
}

const smallerMtu: Invent = (dice, { links }) => {
  const bytes = dice.pick(MTUS);
  const all = Array.from({ length: links }, (_, link) => link);
  const some = dice.chance(0.7) ? all : [dice.pick(all)];
  const mtu = (link: number, to: number): Action => ({ kind: 'mtu', link, bytes: to });
  return [
    ...now(...some.map((link) => mtu(link, bytes))),
    ...some.flatMap((link) => ends(dice, mtu(link, WHOLE_MTU))),
  ];
};

/** A node returns with a different key and cannot communicate until an operator copies the key file. */
const otherKey: Invent = (dice, { nodes }) => {
  const node = dice.pick(nodes);
  const file = dice.pick(['own', 'other-cluster'] as const);
  const begin = dice.chance(0.5)
    ? now({ kind: 'reinstall', node })
    : now({ kind: 'key', node, file }, { kind: dice.pick(['restart-daemon', 'reset'] as const), node });
  const end = 10_000 + soon(dice, 80_000);
  return [
    ...begin,
    ...(dice.chance(0.8)
      ? later(end, { kind: 'key', node, file: 'shared' }, { kind: 'restart-daemon', node })
      : []),
  ];
};

const KINDS: readonly Invent[] = [
  interfaceFails,
  interfaceFails,
  socketFails,
  socketFails,
  smallerMtu,
  otherKey,
];
