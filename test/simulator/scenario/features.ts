/** Selects the optional features of a random scenario. They are independent, so every combination occurs. */

/** The share of the scenarios that have each feature, if their cluster allows it. */
const SHARES = {
  guests: 0.4,
  memory: 0.3,
  parts: 0.2,
  storage: 0.15,
  watchdogs: 0.15,
  bmcTimer: 0.3,
  watchdogLeases: 0.5,
  restrictions: 0.25,
  reboots: 0.25,
  drills: 0.1,
  shutdowns: 0.125,
  configEdits: 0.15,
  advice: 0.67,
  hostFaults: 0.2,
  pairFaults: 0.5,
  bmcRestarts: 0.33,
  deafBmcs: 0.15,
  failedStop: 0.1,
  noOutdating: 0.3,
  discardedCopy: 0.33,
  readOnlyDisks: 0.1,
  keyRotations: 0.1,
  optionalWitness: 0.6,
  yielding: 0.25,
  realDefaults: 0.33,
  untestedWatchdogs: 0.25,
} as const;

export type Feature = keyof typeof SHARES;

/** Lower seeds never have these features, so that the seeds that tests rely on stay the same. */
const FIRST_SEEDS: Readonly<Partial<Record<Feature, number>>> = {
  realDefaults: 500,
  untestedWatchdogs: 500,
  yielding: 68_000_000,
};

/** The result depends only on the seed and the feature's name, so a new feature does not affect the others. */
export function hasFeature(seed: number, feature: Feature): boolean {
  if (seed < (FIRST_SEEDS[feature] ?? -Infinity)) return false;
  let hash = mix(seed);
  for (const letter of feature) hash = mix(hash + letter.charCodeAt(0));
  return hash / 2 ** 32 < SHARES[feature];
}

/** The finalizer of MurmurHash3, in which every bit of the input affects every bit of the result. */
function mix(value: number): number {
  let bits = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
