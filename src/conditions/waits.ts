/** The catalog of waits: each code with its severity, area, text and the ways in which it ends. */
import { type Advice, advise, joined } from './advise.ts';
import { by, firstOf, listed, times } from './format.ts';
import { confirmDown, picket, startDaemon } from './picket.ts';
import {
  APPLY_CHANGE,
  cancelReturns,
  correctFile,
  freeSpaceAdvice,
  REPLACE_WITNESS,
  resetHung,
  restorePower,
  START_WITNESS,
  takeOver,
  toRun,
} from './remedies.ts';
import { run } from './step.ts';
import type { Definition, Ending, Facts, Named, Wording } from './types.ts';

type Nodes = { readonly nodes: readonly string[] };
type Reset = { readonly reset: Advice };
type Reboot = Named<'node' | 'who'> & { readonly isReset: boolean };
/** `subject` is the name of the node, or `this node`. */
type Leaver = Named<'node' | 'subject'>;
type Rolling = Named<'who' | 'cause'> & { readonly remaining: readonly string[] };
type Retry = Named<'service'> & { readonly next: string | undefined };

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
type Drill = Named<'node' | 'who'> & { readonly watchdog?: true | undefined };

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
  'view.missing-nodes': {
    area: 'daemon',
    title: ({ nodes = [] }) => `waiting for ${nodes.join(', ')} to join`,
    impact: () => 'no services are started',
    render: ({ signs, ends }: Nodes & { signs: readonly string[]; ends: readonly Advice[] }) => ({
      cause: signs.join('; '),
      ends,
    }),
  },
  'view.joining': {
    severity: 'info',
    area: 'daemon',
    render({ nodes, isSlow, port }: Nodes & { isSlow: boolean; port: number }) {
      const [holder = ''] = nodes;
      const slow = advise`. The firewalls must allow ${port}/udp and ${port}/tcp. A fence of this node that is in progress must finish first. For details, run on ${holder}: ${run(holder, 'picket', 'status')}`;
      return {
        summary: `joining the cluster with ${nodes.join(', ')}`,
        ends: [
          advise`heartbeats pass in both directions and this node has reported its running services${isSlow ? slow : ''}`,
        ],
      };
    },
  },
  'view.agreeing': {
    severity: 'info',
    area: 'daemon',
    render: (_: object) => ({
      summary: 'the nodes are agreeing on a new view',
      ends: ['all running nodes have stored the view'],
    }),
  },
  'view.unconfirmed': {
    severity: 'info',
    area: 'daemon',
    title: () => 'this node stalled for longer than deadtime',
    impact: () => 'it executes no commands until its view is confirmed',
    render: (_: object) => ({ ends: ['the other members confirm the view, or this node abandons it'] }),
  },
  'daemon.held': {
    severity: 'info',
    area: 'daemon',
    title: ({ node }) => `${node} is restarting its daemon`,
    impact: () => 'its services keep running',
    render: ({ node }: Named<'node'>) => ({
      ends: [
        advise`${node} rejoins. If it misses the deadline, it is treated as lost. To see its log, run on ${node}: ${run(node, 'journalctl', '-u', 'picket')}`,
      ],
    }),
  },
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
  'fence.no-method': {
    area: 'fencing',
    title: ({ node }) => `${node} is lost and cannot be fenced`,
    impact: failoverOnHold,
    render: (facts: LostNode) =>
      lost(facts, `${facts.node} has no fence method in cluster.xml`, `${facts.node} rejoins`),
  },
  'fence.running': {
    area: 'fencing',
    title: ({ node }) => `${node} is lost and is being fenced`,
    impact: failoverOnHold,
    render: (facts: LostNode) => lost(facts, '', confirmsOff(facts)),
  },
  'fence.delayed': {
    area: 'fencing',
    title: ({ node }) => `${node} is lost, and fencing is delayed`,
    impact: failoverOnHold,
    render: (facts: LostNode & Named<'cause'>) => lost(facts, facts.cause, confirmsOff(facts)),
  },
  'fence.spared': {
    severity: 'critical',
    area: 'fencing',
    title: ({ node }) => `${node} has lost its daemon, and is not being fenced`,
    impact: () => 'its services run unmonitored, and no service can be started or moved',
    render: ({ node, mayFence }: Named<'node' | 'cause'> & { readonly mayFence: boolean }) => ({
      ends: [
        `${node} rejoins`,
        ...(mayFence ? [`a service is down or suspended, and ${node} is fenced to restore it`] : []),
        manual(advise`to start its daemon, run on ${node}: ${startDaemon(node)}`),
        ...(mayFence ? [takeOver(node)] : []),
      ],
    }),
  },
  'fence.booting': {
    area: 'fencing',
    title: ({ node }) => `${node} has not joined and may still be booting`,
    impact: () => 'no services are started',
    render: (facts: LostNode) =>
      lost(
        facts,
        '',
        `${facts.node} joins, is found off, or is fenced by ${facts.fencer} when the wait expires`,
      ),
  },
  'fence.delegated': {
    area: 'fencing',
    title: ({ node }) => `${node} is lost, and another node is now trying to fence it`,
    impact: failoverOnHold,
    render: (facts: LostNode & Named<'cause' | 'helper'>) =>
      lost(
        facts,
        `${facts.helper} is trying because fencing from ${facts.fencer} failed (${facts.cause})`,
        confirmsOff({ ...facts, fencer: facts.helper }),
      ),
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
  'fence.loop-suspected': {
    area: 'fencing',
    title: ({ nodes = [] }) => `waiting to be admitted by ${nodes.join(', ')}`,
    render({ node, nodes, count, limit }: Named<'node'> & Nodes & { count: number; limit: number }) {
      const [holder = ''] = nodes;
      return {
        cause: `this node has recorded ${count} fences between itself and ${nodes.join(', ')} in the last hour, and is excluded if there were more than ${limit} (fence_loop_limit)`,
        ends: [
          `${holder} admits this node`,
          manual(
            advise`if ${run(holder, 'picket', 'status')} on ${holder} shows that ${node} is excluded, find the cause of the fences, then run on ${holder}: ${run(holder, 'picket', 'online', node)}`,
          ),
        ],
      };
    },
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
  'disk.held': {
    area: 'disk',
    title: ({ node }) => `${node} is left out of the view until it can write to its disk`,
    impact: ({ node }) =>
      `services keep running, but none can move or fail over, and those on ${node} are not restarted`,
    render: ({ node }: Named<'node'>) => ({
      ends: [
        `${node} can write to its disk again`,
        manual(
          advise`to shut down its services and start them elsewhere, run on ${node}: ${run(node, 'systemctl', 'stop', 'picket')}. The node is then fenced`,
        ),
        takeOver(node),
      ],
    }),
  },
  'view.write-failed': {
    area: 'disk',
    title: ({ node }) => `${node} cannot store the new view`,
    impact: ({ node }) => `${node} cannot join a view, so no service can start there`,
    render: ({ node }: Named<'node' | 'cause'>) => ({ ends: [manual(freeSpaceAdvice(node))] }),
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
  'cluster.maintenance': {
    severity: 'warning',
    area: 'services',
    render: ({ who }: Named<'who'>) => ({
      summary: `the cluster is in maintenance mode${requestedBy(who)}; services are not monitored or recovered`,
      ends: [toRun(picket('maintenance', 'off'))],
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
  'cluster.locked': {
    severity: 'warning',
    area: 'services',
    render: ({ who }: Named<'who'>) => ({
      summary: `the cluster is locked${by(who)}; no services are started`,
      ends: [toRun(picket('unlock'))],
    }),
  },
  'standby.draining': {
    severity: 'warning',
    area: 'services',
    render: ({ node, ids, left }: Named<'node'> & { ids: readonly string[]; left?: string | undefined }) => ({
      summary: `${node} is in standby; waiting for ${ids.join(', ')} to move${left === undefined ? '' : `; expected time left: ${left}`}`,
      ends: [
        advise`all its services run on other nodes. To cancel the standby, run: ${picket('online', node)}`,
      ],
    }),
  },
  'standby.blocked': {
    severity: 'warning',
    area: 'services',
    render: ({ node, id, cause, end }: Named<'node' | 'id' | 'cause'> & { end: Ending }) => ({
      summary: `${id} cannot move off ${node}, which is in standby: ${cause}`,
      ends: [end],
    }),
  },
  'drbd.rechecking': {
    severity: 'info',
    area: 'storage',
    render: ({ resource }: Named<'resource'>) => ({
      summary: `the copies of DRBD ${resource} differed in the last comparison, which prevents moves and reboots`,
      ends: [
        advise`another comparison finds them equal. To compare them now, run: ${picket('disk', 'verify', resource)}`,
      ],
    }),
  },
  'return.pending': {
    severity: 'warning',
    area: 'services',
    render: ({ service, node, cause }: Named<'service' | 'node'> & { cause: string | undefined }) => ({
      summary: `${service} is waiting to migrate back to ${node}${cause === undefined ? '' : `: ${cause}`}`,
      ends: [
        advise`${node} can take it. For details, run: ${picket('why', service)}`,
        manual(cancelReturns(node)),
      ],
    }),
  },
  'return.failed': {
    severity: 'warning',
    area: 'services',
    render: ({ service, node, cause }: Named<'service' | 'node' | 'cause'>) => ({
      summary: `${service} could not migrate back to ${node}: ${cause}`,
      ends: [manual(advise`to retry, run: ${picket('migrate', service, node)}`), manual(cancelReturns(node))],
    }),
  },
  'reboot.pending': {
    severity: 'warning',
    area: 'services',
    /** `cause`: why a reset is required; undefined for a reboot. */
    render({ node, who, cause, reset }: Named<'node' | 'who'> & { cause: string | undefined } & Reset) {
      const fence = advise`another node then fences it. To fence it now, with its services still running, ${reset}`;
      return {
        summary:
          cause === undefined
            ? `reboot of ${node} is pending${requestedBy(who)}`
            : `reset of ${node} is pending: ${cause}`,
        ends: [
          advise`all services have moved off ${node}; ${cause === undefined ? 'it then leaves the cluster and reboots' : fence}. To cancel, run: ${picket('online', node)}`,
        ],
      };
    },
  },
  'reboot.postponed': {
    severity: 'warning',
    area: 'services',
    render: ({ node, cause }: Named<'node' | 'cause'>) => ({
      summary: `reset of ${node} after a failed stop is postponed: ${cause}`,
      ends: [
        advise`the fence becomes safe, or the failed service is cleaned up. To cancel, run: ${picket('online', node)}`,
      ],
    }),
  },
  'reboot.running': {
    severity: 'warning',
    area: 'services',
    render: ({ node, who, isReset }: Reboot) => ({
      summary: `${node} is ${isReset ? 'being reset' : 'rebooting'}${requestedBy(who)}`,
      ends: [
        advise`${node} has booted and rejoined, which also ends its standby. To end the standby manually, run: ${picket('online', node)}`,
      ],
    }),
  },
  'reboot.failed': {
    severity: 'warning',
    area: 'services',
    render({ node, who, isReset, cause, reset }: Reboot & Named<'cause'> & Reset) {
      const retry = isReset ? advise`to retry, ${reset}` : advise`to retry, run: ${picket('reboot', node)}`;
      return {
        summary: `${isReset ? 'reset' : 'reboot'} of ${node}${requestedBy(who)} was aborted: ${cause}`,
        ends: [manual(retry), manual(advise`to cancel the request, run: ${picket('online', node)}`)],
      };
    },
  },
  'reboot.rolling': {
    severity: 'warning',
    area: 'services',
    render: ({ who, cause, remaining }: Rolling) => ({
      summary: `a rolling reboot is in progress${requestedBy(who)}: ${cause}${notRebooted(remaining)}`,
      ends: [
        advise`all nodes have rebooted. To follow the progress, run: ${picket('status', '--watch')}`,
        manual(advise`to reboot no further node, run: ${picket('reboot', '--cancel')}`),
      ],
    }),
  },
  'reboot.rolling-failed': {
    severity: 'warning',
    area: 'services',
    render: ({ who, cause, remaining }: Rolling) => ({
      summary: `the rolling reboot${requestedBy(who)} has stopped: ${cause}${notRebooted(remaining)}`,
      ends: [
        manual(
          advise`to dismiss it and reboot the remaining nodes individually, run: ${picket('reboot', '--cancel')}`,
        ),
        manual(advise`to start over after fixing the cause, run: ${picket('reboot', '--all')}`),
      ],
    }),
  },
  'drill.running': {
    severity: 'warning',
    area: 'fencing',
    render: ({ node, who, isDrained, watchdog }: Drill & { isDrained: boolean }) => ({
      summary: `${node} is being ${isDrained ? (watchdog ? 'reset' : 'power-cycled') : 'drained'} for a ${watchdog ? 'watchdog' : 'fencing'} drill${requestedBy(who)}`,
      ends: [
        isDrained
          ? `${node} has booted and rejoined`
          : advise`${node} has booted and rejoined. To cancel the drill, run: ${picket('online', node)}`,
      ],
    }),
  },
  'drill.failed': {
    severity: 'warning',
    area: 'fencing',
    render: ({ node, who, cause, watchdog }: Drill & Named<'cause'>) => ({
      summary: `drill of ${node}${requestedBy(who)} was aborted: ${cause}`,
      ends: [
        manual(
          advise`to retry after fixing the cause, run: ${watchdog ? picket('drill', node, '--watchdog') : picket('drill', node)}`,
        ),
        manual(advise`to dismiss this message, run: ${picket('online', node)}`),
      ],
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
  'service.no-node': {
    area: 'services',
    title: ({ service }) => `no node can run ${service}`,
    render(
      facts: Retry &
        Named<'cause'> & { standby: readonly string[]; lacksMemory?: boolean; frozen?: readonly string[] },
    ) {
      const online = facts.standby.map((node) => toRun(picket('online', node)));
      const thaw = (facts.frozen ?? []).map((id) =>
        manual(advise`to let ${id} yield, run: ${picket('thaw', id)}`),
      );
      const eligible =
        thaw.length > 0 ? thaw : ['a node becomes eligible; the service then starts automatically'];
      const room =
        facts.lacksMemory === true
          ? [
              manual(
                advise`to free memory, disable a less important guest; to allow more guests, raise overcommit on <rm>, ${APPLY_CHANGE}`,
              ),
            ]
          : [];
      return {
        ends: facts.next === undefined ? [...eligible, ...online, ...room] : [...thaw, ...retryStart(facts)],
      };
    },
  },
  'service.start-failed': {
    area: 'services',
    title: ({ service }) => `${service} failed to start`,
    render: (facts: Retry & Named<'cause'>) => ({ ends: retryStart(facts) }),
  },
  'service.flapping': {
    area: 'services',
    title: ({ service }) => `${service} keeps failing`,
    render({ service, move }: Named<'service' | 'cause'> & { move: readonly Advice[] }) {
      const remedies = [
        advise`correct the cause of the failures`,
        ...move,
        advise`to stop the service, run: ${picket('disable', service)}`,
      ];
      return {
        ends: ['it has run for a minute without failing', ...remedies.map(manual)],
      };
    },
  },
  'service.dependency-off': {
    area: 'services',
    render: ({ service, ids, cause }: Named<'service' | 'cause'> & { ids: readonly string[] }) => ({
      summary: `${service} cannot start because it depends on ${ids.join(' and ')} (${cause})`,
      ends: [
        toRun(
          joined(
            ids.map((id) => advise`${picket('enable', id)}`),
            '; ',
          ),
        ),
      ],
    }),
  },
  'service.start-delayed': {
    severity: 'info',
    area: 'services',
    render: ({ service, cause }: Named<'service' | 'cause'>) => ({
      summary: `${service} is ${cause}`,
      ends: ['Picket has verified that no other node is running it, and that no service must yield to it'],
    }),
  },
  'service.stop-delayed': {
    severity: 'info',
    area: 'services',
    render: ({ service, cause, remedies }: Named<'service' | 'cause'> & { remedies: readonly Advice[] }) => ({
      summary: `${service} ${cause}`,
      ends: [joined([advise`the services that depend on it have stopped`, ...remedies], '; ')],
    }),
  },
  'service.undecided': {
    area: 'services',
    render: ({ node, ids }: Named<'node'> & { ids: readonly string[] }) => ({
      summary: `waiting to start ${ids.join(', ')}`,
      ends: [
        manual(advise`to see the reason, run on the coordinator ${node}: ${run(node, 'picket', 'status')}`),
      ],
    }),
  },
  'service.explained': {
    area: 'services',
    render: ({ service, cause, isPlaced }: Named<'service' | 'cause'> & { isPlaced: boolean }) => ({
      summary: isPlaced ? `${service} ${cause}` : `no node can run ${service}: ${cause}`,
      ends: [advise`the cause is resolved. For details on each node, run: ${picket('explain', service)}`],
    }),
  },
  'migration.running': {
    severity: 'info',
    area: 'services',
    render({
      service,
      from,
      to,
      progress,
      isCanceled,
      absent,
    }: Named<'service' | 'from' | 'to' | 'progress'> & { isCanceled: boolean; absent?: string | undefined }) {
      // A migration can be canceled or stopped only by both nodes.
      if (absent !== undefined)
        return {
          summary: `the migration of ${service} from ${from} to ${to} is interrupted${progress === '' ? '' : `: ${progress}`}`,
          ends: [`${absent} rejoins or is fenced`],
        };
      if (isCanceled)
        return {
          summary: `the migration of ${service} from ${from} to ${to} is being canceled`,
          ends: [`both nodes have reported where the guest runs${progress === '' ? '' : ` (${progress})`}`],
        };
      return {
        summary: `${service} is migrating from ${from} to ${to}${progress === '' ? '' : `: ${progress}`}`,
        ends: [
          advise`the guest runs on ${to}, or stays on ${from} if the migration fails. ${picket('migrate', '--cancel', service)} keeps it running on ${from}, and ${picket('stop', service)} stops it`,
        ],
      };
    },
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
  'guest.booting': {
    severity: 'info',
    area: 'guests',
    render: ({ service, node, checks }: Named<'service' | 'node'> & { checks: readonly string[] }) => ({
      summary: `${service} is booting on ${node}; waiting for its liveness check (${checks.join(', ')})`,
      ends: ['the guest responds, or boot_timeout expires'],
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
  'legacy.wait': {
    area: 'daemon',
    render: ({ cause }: Named<'cause'>) => ({ summary: cause, ends: [] }),
  },
} as const satisfies Record<string, Definition>;

function requestedBy(who: string): string {
  return who === '' ? '' : ` (requested by ${who})`;
}

function manual(instruction: Advice): Ending {
  return { ...instruction, manual: true };
}
function confirmsOff({ node, fencer }: LostNode): string {
  return fencer === undefined ? `${node} is confirmed off` : `${fencer} has fenced ${node}`;
}
function failoverOnHold({ node }: Facts): string {
  return `no services are started or recovered until ${node} is confirmed off`;
}
function lost(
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

function retryStart({ service, next }: Retry): readonly Advice[] {
  return [
    advise`the next attempt${next === undefined ? '' : ` on ${next}`} succeeds`,
    manual(advise`correct the cause, then retry immediately with: ${picket('enable', service)}`),
    correctFile('the service'),
    manual(advise`to stop retrying, run: ${picket('disable', service)}`),
  ];
}

function notRebooted(nodes: readonly string[]): string {
  return nodes.length === 0 ? '' : `. Remaining: ${nodes.join(', ')}`;
}
