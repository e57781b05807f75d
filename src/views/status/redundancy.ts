/** Nodes that could not take services now, for the top of `picket status` and for `--check`. Pure. */

import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { conditionsOf } from '#src/conditions/legacy.ts';
import { picket } from '#src/conditions/picket.ts';
import { wayBack } from '#src/conditions/remedies.ts';
import { by } from '#src/conditions/words.ts';
import type { Millis } from '#src/host/ports.ts';
import { since } from '../times.ts';

/** One line when nodes are away, or when the next failure would leave none; undefined when all are here. */
export function redundancy(status: StatusDocument): Advice | undefined {
  const { view, nodes, at } = status;
  if (view === null || nodes.length < 2) return undefined;
  const away = nodes.filter(({ name }) => !view.members.includes(name));
  const resting = nodes.filter(({ name, standby }) => view.members.includes(name) && standby !== undefined);
  const isAlone = nodes.length - away.length - resting.length < 2;
  // In a larger cluster a standby takes away nothing yet, and its node says so in the table.
  const missing = isAlone ? [...away, ...resting] : away;
  if (missing.length === 0) return undefined;
  const words = missing.map((node) => {
    const { name, standby } = node;
    if (standby === undefined || away.includes(node))
      return `${name} is away since ${since(awaySince(node, status), at)}`;
    return `${name} is in standby${by(standby.who)} since ${since(standby.since, at)}`;
  });
  // One that is alive and can't be understood has a warning, which says what helps.
  const ways = missing
    .filter(
      ({ name }) =>
        !conditionsOf(status).some(
          (one) =>
            one.node === name && hasCode(one, 'node.unreadable', 'node.other-key', 'daemon.restarting'),
        ),
    )
    .map((node) => ownFault(node, status) ?? endOf(node, away.includes(node)));
  const text = `${isAlone ? 'no redundancy: ' : ''}${words.join(', ')}`;
  return ways.reduce((all, way) => advise`${all}${way}`, advise`${text}`);
}

/** The record of a node that was fenced is as old as the proof; it has been away since it fell silent. */
function awaySince(
  { name, standing, since: recorded }: NodeStatus,
  { lastFailover }: StatusDocument,
): Millis {
  const isItsLoss = (standing === 'lost' || standing === 'fenced') && lastFailover?.node === name;
  return isItsLoss && lastFailover.back === undefined ? Math.min(recorded, lastFailover.at) : recorded;
}

/** A node that was fenced for its full disk meets the same disk after its boot. */
function ownFault(
  { name, standing, peer }: NodeStatus,
  { lastFailover }: StatusDocument,
): Advice | undefined {
  const isAway = standing === 'fenced' && peer !== 'up' && peer !== 'late' && lastFailover?.node === name;
  // The system's error code is the only part of the cause that is matched. `hostError` always appends it.
  if (!isAway || lastFailover.why?.includes('ENOSPC') !== true) return undefined;
  const look = { ...picket('status'), on: name };
  return advise`: its disk was full, and picketd can't start before there is room. On ${name}, ${look} says where to make it`;
}

/** Empty where Picket waits for something else first, and says so: a fence, a restart, a reboot, a strange key. */
function endOf({ name, standing, peer, reboot }: NodeStatus, isAway: boolean): Advice {
  if (reboot?.failed === null) return advise``;
  if (!isAway) return advise`; to end that: ${picket('online', name)}`;
  if (peer === 'up' || peer === 'late') return advise``;
  const isExpected = standing === 'fenced' || standing === 'left' || standing === 'never';
  const cause = standing === 'left' ? ': its picketd was stopped, or its host shut down' : '';
  return isExpected ? advise`${cause}; ${wayBack(name, standing === 'fenced')}` : advise``;
}
