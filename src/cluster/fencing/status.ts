/** The fencing part of status: the history, and the waits for lost nodes. */
import type { FenceStatus } from '#src/api/types/fencing-status.ts';
import type { Millis } from '#src/base/ports.ts';
import { type FenceRecord, fenceRecords, isMute, lastFenceOf } from '#src/cluster/ledger/records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import { countedOn, fencesItself, resetWithin } from '#src/cluster/ledger/watchdog-terms.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { resetHung } from '#src/conditions/remedies.ts';
import { correctFile, correctPassword } from '#src/conditions/reported-remedies.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { heardAs } from '#src/membership/peer-machine.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { fenceError, NO_TURN } from './messages.ts';
import { observationsOf, repairOwnLinks } from './observations.ts';
import { manualConfirmation, type Observation, signOfLife, signOfPower } from './signs-of-life.ts';

export interface FenceStatusInput extends Observation {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  /** Wall-clock ms. */
  readonly now: Millis;
  readonly quorum: { readonly quorate: boolean };
}

const FALSE_PROOF_WARNING_MS: Millis = 24 * 3_600_000;

export function fenceHistory({
  config,
  ledger,
}: Pick<FenceStatusInput, 'config' | 'ledger'>): readonly FenceStatus[] {
  return fenceRecords(ledger)
    .toReversed()
    .map(({ id, record }) => ({
      id,
      node: nameOfNode(config.nodes, record.node),
      state: record.state,
      by: nameOfNode(config.nodes, record.by),
      method: record.method,
      device: record.device ?? '',
      why: record.why ?? '',
      ...(record.early !== undefined && { early: record.early }),
      asked: record.asked,
      agentMs: record.agentMs ?? null,
      began: record.began,
      ended: record.ended,
      attempts: record.attempts,
      lastError: record.lastError,
      evidence: record.evidence,
      retryAt: record.retryAt,
    }));
}

/** One wait per lost node, with the progress or error of its fence and what ends the wait. */
export function fenceWaits(input: FenceStatusInput): readonly Condition[] {
  const lost = input.config.nodes.filter(({ id }) => nodeRecord(input.ledger, id).standing === 'lost');
  return lost.map((node) => fenceWait(node, input));
}

/** One warning per fenced node that could not be powered on, until it is heard again. */
export function powerOnWarnings(input: FenceStatusInput): readonly Condition[] {
  return input.config.nodes.flatMap(({ id, name }) => {
    if (nodeRecord(input.ledger, id).standing !== 'fenced' || signOfLife(id, input) !== undefined) return [];
    const cause = lastFenceOf(input.ledger, id)?.record.powerOnError;
    return cause === undefined ? [] : [condition('power.not-restored', { node: name, cause })];
  });
}

/** One warning per node that recently had to be fenced again, because that fence does not repair any damaged data. */
export function recentFalseProofs({
  config,
  ledger,
  now,
}: Omit<FenceStatusInput, 'quorum'>): readonly Condition[] {
  const recent = fenceRecords(ledger).filter(
    ({ record: { refuted, began, ended } }) =>
      refuted === true && Math.abs(now - (ended ?? began)) < FALSE_PROOF_WARNING_MS,
  );
  return config.nodes.flatMap(({ id, name }) => {
    const since = recent.findLast(({ record }) => record.node === id)?.record.began;
    return since === undefined ? [] : [condition('fence.recent-false-proof', { node: name, since })];
  });
}

/** Explains why a node that was reset after a false proof does not rejoin immediately. */
function rejoinAfterReset(id: NodeId, { config, ledger, peers }: FenceStatusInput): readonly Advice[] {
  const boot = heardAs(peers.find((peer) => peer.id === id))?.boot;
  if (boot === undefined || boot === nodeRecord(ledger, id).incarnation?.boot) return [];
  return [
    advise`${nameOfNode(config.nodes, id)}, which has rebooted, rejoins automatically once the last fence attempt can no longer take effect (20 to 60 s by default)`,
  ];
}

function fenceWait({ id, name, fence }: NodeConfig, input: FenceStatusInput): Condition {
  const { ledger, config, now } = input;
  const run = lastFenceOf(ledger, id)?.record;
  const isAlive = signOfLife(id, input) !== undefined;
  const power = signOfPower(id, input);
  const hasFailed = fence.length > 0 && run !== undefined && run.attempts > 0;
  // A fence in progress will show whether the node has power.
  const isOpen = run === undefined || run.attempts > 0 || run.state === 'waiting';
  // With the watchdog as the only method, the fence record itself describes the wait.
  const terms = fence.length > 1 && fencesItself(config.nodes, id) ? countedOn(ledger, id) : undefined;
  const { since, idle } = nodeRecord(ledger, id);
  const facts = {
    node: name,
    alive: isAlive ? [name] : undefined,
    since,
    idle,
    fencer: run && nameOfNode(config.nodes, run.by),
    hasServices: servicesOn(id, config, ledger).length > 0,
    signs: isOpen
      ? observationsOf(id, input, run !== undefined && isMute(run))
      : power === undefined
        ? []
        : [power.what],
    ownLinks: repairOwnLinks(input),
    resetSeconds: terms && Math.ceil(resetWithin(terms) / 1_000),
    remedies: [
      ...(hasFailed && !isAlive ? correctDevice(fence, run) : []),
      ...(hasFailed && run.refuted === true ? rejoinAfterReset(id, input) : []),
      ...manualSteps(id, run, input),
    ],
  };
  if (run?.spared && input.peers.some((peer) => peer.id === id && peer.heartbeat?.unwritable))
    return condition('disk.held', { node: name, since, idle });
  if (run?.spared)
    return condition('fence.spared', {
      node: name,
      since,
      idle,
      cause: run.lastError,
      mayFence: input.quorum.quorate,
    });
  if (fence.length === 0) return condition('fence.no-method', facts);
  if (run === undefined) return condition('fence.running', facts);
  const { lastError: cause, attempts, retryAt, state, helper } = run;
  if (helper !== undefined)
    return condition('fence.delegated', {
      ...facts,
      device: run.device,
      cause,
      helper: nameOfNode(config.nodes, helper),
    });
  const awaitsBoot = run.mayBeBooting === true && state === 'waiting' && cause !== NO_TURN && !isAlive;
  if (attempts === 0 && awaitsBoot && retryAt !== null) {
    const remedies = [resetHung(name), manualConfirmation(id, input)];
    return condition('fence.booting', { ...facts, remedies, until: retryAt });
  }
  if (attempts === 0)
    return state === 'waiting'
      ? condition('fence.delayed', { ...facts, cause, until: retryAt })
      : condition('fence.running', facts);
  const until = state === 'running' ? null : retryAt;
  const seconds = state === 'running' ? undefined : Math.ceil(((retryAt ?? now) - now) / 1000);
  const isUnreachable = isMute(run);
  return condition('fence.failed', {
    ...facts,
    device: run.device,
    cause: fenceError(run, config),
    attempts,
    seconds,
    isUnreachable,
    until,
    retries: until !== null,
  });
}

/** The remedies for a misconfigured fence device. The password is mentioned only if it can be the cause. */
export function correctDevice(fence: NodeConfig['fence'], run: FenceRecord | undefined): readonly Advice[] {
  const mayBePassword = run !== undefined && !isMute(run) && run.notPassword !== true;
  return [...(mayBePassword ? correctPassword(fence) : []), correctFile('the fence device')];
}

/** The operator's options: reconnect the nodes, or confirm that the lost node is off. */
export function manualSteps(
  id: NodeId,
  run: FenceRecord | undefined,
  input: Observation & Pick<FenceStatusInput, 'config'>,
): readonly Advice[] {
  const name = nameOfNode(input.config.nodes, id);
  const confirm = manualConfirmation(id, input);
  if (confirm.text !== '') return [confirm];
  const power = signOfPower(id, input);
  if (power === undefined || signOfLife(id, input) !== undefined)
    return power === undefined ? [] : [power.wayOut];
  // A fence in progress needs no operator.
  if (run?.attempts === 0 && run.state !== 'waiting') return [];
  return [
    power.wayOut,
    advise`power off ${name} manually; picket status then shows the command to confirm that it is off`,
  ];
}
