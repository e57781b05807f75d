/** The failover readiness in the status document: what would happen if a member failed now. */
import { type Infer, list, object, oneOf, onlyTrue, optional, text } from './schema.ts';
import { steps } from './step.ts';

const state = oneOf(
  ['ready', 'not-ready', 'checking', 'unknown'],
  '`checking`: some results are still expected. `unknown`: they are more than a minute late, or a check gets no answer.',
);

export type ReadinessCause = Infer<typeof ReadinessCause>;
export const ReadinessCause = object({
  kind: oneOf(
    [
      ...(['no-node', 'quorum', 'witness', 'fencing', 'lost', 'lock', 'maintenance', 'frozen'] as const),
      ...([
        'standby',
        'member',
        'data',
        'copies-differ',
        'host',
        'memory',
        'health',
        'network',
        'storage',
        'failed-start',
        'domain',
        'rule',
      ] as const),
    ],
    'Later versions may add kinds',
  ),
  node: optional(text('The node that has the problem')),
  text: text(),
  services: list(text(), 'The services that stay down for this cause; empty if it blocks the whole failover'),
  fix: optional(text('An instruction that includes the commands of `steps`')),
  steps: optional(steps),
  startsAnyway: optional(
    onlyTrue(
      'The services would start, but on an overcommitted node, without a network, or on a copy that differs',
    ),
  ),
  pending: optional(onlyTrue('A result that is still expected, and not a known problem')),
  unknown: optional(onlyTrue('With `pending`: the result is not expected without a repair or a test')),
});

export type NodeReadiness = Infer<typeof NodeReadiness>;
export const NodeReadiness = object({
  node: text('The member whose failure is assumed'),
  state,
  down: list(text(), 'Running services that would stay down, except those in `bound`'),
  bound: list(text(), 'Running services that cluster.xml binds to this node; they do not affect `state`'),
  yielding: optional(
    list(
      text(),
      'Running services that would stay stopped because of `yields_to`; they do not affect `state`',
    ),
  ),
  causes: list(ReadinessCause),
  moves: optional(
    list(
      object({ service: text(), node: text() }),
      'The nodes on which placement would start the services, once the member has been fenced',
    ),
  ),
});

export type Readiness = Infer<typeof Readiness>;
export const Readiness = object({ state, nodes: list(NodeReadiness, 'One entry for each member') });
