/** Sabotages of the precautions for a restarting daemon, a stall, the witness vote and a fence loop. */
import type { Sabotage } from './sabotage.ts';

export const WAITING: readonly Sabotage[] = [
  {
    name: 'restarting-is-gone',
    what: 'The services of a node whose daemon is restarting are started elsewhere during the wait.',
    rules: ['S2', 'S1', 'S3'],
    patches: [
      {
        file: 'cluster/coordinator/coordinator.ts',
        find: 'if (held.length > 0) return',
        replace: 'if (held.length > nodeName.length * 1000) return',
      },
      {
        file: 'cluster/ledger/merge-view.ts',
        find: "return record.standing === 'fenced' || record.standing === 'left';",
        replace: "return record.standing === 'fenced' || record.standing === 'left' || context.held(id);",
      },
    ],
    seeds: 20,
    scenario: 'daemon-restarts-while-another-dies',
  },
  {
    name: 'no-self-doubt',
    what: 'A node that stalled for longer than deadtime continues as if nothing had happened.',
    rules: ['L2', 'S1', 'S2', 'S3'],
    patches: [
      {
        file: 'membership/stall-check.ts',
        find: 'if (stalledMs <= deadtime) return;',
        replace: 'if (stalledMs <= Infinity) return;',
      },
    ],
    seeds: 20,
    scenario: 'stalled-node-does-not-fence',
  },
  {
    name: 'witness-gives-twice',
    what: 'The witness grants its vote to any node that requests it, even while the other partition holds it.',
    rules: ['L2', 'S3'],
    patches: [
      {
        file: 'membership/witness/rule.ts',
        find: "return refuse('another partition holds the vote and is still alive');",
        replace: 'return grant;',
      },
    ],
    seeds: 20,
    scenario: 'witness-decides',
  },
  {
    name: 'fence-loop-goes-on',
    what: 'A returning node is admitted regardless of how often the two nodes have fenced each other.',
    rules: ['L2'],
    patches: [
      {
        file: 'cluster/fencing/fence-loop.ts',
        find: 'if (limit === 0) return undefined;',
        replace: 'if (limit >= 0) return undefined;',
      },
    ],
    seeds: 1,
    scenario: 'fence-loop-is-broken',
  },
];
