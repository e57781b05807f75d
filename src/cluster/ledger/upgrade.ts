/** The one check for a half-upgraded cluster. Whatever a node of the previous release cannot support waits for it. */
import { compareEpochs } from '#src/membership/epoch.ts';
import { nodeKey, nodeRecord } from '#src/membership/ledger.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { Ledger, Member, NodeId } from '#src/membership/types.ts';
import { THIS_RELEASE } from '#src/wire/abilities.ts';

/** The IDs of the nodes that were upgraded when they were last members. It covers a node that is offline. */
export const UPGRADED_KEY = 'upgraded';

interface UpgradeFacts {
  readonly self: NodeId;
  readonly config: { readonly nodes: readonly { readonly id: NodeId; readonly name: string }[] };
  readonly ledger: Ledger;
  readonly peers: readonly PeerView[];
}

export function runsThisRelease(peer: PeerView | undefined): boolean {
  return peer?.heartbeat?.abilities?.includes(THIS_RELEASE) === true;
}

/** The names of the nodes that still run the previous release. A node that was never a member or heard is not listed. */
export function nodesToUpgrade({ self, config, ledger, peers }: UpgradeFacts): readonly string[] {
  const isBehind = (id: NodeId): boolean => {
    const peer = peers.find((one) => one.id === id);
    if (peer?.heartbeat !== undefined) return !runsThisRelease(peer);
    return nodeRecord(ledger, id).incarnation !== undefined && !recorded(ledger).includes(id);
  };
  return config.nodes.filter(({ id }) => id !== self && isBehind(id)).map(({ name }) => name);
}

/** Whether the node's host may have been running without a daemon since before the last node was upgraded. */
export function hasMissedUpgrade(
  { config, ledger }: Pick<UpgradeFacts, 'config' | 'ledger'>,
  node: NodeId,
): boolean {
  const { standing } = nodeRecord(ledger, node);
  if (!['member', 'held', 'lost'].includes(standing)) return false;
  const isRecorded = (id: NodeId): boolean =>
    recorded(ledger).includes(id) || nodeRecord(ledger, id).incarnation === undefined;
  if (!config.nodes.every(({ id }) => isRecorded(id))) return true;
  const order = compareEpochs(ledger.get(nodeKey(node))?.stamp.epoch, ledger.get(UPGRADED_KEY)?.stamp.epoch);
  return order < 0 || (order === 0 && standing !== 'member');
}

/** The record for a new view. */
export function upgradedNodes(
  ledger: Ledger,
  members: readonly Member[],
  isUpgraded: (id: NodeId) => boolean,
): readonly NodeId[] {
  const present = members.map(({ id }) => id);
  const absent = recorded(ledger).filter((id) => !present.includes(id));
  return [...absent, ...present.filter(isUpgraded)].toSorted((a, b) => a - b);
}

function recorded(ledger: Ledger): readonly NodeId[] {
  const value = ledger.get(UPGRADED_KEY)?.value;
  return Array.isArray(value) ? value.filter(Number.isInteger) : [];
}
