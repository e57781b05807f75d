/**
 * Fences a lost node for a coordinator that could not do it itself: tries the node's methods once, and reports what
 * came of it. Only the coordinator of the active view is obeyed, and only while the ledger here calls the node lost: an
 * operator's confirmation that it is down, or the end of the view, ends the attempt.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { fenceKey, readFence } from '#src/cluster/ledger/records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import type { FenceProgress, Liveness } from '#src/fencing/fence-types.ts';
import type { FencerPorts } from '#src/fencing/fencer.ts';
import { fenceOnce, powerOnOnce, type RoundRequest, type RoundResult } from '#src/fencing/one-round.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';

type FenceOrder = Extract<Request, { type: 'fence' }>;

export interface FenceHelperDeps extends Pick<NodeContext, 'config' | 'emit'> {
  readonly self: NodeId;
  readonly agreement: () => Agreement;
  /** See StallCheck.confirmed. */
  readonly confirmed: () => Promise<void> | undefined;
  /** Whether this daemon is about to end. */
  readonly restarting: () => boolean;
  readonly ports: FencerPorts;
  readonly liveness: (node: NodeId) => Liveness;
}

export interface FenceHelper {
  /** Carries out a step of the fence. Never rejects; bounded by the deadlines of the agents. */
  answer(from: Member, order: FenceOrder): Promise<Reply>;
  /** Ends the attempts at nodes that are not lost any more; call it when the ledger has changed. */
  follow(): void;
  /** Ends all attempts, as the view has ended. Resolves when no agent runs any more. */
  viewEnded(): Promise<void>;
}

interface Attempt {
  readonly node: NodeId;
  readonly cancel: AbortController;
  readonly over: Promise<RoundResult>;
}

export function createFenceHelper(deps: FenceHelperDeps): FenceHelper {
  const attempts = new Set<Attempt>();

  function refuse(reason: string): Reply {
    return { type: 'refused', reason, promised: deps.agreement().highestEpoch };
  }

  function objection(from: Member, { epoch, version, id, node, step }: FenceOrder): string | undefined {
    const agreement = deps.agreement();
    if (deps.restarting()) return 'the daemon restarts';
    if (!agreement.obeys(from, epoch)) return 'not the coordinator of the active view';
    if (agreement.version < version)
      return `the ledger here is at version ${agreement.version}, the order at ${version}`;
    const { ledger } = agreement;
    const record = readFence(ledger.get(fenceKey(id))?.value);
    const { standing } = nodeRecord(ledger, node);
    if (node === deps.self || record?.node !== node) return 'the ledger knows nothing of that fence';
    if (step === 'power-on') return standing === 'fenced' ? undefined : 'it does not count as fenced';
    if (standing !== 'lost' || record.state !== 'running')
      return 'the ledger does not say that it is being fenced';
    if ([...attempts].some((attempt) => attempt.node === node)) return 'it is being tried already';
    return undefined;
  }

  function observe({ name, fence }: NodeConfig, id: string, by: string, progress: FenceProgress): void {
    if (progress.type !== 'shot') return;
    const { method, device, action } = progress;
    const agent =
      fence.find((one) => one.name === method)?.devices.find((one) => one.name === device)?.agent ?? '';
    const message = `sending "${action}" for ${name} to ${device} (method ${method}), as ${by} asked`;
    deps.emit({
      name: 'fence.shot',
      node: name,
      failover: id,
      message,
      data: { method, device, agent, action },
    });
  }

  async function turnOff(node: NodeConfig, request: RoundRequest, by: string): Promise<RoundResult> {
    const cancel = new AbortController();
    const observer = (progress: FenceProgress): void => observe(node, request.id, by, progress);
    const checked = { ...request, liveness: deps.liveness(node.id) };
    const attempt = { node: node.id, cancel, over: fenceOnce(checked, deps.ports, observer, cancel.signal) };
    attempts.add(attempt);
    try {
      return await attempt.over;
    } finally {
      attempts.delete(attempt);
    }
  }

  return {
    async answer(from, order) {
      await deps.confirmed();
      const wrong = objection(from, order);
      if (wrong !== undefined) return refuse(wrong);
      const { nodes } = deps.config();
      const node = nodes.find(({ id }) => id === order.node);
      if (node === undefined) return refuse('there is no such node in cluster.xml here');
      const target = { id: node.id, name: node.name };
      const doubted = doubtedDevices(nodes, deps.agreement().ledger, node);
      const request = { id: order.id, target, methods: deviceMethods(node), action: order.action, doubted };
      if (order.step === 'power-on') {
        // The node stays fenced, whatever becomes of the view.
        const reason = await powerOnOnce(request, order.method, deps.ports, new AbortController().signal);
        return { ...nothing(order), ok: reason === undefined, reason: reason ?? '' };
      }
      const by = nameOfNode(nodes, from.id);
      const result = await turnOff(node, request, by);
      if (result.kind === 'failed') return { ...nothing(order), ok: false, ...failureOf(result) };
      const { method, evidence, verified, powerOn, agentMs, shotMs } = result;
      return { ...nothing(order), ok: true, method, evidence, verified, powerOn, agentMs, shotMs };
    },
    follow() {
      const { ledger } = deps.agreement();
      for (const { node, cancel } of attempts)
        if (nodeRecord(ledger, node).standing !== 'lost') cancel.abort();
    },
    async viewEnded() {
      for (const { cancel } of attempts) cancel.abort();
      await Promise.allSettled([...attempts].map(({ over }) => over));
    },
  };
}

function failureOf({ device, reason }: Extract<RoundResult, { kind: 'failed' }>): {
  readonly device: string;
  readonly reason: string;
} {
  return { device, reason };
}

function nothing({ epoch }: FenceOrder): Extract<Reply, { type: 'fenced' }> {
  const words = { reason: '', device: '', method: '', evidence: '' };
  return {
    type: 'fenced',
    epoch,
    ok: false,
    ...words,
    verified: false,
    powerOn: false,
    agentMs: 0,
    shotMs: 0,
  };
}
