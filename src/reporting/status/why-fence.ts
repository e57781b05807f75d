/** The last fence of a node for `picket why`: the observations, the actions, the progress and the remedies. */

import type { Why } from '#src/api/types/status.ts';
import { observationsOf, repairOwnLinks } from '#src/cluster/fencing/observations.ts';
import { type Observation, signOfLife, signOfPower } from '#src/cluster/fencing/signs-of-life.ts';
import { correctDevice, manualSteps } from '#src/cluster/fencing/status.ts';
import {
  type FenceRecord,
  isMute,
  isSilent,
  lastFenceOf,
  STOPPED_RESPONDING,
} from '#src/cluster/ledger/records.ts';
import { type Advice, advise, alternatives } from '#src/conditions/advise.ts';
import { restorePower } from '#src/conditions/remedies.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { lastConfirmation } from '#src/views/last-failover.ts';

interface FenceInput extends Observation {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  /** Path of cluster.xml on this node. */
  readonly configFile: string;
}

/** The progress of fencing a lost node. */
export function fenceProgress(node: NodeId, input: FenceInput): readonly string[] {
  const name = nameOf(node, input);
  const hasMethod = input.config.nodes.some(({ id, fence }) => id === node && fence.length > 0);
  const fence = lastFenceOf(input.ledger, node)?.record;
  const hosts = observationsOf(node, input, fence !== undefined && isMute(fence));
  if (!hasMethod) return [`${name} has no fence method in cluster.xml`, ...hosts];
  if (fence === undefined) return [];
  if (fence.helper !== undefined)
    return [`fencing failed: ${fence.lastError}`, `${nameOf(fence.helper, input)} is trying now`, ...hosts];
  if (fence.attempts > 0) return [`fencing failed: ${fence.lastError}`, ...hosts];
  return fence.state === 'waiting'
    ? [`fencing is delayed: ${fence.lastError}`, ...hosts]
    : ['fencing is in progress'];
}

/** The remedies for a lost node; empty while the fence may still succeed without intervention. */
export function fenceRemedies(node: NodeId, input: FenceInput): readonly Advice[] {
  const name = nameOf(node, input);
  const sign = signOfLife(node, input);
  if (sign !== undefined && sign.wayOut.text !== '') return [advise`${name} is admitted when ${sign.wayOut}`];
  const methods = input.config.nodes.find(({ id }) => id === node)?.fence ?? [];
  const run = lastFenceOf(input.ledger, node)?.record;
  if (methods.length > 0 && (run?.attempts ?? 0) === 0) return [];
  const ownLinks = repairOwnLinks(input);
  const manual = alternatives(manualSteps(node, run, input));
  // The safe remedies come first.
  const remedies = [
    ownLinks.text === '' ? ownLinks : advise`make sure that ${ownLinks}`,
    ...(run !== undefined && isMute(run) ? [restorePower(name)] : []),
    ...correctDevice(methods, run),
    manual.text === '' || signOfPower(node, input) === undefined ? manual : advise`make sure that ${manual}`,
  ];
  return remedies.filter(({ text }) => text !== '');
}

/** The history of the node's last loss and its fence. */
export function fenceFacts(node: NodeId, input: Pick<FenceInput, 'config' | 'ledger'>): Why['known'] {
  const fence = lastFenceOf(input.ledger, node)?.record;
  const name = nameOf(node, input);
  const { standing, since, why: joined, before } = nodeRecord(input.ledger, node);
  const isBack = standing === 'member';
  const confirmed = lastConfirmation(node, input.ledger);
  if (confirmed !== undefined) {
    const back = isBack ? [{ at: since, text: `${name} rejoined the cluster` }] : [];
    return [{ at: confirmed.at, text: `${name} was ${isBack ? before?.why : joined}` }, ...back];
  }
  if (fence === undefined) return [];
  const { began, ended, by, method, device = '', evidence, silence = {}, answered } = fence;
  const silent = Object.entries(silence).map(([link, ms]) =>
    ms === null
      ? `no heartbeat ever received on ${link}`
      : `no heartbeat on ${link} for ${(ms / 1000).toFixed(1)} s`,
  );
  const host =
    answered === undefined || !(isSilent(fence) || fence.asked)
      ? []
      : [
          `its host still replied to ping at ${answered}, so picketd had stalled or exited, or its packets were dropped`,
        ];
  if (fence.early !== undefined)
    host.push(
      `fast failover did not wait for the deadtime, because its host did not respond and ${fence.early}`,
    );
  else if (fence.hostSilent === true && fence.alreadyOff !== true) host.push(silentHost(fence));
  const lost = `${fence.asked ? `fencing of ${name} was requested` : `${name} was lost`}: ${[fence.why || STOPPED_RESPONDING, ...silent, ...host].join('; ')}`;
  const facts = [{ at: began, text: lost }];
  if (ended === null) return facts;
  const tool = [method, device].filter((part) => part !== '').join('/');
  const done =
    fence.state === 'called-off'
      ? `fencing of ${name} was canceled: ${evidence}`
      : fence.alreadyOff === true
        ? `${nameOf(by, input)} found ${name} already powered off: ${evidence}`
        : `${nameOf(by, input)} fenced ${name}${tool === '' ? '' : ` with ${tool}`}: ${evidence}`;
  const back = isBack && since > ended ? [{ at: since, text: `${name} rejoined the cluster` }] : [];
  return [...facts, { at: ended, text: done }, ...back];
}

/** The possible causes if the host, and perhaps also its fence device, did not respond. */
function silentHost(fence: FenceRecord): string {
  return isMute(fence)
    ? 'its host and its fence device were both unreachable (power or network failure)'
    : 'its host did not reply to ping (power failure, crash or network failure)';
}

export function nameOf(id: NodeId, { config }: Pick<FenceInput, 'config'>): string {
  return nameOfNode(config.nodes, id);
}
