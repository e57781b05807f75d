/** The catalog of waits: each code with its severity, area, text and the ways in which it ends. */
import { type Advice, advise, joined } from './advise.ts';
import { picket } from './picket.ts';
import { correctFile, makeRoom, toRun } from './remedies.ts';
import { run, type Step } from './step.ts';
import type { Definition, Ending, Named, Wording } from './types.ts';
import { by, firstOf, times } from './words.ts';

type Nodes = { readonly nodes: readonly string[] };
type Reboot = Named<'node' | 'who'> & { readonly isReset: boolean };
/** `subject` is the name of the node, or `this node`. */
type Leaver = Named<'node' | 'subject'>;
type Retry = Named<'service'> & {
  readonly next: string | undefined;
  readonly configFile: string | undefined;
};

export interface LostNode {
  readonly node: string;
  /** The node that runs the fence; undefined before one is recorded. */
  readonly fencer: string | undefined;
  readonly hasServices: boolean;
  /** What this node observes of the lost one. */
  readonly signs: readonly string[];
  /** The remedy if no link of this node works; otherwise empty. */
  readonly ownLinks: Advice;
  readonly remedies: readonly Advice[];
}

export const WAITS = {
  'view.missing-nodes': {
    area: 'daemon',
    meaning: 'After startup, the node waits for its peers before it starts services.',
    render: ({ nodes, signs, ends }: Nodes & { signs: readonly string[]; ends: readonly Advice[] }) => ({
      summary: [`waiting for ${nodes.join(', ')} before anything is started`, ...signs].join('; '),
      ends,
    }),
  },
  'view.joining': {
    severity: 'info',
    area: 'daemon',
    meaning: 'The node is joining an existing view.',
    render({ nodes, isSlow }: Nodes & { isSlow: boolean }) {
      const [holder = ''] = nodes;
      const slow = advise`; if it was fencing this node, also once that is over. ${holder} says what it waits for, there: ${run(holder, 'picket', 'status')}`;
      return {
        summary: `joining the view of ${nodes.join(', ')}`,
        ends: [
          advise`it admits this node once both hear each other and this node has told what it runs${isSlow ? slow : ''}`,
        ],
      };
    },
  },
  'view.agreeing': {
    severity: 'info',
    area: 'daemon',
    meaning: 'The nodes are agreeing on a new view.',
    render: (_: object) => ({
      summary: 'agreeing on a view',
      ends: ['all nodes that are up have stored it'],
    }),
  },
  'view.unconfirmed': {
    severity: 'info',
    area: 'daemon',
    meaning: 'After a long stall, the node waits for its peers to confirm the view.',
    render: (_: object) => ({
      summary:
        'this node stood still for longer than deadtime: it carries out nothing before its view is confirmed',
      ends: ['the other members confirm the view, or it is given up'],
    }),
  },
  'daemon.held': {
    severity: 'info',
    area: 'daemon',
    meaning: 'A node is restarting its daemon while its services keep running.',
    render: ({ node }: Named<'node'>) => ({
      summary: `${node} restarts its daemon; what runs there goes on`,
      ends: [
        advise`${node} is back; without it in time it counts as lost and is fenced. Why it does not come, on ${node}: ${run(node, 'journalctl', '-u', 'picket')}`,
      ],
    }),
  },
  'leave.draining': {
    severity: 'info',
    area: 'daemon',
    meaning: 'A leaving node is handing over its services.',
    render: ({ subject, ids }: Leaver & { ids: readonly string[] }) => ({
      summary: `${subject} is leaving: waits for ${ids.join(', ')}`,
      ends: ['nothing runs there any more'],
    }),
  },
  'leave.postponed': {
    area: 'daemon',
    meaning: 'A node cannot leave yet and keeps trying.',
    render: ({ subject, cause }: Leaver & Named<'cause'>) => ({
      summary: `${subject} is to leave${cause === '' ? '' : `: ${cause}`}`,
      ends: ['it has left'],
    }),
  },
  'leave.blocked': {
    area: 'services',
    meaning: 'A service prevents a node from leaving.',
    render: ({ subject, id, cause, end }: Leaver & Named<'id' | 'cause'> & { end: Ending }) => ({
      summary: `${subject} is to leave, but ${id} has to stay: ${cause}`,
      ends: [end],
    }),
  },
  'fence.no-method': {
    area: 'fencing',
    meaning: 'A lost node has no fence method.',
    render: (facts: LostNode) =>
      lost(
        facts,
        `${facts.node} is lost and must be fenced before its services start elsewhere; it has no fence method`,
        `${facts.node} is a member again`,
      ),
  },
  'fence.running': {
    area: 'fencing',
    meaning: 'A lost node is being fenced.',
    render: (facts: LostNode) =>
      fencing(facts, facts.fencer === undefined ? 'begins' : 'is under way', confirmsOff(facts)),
  },
  'fence.delayed': {
    area: 'fencing',
    meaning: 'The fence of a lost node is delayed or held back.',
    render: (facts: LostNode & Named<'cause'>) =>
      fencing(facts, `waits: ${facts.cause}`, `it goes on, and ${confirmsOff(facts)}`),
  },
  'fence.delegated': {
    area: 'fencing',
    meaning: 'Fencing failed on the coordinator, and another member is trying.',
    render: (facts: LostNode & Named<'cause' | 'helper'>) =>
      fencing(facts, `failed there (${facts.cause}); now ${facts.helper} tries`, confirmsOff(facts)),
  },
  'fence.failed': {
    area: 'fencing',
    meaning: 'Fencing a lost node failed and is retried.',
    /** `seconds` until the next attempt; undefined while an attempt is running. */
    render(
      facts: LostNode &
        Named<'cause'> & { attempts: number; seconds: number | undefined; isUnreachable: boolean },
    ) {
      const { node, cause, attempts, seconds, isUnreachable } = facts;
      const failed = `failed ${times(attempts)}, ${attempts > 1 ? 'the last time ' : ''}with ${cause}`;
      const hint = isUnreachable ? `: see to the power of ${node}, its cables and the switch` : '';
      if (seconds === undefined)
        return fencing(facts, `${failed}; the next try is under way`, `${confirmsOff(facts)}${hint}`);
      return fencing(
        facts,
        failed,
        `the next try${seconds > 0 ? `, in ${seconds} s,` : ''} succeeds, as it does once the device works${hint}`,
      );
    },
  },
  'fence.loop': {
    area: 'fencing',
    meaning: 'A node is excluded because two nodes fenced each other too often.',
    render: ({ node, cause }: Named<'node' | 'cause'>) => ({
      summary: `${node} stays out: ${cause}`,
      ends: [
        advise`find out why, then: ${picket('online', node)}; without that it is let in when an hour has passed`,
      ],
    }),
  },
  'fence.loop-suspected': {
    area: 'fencing',
    meaning: 'This node may be excluded because it has reached `fence_loop_limit`.',
    render({ node, nodes, count, limit }: Named<'node'> & Nodes & { count: number; limit: number }) {
      const [holder = ''] = nodes;
      return {
        summary: `waiting to be asked into the view of ${nodes.join(', ')}: ${count} fences between them and this node are known here, of the last hour; with more than ${limit} (fence_loop_limit) it stays out`,
        ends: [
          advise`they ask it; ${run(holder, 'picket', 'status')} there says whether it stays out: find out why, then, there: ${run(holder, 'picket', 'online', node)}`,
        ],
      };
    },
  },
  'fence.testing': {
    severity: 'info',
    area: 'fencing',
    meaning: '`picket fence --test` is running.',
    render: ({ node, who }: Named<'node' | 'who'>) => ({
      summary: `testing whether ${node} could be fenced${asked(who)}; nothing is switched`,
      ends: ['every node has tried every device, or their timeouts are over'],
    }),
  },
  'fence.unfencing': {
    severity: 'info',
    area: 'fencing',
    meaning: 'The node is unfencing itself and starts no services until that succeeds.',
    render: ({ node, device, progress }: Named<'node' | 'device' | 'progress'>) => ({
      summary: `${node} gives itself back what its fence took (${device}): ${progress}`,
      ends: ['all devices of its <unfence> take "on"; no service starts on it before'],
    }),
  },
  'power.starting': {
    severity: 'info',
    area: 'fencing',
    meaning: 'A missing node is being powered on, or is booting.',
    render: ({ node, isOn }: Named<'node'> & { isOn: boolean }) => ({
      summary: isOn ? `${node} was off, and has been powered on` : `${node} is off, and is being powered on`,
      ends: [`${node} appears`],
    }),
  },
  'power.failed': {
    area: 'fencing',
    meaning: 'A missing node could not be powered on.',
    render: ({ node, cause }: Named<'node' | 'cause'>) => ({
      summary: `${node} is off, and could not be powered on: ${cause}`,
      ends: [`its fence device does it, or you switch ${node} on`],
    }),
  },
  'power.overdue': {
    area: 'daemon',
    meaning: 'A node was powered on but has not joined.',
    render: ({ node }: Named<'node'>) => ({
      summary: `${node} was powered on, and has not come since`,
      ends: [`${node} appears: look at its console`],
    }),
  },
  'watchdog.expiring': {
    area: 'fencing',
    meaning: 'The watchdog is no longer fed and will reset this node.',
    render: ({ cause }: Named<'cause'>) => ({
      summary: `the watchdog resets this node: ${cause}`,
      ends: ['a majority of the nodes hears this one again, or all that is up here has stopped'],
    }),
  },
  'view.write-failed': {
    area: 'disk',
    meaning: 'No view can form because a node cannot write its ledger.',
    render: ({ node, cause }: Named<'node' | 'cause'>) => ({
      summary: `agreeing on a view: ${node} can't store it: ${cause}`,
      ends: [advise`it can, before it is fenced for that: ${makeRoom(node)}`],
    }),
  },
  'drbd.suspended': {
    area: 'storage',
    meaning: 'DRBD resources wait until their peer is fenced.',
    render: (
      facts: Named<'node' | 'cause' | 'end'> & Nodes & { resources: readonly string[]; isFrozen: boolean },
    ) => ({
      summary: `DRBD ${firstOf(facts.resources, 5)} ${facts.resources.length === 1 ? 'is' : 'are'} ${facts.isFrozen ? 'frozen' : 'kept back'} on ${facts.node} until ${facts.nodes.join(', ')} is fenced: ${facts.cause}`,
      ends: [facts.end],
    }),
  },
  'lockspace.blocked': {
    area: 'storage',
    meaning: 'A lockspace waits for nodes that may still hold locks.',
    render: ({
      resource,
      cause,
      nodes,
      areEvicted,
    }: Named<'resource' | 'cause'> & Nodes & { areEvicted: boolean }) => ({
      summary: `the lockspace ${resource} is blocked: ${cause}`,
      ends: [
        `${nodes.join(', ')} ${areEvicted ? 'has been rebooted: the others went on without it' : 'is proven off, or answers'}`,
      ],
    }),
  },
  'lockspace.needs-fence': {
    area: 'storage',
    meaning: 'GFS2 has withdrawn on a node, and its journal can only be replayed after a fence.',
    render({ resource, cause, nodes }: Named<'resource' | 'cause'> & Nodes) {
      const commands = nodes.map((node) => advise`${picket('fence', node, '--reboot')}`.text);
      return {
        summary: `the lockspace ${resource} is blocked: ${cause}`,
        ends: [
          `${nodes.join(', ')} is fenced; to do that now, run ${commands.join(' and ')} on another node`,
        ],
      };
    },
  },
  'cluster.maintenance': {
    severity: 'warning',
    area: 'services',
    meaning: 'The cluster is in maintenance mode.',
    render: ({ who }: Named<'who'>) => ({
      summary: `maintenance${by(who)}: services are left alone, whatever becomes of them`,
      ends: [toRun(picket('maintenance', 'off'))],
    }),
  },
  'cluster.locked': {
    severity: 'warning',
    area: 'services',
    meaning: 'The cluster is locked and starts no services.',
    render: ({ who }: Named<'who'>) => ({
      summary: `the cluster is locked${by(who)}: nothing new is started`,
      ends: [toRun(picket('unlock'))],
    }),
  },
  'standby.draining': {
    severity: 'warning',
    area: 'services',
    meaning: 'Services are moving off a node in standby.',
    render: ({ node, ids }: Named<'node'> & { ids: readonly string[] }) => ({
      summary: `${node} is in standby: ${ids.join(', ')} ${ids.length === 1 ? 'is' : 'are'} still to move`,
      ends: [advise`all of it runs elsewhere; ${picket('online', node)} ends it at once`],
    }),
  },
  'standby.blocked': {
    severity: 'warning',
    area: 'services',
    meaning: 'A service cannot move off a node in standby.',
    render: ({ node, id, cause, end }: Named<'node' | 'id' | 'cause'> & { end: Ending }) => ({
      summary: `${id} stays on ${node}, which is in standby: ${cause}`,
      ends: [end],
    }),
  },
  'reboot.pending': {
    severity: 'warning',
    area: 'services',
    meaning: 'A node will be rebooted or reset once its services have moved.',
    /** `cause`: why only a reset helps; undefined for a reboot. */
    render({ node, who, cause, fence }: Named<'node' | 'who'> & { cause: string | undefined; fence: Step }) {
      const reset = advise`another node fences it (at once, with all that still runs there, on ${fence.on ?? 'another node'}: ${fence})`;
      return {
        summary:
          cause === undefined ? `${node} is to reboot${asked(who)}` : `${node} is to be reset: ${cause}`,
        ends: [
          advise`it is empty: then ${cause === undefined ? 'it leaves and reboots' : reset}; to call it off: ${picket('online', node)}`,
        ],
      };
    },
  },
  'reboot.running': {
    severity: 'warning',
    area: 'services',
    meaning: 'A node is rebooting or being reset.',
    render: ({ node, who, isReset }: Reboot) => ({
      summary: `${node} ${isReset ? 'is being reset' : 'reboots'}${asked(who)}`,
      ends: [
        advise`it is back, with a new boot; its standby then ends by itself, or with: ${picket('online', node)}`,
      ],
    }),
  },
  'reboot.failed': {
    severity: 'warning',
    area: 'services',
    meaning: 'A reboot or reset was aborted.',
    render({ node, who, isReset, cause, fence }: Reboot & Named<'cause'> & { fence: Step }) {
      const retry = isReset ? advise`on ${fence.on ?? 'another node'}: ${fence}` : picket('reboot', node);
      return {
        summary: `${node} was not ${isReset ? 'reset' : 'rebooted'}${asked(who)}: ${cause}`,
        ends: [toRun(advise`${retry}, or to forget it: ${picket('online', node)}`)],
      };
    },
  },
  'command.running': {
    severity: 'info',
    area: 'services',
    meaning: 'A service command is in progress.',
    render: ({ command, state, end }: Named<'command' | 'state'> & { end: Advice }) => ({
      summary: `${command} is under way${state}`,
      ends: [end],
    }),
  },
  'command.queued': {
    severity: 'info',
    area: 'services',
    meaning: 'A service command waits for an earlier one.',
    render: ({ command, state, after }: Named<'command' | 'state'> & { after: string | undefined }) => ({
      summary: `${command} waits for its turn${state}`,
      ends: [after === undefined ? 'it is its turn' : `${after} is done`],
    }),
  },
  'command.forwarded': {
    severity: 'info',
    area: 'services',
    meaning: 'A service command was forwarded to the coordinator.',
    render: ({ command }: Named<'command'>) => ({
      summary: `${command} has been passed on to the coordinator`,
      ends: ['the coordinator answers; picket status there says what it waits for'],
    }),
  },
  'service.no-node': {
    area: 'services',
    meaning: 'No node can run a service.',
    render(facts: Retry & Named<'cause'> & { standby: readonly string[] }) {
      const online = facts.standby.map((node) => advise`; or run: ${picket('online', node)}`);
      const free = advise`a node has nothing of this against it: it starts there by itself${joined(online, '')}`;
      return {
        summary: `${facts.service} waits for a node: ${facts.cause}`,
        ends: facts.next === undefined ? [free] : retryStart(facts),
      };
    },
  },
  'service.start-failed': {
    area: 'services',
    meaning: 'A service failed to start and is retried.',
    render: (facts: Retry & Named<'cause'>) => ({
      summary: `${facts.service} does not start ${facts.cause}`,
      ends: retryStart(facts),
    }),
  },
  'service.flapping': {
    area: 'services',
    meaning: 'A service starts but fails repeatedly.',
    /** `target`: the optional argument of `picket relocate`; undefined if the service has failed on every node. */
    render({
      service,
      where,
      cause,
      target,
    }: Named<'service' | 'where' | 'cause'> & { target: readonly string[] | undefined }) {
      const move =
        target === undefined ? '' : advise`, or move it: ${picket('relocate', service, ...target)}`;
      return {
        summary: `${service} does not stay up ${where}: ${cause}`,
        ends: [
          advise`it has run for a minute. Correct what makes it fail${move}; or stop it: ${picket('disable', service)}`,
        ],
      };
    },
  },
  'service.dependency-off': {
    area: 'services',
    meaning: 'A service depends on one that an operator has disabled or stopped.',
    render: ({ service, ids, cause }: Named<'service' | 'cause'> & { ids: readonly string[] }) => ({
      summary: `${service} waits for ${ids.join(' and ')}, on which it depends: ${cause}`,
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
    meaning: 'A start waits until Picket has verified that no other node runs the service.',
    render: ({ service, cause }: Named<'service' | 'cause'>) => ({
      summary: `${service} ${cause}`,
      ends: ['no other node may run it any more'],
    }),
  },
  'service.stop-delayed': {
    severity: 'info',
    area: 'services',
    meaning: 'A stop waits for the services that depend on this one.',
    render: ({ service, cause, remedies }: Named<'service' | 'cause'> & { remedies: readonly Advice[] }) => ({
      summary: `${service} ${cause}`,
      ends: [joined([advise`what depends on it has stopped there`, ...remedies], '; ')],
    }),
  },
  'service.undecided': {
    area: 'services',
    meaning: 'Services have not started, and only the coordinator has the reason.',
    render: ({ node, ids }: Named<'node'> & { ids: readonly string[] }) => ({
      summary: `not started yet: ${ids.join(', ')}`,
      ends: [advise`${node}, which decides, says why there: ${run(node, 'picket', 'status')}`],
    }),
  },
  'service.explained': {
    area: 'services',
    meaning:
      "The coordinator's reason, which `picket status` and the web page show in place of `service.undecided`.",
    render: ({ service, cause, isPlaced }: Named<'service' | 'cause'> & { isPlaced: boolean }) => ({
      summary: isPlaced ? `${service} ${cause}` : `${service} waits for a node: ${cause}`,
      ends: [advise`nothing of this stands against it any more; node by node: ${picket('explain', service)}`],
    }),
  },
  'migration.running': {
    severity: 'info',
    area: 'services',
    meaning: 'A live migration is in progress.',
    render: ({ service, from, to, progress }: Named<'service' | 'from' | 'to' | 'progress'>) => ({
      summary: `${service} migrates from ${from} to ${to}${progress === '' ? '' : `: ${progress}`}`,
      ends: [
        advise`it runs on ${to} alone, or goes on on ${from}; ${picket('stop', service)} breaks it off, or waits for its end where that is not possible, and stops it`,
      ],
    }),
  },
  'migration.no-target': {
    severity: 'info',
    area: 'services',
    meaning: 'A guest on a leaving node waits for a node to migrate to.',
    render: ({ id, node }: Named<'id' | 'node'>) => ({
      summary: `${id} is to leave ${node} as it runs, and no other node can take it now`,
      ends: ['another node can take it; else it is stopped, and started where it can be'],
    }),
  },
  'quorum.lost': {
    area: 'quorum',
    meaning: 'The node has no quorum and applies its policy for that case.',
    render: ({ cause, effect }: Named<'cause' | 'effect'>) => ({
      summary: `no quorum (${cause}): ${effect}`,
      ends: ['enough nodes hear each other again'],
    }),
  },
  'witness.vote-pending': {
    area: 'quorum',
    meaning: 'The node needs the vote of the witness.',
    render: ({ address, cause, isReachable }: Named<'address' | 'cause'> & { isReachable: boolean }) => ({
      summary: `waiting for the vote of the witness (${address}): ${cause}`,
      ends: [`the witness ${isReachable ? 'gives it to this side' : 'answers'}, or more nodes appear`],
    }),
  },
  'config.conflict': {
    area: 'cluster.xml',
    meaning: 'The nodes cannot agree on a first version of cluster.xml.',
    render: ({ end }: { end: Advice }) => ({
      summary: 'nothing is started before one cluster.xml is in force',
      ends: [end],
    }),
  },
  'config.rollout': {
    severity: 'info',
    area: 'cluster.xml',
    meaning: 'A new version adds, removes or changes a service.',
    render: ({ id, change, version, end }: Named<'id' | 'change'> & { version: number; end: Ending }) => ({
      summary: `${id} is ${change} by version ${version} of cluster.xml`,
      ends: [end],
    }),
  },
  'guest.inspecting': {
    severity: 'info',
    area: 'guests',
    meaning: 'A `picket guest` command is querying libvirt on all members.',
    render: ({ added }: { added?: Named<'name' | 'who'> | undefined }) => ({
      summary:
        added === undefined
          ? 'asking all nodes about their guests'
          : `finding out which nodes can run the guest ${added.name}, as ${added.who} asked`,
      ends: ['every member has asked its libvirt'],
    }),
  },
  'legacy.wait': {
    area: 'daemon',
    meaning: 'A wait that an older version of Picket reported as text.',
    render: ({ cause }: Named<'cause'>) => ({ summary: cause, ends: [] }),
  },
} as const satisfies Record<string, Definition>;

function asked(who: string): string {
  return who === '' ? '' : `, as ${who} asked`;
}

function confirmsOff({ node }: LostNode): string {
  return `a fence device confirms that ${node} is off`;
}

function fencing(facts: LostNode, state: string, end: string): Wording {
  const blocks = facts.hasServices ? ', and its services wait until it is fenced' : '';
  return lost(facts, `${facts.node} is lost${blocks}; fencing${by(facts.fencer ?? '')} ${state}`, end);
}

function lost({ signs, ownLinks, remedies }: LostNode, state: string, end: string): Wording {
  // If this node is cut off, that is the likely cause and comes first.
  const parts = ownLinks.text === '' ? [state, ...signs] : [...signs, state];
  return { summary: parts.join('; '), ends: [ownLinks, end, ...remedies] };
}

function retryStart(facts: Retry): readonly Advice[] {
  const { service, next } = facts;
  return [
    advise`the next try${next === undefined ? '' : `, on ${next},`} succeeds; once the cause is mended, at once: ${picket('enable', service)}`,
    correctFile(facts, 'the service'),
    advise`to stop trying, run: ${picket('disable', service)}`,
  ];
}
