/**
 * `npm run test:lab` plays the longest stories of real clusters in full. `npm run test:integration` has minutes for all, and plays a part of
 * each, which is enough to notice that something broke.
 */
export const thorough: boolean = process.env['PICKET_THOROUGH'] !== undefined;

/** Tests that only `npm run test:lab` runs. */
export const LAB_STORIES: readonly string[] = [
  'node-add',
  'guest-definitions',
  'guest-agent',
  'guests-drbd-discarded',
  'membership-5',
  'guest-migration',
  'guests-behind',
  'at-3am-lost',
  'installation',
  'npm-package',
];

/** Beginnings of their files' names in test/integration: these need no virtual machines. */
export const LONG_STORIES: readonly string[] = [
  'fencing-bmc',
  'fencing-duel',
  'guests-source-dies',
  'guests-torn-migration',
  'simulate',
  'fencing-false-off',
  'episodes/episodes',
  ...LAB_STORIES,
];
