/** Sabotages of the measures that keep healthy nodes and services running. */
import type { Sabotage } from './sabotage.ts';

export const HARM: readonly Sabotage[] = [
  {
    name: 'late-is-dead',
    what: 'One of two nodes fences its peer after warntime instead of deadtime.',
    rules: ['L2'],
    patches: [
      {
        file: 'membership/peer-machine.ts',
        find: "up: { 'silent-warntime': 'late',",
        replace: "up: { 'silent-warntime': 'dead',",
      },
    ],
    seeds: 100,
    nodes: 2,
  },
  {
    name: 'timeout-is-failure',
    what: 'A healthy service is restarted because one monitor has timed out.',
    rules: ['L3'],
    patches: [
      {
        file: 'resources/node/resource-watch.ts',
        find: 'else watched.degraded(message);',
        replace: 'else fail(message);',
      },
    ],
    seeds: 1,
    scenario: 'monitor-times-out',
  },
];
