/**
 * Adds operator-requested reboots to one in four random scenarios, and drills or rolling reboots to one in sixteen. A
 * separate random generator leaves the seed's other actions unchanged.
 */
import type { Millis } from '#src/host/ports.ts';
import type { Planned } from '#src/sim/action.ts';
import { createDice } from '#src/sim/random.ts';
import type { RandomCluster } from './cluster.ts';

const SALT = 0x4eb007;
const ONE_OF = 4;
const WHICH = 3;
const PLANNED_ONE_OF = 16;
const PLANNED_WHICH = 14;

export function reboots(seed: number, { nodes }: RandomCluster, length: Millis): readonly Planned[] {
  const isPlanned = seed % PLANNED_ONE_OF === PLANNED_WHICH;
  if (seed % ONE_OF !== WHICH && !isPlanned) return [];
  const dice = createDice(seed ^ SALT);
  const plan: Planned[] = [];
  for (let at = 20_000 + dice.below(40_000); at < length; at += 20_000 + dice.below(60_000)) {
    const target = dice.pick(nodes);
    const node = dice.pick(nodes);
    const kind = isPlanned ? dice.pick(['drill', 'drill', 'reboot-all'] as const) : 'reboot';
    plan.push({ at, what: kind === 'reboot-all' ? { kind, node } : { kind, node, target } });
    const online = { kind: 'standby', node: dice.pick(nodes), on: false, target } as const;
    if (dice.chance(0.2)) plan.push({ at: at + dice.below(5_000), what: online });
  }
  return plan.filter((planned) => planned.at < length);
}
