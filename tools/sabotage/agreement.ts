/** Sabotages of the agreement on views and on the ledger. */
import type { Sabotage } from './sabotage.ts';

export const AGREEMENT: readonly Sabotage[] = [
  {
    name: 'promise-in-memory',
    what: 'A promised epoch and its members are not stored, so a restart loses them.',
    rules: ['S4', 'S2', 'S8', 'L2'],
    patches: [
      {
        file: 'membership/agreement.ts',
        find: 'promised: compareEpochs(epoch, state.promised) > 0 ? epoch : state.promised,\n      known: uniteMembers(state.known, members),',
        replace: '',
      },
    ],
    seeds: 20,
  },
  {
    name: 'ledger-not-synced',
    what: 'The ledger is written but not synced to disk before the write is acknowledged.',
    rules: ['S4', 'S3', 'S8'],
    patches: [
      {
        file: 'membership/ledger-store.ts',
        find: 'save: (state) => directory.write(NAME, (size) => encode(state, size)),',
        replace: `save: async (state) => {
      await files.remove(path);
      await files.append(path, encode(state), { sync: false });
    },`,
      },
    ],
    seeds: 20,
  },
  {
    name: 'half-view-forgotten',
    what: 'The members of a proposal that was promised but not installed are not recorded.',
    rules: ['S2', 'S4', 'S8', 'L2'],
    patches: [
      {
        file: 'membership/agreement.ts',
        find: 'promised: compareEpochs(epoch, state.promised) > 0 ? epoch : state.promised,\n      known: uniteMembers(state.known, members),',
        replace: 'promised: compareEpochs(epoch, state.promised) > 0 ? epoch : state.promised,',
      },
    ],
    seeds: 20,
  },
  {
    name: 'install-from-some',
    what: 'A view becomes active before all of its members have installed it.',
    rules: ['L2', 'S3', 'S4'],
    patches: [
      {
        file: 'membership/agreement.ts',
        find: 'await Promise.all(others.map((member) => this.#askToInstall(member, epoch, members, ledger)));',
        replace:
          'await Promise.allSettled(others.map((member) => this.#askToInstall(member, epoch, members, ledger)));',
      },
    ],
    seeds: 20,
    scenario: 'member-cannot-install',
  },
  {
    name: 'stored-by-some',
    what: 'A change takes effect as soon as the coordinator has stored it.',
    rules: ['S3', 'S8', 'S1', 'S2'],
    patches: [
      {
        file: 'membership/agreement.ts',
        find: "await Promise.all(others.map((member) => this.#ask(member, request, 'replicated')));",
        replace: "void Promise.allSettled(others.map((member) => this.#ask(member, request, 'replicated')));",
      },
    ],
    seeds: 20,
  },
  {
    name: 'failed-change-counts',
    what: 'A change takes effect although a member could not store it.',
    rules: ['S3', 'S8', 'S1', 'S2'],
    patches: [
      {
        file: 'membership/replicator.ts',
        find: 'if (!stopped) deps.failed(error.message);',
        replace: '',
      },
    ],
    seeds: 100,
  },
  {
    name: 'promise-ends-nothing',
    what: 'A node that has promised a new view keeps accepting and issuing commands in the previous view.',
    rules: ['L2', 'S8', 'S3', 'S4', 'S1', 'S2'],
    patches: [
      {
        file: 'membership/agreement.ts',
        find: 'this.sawEpoch(epoch.number);\n    this.abandonView();',
        replace: 'this.sawEpoch(epoch.number);',
      },
    ],
    seeds: 100,
  },
  {
    name: 'lower-stamp-wins',
    what: 'When ledgers are merged, the older record wins.',
    rules: ['S8', 'S1', 'S2', 'S3', 'L1'],
    patches: [
      {
        file: 'membership/ledger.ts',
        find: 'compareStamps(record.stamp, other.stamp) > 0',
        replace: 'compareStamps(record.stamp, other.stamp) < 0',
      },
    ],
    seeds: 20,
    scenario: 'left-stays-left',
  },
  {
    name: 'later-clock-wins',
    what: 'When ledgers are merged, the record with the later wall clock wins.',
    rules: ['S8', 'S1', 'S2', 'S3', 'L1'],
    patches: [
      {
        file: 'membership/ledger.ts',
        find: 'compareStamps(record.stamp, other.stamp) > 0',
        replace:
          '((record.value as { since?: number } | null)?.since ?? 0) > ((other.value as { since?: number } | null)?.since ?? 0)',
      },
    ],
    seeds: 20,
    scenario: 'left-stays-left',
  },
  {
    name: 'lonely-writes-lost',
    what: 'A view without quorum records the other nodes as lost.',
    rules: ['S8', 'L1', 'L2'],
    patches: [{ file: 'cluster/ledger/merge-view.ts', find: 'if (!context.mayFence) {', replace: 'if (context.mayFence !== context.mayFence) {' }],
    seeds: 100,
    scenario: 'left-stays-left',
  },
];
