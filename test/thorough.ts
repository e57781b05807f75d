/**
 * `npm run test:lab` runs the longest scenarios on real clusters in full. `npm run test:integration` has only minutes, so
 * it runs a part of each, which is enough to detect a regression.
 */
export const thorough: boolean = process.env['PICKET_THOROUGH'] !== undefined;

/** Wraps `test` or `describe` so that only a thorough run defines the tests. Skipping them would fail CI. */
export function ifThorough<Define>(define: Define): Define | (() => void) {
  return thorough ? define : () => {};
}

/** The tests with real components for each class of data loss. CI must run at least a part of each file. */
export const DATA_LOSS_TESTS: Readonly<Record<string, string>> = {
  'backup/interruptions': 'the disks in a backup are from different points in time',
  'backup/restore': 'a rollback loses writes, or the UEFI and TPM state',
  'guests-torn-migration': 'a torn migration leaves two writers',
  'guest-migration': 'an incomplete copy is mistaken for the guest',
  'guest-snapshots': 'a guest starts from the image below its snapshot',
  'guest-definitions': 'a guest starts with an outdated definition, TPM or UEFI state',
  'guest-agent': 'saved memory is resumed on a newer disk, or a stray QEMU keeps writing',
  'guest-guard': 'an operator starts a guest on a second host',
  'guest-one-writer': 'two guests, or a guest and a file system, write to one disk',
  'guest-second-copy': 'a second copy of a guest keeps writing',
  'guests-shutdown': 'a guest is destroyed without a request to shut down',
  'stray-units': 'a unit runs twice, or writes below its mount point',
  'guests-drbd': 'a guest starts from an outdated DRBD copy',
  'guests-drbd-cut': 'two DRBD Primaries diverge',
  'guests-drbd-discarded': 'a guest starts from a discarded DRBD copy',
  'fencing-false-off': 'a BMC reports that a running host is off',
  'guests-false-off': 'both copies of a guest keep writing after a false report of off',
  split: 'both sides of a partition run a service',
};

/** Tests that only `npm run test:lab` runs. */
export const LAB_ONLY_TESTS: readonly string[] = [
  'alerts/ntfy',
  'backup/alone',
  'backup/freeze',
  'backup/timer',
  'blackout',
  'create/command',
  'create/hardware',
  'enable-fast-failover',
  'init-fencing',
  'init-login',
  'node-add',
  'operations-released',
  'readiness-network',
  'replace-host',
  'witness-add',
  'guest-changes',
  'guest-selection',
  'guest-console',
  'guest-encryption',
  'guest-cloud-image',
  'guest-host-key',
  'guest-stalls',
  'guest-storage-hangs',
  'host-disks',
  'interface-down',
  'guest-operations',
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
  'guests-behind',
  'guests-drain',
  'guests-migration-links',
  'guests-rebalance',
  'guests-reboot',
  'guests-recovery',
  'guests-released',
  'guests-source-dies',
  'guests-stalled-migration',
  'guests-target-dies',
  'guests-yielding',
  'at-3am-lost',
  'installation',
  'lintian',
  'npm-package',
  'one-fault',
  'operations',
  'pressure',
  'readiness-facts',
  'readiness-memory',
  'readiness-hardware',
  'readiness-monitors',
  'readiness-standby',
  'readiness-trials',
  'readiness-verdict',
  'readiness-alive',
  'simulate',
];

/** File name prefixes in test/integration. These tests need no virtual machines. */
export const LONG_TESTS: readonly string[] = [
  'fencing-duel',
  'fencing-power',
  'guest-edit',
  'pacemaker-takeover',
  'guests-migration',
  'guests-drbd-migration',
  'episodes/episodes',
  'alerts/mail',
  ...Object.keys(DATA_LOSS_TESTS),
  ...LAB_ONLY_TESTS,
];

/** The files of `npm run test:lab`, as glob patterns. */
export const LAB_FILES: readonly string[] = [
  'test/{lab,vm}/**/*.test.ts',
  'test/sim/{blackout,sabotage-runs,seeds}.test.ts',
  'test/backup/restic-store.test.ts',
  'test/cluster/alerts/one-fault.test.ts',
  'test/cluster/commands/commands-while-fencing.test.ts',
  'test/config/import/pacemaker/comparison/comparison.test.ts',
  'test/config/schema.test.ts',
  'test/resources/rules/service-machine-walk.test.ts',
  ...LONG_TESTS.map((name) => `test/integration/${name}.test.ts`),
];
