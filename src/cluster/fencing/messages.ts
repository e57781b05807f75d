/** Converts the progress of a fence job into events. The fence controller writes the ledger. */
import type { Millis } from '#src/base/ports.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { Evidence } from '#src/fencing/evidence.ts';
import type { FenceProgress } from '#src/fencing/fence-types.ts';

export interface FenceAbout {
  /** Name of the target. */
  readonly node: string;
  /** The ID of the fence record. */
  readonly failover: string;
  /** Wall-clock ms. */
  readonly now: Millis;
  /** Returns the agent of one of the target's devices. */
  readonly agentOf: (method: string, device: string) => string;
}

export function inSeconds(duration: Millis): string {
  return `${(duration / 1_000).toFixed(1)} s`;
}

export function delayKeptEvent(node: string, failover: string, why: string): EventFields {
  const message = `keeping the fence delay because the BMC timer does not prove that ${node} is dead: ${why}`;
  return { name: 'fence.delay-kept', node, failover, message };
}

/** Names the node that attempted the fence, because other nodes and alerts repeat an error that may refer to "this node". */
export function fenceError(run: { by: number; lastError: string }, { nodes }: ClusterConfig): string {
  return `on ${nameOfNode(nodes, run.by)}, ${run.lastError}`;
}

export const NO_TURN =
  "it is not this node's turn in the fence race, and the peer may be fencing now if it is alive";

/** Returns the event for a step of the job, or undefined if the step is not reported. */
export function fenceEvent(
  progress: FenceProgress,
  { node, failover, agentOf, now }: FenceAbout,
): EventFields | undefined {
  const event = (name: EventFields['name'], message: string, data?: object): EventFields => ({
    node,
    failover,
    name,
    message,
    ...(data === undefined ? {} : { data: { ...data } }),
  });
  switch (progress.type) {
    case 'waiting':
    case 'postponed': {
      const why = progress.type === 'waiting' ? progress.why : NO_TURN;
      return event(
        'fence.waiting',
        `waiting ${inSeconds(progress.until - now)} before fencing ${node}: ${why}`,
      );
    }
    case 'delay-skipped':
      return event(
        'fence.delay-skipped',
        `skipping the rest of the fence delay for ${node}: ${progress.why}`,
      );
    case 'held-back':
      return event('fence.isolated', `not fencing ${node}: ${progress.why}`);
    case 'letting-in':
      return event('fence.letting-in', lettingIn(node, progress.reading), { reading: progress.reading });
    case 'shot': {
      const { method, device, action } = progress;
      const message = `sending "${action}" for ${node} to ${device} (method ${method})`;
      return event('fence.shot', message, { method, device, agent: agentOf(method, device), action });
    }
    case 'attempt-failed': {
      const { method, device, reason, round, retryAt } = progress;
      const message = `fencing ${node} with ${method}/${device} failed: ${reason}`;
      return event('fence.failed', message, {
        method,
        device,
        agent: agentOf(method, device),
        reason,
        round,
        retryAt,
      });
    }
    case 'confirmed': {
      const { method, evidence, agentMs, shotMs, helper } = progress;
      const from = helper === undefined ? {} : { from: helper.name };
      const message = `${node} is confirmed off${fromWhom(progress)}: ${evidence}`;
      return event('fence.succeeded', message, { method, evidence, agentMs, shotMs, ...from });
    }
    case 'powered-on':
      return event('fence.powered-on', poweredOn(node, progress.verified, ' again'));
    case 'power-on-failed':
      return event('fence.power-on-failed', stayedOff(node, progress.reason));
    case 'unhelped':
    case 'cancelled':
      return undefined;
  }
}

export function poweredOn(node: string, verified: boolean, again = ''): string {
  return verified
    ? `${node} has been powered on${again}`
    : `the power-on command for ${node} was accepted, but the power state was not verified`;
}

export function stayedOff(node: string, reason: string): string {
  return `${node} is fenced, but could not be powered on again: ${reason}`;
}

export function lettingIn(node: string, reading: string): string {
  return `${node} is sending heartbeats again and ${reading}, so fencing is postponed to let it rejoin`;
}

/** Returns ' from node3' if another member confirmed the fence. */
export function fromWhom({ helper }: Extract<FenceProgress, { type: 'confirmed' }>): string {
  return helper === undefined ? '' : ` from ${helper.name}`;
}

export function evidenceText(evidence: Evidence): string {
  return evidence.kind === 'off'
    ? `${evidence.devices.map(({ name }) => name).join(' and ')} reports that its power is off`
    : `it has not fed its BMC timer for ${inSeconds(evidence.unfedFor)}`;
}
