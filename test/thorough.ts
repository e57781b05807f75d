/**
 * `npm run test:lab` runs the longest scenarios on real clusters in full. `npm run test:integration` has only minutes, so
 * it runs a part of each, which is enough to detect a regression.
 */
export const thorough: boolean = process.env['PICKET_THOROUGH'] !== undefined;

/** Tests that only `npm run test:lab` runs. */
export const LAB_ONLY_TESTS: readonly string[] = [
  'enable-fast-failover',
  'init-fencing',
  'node-add',
  'readiness-network',
  'replace-host',
  'guest-definitions',
  'guest-agent',
  'guest-snapshots',
  'stray-units',
  'guest-stalls',
  'guest-operations',
  'guests-drbd-discarded',
  'membership-3',
  'membership-5',
  'membership-restarts',
  'fast-failover-faults',
  'fencing-bmc',
  'fencing-slow-login',
  'fencing-redfish-faults',
  'fencing-redfish-recordings',
  'fencing-power-on',
  'fencing-return',
  'pacemaker-corpus',
  'pacemaker-guest',
  'power-loss',
  'guest-migration',
  'guests-behind',
  'guests-reboot',
  'guests-source-dies',
  'guests-target-dies',
  'guests-torn-migration',
  'at-3am-lost',
  'installation',
  'lintian',
  'npm-package',
  'operations',
  'pressure',
  'readiness-facts',
  'readiness-memory',
  'readiness-hardware',
  'readiness-monitors',
  'readiness-verdict',
  'readiness-alive',
  'simulate',
];

/** File name prefixes in test/integration. These tests need no virtual machines. */
export const LONG_TESTS: readonly string[] = [
  'fencing-duel',
  'guests-migration',
  'fencing-false-off',
  'episodes/episodes',
  ...LAB_ONLY_TESTS,
];
