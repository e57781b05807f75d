/** Makes one service yield to another in some random scenarios. */

import { createDice } from '#src/sim/random.ts';
import type { Simulation } from '#test/simulator/actions/action.ts';
import { hasFeature } from './features.ts';

const SALT = 0x71e1d;

export function withYielding(simulation: Simulation): Simulation {
  const { seed, xml } = simulation;
  if (!hasFeature(seed, 'yielding')) return simulation;
  const dice = createDice(seed ^ SALT);
  const movable = [...xml.matchAll(/<service (?![^>]*instances=)[^>]*?name="([^"]+)"[^>]*/g)];
  // The parser rejects a pair that has a dependency or a group in common.
  const areUnrelated = (one: RegExpExecArray, other: RegExpExecArray): boolean =>
    one !== other &&
    !one[0].includes(`service:${other[1]}`) &&
    !other[0].includes(`service:${one[1]}`) &&
    !(one[0].includes('keep_together') && other[0].includes('keep_together'));
  const pairs = movable.flatMap((one) =>
    movable.flatMap((other) => (areUnrelated(one, other) ? { one, other } : [])),
  );
  if (pairs.length === 0) return simulation;
  const { one, other } = dice.pick(pairs);
  return { ...simulation, xml: xml.replace(one[0], `${one[0]} yields_to="service:${other[1]}"`) };
}
