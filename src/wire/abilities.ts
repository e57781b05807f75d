/** The numbers of `Ability` in picket.proto, which heartbeats announce. */

/** Everything that was added after 0.3.0. Only cluster/ledger/upgrade.ts checks this. */
export const THIS_RELEASE = 18;

/** 0.3.0 checks each of the numbers 4 to 17 separately. */
export const OWN_ABILITIES: readonly number[] = [
  4,
  5,
  6,
  7,
  8,
  9,
  10,
  11,
  12,
  13,
  14,
  15,
  16,
  17,
  THIS_RELEASE,
];
