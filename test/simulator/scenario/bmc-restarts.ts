/**
 * Adds BMC restarts to some random scenarios, using a separate random generator. They mostly coincide with a lost
 * node, because a restart stalls a daemon that feeds the BMC timer and takes down a shared network port.
 */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Action, Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { pair, soon } from './faults.ts';
import { hasFeature } from './features.ts';

const SALT = 0xb3c;

export function bmcRestarts(seed: number, cluster: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'bmcRestarts')) return [];
  const dice = createDice(seed ^ SALT);
  const plan: Planned[] = [];
  for (let at = 30_000 + dice.below(40_000); at < length; at += 70_000 + dice.below(60_000)) {
    const [node, other] = pair(dice, cluster);
    const silence = 1_000 + dice.below(cluster.deadtime + 20_000);
    const ms = silence + soon(dice, 40_000);
    const cause = dice.pick<Action>([
      { kind: 'stop-daemon', node, ms },
      { kind: 'stop-daemon', node, ms },
      { kind: 'kill-daemon', node, restart: false },
      { kind: 'isolate', node },
      { kind: 'cut', from: other, to: node, oneWay: true },
      { kind: 'fence', node: other, target: node, action: 'reboot' },
    ]);
    plan.push({ at, what: { kind: 'device', node, mode: 'restarts', ms: silence } }, { at, what: cause });
    if (cause.kind === 'kill-daemon') plan.push({ at: at + ms, what: { kind: 'start-daemon', node } });
    if (cause.kind === 'isolate' || cause.kind === 'cut') plan.push({ at: at + ms, what: { kind: 'heal' } });
  }
  return plan.filter((planned) => planned.at < length);
}
