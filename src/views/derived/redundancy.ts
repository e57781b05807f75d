/** Derives the state of the redundancy from the nodes that cannot accept services now. */
import { type State, state } from '#src/api/state-condition.ts';
import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Advice, advise, joined } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { by } from '#src/conditions/format.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { picket } from '#src/conditions/picket.ts';
import { rejoinAdvice } from '#src/conditions/reported-remedies.ts';
import { since } from '#src/conditions/times.ts';
import { conditionsOf } from '../conditions.ts';

/** Returns a state if nodes are offline or held, or no node is left to fail over to, and undefined otherwise. */
export function redundancy(status: StatusDocument): State | undefined {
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
      return `${name} offline since ${offlineSince(node, status)}`;
    return `${name} in standby${standby.who === '' ? '' : ` (requested${by(standby.who)})`} since ${since(standby.since, at)}`;
  });
  // A node that is alive but cannot join, or must stay off, is skipped, because a separate warning shows its remedy.
  // The summary lacks those warnings.
  const remedies = (missingDetails(status) ? missing.filter((node) => !offline.includes(node)) : missing)
    .filter(
      ({ name }) =>
        !conditionsOf(status).some(
          (one) =>
            one.node === name &&
            hasCode(one, 'node.unreadable', 'node.other-key', 'daemon.restarting', 'witness.waived'),
        ),
    )
    .map((node) => ownFault(node, status) ?? remedyFor(node, offline.includes(node)));
  const summary = `${isAlone ? 'no redundancy: ' : ''}${states.join(', ')}`;
  const { text, steps } = joined([advise`${summary}`, ...remedies], '; ');
  const facts = { summary, fix: joined(remedies, '; ').text, nodes: missing.map(({ name }) => name) };
  return state(isAlone ? 'redundancy.lost' : 'redundancy.reduced', text, facts, steps);
}

/** A fenced node's record dates from the fence, but the node has been offline since its heartbeats stopped. */
function offlineSince(node: NodeStatus, status: StatusDocument): string {
  const { name, standing, peer } = node;
  const { lastFailover, at } = status;
  const recorded = stateSince(node, status);
  const isItsLoss = (standing === 'lost' || standing === 'fenced') && lastFailover?.node === name;
  if (!isItsLoss || lastFailover.back !== undefined) return since(recorded, at);
  // A daemon that started after the loss cannot determine when the heartbeats stopped.
  const isUnknown = peer === 'unknown' && lastFailover.notice === null && !lastFailover.asked;
  return `${since(Math.min(recorded, lastFailover.at), at)}${isUnknown ? ' or earlier' : ''}`;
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
  return advise`its disk was full, and picketd cannot start until space is freed. For details, run on ${name}: ${showStatus}`;
}

/** The remedy for an unavailable node. Empty if its fence, restart, reboot or key problem is reported separately. */
function remedyFor({ name, standing, peer, reboot, powerOn }: NodeStatus, isOffline: boolean): Advice {
  if (reboot?.failed === null) return advise``;
  if (!isOffline) return advise`to end the standby, run: ${picket('online', name)}`;
  if (peer === 'up' || peer === 'late') return advise``;
  const isExpected = standing === 'fenced' || standing === 'left' || standing === 'never';
  const cause = standing === 'left' ? 'picketd was stopped or the host was shut down; ' : '';
  return isExpected ? advise`${cause}${rejoinAdvice(name, standing === 'fenced', powerOn)}` : advise``;
}

/** A view without quorum does not record the loss of a member, so that member's record still dates from its join. */
export function stateSince(node: NodeStatus, status: StatusDocument): Millis {
  const { view, at } = status;
  if (view === null || node.standing !== 'member' || view.members.includes(node.name)) return node.since;
  const silences = node.links.flatMap(({ silentFor }) => silentFor ?? []);
  if (node.peer === 'dead' && silences.length > 0) return at - Math.min(...silences);
  return conditionsOf(status).find((one) => hasCode(one, 'quorum.lost'))?.since ?? node.since;
}

/** Why the node is offline, without the advice on rejoining, which the header of `picket status` already shows. */
export function offlineReason({ why, summary }: NodeStatus): string {
  return summary ?? why;
}
