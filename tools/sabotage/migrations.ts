/** Sabotages of live migration: which node may run the guest, and how Picket determines which one does. */
import type { Patch, Sabotage } from './sabotage.ts';

/** Disables the search for a guest on all members before a start, which would hide other faults. */
const NO_GUEST_SEARCH: Patch = {
  file: 'resources/migratable.ts',
  find: 'registry.find(type)?.migration !== undefined);',
  replace: 'registry.find(type) === undefined);',
};

export const MIGRATIONS: readonly Sabotage[] = [
  {
    name: 'running-target-discarded',
    what: 'When DRBD loses its connection during a migration, the target stops the guest even if it already runs there.',
    rules: ['L3'],
    patches: [
      { file: 'cluster/drbd/migration-abort.ts', find: 'if (!before.ok)', replace: 'if (!before.ok && since < 0)' },
      { file: 'cluster/drbd/migration-abort.ts', find: 'if (!after.ok)', replace: 'if (!after.ok && since < 0)' },
      { file: 'cluster/drbd/migration-abort.ts', find: 'checked.ok ?', replace: 'checked.ok || since >= 0 ?' },
    ],
    seeds: 1,
    scenario: 'cable-fails-during-post-copy',
  },
  {
    name: 'target-forgotten',
    what: 'The target of a migration is not treated as a node that may be running the service.',
    rules: ['S1', 'S2', 'L1'],
    patches: [
      {
        file: 'resources/rules/service-record.ts',
        find: 'return migration === undefined ? [owner] : [owner, migration.to];',
        replace: 'return migration === undefined ? [owner] : [owner];',
      },
    ],
    seeds: 20,
    scenario: 'target-dies-in-the-middle',
  },
  {
    name: 'target-not-asked',
    what: 'After the source of a migration is fenced, the service is started without probing the target.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'resources/rules/service-machine.ts',
        find: "'owner-fenced': {\n          guard: 'ofPair',\n          target: 'checking',\n          actions: [set(update.oneLeft), order('probe')],\n        },",
        replace: "'owner-fenced': released[1],",
      },
      {
        file: 'resources/rules/service-guards.ts',
        find: "if (moment.context.migration !== undefined && type !== 'stopped') return false;",
        replace: '',
      },
    ],
    seeds: 40,
    scenario: 'source-dies-in-the-middle',
  },
  {
    name: 'migration-answer-believed',
    what: 'The migration result reported by the source is trusted without probing where the guest runs.',
    rules: ['S1', 'S2', 'S7', 'L1'],
    patches: [
      {
        file: 'cluster/services/migration-runner.ts',
        find: 'return current() ? judge(service, way, made, current) : undefined;',
        replace:
          "const outcome = made.reason === '' ? 'moved' : 'stayed';\n      return { type: 'migrated', ...way, outcome, reason: made.reason };",
      },
    ],
    seeds: 40,
    scenario: 'switch-that-the-source-does-not-notice',
  },
  {
    name: 'gone-from-the-source-is-gone',
    what: 'A guest that is stopped on the source of a migration is restarted there, even if it runs elsewhere.',
    rules: ['S1', 'S2'],
    patches: [
      NO_GUEST_SEARCH,
      {
        file: 'cluster/services/migration-verdict.ts',
        find: "if (target === 'running') return over('moved');",
        replace: "if (target === 'running') return over('gone');",
      },
    ],
    seeds: 20,
    scenario: 'migrates-live',
  },
  {
    name: 'source-not-released',
    what: 'A migration is complete as soon as the guest runs on the target, regardless of what remains on the source.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/services/migration-verdict.ts',
        find: 'if (waited < SOURCE_TIMEOUT_MS) return AGAIN;',
        replace: "if (String(target) === 'running') return over('moved');",
      },
    ],
    seeds: 20,
    scenario: 'switch-that-the-source-does-not-notice',
  },
  {
    name: 'arrives-running',
    what: 'A migrated guest starts running on the target before its source is proven gone.',
    rules: ['S1'],
    patches: [{ file: 'sim/guest-agent.ts', find: "'migrate-paused',", replace: "'migrate'," }],
    seeds: 20,
    scenario: 'source-resumes-after-a-lost-reply',
  },
  {
    name: 'resumed-without-handover',
    what: 'The copy on the target is resumed whenever the source is stopped, even if the source ran in the meantime.',
    rules: ['S6'],
    patches: [
      {
        file: 'cluster/services/migration-runner.ts',
        find: 'source.handover === undefined) return false;',
        replace: "source.state !== 'stopped') return false;\n  await perform(target, service, 'resume');",
      },
    ],
    seeds: 20,
    scenario: 'source-resumes-and-crashes',
  },
  {
    name: 'stopped-on-one-side',
    what: 'A migrating service is stopped only on its source.',
    rules: ['S1', 'S2'],
    patches: [
      NO_GUEST_SEARCH,
      {
        file: 'cluster/services/order-runner.ts',
        find: 'return to === undefined ? stopOne(id, node, current) : stopBoth(id, node, to, current);',
        replace: 'return stopOne(id, node, current);',
      },
    ],
    seeds: 40,
    scenario: 'stop-while-migrating',
  },
  {
    name: 'guests-go-one-by-one',
    what: 'A service with two guests is migrated by migrating only the last guest.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'resources/migratable.ts',
        find: 'const storage = order.slice(0, -1);',
        replace:
          'const storage = order.slice(0, -1).filter(({ type }) => registry.find(type)?.migration === undefined);',
      },
    ],
    seeds: 1,
    scenario: 'two-guests-of-one-service-move-together',
  },
  {
    name: 'moved-by-hand-unnoticed',
    what: 'A guest is restarted on the node it disappeared from, although it is found running on another member.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/services/order-runner.ts',
        find: "if (probe.state === 'running' || probe.active) resolve(member);",
        replace: "if (probe.active) resolve(member);",
      },
    ],
    seeds: 1,
    scenario: 'manual-migration',
  },
  {
    name: 'uncancellable-taken-for-cancelled',
    what: 'A guest whose migration was abandoned is assumed to stay on the source, although the migration cannot be canceled.',
    rules: ['S1', 'S2'],
    patches: [
      NO_GUEST_SEARCH,
      {
        file: 'sim/services.ts',
        find: 'if (guests.isBusy(service, node)) {',
        replace: "if (service === '') {",
      },
    ],
    seeds: 40,
    scenario: 'migration-cannot-be-canceled',
  },
  {
    name: 'on-its-way-and-given-up',
    what: 'A migrating guest is stopped on both hosts because its location is unknown for 30 seconds.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/services/migration-verdict.ts',
        find: 'if (probes.migrating) return AGAIN;',
        replace: '',
      },
    ],
    seeds: 1,
    scenario: 'migration-cannot-be-canceled',
  },
  {
    name: 'refusal-not-taken-for-an-answer',
    what: 'A target that refused a migration is still probed, and a guest whose state it cannot report is stopped there.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/services/migration-runner.ts',
        find: "if (!begun && here?.state === 'running' && current())",
        replace: "if (!begun && here?.state === 'running' && service === '')",
      },
    ],
    seeds: 1,
    scenario: 'target-whose-libvirt-hangs',
  },
  {
    name: 'leaves-without-patience',
    what: 'On a host that is shutting down, a guest is stopped immediately if starts are temporarily blocked.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/services/moves/leaving.ts',
        find: 'const LEAVE_TIMEOUT_MS: Millis = 30_000;',
        replace: 'const LEAVE_TIMEOUT_MS: Millis = 0;',
      },
    ],
    seeds: 1,
    scenario: 'host-shuts-down-while-another-daemon-restarts',
  },
  {
    name: 'stopped-for-what-is-left',
    what: 'A guest that has arrived on the target is stopped because the source cannot be cleaned up.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/services/migration-runner.ts',
        find: "node : to, here.state !== 'stopped');",
        replace: "node : to, here.state === 'running');",
      },
    ],
    seeds: 1,
    scenario: 'post-copy',
  },
  {
    name: 'incoming-guests-need-no-memory',
    what: 'A migration in progress is not counted on its target, so parallel migrations all use the same free memory.',
    rules: ['memory'],
    patches: [
      {
        file: 'resources/rules/memory.ts',
        find: 'const nodes = mayRunOn(entry);',
        replace: 'const nodes = mayRunOn(entry).slice(0, 1);',
      },
      {
        file: 'cluster/services/memory-budget.ts',
        find: 'if (entry.migration !== undefined) return entry.migration.to;',
        replace: '',
      },
    ],
    seeds: 1,
    scenario: 'guests-wait-for-memory',
  },
];
