/** Abilities that this version has and not every other one, as sessions and heartbeats announce them. */
import type { Ability } from './types.ts';

/** Abilities by their numbers in the protocol; 0 means nothing, and 2 is reserved. */
const ABILITIES: readonly (Ability | undefined)[] = [
  undefined,
  'refuses-unknown',
  undefined,
  'short-first-turn',
  'controls-guests',
];

export const OWN_ABILITIES: readonly Ability[] = ['refuses-unknown', 'short-first-turn', 'controls-guests'];

export function writeAbilities(abilities: readonly Ability[]): number[] {
  return abilities.map((ability) => ABILITIES.indexOf(ability));
}

/** Abilities in a message, without those that this version does not know. */
export function readAbilities(wire: readonly number[] | null | undefined): readonly Ability[] {
  return (wire ?? []).flatMap((number) => ABILITIES[number] ?? []);
}
