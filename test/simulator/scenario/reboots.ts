/**
 * Adds operator-requested reboots, drills and rolling reboots to some random scenarios. A separate random generator
 * leaves the seed's other actions unchanged.
 */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0x4eb007;

export function reboots(seed: number, { nodes, xml }: RandomCluster, length: Millis): readonly Planned[] {
  const kinds = [
    ...(hasFeature(seed, 'reboots') ? (['reboot', 'reboot'] as const) : []),
    ...(hasFeature(seed, 'drills') ? (['drill', 'drill', 'reboot-all'] as const) : []),
  ];
  if (kinds.length === 0) return [];
  const dice = createDice(seed ^ SALT);
  const plan: Planned[] = [];
  for (let at = 20_000 + dice.below(40_000); at < length; at += 20_000 + dice.below(60_000)) {
    const target = dice.pick(nodes);
    const node = dice.pick(nodes);
    const picked = dice.pick(kinds);
    const kind =
      picked === 'drill' && xml.includes('<watchdog') && dice.chance(0.5) ? 'watchdog-drill' : picked;
    plan.push({ at, what: kind === 'reboot-all' ? { kind, node } : { kind, node, target } });
    const online = { kind: 'standby', node: dice.pick(nodes), on: false, target } as const;
    if (dice.chance(0.2)) plan.push({ at: at + dice.below(5_000), what: online });
  }
  return plan.filter((planned) => planned.at < length);
}
