/**
 * Starts some random scenarios with DRBD with a fixed sequence: an operator discards the newer copy, and the node with
 * that copy returns. Random faults rarely produce this sequence, so it runs first, and the scenario's other faults then
 * hit the resulting split brain.
 */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Action, Planned, Simulation } from '#test/simulator/actions/action.ts';
import { hasFeature } from './features.ts';

const SALT = 0xd15c;
const PRELUDE_MS: Millis = 260_000;

export function withDiscardedCopy(simulation: Simulation): Simulation {
  const { seed, xml, plan, length } = simulation;
  const resources = [...xml.matchAll(/<drbd name="(\w+)"/g)].map(([, name = '']) => name);
  if (resources.length === 0 || !hasFeature(seed, 'discardedCopy')) return simulation;
  const dice = createDice(seed ^ SALT);
  const [chosen, discarded] = dice.chance(0.5) ? [1, 2] : [2, 1];
  const prelude: Planned[] = [];
  const at = (seconds: number, ...actions: readonly Action[]): void => {
    const time = 1_000 * seconds + dice.below(3_000);
    prelude.push(...actions.map((what) => ({ at: time, what })));
  };
  const dies = (node: number): readonly Action[] => [
    { kind: 'power-off', node },
    { kind: 'device', node, mode: 'fails' },
  ];
  const returns = (node: number): readonly Action[] => [
    { kind: 'device', node, mode: 'ok' },
    { kind: 'power-on', node },
  ];
  const choose = (node: number): readonly Action[] =>
    resources.map((resource) => ({ kind: 'use-data', node, resource }));

  at(0, ...returns(1), ...returns(2));
  at(40, ...dies(chosen));
  at(65, { kind: 'confirm-down', node: discarded, target: chosen });
  at(85, ...dies(discarded));
  at(90, ...returns(chosen));
  at(135, { kind: 'confirm-down', node: chosen, target: discarded });
  at(145, ...choose(chosen));
  const returnsAlone = dice.chance(0.5);
  if (returnsAlone) {
    // The node returns alone, with a ledger that lacks the decision.
    at(160, ...dies(chosen));
    at(210, { kind: 'confirm-down', node: discarded, target: chosen });
    if (dice.chance(0.4)) at(220, ...choose(discarded));
    at(235, ...returns(chosen));
  } else if (dice.chance(0.5)) at(160, { kind: 'reset', node: chosen });
  at(165, ...returns(discarded));
  for (let tries = 0; tries < 2; tries += 1)
    at(PRELUDE_MS / 1_000 + dice.below(length / 1_000 - 3), {
      kind: 'resolve-split-brain',
      node: dice.pick([1, 2]),
    });

  const later = plan.map((planned) => ({ ...planned, at: planned.at + PRELUDE_MS }));
  return {
    ...simulation,
    plan: [...prelude, ...later].sort((a, b) => a.at - b.at),
    length: length + PRELUDE_MS,
  };
}
