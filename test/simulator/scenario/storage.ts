/**
 * Adds a cluster file system and dependent services to some random clusters. With two nodes, it may be on a
 * dual-primary DRBD device.
 */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0x9f52;

/** File system withdrawals, which require a host reset. */
export function withdrawals(seed: number, { nodes }: RandomCluster, length: Millis): readonly Planned[] {
  const dice = createDice(seed ^ (SALT + 1));
  if (!hasFeature(seed, 'storage') || dice.chance(0.4)) return [];
  const planned = Array.from({ length: 1 + dice.below(2) }, () => {
    const node = dice.pick(nodes);
    const service = `service:storage@node${node}`;
    const what = { kind: 'behave', service, node, operation: 'monitor', manner: 'withdrawn' } as const;
    return { at: 20_000 + dice.below(length - 20_000), what };
  });
  const kernels = nodes
    .filter(() => dice.chance(0.75))
    .map((node) => ({ at: 0, what: { kind: 'kernel', node, version: '6.19' } as const }));
  return [...kernels, ...planned];
}

export function withStorage(seed: number, cluster: RandomCluster): RandomCluster {
  if (!hasFeature(seed, 'storage')) return cluster;
  const dice = createDice(seed ^ SALT);
  const lines = cluster.xml.split('\n').map((line) => {
    const mayDepend = /^\s*<service /.test(line) && !line.includes(' depend=') && dice.chance(0.6);
    return mayDepend ? line.replace('<service ', '<service depend="service:storage" ') : line;
  });
  const first = lines.findIndex((line) => line.includes('<service '));
  const isOnDrbd = cluster.nodes.length === 2 && dice.chance(0.5);
  const disk = isOnDrbd ? '<drbd name="both" resource="both" shared="yes"/>' : '';
  lines.splice(
    first,
    0,
    `    <service name="storage" instances="all">${disk}<simfs name="images"/></service>`,
  );
  return { ...cluster, xml: lines.join('\n') };
}
