/**
 * Adds watchdogs, mostly as the only fence method, to some random scenarios. A separate random generator leaves
 * the other scenarios unchanged.
 */

import { createDice, type Dice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0xd06;
const FENCE = /<fence>(.*?)<\/fence>/g;
const SELF = '<method name="self"/>';

/** Gives each node a watchdog. If a majority survives the loss of a node, it is usually the only fence method. */
export function withWatchdogs(seed: number, cluster: RandomCluster): RandomCluster {
  if (!hasFeature(seed, 'watchdogs')) return cluster;
  const dice = createDice(seed ^ SALT);
  const timeout = dice.pick(['4s', '6s', '10s']);
  const isMajority = cluster.nodes.length > 2 || cluster.witness;
  // In a fence race, each node reads its peer's BMC timer.
  const timer = !isMajority && dice.chance(0.75) ? '<bmc_timer/>' : '';
  const lease = timer === '' && hasFeature(seed, 'watchdogLeases') ? ' lease="8s"' : '';
  const watchdog = `  ${timer}<watchdog timeout="${timeout}"${lease}/>\n`;
  const xml = cluster.xml.replace('  <clusternodes>', `${watchdog}  <clusternodes>`);
  return { ...cluster, xml: isMajority ? withSelf(dice, xml) : xml };
}

/** Omits the drill on some hosts. Their watchdogs prove nothing, so a failover waits for another proof. */
export function untestedWatchdogs(seed: number, { xml, nodes }: RandomCluster): readonly Planned[] {
  if (!xml.includes(SELF) || !hasFeature(seed, 'untestedWatchdogs')) return [];
  const dice = createDice(seed ^ ~SALT);
  return nodes
    .filter(() => dice.chance(0.6))
    .map((node) => ({ at: 0, what: { kind: 'watchdog-untested', node } }));
}

/** Lets the nodes of a pair feed the timers of their BMCs, which shortens their fence race. */
export function withBmcTimer(seed: number, cluster: RandomCluster): RandomCluster {
  if (!hasFeature(seed, 'bmcTimer') || cluster.nodes.length !== 2 || cluster.xml.includes('<bmc_timer'))
    return cluster;
  return { ...cluster, xml: cluster.xml.replace('  <clusternodes>', '  <bmc_timer/>\n$&') };
}

function withSelf(dice: Dice, xml: string): string {
  const mixed = dice.chance(0.3);
  const policy = dice.chance(0.3) ? 'self-fence' : 'stop';
  return xml
    .replace(/ no_quorum_policy="\w+"/, '')
    .replace('<cman', `<cman no_quorum_policy="${policy}"`)
    .replaceAll(FENCE, (own: string, methods: string) => {
      if (!mixed || dice.chance(0.5)) return `<fence>${SELF}</fence>`;
      return dice.chance(0.5) ? own : `<fence>${methods}${SELF}</fence>`;
    });
}
