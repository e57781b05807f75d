/** The numbers of `Ability` in picket.proto, which heartbeats announce. */

/** Everything that was added after 0.3.0. Only cluster/ledger/upgrade.ts checks this. */
export const THIS_RELEASE = 18;

/** 0.3.0 checks each of the numbers 4 to 17 separately. */
export const OWN_ABILITIES: readonly number[] = Array.from(
  { length: THIS_RELEASE - 3 },
  (_, index) => 4 + index,
);
