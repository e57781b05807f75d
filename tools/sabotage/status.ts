/** Sabotages that hide an outage from `picket status --check` or from the published conditions. */
import type { Sabotage } from './sabotage.ts';

export const STATUS: readonly Sabotage[] = [
  {
    name: 'stopped-service-is-no-problem',
    what: 'A service that no node runs causes no condition, so `picket status --check` is OK.',
    rules: ['status'],
    patches: [{ file: 'views/derived/services.ts', find: 'if (!isExpected || (current', replace: "if (!isExpected || id !== '' || (current" }],
    seeds: 1,
    scenario: 'stopped-service-is-reported',
  },
  {
    name: 'states-are-not-published',
    what: 'The daemon lists only warnings and waits in its conditions.',
    rules: ['status'],
    patches: [{ file: 'views/derived/states.ts', find: 'return statesOf(status).map(', replace: 'return statesOf(status).slice(0, 0).map(' }],
    seeds: 40,
  },
];
