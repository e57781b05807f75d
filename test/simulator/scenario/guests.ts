/**
 * Adds live migrations, and host, daemon and cable faults during them, to some random scenarios. A separate
 * random generator leaves the seed's other actions unchanged.
 */
import type { Millis } from '#src/base/ports.ts';
import { createDice, type Dice } from '#src/sim/random.ts';
import type { Action, Planned } from '#test/simulator/actions/action.ts';
import type { Manner } from '#test/simulator/guests.ts';
import type { RandomCluster } from './cluster.ts';
import { pair } from './faults.ts';
import { hasFeature } from './features.ts';

const SALT = 0x6e57;
const DISK_SALT = 0x6d15;
/** The maximum delay from the start of a migration to a fault. Most migrations are shorter than this. */
const MIDDLE_MS: Millis = 4_000;
const HEALED_MS: Millis = 25_000;
const MANNERS: readonly Manner[] = [
  'ok',
  'ok',
  'slow',
  'slow',
  'fail',
  'hang',
  'post-copy',
  'no-cancel',
  'torn',
];

/** Turns most services into guests. In a two-node cluster, some of them get DRBD disks. */
export function withGuests(seed: number, cluster: RandomCluster): RandomCluster {
  if (!hasFeature(seed, 'guests')) return cluster;
  const dice = createDice(seed ^ SALT);
  const xml = cluster.xml.replaceAll(/<sim name="(\w+)"\/>/g, (own) =>
    dice.chance(0.8) ? own.replace('<sim', '<simguest') : own,
  );
  if (cluster.nodes.length !== 2) return { ...cluster, xml };
  const disks = createDice(seed ^ DISK_SALT);
  // A service that is on both nodes has no disk of its own.
  const withDisks = xml.replaceAll(
    /^(?!.* instances=)(.*)(<simguest name="(\w+)"\/>)/gm,
    (own, head, guest, name) =>
      disks.chance(0.6) ? `${head}<drbd name="${name}" resource="${name}"/>${guest}` : own,
  );
  return { ...cluster, xml: withDisks };
}

export function migrations(seed: number, cluster: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'guests')) return [];
  const dice = createDice(seed ^ (SALT + 1));
  const plan: Planned[] = [];
  for (let at = 20_000 + dice.below(20_000); at < length; at += 3_000 + dice.below(14_000)) {
    const service = dice.pick(cluster.services);
    // The plan is made in advance, so the target may be the guest's current node. Picket then refuses the migration.
    const [node, target] = pair(dice, cluster);
    const manner = dice.pick(MANNERS);
    for (const source of cluster.nodes)
      plan.push({ at, what: { kind: 'behave', service, node: source, operation: 'migrate', manner } });
    plan.push({ at, what: { kind: 'operator', node, verb: 'migrate', service, target } });
    if (dice.chance(0.7)) plan.push(...migrationFault(dice, cluster, service, at, target));
  }
  return [...plan, ...decisions(seed, cluster, length), ...failedOutdating(seed, cluster)];
}

/** A node that cannot mark its copy Outdated must be fenced when replication fails. */
function failedOutdating(seed: number, { xml, nodes }: RandomCluster): readonly Planned[] {
  if (!xml.includes('<drbd') || !hasFeature(seed, 'noOutdating')) return [];
  return nodes.map((node) => ({ at: 0, what: { kind: 'drbd-outdate', node, fails: true } }));
}

/** Operators who choose a copy of a DRBD device, whether or not that is justified. */
function decisions(seed: number, { xml, nodes }: RandomCluster, length: Millis): readonly Planned[] {
  const resources = [...xml.matchAll(/<drbd name="(\w+)"/g)].map(([, name = '']) => name);
  const dice = createDice(seed ^ (DISK_SALT + 1));
  if (resources.length === 0 || dice.chance(0.5)) return [];
  return Array.from({ length: 1 + dice.below(4) }, () => ({
    at: 30_000 + dice.below(length),
    what: { kind: 'use-data', node: dice.pick(nodes), resource: dice.pick(resources) } as const,
  }));
}

function migrationFault(
  dice: Dice,
  cluster: RandomCluster,
  service: string,
  at: Millis,
  target: number,
): readonly Planned[] {
  const { nodes, deadtime } = cluster;
  const node = dice.chance(0.4) ? target : dice.pick(nodes);
  const when = at + 100 + dice.below(MIDDLE_MS);
  const [from, to] = pair(dice, cluster);
  const what = dice.pick<Action>([
    { kind: 'power-off', node },
    { kind: 'power-off', node },
    { kind: 'reset', node },
    { kind: 'kill-daemon', node, restart: true },
    { kind: 'kill-daemon', node, restart: true },
    { kind: 'restart-daemon', node },
    { kind: 'stop-daemon', node, ms: 500 + dice.below(2 * deadtime) },
    { kind: 'pause', node, ms: 500 + dice.below(2 * deadtime) },
    { kind: 'isolate', node },
    { kind: 'cut', from, to, oneWay: dice.chance(0.3) },
    { kind: 'crash', service },
    { kind: 'leave', node },
    { kind: 'break-sessions', node },
    {
      kind: 'operator',
      node,
      verb: dice.pick(['stop', 'disable', 'relocate', 'freeze', 'migrate']),
      service,
      target,
    },
  ]);
  const plan: Planned[] = [{ at: when, what: withValidTarget(what) }];
  const again = (after: Millis, one: Action): void => void plan.push({ at: when + after, what: one });
  if (what.kind === 'power-off') again(5_000 + dice.below(HEALED_MS), { kind: 'power-on', node });
  if (what.kind === 'leave') again(5_000 + dice.below(HEALED_MS), { kind: 'start-daemon', node });
  if (what.kind === 'isolate' || what.kind === 'cut') again(500 + dice.below(HEALED_MS), { kind: 'heal' });
  if (what.kind === 'operator') {
    const verb = what.verb === 'freeze' ? 'thaw' : 'enable';
    again(2_000 + dice.below(HEALED_MS), { kind: 'operator', node, verb, service });
  }
  return plan;
}

/** Drops the target of commands that take none. */
function withValidTarget(what: Action): Action {
  if (what.kind !== 'operator' || what.verb === 'migrate' || what.verb === 'relocate') return what;
  const { target: _, ...rest } = what;
  return rest;
}
