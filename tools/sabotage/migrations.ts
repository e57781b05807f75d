/**
 * Sabotages of live migrations: of which node may run a guest meanwhile, and of how Picket finds out which one does.
 */
import type { Patch, Sabotage } from './sabotage.ts';

/**
 * Turns off the search for guests on all members before a start, which would keep other mistakes from being noticed.
 */
const NOT_LOOKED_FOR: Patch = {
  file: 'resources/migratable.ts',
  find: 'registry.find(type)?.migration !== undefined);',
  replace: 'registry.find(type) === undefined);',
};

export const MIGRATIONS: readonly Sabotage[] = [
  {
    name: 'target-forgotten',
    what: 'The node to which a service migrates does not count as one that may run it.',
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
    what: 'When the source of a migration has been fenced, the service is started without a question to the target.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'resources/rules/service-machine.ts',
        find: "'owner-fenced': {\n          guard: 'ofPair',\n          target: 'checking',",
        replace: "'owner-fenced': released[1], changed: {\n          guard: 'ofPair',\n          target: 'checking',",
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
    what: 'What the source answers about a migration is believed, and nobody is asked who runs it.',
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
    what: 'What is stopped at the source of a migration is started there again, wherever else it runs.',
    rules: ['S1', 'S2'],
    patches: [
      NOT_LOOKED_FOR,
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
    what: 'A migration is over when the target runs it, whatever is left at the source.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/services/migration-verdict.ts',
        find: 'if (waited < SOURCE_TIMEOUT_MS) return AGAIN;',
        replace: "if (target === 'running') return over('moved');",
      },
    ],
    seeds: 20,
    scenario: 'switch-that-the-source-does-not-notice',
  },
  {
    name: 'arrives-running',
    what: 'A migrated guest starts running on the target before its source is proven gone.',
    rules: ['S1'],
    patches: [{ file: 'sim/guest-agent.ts', find: "'migrate-paused'", replace: "'migrate'" }],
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
        find: 'source.handover === undefined) return;',
        replace: "source.state !== 'stopped') return;\n  await perform(target, service, 'resume');",
      },
    ],
    seeds: 20,
    scenario: 'source-resumes-and-crashes',
  },
  {
    name: 'stopped-on-one-side',
    what: 'A service that migrates is stopped at its source alone.',
    rules: ['S1', 'S2'],
    patches: [
      NOT_LOOKED_FOR,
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
    what: 'A service of two guests migrates, by the last of them.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'resources/migratable.ts',
        find: 'const beneath = order.slice(0, -1);',
        replace:
          'const beneath = order.slice(0, -1).filter(({ type }) => registry.find(type)?.migration === undefined);',
      },
    ],
    seeds: 1,
    scenario: 'two-guests-of-one-service-move-together',
  },
  {
    name: 'moved-by-hand-unnoticed',
    what: 'A guest is started where it has gone, though another member is found to run it.',
    rules: ['S1', 'S2'],
    patches: [
      {
        file: 'cluster/services/order-runner.ts',
        find: "if (look.state === 'running' || look.active) resolve(member);",
        replace: "if (look.active) resolve(member);",
      },
    ],
    seeds: 1,
    scenario: 'moved-by-hand',
  },
  {
    name: 'uncancellable-taken-for-cancelled',
    what: 'A guest whose migration nobody waits for any more counts as staying, where that can not be cancelled.',
    rules: ['S1', 'S2'],
    patches: [
      NOT_LOOKED_FOR,
      {
        file: 'sim/services.ts',
        find: 'if (guests.isBusy(service, node)) {',
        replace: "if (service === '') {",
      },
    ],
    seeds: 40,
    scenario: 'migration-that-can-not-be-cancelled',
  },
  {
    name: 'on-its-way-and-given-up',
    what: 'A guest that is on its way is stopped on both hosts, because nobody can tell for half a minute where it is.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/services/migration-verdict.ts',
        find: 'if (looks.migrating) return AGAIN;',
        replace: '',
      },
    ],
    seeds: 1,
    scenario: 'migration-that-can-not-be-cancelled',
  },
  {
    name: 'refusal-not-taken-for-an-answer',
    what: 'A target that refused a migration is asked on, and what it can not tell of is stopped there.',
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
    what: 'On a host that shuts down a guest is stopped at once where nothing may be started at that moment.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/services/relocation.ts',
        find: 'const LEAVE_PATIENCE_MS: Millis = 30_000;',
        replace: 'const LEAVE_PATIENCE_MS: Millis = 0;',
      },
    ],
    seeds: 1,
    scenario: 'host-shuts-down-while-another-daemon-restarts',
  },
  {
    name: 'stopped-for-what-is-left',
    what: 'A guest that has arrived is stopped because its source can not be cleared.',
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
];
