/**
 * `npm run test:lab` runs the longest scenarios on real clusters in full. `npm run test:integration` has only minutes, so
 * it runs a part of each, which is enough to detect a regression.
 */
export const thorough: boolean = process.env['PICKET_THOROUGH'] !== undefined;

/** Tests that only `npm run test:lab` runs. */
export const LAB_ONLY_TESTS: readonly string[] = [
  'node-add',
  'replace-host',
  'guest-definitions',
  'guest-agent',
  'guest-stalls',
  'guest-operations',
  'guests-drbd-discarded',
  'membership-3',
  'membership-5',
  'fencing-return',
  'guest-migration',
  'guests-behind',
  'guests-source-dies',
  'guests-torn-migration',
  'at-3am-lost',
  'installation',
  'npm-package',
  'pressure',
];

/** File name prefixes in test/integration. These tests need no virtual machines. */
export const LONG_TESTS: readonly string[] = [
  'fencing-bmc',
  'fencing-duel',
  'guests-migration',
  'simulate',
  'fencing-false-off',
  'episodes/episodes',
  ...LAB_ONLY_TESTS,
];
