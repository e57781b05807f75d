/**
 * Nodes with watchdogs in random scenarios, most of them without any other fence method. They come in one scenario of
 * eight, with dice of their own; the others stay the same.
 */
import { createDice, type Dice } from '#src/sim/random.ts';
import { BMC_WATCHDOG } from '#src/sim/watchdog.ts';
import type { RandomCluster } from './cluster.ts';

const SALT = 0xd06;
const ONE_OF = 8;
const WHICH = 4;
const FENCE = /<fence>(.*?)<\/fence>/g;
const SELF = '<method name="self"/>';

/** Puts a watchdog into each node. Where the others keep a majority without a node, it is mostly the only fence. */
export function withWatchdogs(seed: number, cluster: RandomCluster): RandomCluster {
  if (seed % ONE_OF !== WHICH) return cluster;
  const dice = createDice(seed ^ SALT);
  const timeout = dice.pick(['4s', '6s', '10s']);
  const isMajority = cluster.nodes.length > 2 || cluster.witness;
  // Two nodes that race read each other's.
  const device = !isMajority && dice.chance(0.75) ? ` device="${BMC_WATCHDOG}"` : '';
  const watchdog = `  <watchdog${device} timeout="${timeout}"/>\n`;
  const xml = cluster.xml.replace('  <clusternodes>', `${watchdog}  <clusternodes>`);
  return { ...cluster, xml: isMajority ? withSelf(dice, xml) : xml };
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
