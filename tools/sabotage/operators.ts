/** Sabotages of operator directives: success that is reported too early, and directives that are lost. */
import type { Sabotage } from './sabotage.ts';

export const OPERATORS: readonly Sabotage[] = [
  {
    name: 'success-before-stored',
    what: 'A command reports success before every member has stored the directive.',
    rules: ['S8'],
    patches: [
      {
        file: 'cluster/commands/service-commands.ts',
        find: '!(await services.committed(each))',
        replace: "each === ''",
      },
    ],
    seeds: 20,
    scenario: 'frozen-during-a-split',
  },
  {
    name: 'restrictions-lost',
    what: 'A merge keeps only the higher stamp, so a disable or freeze from the other partition is lost.',
    rules: ['S8'],
    patches: [
      {
        file: 'cluster/ledger/merge-directives.ts',
        find: 'for (const key of merged.keys()) {',
        replace: 'for (const key of [...merged.keys()].slice(9999)) {',
      },
    ],
    seeds: 20,
    scenario: 'frozen-on-the-side-that-loses',
  },
  {
    name: 'words-of-the-higher-stamp',
    what: 'A merge keeps only the directives known to the partition with the higher stamp.',
    rules: ['S8'],
    patches: [
      {
        file: 'cluster/ledger/merge-directives.ts',
        find: 'for (const key of [...merged.keys()].filter(isCounts)) {',
        replace: 'for (const key of [...merged.keys()].filter(isCounts).slice(9999)) {',
      },
    ],
    seeds: 20,
    scenario: 'freeze-relayed-by-a-third-node',
  },
  {
    name: 'untold-word-returns',
    what: 'An unacknowledged directive that only the dead coordinator had stored takes effect when that node returns.',
    rules: ['S8'],
    patches: [
      {
        file: 'cluster/ledger/merge-directives.ts',
        find: 'counts.by?.includes(member.id) === true &&',
        replace: 'counts.by?.includes(-member.id) === true &&',
      },
    ],
    seeds: 20,
    scenario: 'change-stored-by-coordinator-alone',
  },
  {
    name: 'reboot-never-over',
    what: 'A node that an operator rebooted stays in standby after it returns with a new boot.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/ledger/reboot-records.ts',
        find: 'for (const id of nodes) {',
        replace: 'for (const id of nodes.slice(99)) {',
      },
    ],
    seeds: 20,
    scenario: 'reboot-by-an-operator',
  },
  {
    name: 'reboot-with-guests',
    what: 'A node is asked to reboot before it is drained, does not check that itself, and reboots before it has left.',
    rules: ['S8'],
    patches: [
      {
        file: 'cluster/operations/reboot/coordinator.ts',
        find: 'const left = drain.left(node);',
        replace: 'const left = { ...drain.left(node), moving: [], stays: [] };',
      },
      {
        file: 'cluster/operations/reboot/executor.ts',
        find: 'if (here !== undefined) return',
        replace: "if (here?.id === '') return",
      },
      {
        file: 'cluster/operations/departure.ts',
        find: 'if (hasLeft()) {',
        replace: 'if (Math.min(1, 2) === 1) return undefined;\n      if (hasLeft()) {',
      },
    ],
    seeds: 20,
    scenario: 'reboot-by-an-operator',
  },
];
