/** The files that are mutated. Only the tests that are listed for a file can detect its mutants. */

/** Maps each file in src to a glob pattern for its tests in test. */
export const TARGETS: Readonly<Record<string, string>> = {
  'drbd/condition.ts': 'agents/drbd/condition.test.ts',
  'agents/vm/switchover.ts': 'agents/vm/switchover.test.ts',
  'admin/backup/restore/identity.ts': 'backup/identity.test.ts',
  'admin/backup/source/contents.ts': 'backup/source/contents.test.ts',
  'admin/backup/source/helper.ts': 'backup/source/helper.test.ts',
  'admin/backup/source/idle-copy.ts': 'backup/source/{idle-copy,stopped}.test.ts',
  'admin/backup/source/release.ts': 'backup/source/{release,running}.test.ts',
  'admin/backup/source/running.ts': 'backup/source/running.test.ts',
  'admin/backup/source/scratch.ts': 'backup/source/{running,scratch}.test.ts',
  'admin/backup/source/stopped.ts': 'backup/source/{stopped,helper}.test.ts',
  'admin/backup/source/storage-watch.ts': 'backup/source/storage-watch.test.ts',
  'cluster/drbd/copy-rules.ts': 'cluster/drbd/copy-rules.unit.test.ts',
  'cluster/drbd/decision.ts': 'cluster/drbd/decision.unit.test.ts',
  'cluster/drbd/outdate.ts': 'cluster/drbd/outdate.unit.test.ts',
  'cluster/drbd/survival-rules.ts': 'cluster/drbd/survival-rules.unit.test.ts',
  'cluster/fencing/containment.ts': 'cluster/fencing/containment.unit.test.ts',
  'cluster/fencing/self-fence-timeout.ts': 'cluster/fencing/self-fence-timeout.unit.test.ts',
  'cluster/ledger/merge-view.ts': 'cluster/ledger/{merge-*,stale-proof}.unit.test.ts',
  'cluster/ledger/witness-role.ts': 'cluster/ledger/witness-role.unit.test.ts',
  'cluster/quorum/role-rules.ts': 'cluster/quorum/role-rules.unit.test.ts',
  'cluster/quorum/watchdog-policy.ts': 'cluster/quorum/watchdog-policy.unit.test.ts',
  'membership/lost.ts': 'membership/lost.test.ts',
  'membership/quorum.ts': 'membership/quorum.test.ts',
  'membership/witness/rule.ts': 'witness/rule.test.ts',
};
