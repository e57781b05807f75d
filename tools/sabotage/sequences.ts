/** Sabotages that make a pair worse than no cluster, which only the sequences on the reference pair detect. */
import type { Sabotage } from './sabotage.ts';

export const SEQUENCES: readonly Sabotage[] = [
  {
    name: 'fence-without-need',
    what: 'A host without a daemon is fenced although no service waits for that.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/coordinator/sparing.ts',
        find: 'if (!isRunning(node) || deps.isShuttingDown())',
        replace: 'if (!isRunning(node) || !deps.isShuttingDown())',
      },
    ],
    seeds: 0,
    sequence: 'recommended 1 daemon:2',
  },
  {
    name: 'proven-copy-waits',
    what: 'The survivor waits for an operator although the witness proves that its copy is current.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/drbd/proven-copies.ts',
        find: 'of survival.proven())',
        replace: 'of survival.proven().slice(0, 0))',
      },
    ],
    seeds: 0,
    sequence: 'recommended 1 witness/60 cords:1',
  },
  {
    name: 'remedy-does-nothing',
    what: 'Status prints picket drbd use-data --all, but the command chooses no copy.',
    rules: ['L1'],
    patches: [
      {
        file: 'cluster/drbd/use-all-data.ts',
        find: 'if (remaining.length === 0)',
        replace: 'if (remaining.length >= 0)',
      },
    ],
    seeds: 0,
    sequence: 'recommended 1 cable +15 cords:1',
  },
  {
    name: 'pair-ready-without-fencing',
    what: 'Status reports "Failover ready" although no fence device responds.',
    rules: ['L4'],
    patches: [
      {
        file: 'reporting/readiness/verdict.ts',
        find: '...fencingCauses(input, node),',
        replace: '...fencingCauses(input, node).slice(0, 0),',
      },
    ],
    seeds: 0,
    sequence: 'no-witness 2 bmc:1 bmc:2',
  },
];
