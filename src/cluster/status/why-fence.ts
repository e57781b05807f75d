/** The last fence of a node, for `picket why`: what was known, what was done, how far it is, and the way out. Pure. */

import type { Why } from '#src/api/types/status.ts';
import { mendOwnLinks, type Sight, signOfLife, whatIsSeen } from '#src/cluster/fencing/signs-of-life.ts';
import { byHand } from '#src/cluster/fencing/status.ts';
import { lastConfirmation } from '#src/cluster/ledger/failover-id.ts';
import { type FenceRecord, isMute, isSilent, lastFenceOf } from '#src/cluster/ledger/records.ts';
import { type Advice, advise, alternatives } from '#src/conditions/advise.ts';
import { correctFile } from '#src/conditions/remedies.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

interface FenceInput extends Sight {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  /** Path of cluster.xml on this node. */
  readonly configFile: string;
}

function lastFence(node: NodeId, { ledger }: Pick<FenceInput, 'ledger'>): FenceRecord | undefined {
  return lastFenceOf(ledger, node)?.record;
}

/** How far the fence of a lost node is. */
export function fenceProgress(node: NodeId, input: FenceInput): readonly string[] {
  const name = nameOf(node, input);
  const hasMethod = input.config.nodes.some(({ id, fence }) => id === node && fence.length > 0);
  const hosts = whatIsSeen(node, input);
  if (!hasMethod) return [`${name} has no fence method in cluster.xml`, ...hosts];
  const fence = lastFence(node, input);
  if (fence === undefined) return [];
  if (fence.attempts > 0) return [`fencing fails: ${fence.lastError}`, ...hosts];
  return fence.state === 'waiting'
    ? [`the fence waits: ${fence.lastError}`, ...hosts]
    : ['fencing is under way'];
}

/** What a person can do for a lost node; nothing while the fence may still succeed by itself. */
export function fenceWayOut(node: NodeId, input: FenceInput): readonly Advice[] {
  const name = nameOf(node, input);
  const sign = signOfLife(node, input);
  if (sign !== undefined && sign.wayOut.text !== '') return [advise`${name} is let in when ${sign.wayOut}`];
  const hasMethod = input.config.nodes.some(({ id, fence }) => id === node && fence.length > 0);
  const hasFailed = (lastFence(node, input)?.attempts ?? 0) > 0;
  if (hasMethod && !hasFailed) return [];
  // What can harm nobody comes first.
  const ways = [
    mendOwnLinks(input),
    correctFile(input),
    alternatives(byHand(node, lastFence(node, input), input)),
  ];
  return ways.filter(({ text }) => text !== '');
}

/** What was known when the node was last lost, and what came of its fence, each with its time. */
export function fenceFacts(node: NodeId, input: Pick<FenceInput, 'config' | 'ledger'>): Why['known'] {
  const fence = lastFence(node, input);
  const name = nameOf(node, input);
  const { standing, since, why: joined, before } = nodeRecord(input.ledger, node);
  const isBack = standing === 'member';
  const confirmed = lastConfirmation(node, input.ledger);
  if (confirmed !== undefined && confirmed.at >= (fence?.began ?? 0)) {
    const back = isBack ? [{ at: since, text: `${name} is a member: ${joined}` }] : [];
    return [{ at: confirmed.at, text: `${name} was ${isBack ? before?.why : joined}` }, ...back];
  }
  if (fence === undefined) return [];
  const { began, ended, why = 'vanished', by, method, device = '', evidence, silence = {}, answered } = fence;
  const silent = Object.entries(silence).map(([link, ms]) =>
    ms === null ? `${link}: never heard` : `${link}: silent for ${(ms / 1000).toFixed(1)} s`,
  );
  const host =
    answered === undefined || !(isSilent(fence) || fence.asked)
      ? []
      : [
          `its host still answered ping at ${answered}: picketd stood still or was gone, or its datagrams got lost`,
        ];
  if (fence.hostSilent === true && fence.alreadyOff !== true) host.push(silentHost(fence));
  const lost = `${name} was ${fence.asked ? 'to be fenced' : 'lost'}: ${[why, ...silent, ...host].join('; ')}`;
  const facts = [{ at: began, text: lost }];
  if (ended === null) return facts;
  const tool = [method, device].filter((word) => word !== '').join('/');
  const done =
    fence.state === 'called-off'
      ? `the fence of ${name} was called off: ${evidence}`
      : fence.alreadyOff === true
        ? `${name} had no power when ${nameOf(by, input)} looked: ${evidence}`
        : `${nameOf(by, input)} fenced ${name}${tool === '' ? '' : ` with ${tool}`}: ${evidence}`;
  const back = isBack && since > ended ? [{ at: since, text: `${name} is a member: ${joined}` }] : [];
  return [...facts, { at: ended, text: done }, ...back];
}

/** What it means that neither ping nor, perhaps, the fence device got an answer. */
function silentHost(fence: FenceRecord): string {
  return isMute(fence)
    ? 'neither its host nor its fence device answered: they had no power, or the network to both was cut'
    : 'its host answered no ping either: it had no power, had crashed, or its network was cut';
}

export function nameOf(id: NodeId, { config }: Pick<FenceInput, 'config'>): string {
  return nameOfNode(config.nodes, id);
}
