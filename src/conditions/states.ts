/** The catalog of states: the problems that follow from the other fields of the status. derived/states.ts detects them. */
import type { Definition } from './types.ts';

type Entry = readonly [severity: NonNullable<Definition['severity']>, Definition['area']];

export const STATES = {
  'view.missing': ['critical', 'quorum'],
  'quorum.missing': ['critical', 'quorum'],
  'node.lost': ['critical', 'fencing'],
  'service.failed': ['critical', 'services'],
  'service.down': ['critical', 'services'],
  'service.unknown': ['critical', 'services'],
  'redundancy.lost': ['error', 'services'],
  'redundancy.reduced': ['error', 'services'],
  'node.offline': ['error', 'daemon'],
  'service.unstable': ['error', 'services'],
  'service.partial': ['error', 'services'],
  'service.unmanaged': ['warning', 'services'],
  'service.yielded': ['warning', 'services'],
  'service.in-transition': ['warning', 'services'],
  'fence.unarmed': ['error', 'fencing'],
  'fence.partly-armed': ['error', 'fencing'],
  'failover.not-ready': ['warning', 'services'],
  'failover.unknown': ['warning', 'services'],
} as const satisfies Record<string, Entry>;

export type StateCode = keyof typeof STATES;
