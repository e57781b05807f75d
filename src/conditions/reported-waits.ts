/** The waits that only the reporter or a command creates. The core does not load them. */
import { type Advice, advise, joined } from './advise.ts';
import { by } from './format.ts';
import { picket, startDaemon } from './picket.ts';
import { APPLY_CHANGE, freeSpaceAdvice, toRun } from './remedies.ts';
import { cancelReturns, correctFile, takeOver } from './reported-remedies.ts';
import { run } from './step.ts';
import type { Definition, Ending, Named } from './types.ts';
import {
  confirmsOff,
  failoverOnHold,
  type LostNode,
  lost,
  manual,
  type Nodes,
  requestedBy,
  unlessIdle,
} from './waits.ts';

type Reset = { readonly reset: Advice };
type Reboot = Named<'node' | 'who'> & { readonly isReset: boolean };
type Rolling = Named<'who' | 'cause'> & { readonly remaining: readonly string[] };
type Retry = Named<'service'> & { readonly next: string | undefined };
type Drill = Named<'node' | 'who'> & { readonly watchdog?: true | undefined };

export const REPORTED_WAITS = {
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
    impact: unlessIdle(() => 'its services run unmonitored, and no service can be started or moved'),
    render: ({ node, mayFence }: Named<'node' | 'cause'> & { readonly mayFence: boolean }) => ({
      ends: [
        `${node} rejoins`,
        ...(mayFence ? [`a service stops or is suspended, in which case Picket fences ${node}`] : []),
        manual(advise`to start its daemon, run on ${node}: ${startDaemon(node)}`),
        ...(mayFence ? [takeOver(node)] : []),
      ],
    }),
  },
  'fence.booting': {
    area: 'fencing',
    title: ({ node }) => `${node} has not joined and may still be booting`,
    impact: unlessIdle(() => 'no services are started'),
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
  'disk.held': {
    area: 'disk',
    title: ({ node }) => `${node} is left out of the view until it can write to its disk`,
    impact: unlessIdle(
      ({ node }) =>
        `services keep running, but none can move or fail over, and those on ${node} are not restarted`,
    ),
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
  'cluster.maintenance': {
    severity: 'warning',
    area: 'services',
    render: ({ who }: Named<'who'>) => ({
      summary: `the cluster is in maintenance mode${requestedBy(who)}; services are not monitored or recovered`,
      ends: [toRun(picket('maintenance', 'off'))],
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
  'guest.booting': {
    severity: 'info',
    area: 'guests',
    render: ({ service, node, checks }: Named<'service' | 'node'> & { checks: readonly string[] }) => ({
      summary: `${service} is booting on ${node}; waiting for its liveness check (${checks.join(', ')})`,
      ends: ['the guest responds, or boot_timeout expires'],
    }),
  },
  'snapshot.copying': {
    severity: 'info',
    area: 'guests',
    render: ({
      resource,
      lastNode,
      percent,
    }: Named<'resource' | 'lastNode'> & { percent?: number | undefined }) => ({
      summary:
        percent === undefined
          ? `the snapshot of ${resource} is in progress on ${lastNode}, and may not have its point in time yet`
          : `the snapshot of ${resource} is being copied on ${lastNode}: ${percent} %`,
      ends: [
        'the copy is complete, and all nodes are online. Until then, the snapshot can be lost if the guest powers off',
      ],
    }),
  },
  'legacy.wait': {
    area: 'daemon',
    render: ({ cause }: Named<'cause'>) => ({ summary: cause, ends: [] }),
  },
  'view.agreeing': {
    severity: 'info',
    area: 'daemon',
    render: (_: object) => ({
      summary: 'the nodes are agreeing on a new view',
      ends: ['all running nodes have stored the view'],
    }),
  },
  'view.write-failed': {
    area: 'disk',
    title: ({ node }) => `${node} cannot store the new view`,
    impact: ({ node }) => `${node} cannot join a view, so no service can start there`,
    render: ({ node }: Named<'node' | 'cause'>) => ({ ends: [manual(freeSpaceAdvice(node))] }),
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
} as const satisfies Record<string, Definition>;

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
