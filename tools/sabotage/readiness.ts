/** Sabotages of the failover readiness, which only `npm run sim -- --readiness` can detect. */
import type { Sabotage } from './sabotage.ts';

export const READINESS: readonly Sabotage[] = [
  {
    name: 'ready-without-fencing',
    what: 'The failover readiness ignores a node that cannot be fenced.',
    rules: ['readiness'],
    patches: [{ file: 'reporting/readiness/verdict.ts', find: "if (armed !== 'no') return [];", replace: "if (armed !== 'no' || why !== '') return [];" }],
    seeds: 40,
  },
];
