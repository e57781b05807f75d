/** A test of a data loss must not leave CI, and a shortened test must not leave the lab. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { filesOf, LAB_FILES, SUITES } from './suites.ts';

/** The tests with real components for each class of data loss. CI must run at least a part of each file. */
const DATA_LOSS_TESTS: Readonly<Record<string, string>> = {
  'backup/incremental': 'an incremental backup lacks a write, or the retention removes its parent',
  'backup/interruptions': 'the disks in a backup are from different points in time',
  'backup/restore': 'a rollback or a repeated recovery loses writes, a newer disk, or the UEFI and TPM state',
  'migration/commands': 'a migration leaves a guest running on two hosts',
  'migration/torn': 'a torn migration leaves two writers',
  'migration/vm-agent': 'an incomplete copy is mistaken for the guest',
  'migration/cpu': 'a guest crashes after a migration onto a CPU that lacks its features',
  'guests/snapshots': 'a guest starts from the image below its snapshot',
  'storage/snapshots': 'a guest is reverted to an interrupted copy, or a migration ends the copy',
  'guests/definitions': 'a guest starts with an outdated definition, TPM or UEFI state',
  'guests/vm-agent': 'saved memory is resumed on a newer disk, or a stray QEMU keeps writing',
  'guests/start-guard': 'an operator starts a guest on a second host',
  'guests/one-writer':
    'two guests, or a guest and a file system, write to one disk, or a guest gets the wrong disk',
  'guests/second-copy': 'a second copy of a guest keeps writing',
  'guests/shutdown': 'a guest is destroyed without a request to shut down',
  'systemd/stray-units': 'a unit runs twice, or writes below its mount point',
  'drbd/failover': 'a guest starts from an outdated DRBD copy',
  'drbd/interrupted-migration': 'two DRBD Primaries diverge',
  'drbd/discarded-copy': 'a guest starts from a discarded DRBD copy',
  'fencing/dead-watchdog': 'a guest runs twice because a watchdog never fires',
  'fencing/false-off': 'a BMC reports that a running host is off',
  'fencing/second-copy-after-false-off': 'both copies of a guest keep writing after a false report of off',
  'membership/partition': 'both sides of a partition run a service',
};

const files = SUITES.flatMap(filesOf);

test('CI runs a test for each class of data loss', () => {
  const inCi = filesOf('clusters');
  const required = Object.keys(DATA_LOSS_TESTS).map((name) => `test/integration/${name}.long.test.ts`);
  expect(required.filter((file) => !inCi.includes(file))).toEqual([]);
});

test('no file has an unknown or misplaced suffix', () => {
  const valid = new RegExp(`^[^.]+(\\.long)?(\\.(${SUITES.join('|')}))?\\.test\\.ts$`);
  expect(files.filter((file) => !valid.test(file))).toEqual([]);
});

test('the lab runs every file of which CI runs only a part', () => {
  const omitted = files.filter((file) => !LAB_FILES.includes(file));
  expect(omitted.filter((file) => /runner\/full-length\.ts'/.test(readFileSync(file, 'utf8')))).toEqual([]);
});
