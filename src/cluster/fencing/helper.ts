/**
 * Fences a lost node on behalf of a coordinator whose own attempts have failed. Tries each method once and reports the
 * result. Requests are accepted only from the coordinator of the active view, and only while the local ledger lists the
 * node as lost. The attempt is canceled when an operator confirms the node down or the view ends.
 */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { awaitsFence, readFenceFacts } from '#src/cluster/ledger/records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import type { FenceProgress, Liveness } from '#src/fencing/fence-types.ts';
import type { FencerPorts } from '#src/fencing/fencer.ts';
import { fenceOnce, powerOnWith, type RoundRequest, type RoundResult } from '#src/fencing/one-round.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import { fenceEvent } from './messages.ts';

type FenceCommand = Extract<Request, { type: 'fence' }>;

export interface FenceHelperDeps extends Pick<NodeContext, 'self' | 'config' | 'emit'> {
  readonly agreement: () => Agreement;
  /** See StallCheck.confirmed. */
  readonly confirmed: () => Promise<void> | undefined;
  /** Whether this daemon is about to exit. */
  readonly restarting: () => boolean;
  readonly ports: FencerPorts;
  readonly liveness: (node: NodeId) => Liveness;
  /** The time since the node's last heartbeat. */
  readonly silentFor: (node: NodeId) => Millis;
}

export interface FenceHelper {
  /** Executes one step of the fence. Never rejects, and is bounded by the agents' deadlines. */
  answer(from: Member, command: FenceCommand): Promise<Reply>;
  /** Cancels the steps that the ledger no longer calls for. Must be called after each ledger change. */
  follow(): void;
  /** Cancels all attempts because the view has ended. Resolves when all agents have exited. */
  viewEnded(): Promise<void>;
}

interface Attempt {
  readonly node: NodeId;
  readonly cancel: AbortController;
  readonly over: Promise<RoundResult>;
}

export function createFenceHelper(deps: FenceHelperDeps): FenceHelper {
  const attempts = new Set<Attempt>();
  /** The power-on steps in progress, with the IDs of their fences. */
  const poweringOn = new Map<AbortController, string>();

  function refuse(reason: string): Reply {
    return { type: 'refused', reason, promised: deps.agreement().highestEpoch };
  }

  function objection(from: Member, { epoch, version, id, node, step }: FenceCommand): string | undefined {
    const agreement = deps.agreement();
    if (deps.restarting()) return 'the daemon is restarting';
    if (!agreement.obeys(from, epoch)) return 'not the coordinator of the active view';
    if (agreement.version < version)
      return `the local ledger is at version ${agreement.version}, but the request requires version ${version}`;
    const { ledger } = agreement;
    const record = readFenceFacts(ledger, id);
    const { standing } = nodeRecord(ledger, node);
    if (node === deps.self || record?.node !== node) return 'the ledger has no record of that fence';
    if (step === 'power-on') return standing === 'fenced' ? undefined : 'the node is not recorded as fenced';
    if (!awaitsFence(ledger, node) || record.state !== 'running')
      return 'the node is not recorded as being fenced';
    if ([...attempts].some((attempt) => attempt.node === node))
      return 'a fence attempt is already in progress';
    return undefined;
  }

  function observe({ name, fence }: NodeConfig, id: string, by: string, progress: FenceProgress): void {
    if (progress.type !== 'shot') return;
    const agentOf = (method: string, device: string): string =>
      fence.find((one) => one.name === method)?.devices.find((one) => one.name === device)?.agent ?? '';
    const event = fenceEvent(progress, { node: name, failover: id, agentOf, now: deps.ports.clock.wall() });
    if (event !== undefined) deps.emit({ ...event, message: `${event.message}, requested by ${by}` });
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

  async function turnOn(request: RoundRequest, command: FenceCommand): Promise<Reply> {
    const { clock } = deps.ports;
    const began = clock.now();
    const stop = new AbortController();
    poweringOn.set(stop, request.id);
    const isOver = (): boolean => deps.silentFor(command.node) < clock.now() - began;
    const result = await powerOnWith(request, command.method, deps.ports, { stop: stop.signal, isOver });
    poweringOn.delete(stop);
    if (result.kind === 'on') return { ...emptyReply(command), ok: true, verified: result.verified };
    return { ...emptyReply(command), reason: result.kind === 'failed' ? result.reason : 'canceled' };
  }

  return {
    async answer(from, command) {
      await deps.confirmed();
      const wrong = objection(from, command);
      if (wrong !== undefined) return refuse(wrong);
      const { nodes } = deps.config();
      const node = nodes.find(({ id }) => id === command.node);
      if (node === undefined) return refuse('the node is not listed in the local cluster.xml');
      const target = { id: node.id, name: node.name };
      const doubted = doubtedDevices(nodes, deps.agreement().ledger, node);
      const request = {
        id: command.id,
        target,
        methods: deviceMethods(node),
        action: command.action,
        doubted,
      };
      if (command.step === 'power-on') return turnOn(request, command);
      const by = nameOfNode(nodes, from.id);
      const result = await turnOff(node, request, by);
      if (result.kind === 'failed')
        return { ...emptyReply(command), device: result.device, reason: result.reason };
      const { method, evidence, verified, powerOn, agentMs, shotMs } = result;
      return { ...emptyReply(command), ok: true, method, evidence, verified, powerOn, agentMs, shotMs };
    },
    follow() {
      const { ledger } = deps.agreement();
      for (const { node, cancel } of attempts) if (!awaitsFence(ledger, node)) cancel.abort();
      for (const [stop, id] of poweringOn)
        if (readFenceFacts(ledger, id)?.restore === undefined) stop.abort();
    },
    async viewEnded() {
      for (const stop of poweringOn.keys()) stop.abort();
      for (const { cancel } of attempts) cancel.abort();
      await Promise.allSettled([...attempts].map(({ over }) => over));
    },
  };
}

function emptyReply({ epoch }: FenceCommand): Extract<Reply, { type: 'fenced' }> {
  const texts = { reason: '', device: '', method: '', evidence: '' };
  return {
    type: 'fenced',
    epoch,
    ok: false,
    ...texts,
    verified: false,
    powerOn: false,
    agentMs: 0,
    shotMs: 0,
  };
}
