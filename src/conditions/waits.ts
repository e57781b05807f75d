/** The waits that the core creates: each code with its severity, area, text and the ways in which it ends. */
import { type Advice, advise, joined } from './advise.ts';
import type { Facts } from './fault.ts';
import { by, firstOf, listed, times } from './format.ts';
import { confirmDown, picket, startDaemon } from './picket.ts';
import { REPLACE_WITNESS, resetHung, restorePower, START_WITNESS, toRun } from './remedies.ts';
import type { Definition, Ending, Named, Wording } from './types.ts';

export type Nodes = { readonly nodes: readonly string[] };
/** `subject` is the name of the node, or `this node`. */
type Leaver = Named<'node' | 'subject'>;

export interface LostNode {
  readonly node: string;
  /** The node that runs the fence; undefined before one is recorded. */
  readonly fencer: string | undefined;
  readonly hasServices: boolean;
  /** What this node observes about the lost node. */
  readonly signs: readonly string[];
  /** The remedy if all of this node's own links are down; otherwise empty. */
  readonly ownLinks: Advice;
  readonly remedies: readonly Advice[];
  /** Set if the node has devices and also `<method name="self">`: the seconds of silence that prove it off. */
  readonly resetSeconds?: number | undefined;
}

const WITNESS_REMEDIES = [
  START_WITNESS,
  manual(advise`${REPLACE_WITNESS}. Status then shows how to confirm that a missing node is down`),
];

const joinOrChoice = ({
  nodes,
  choices,
}: Named<'node' | 'cause'> & Nodes & { choices: readonly Advice[] }) => ({
  ends: [
    `${nodes.join(', ')} ${nodes.length === 1 ? 'joins' : 'join'}, in which case no data is lost`,
    ...choices.map(manual),
  ],
});

export const WAITS = {
  'leave.draining': {
    severity: 'info',
    area: 'daemon',
    render: ({ subject, ids }: Leaver & { ids: readonly string[] }) => ({
      summary: `${subject} is leaving the cluster and is waiting for ${ids.join(', ')}`,
      ends: [`no services are running on ${subject}`],
    }),
  },
  'leave.postponed': {
    area: 'daemon',
    render: ({ subject, cause }: Leaver & Named<'cause'>) => ({
      summary: `${subject} is waiting to leave the cluster${cause === '' ? '' : `: ${cause}`}`,
      ends: [`${subject} has left`],
    }),
  },
  'shutdown.blocked': {
    area: 'services',
    render: ({ id, cause, end }: Named<'id' | 'cause'> & { end: Ending }) => ({
      summary: `${id} blocks the shutdown: ${cause}`,
      ends: [end, toRun(picket('shutdown', '--cancel'))],
    }),
  },
  'leave.blocked': {
    area: 'services',
    render: ({ subject, id, cause, end }: Leaver & Named<'id' | 'cause'> & { end: Ending }) => ({
      summary: `${subject} cannot leave the cluster because ${id} cannot be moved: ${cause}`,
      ends: [end],
    }),
  },
  'fence.failed': {
    area: 'fencing',
    title: ({ node }) => `${node} is lost, and fencing failed`,
    impact: failoverOnHold,
    /** `seconds` until the next attempt; undefined while an attempt is running. */
    render(
      facts: LostNode &
        Named<'cause'> & { attempts: number; seconds: number | undefined; isUnreachable: boolean },
    ) {
      const { node, cause, attempts, seconds, isUnreachable } = facts;
      const progress = `failed ${times(attempts)} so far${seconds === undefined ? ', retrying now' : ''}`;
      const remedies = isUnreachable ? [restorePower(node), ...facts.remedies] : facts.remedies;
      return lost({ ...facts, remedies }, cause, `${confirmsOff(facts)} (${progress})`);
    },
  },
  'fence.loop': {
    area: 'fencing',
    title: ({ node }) => `${node} is excluded from the cluster`,
    render: ({ node }: Named<'node' | 'cause'>) => ({
      ends: [
        'the number of fences in the last hour is back within the limit',
        manual(advise`find out why the nodes fenced each other, then run: ${picket('online', node)}`),
      ],
    }),
  },
  'fence.testing': {
    severity: 'info',
    area: 'fencing',
    render: ({ node, who }: Named<'node' | 'who'>) => ({
      summary: `testing the fence devices of ${node}${requestedBy(who)}; its power is not affected`,
      ends: ['every node has tested every device, or the tests time out'],
    }),
  },
  'fence.unfencing': {
    severity: 'info',
    area: 'fencing',
    title: ({ node, device }) => `${node} is unfencing itself with ${device}`,
    impact: ({ node }) => `no services start on ${node}`,
    render: ({ progress }: Named<'node' | 'device' | 'progress'>) => ({
      cause: progress,
      ends: ['the "on" action succeeds for every device in <unfence>'],
    }),
  },
  'power.starting': {
    severity: 'info',
    area: 'fencing',
    render: ({ node, stage }: Named<'node'> & { stage: 'requested' | 'on' | 'found' }) => ({
      summary: {
        requested: `${node} is off and is being powered on`,
        on: `${node} was off and has been powered on`,
        found: `${node} has power and may still be booting`,
      }[stage],
      ends: [`${node} joins`],
    }),
  },
  'power.failed': {
    area: 'fencing',
    title: ({ node }) => `${node} is off and could not be powered on`,
    render: ({ node }: Named<'node' | 'cause'>) => ({
      ends: [`the fence device powers on ${node}`, manual(advise`power on ${node} manually`)],
    }),
  },
  'power.overdue': {
    area: 'daemon',
    render: ({ node, isFound, mayFence }: Named<'node'> & { isFound: boolean; mayFence: boolean }) => ({
      summary: `${node} ${isFound ? 'has power' : 'was powered on'} but has not joined`,
      ends: [
        `${node} joins`,
        manual(advise`check the console of ${node}`),
        ...(mayFence ? [resetHung(node)] : []),
      ],
    }),
  },
  'watchdog.expiring': {
    severity: 'critical',
    area: 'fencing',
    title: () => 'the watchdog is about to reset this node',
    render: (_: Named<'cause'>) => ({
      ends: [
        'a majority of the nodes receives heartbeats from this node again, or all its services have stopped',
      ],
    }),
  },
  'drbd.suspended': {
    area: 'storage',
    render: (
      facts: Named<'node' | 'cause' | 'end'> &
        Nodes & { resources: readonly string[]; isFrozen: boolean; remedies?: readonly Advice[] },
    ) => ({
      summary: `DRBD ${firstOf(facts.resources, 5)} ${facts.resources.length === 1 ? 'is' : 'are'} ${facts.isFrozen ? 'suspended' : 'on hold'} on ${facts.node}: ${facts.cause}`,
      ends: [facts.end, ...(facts.remedies ?? []).map(manual)],
    }),
  },
  'drbd.peer-expected': {
    severity: 'info',
    area: 'storage',
    title: ({ node, nodes = [] }) => `the DRBD copies on ${node} are waiting for ${nodes.join(', ')}`,
    render: joinOrChoice,
  },
  'drbd.peer-unmanaged': {
    area: 'storage',
    title: ({ node }) => `picketd on ${node} does not respond, and the witness cannot vote`,
    render: ({ node, choice }: Named<'node' | 'cause'> & { choice: Advice }) => ({
      ends: [
        advise`the witness can vote again, or picketd is started on ${node}: ${startDaemon(node)}`,
        manual(
          advise`as a last resort for a service that is down, unplug ${node}, which also stops its services. Then, ${choice}`,
        ),
      ],
    }),
  },
  'drbd.undecided': {
    area: 'storage',
    title: ({ node, nodes = [] }) =>
      `the DRBD copies on ${node} cannot be compared with those on ${nodes.join(', ')}`,
    render: joinOrChoice,
  },
  'lockspace.blocked': {
    area: 'storage',
    title: ({ resource }) => `lockspace ${resource} is blocked`,
    render: ({ nodes, areEvicted }: Named<'resource' | 'cause'> & Nodes & { areEvicted: boolean }) => ({
      ends: [
        `${nodes.join(', ')} ${areEvicted ? 'has been rebooted, because the other nodes continued without it' : 'is confirmed off or responds again'}`,
      ],
    }),
  },
  'lockspace.needs-fence': {
    area: 'storage',
    title: ({ resource }) => `lockspace ${resource} is blocked`,
    render: ({ nodes, resets }: Named<'resource' | 'cause'> & Nodes & { resets: readonly Advice[] }) => ({
      ends: [`${nodes.join(', ')} is reset`, manual(advise`to continue now, ${joined(resets, '. Then ')}`)],
    }),
  },
  'shutdown.running': {
    severity: 'warning',
    area: 'services',
    render: ({ who, poweroff }: Named<'who'> & { poweroff: boolean }) => ({
      summary: `the cluster is being ${poweroff ? 'powered off' : 'shut down'}${by(who)}`,
      ends: [advise`all services have stopped`],
    }),
  },
  'command.running': {
    severity: 'info',
    area: 'services',
    render: ({ command, state, end }: Named<'command' | 'state'> & { end: Advice }) => ({
      summary: `${command} is in progress${state}`,
      ends: [end],
    }),
  },
  'command.queued': {
    severity: 'info',
    area: 'services',
    render: ({ command, state, after }: Named<'command' | 'state'> & { after: string | undefined }) => ({
      summary: `${command} is queued${state}`,
      ends: [after === undefined ? 'the earlier commands have finished' : `${after} has finished`],
    }),
  },
  'command.forwarded': {
    severity: 'info',
    area: 'services',
    render: ({ command }: Named<'command'>) => ({
      summary: `${command} was forwarded to the coordinator`,
      ends: ['the coordinator responds. For details, run picket status on the coordinator'],
    }),
  },
  'migration.no-target': {
    severity: 'info',
    area: 'services',
    render: ({ id, node }: Named<'id' | 'node'>) => ({
      summary: `${id} must migrate off ${node}, but no other node can accept it`,
      ends: ['another node can accept it; otherwise it is stopped, and restarted when a node is available'],
    }),
  },
  'quorum.lost': {
    area: 'quorum',
    render: ({ cause, effect, lacksWitness }: Named<'cause' | 'effect'> & { lacksWitness?: boolean }) => ({
      summary: `quorum lost (${cause}): ${effect}`,
      ends: ['enough nodes are connected again', ...(lacksWitness ? WITNESS_REMEDIES : [])],
    }),
  },
  'quorum.waivable': {
    area: 'quorum',
    render: ({ nodes, premise }: Named<'premise'> & Nodes) => ({
      summary: `no services start without ${listed(nodes)}`,
      ends: [
        'enough votes return',
        advise`if you have verified that ${premise}, continue with this node's state, which lacks any later changes of cluster.xml or of the services, and run: ${joined(
          nodes.map((node) => advise`${confirmDown(node)}`),
          ' and ',
        )}`,
      ],
    }),
  },
  'witness.vote-pending': {
    area: 'quorum',
    render: ({ address, cause, isReachable }: Named<'address' | 'cause'> & { isReachable: boolean }) => ({
      summary: `waiting for the vote of the witness (${address}): ${cause}`,
      ends: [
        `the witness ${isReachable ? 'votes for this partition' : 'responds'}, or more nodes join`,
        ...(isReachable ? [] : WITNESS_REMEDIES),
      ],
    }),
  },
  'operation.running': {
    severity: 'info',
    area: 'daemon',
    render: ({ summary, who, node, pid }: Named<'summary' | 'who' | 'node'> & { pid: number }) => ({
      summary: `${summary}${requestedBy(who)}`,
      ends: [`the command exits (process ${pid} on ${node})`],
    }),
  },
  'config.conflict': {
    area: 'cluster.xml',
    title: () => 'the nodes have not agreed on a cluster.xml',
    impact: () => 'no services are started',
    render: ({ end }: { end: Advice }) => ({ ends: [end] }),
  },
  'config.rollout': {
    severity: 'info',
    area: 'cluster.xml',
    render: ({ id, change, version, end }: Named<'id' | 'change'> & { version: number; end: Ending }) => ({
      summary: `${id} is ${change} by cluster.xml version ${version}`,
      ends: [end],
    }),
  },
  'config.blocked': {
    severity: 'warning',
    area: 'cluster.xml',
    render: ({ id, version, cause, end }: Named<'id' | 'cause'> & { version: number; end: Ending }) => ({
      summary: `cluster.xml version ${version} is not applied to ${id}: ${cause}`,
      ends: [end],
    }),
  },
  'guest.inspecting': {
    severity: 'info',
    area: 'guests',
    render: ({ added }: { added?: Named<'name' | 'who'> | undefined }) => ({
      summary:
        added === undefined
          ? 'querying the guests on all nodes'
          : `checking which nodes can run the guest ${added.name}${requestedBy(added.who)}`,
      ends: ['every member has queried libvirt'],
    }),
  },
} as const satisfies Record<string, Definition>;

export function requestedBy(who: string): string {
  return who === '' ? '' : ` (requested by ${who})`;
}

export function manual(instruction: Advice): Ending {
  return { ...instruction, manual: true };
}

export function confirmsOff({ node, fencer }: LostNode): string {
  return fencer === undefined ? `${node} is confirmed off` : `${fencer} has fenced ${node}`;
}

/** The impact of a missing node, unless it is idle. */
export function unlessIdle(impact: (facts: Facts) => string): typeof impact {
  return (facts) => (facts.idle ? `no service depends on ${facts.node}` : impact(facts));
}

export function failoverOnHold(facts: Facts): string {
  return unlessIdle(() => `no services are started or recovered until ${facts.node} is confirmed off`)(facts);
}

export function lost(
  { node, signs, ownLinks, remedies, resetSeconds }: LostNode,
  state: string,
  end: string,
): Wording {
  // If this node's own links are down, that is the likely cause, so it is listed first.
  const parts = ownLinks.text === '' ? [state, ...signs] : [...signs, state];
  const reset =
    resetSeconds === undefined
      ? []
      : [
          `the watchdog timeout proves that ${node} is off, ${resetSeconds} s after its last contact with any node or witness, or after their last restart`,
        ];
  return {
    cause: parts.filter((part) => part !== '').join('; '),
    ends: [ownLinks, end, ...reset, ...remedies],
  };
}
