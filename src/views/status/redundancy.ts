/** The nodes that cannot accept services now, for the header of `picket status` and for `--check`. */

import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { by } from '#src/conditions/format.ts';
import { conditionsOf } from '#src/conditions/legacy.ts';
import { picket } from '#src/conditions/picket.ts';
import { rejoinAdvice } from '#src/conditions/remedies.ts';
import type { Millis } from '#src/host/ports.ts';
import { since } from '../times.ts';
import { stateSince } from './nodes.ts';

/** Returns one line if nodes are offline or held, or no node is left to fail over to, and undefined otherwise. */
export function redundancy(status: StatusDocument): Advice | undefined {
  const { view, nodes, at } = status;
  if (view === null || nodes.length < 2) return undefined;
  const offline = nodes.filter(({ name }) => !view.members.includes(name));
  const inStandby = nodes.filter(({ name, standby }) => view.members.includes(name) && standby !== undefined);
  const isAlone = nodes.length - offline.length - inStandby.length < 2;
  // In a larger cluster, a standby does not remove redundancy, and the table of nodes shows it.
  const missing = isAlone ? [...offline, ...inStandby] : offline;
  if (missing.length === 0) return undefined;
  const states = missing.map((node) => {
    const { name, standby } = node;
    // A held node is outside the view, but its services are running.
    if (node.standing === 'held' && offline.includes(node))
      return `${name} held since ${since(stateSince(node, status), at)}; its services keep running`;
    if (standby === undefined || offline.includes(node))
      return `${name} offline since ${since(offlineSince(node, status), at)}`;
    return `${name} in standby${standby.who === '' ? '' : ` (requested${by(standby.who)})`} since ${since(standby.since, at)}`;
  });
  // A node that is alive but cannot join is skipped, because a separate warning shows its remedy.
  const remedies = missing
    .filter(
      ({ name }) =>
        !conditionsOf(status).some(
          (one) =>
            one.node === name && hasCode(one, 'node.unreadable', 'node.other-key', 'daemon.restarting'),
        ),
    )
    .map((node) => ownFault(node, status) ?? remedyFor(node, offline.includes(node)));
  const text = `${isAlone ? 'no redundancy: ' : ''}${states.join(', ')}`;
  return remedies.reduce((all, remedy) => advise`${all}${remedy}`, advise`${text}`);
}

/** A fenced node's record dates from the fence, but the node has been offline since its heartbeats stopped. */
function offlineSince(node: NodeStatus, status: StatusDocument): Millis {
  const { name, standing } = node;
  const { lastFailover } = status;
  const recorded = stateSince(node, status);
  const isItsLoss = (standing === 'lost' || standing === 'fenced') && lastFailover?.node === name;
  return isItsLoss && lastFailover.back === undefined ? Math.min(recorded, lastFailover.at) : recorded;
}

/** A node that was fenced because its disk was full still has that problem after it reboots. */
function ownFault(
  { name, standing, peer }: NodeStatus,
  { lastFailover }: StatusDocument,
): Advice | undefined {
  const isOffline = standing === 'fenced' && peer !== 'up' && peer !== 'late' && lastFailover?.node === name;
  // Only the errno code is matched, not the wording. `hostError` always appends the code to its message.
  if (!isOffline || lastFailover.why?.includes('ENOSPC') !== true) return undefined;
  const showStatus = { ...picket('status'), on: name };
  return advise`; its disk was full, and picketd cannot start until space is freed. For details, run on ${name}: ${showStatus}`;
}

/** The remedy for an unavailable node. Empty if its fence, restart, reboot or key problem is reported separately. */
function remedyFor({ name, standing, peer, reboot, powerOn }: NodeStatus, isOffline: boolean): Advice {
  if (reboot?.failed === null) return advise``;
  if (!isOffline) return advise`; to end the standby, run: ${picket('online', name)}`;
  if (peer === 'up' || peer === 'late') return advise``;
  const isExpected = standing === 'fenced' || standing === 'left' || standing === 'never';
  const cause = standing === 'left' ? '; picketd was stopped or the host was shut down' : '';
  return isExpected ? advise`${cause}; ${rejoinAdvice(name, standing === 'fenced', powerOn)}` : advise``;
}
