/** The catalog of states: the problems that follow from the other fields of the status. derived/states.ts detects them. */
import type { Definition } from './types.ts';

type Entry = readonly [severity: NonNullable<Definition['severity']>, Definition['area'], meaning: string];

export const STATES = {
  'view.missing': ['critical', 'quorum', 'The node has no view of the cluster.'],
  'quorum.missing': ['critical', 'quorum', 'The view has no quorum, so no services are started.'],
  'node.lost': ['critical', 'fencing', 'A node has stopped responding and is not fenced yet.'],
  'service.failed': ['critical', 'services', 'A service is `failed` or in `error`, and needs an operator.'],
  'service.down': ['critical', 'services', 'A service is not disabled, not running, and not being started.'],
  'service.unknown': [
    'critical',
    'services',
    'A service is on a lost node, or the view or quorum is missing.',
  ],
  'redundancy.lost': ['error', 'services', 'Fewer than two nodes can accept services.'],
  'redundancy.reduced': ['error', 'services', 'Nodes are missing, but at least two can accept services.'],
  'node.offline': ['error', 'daemon', 'A node has left, has been fenced, or has not joined.'],
  'service.unstable': ['error', 'services', 'A service is flapping: it starts but keeps failing.'],
  'service.partial': ['error', 'services', 'A resource of a started service is not running properly.'],
  'service.unmanaged': ['warning', 'services', 'A service is frozen.'],
  'service.yielded': [
    'warning',
    'services',
    'A service is stopped because of `yields_to`, until a node is free.',
  ],
  'service.in-transition': ['warning', 'services', 'A service is being started, stopped or recovered.'],
  'fence.unarmed': ['error', 'fencing', 'No other member can fence a node.'],
  'fence.partly-armed': ['error', 'fencing', 'Only some members can fence a node.'],
  'failover.not-ready': ['warning', 'services', 'Services would stay down if a member failed.'],
  'failover.unknown': ['warning', 'services', 'The failover readiness cannot be determined.'],
} as const satisfies Record<string, Entry>;

export type StateCode = keyof typeof STATES;
