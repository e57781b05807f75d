/** The message of the event for a service's new state. */

import { inState } from '#src/conditions/format.ts';
import { durationText } from '#src/config/elapsed-time.ts';
import type { NodeId } from '#src/membership/types.ts';
import { migrationPause, reasonOf } from '#src/resources/rules/service-record.ts';
import { stateShown } from '#src/resources/rules/stored-entry.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export function serviceMessage(
  service: string,
  entry: ServiceEntry,
  nodeName: (id: NodeId) => string,
): string {
  const state = stateText(entry, nodeName);
  // The only resource of a standalone guest has the ID of its service.
  const reason = reasonOf(entry).replace(`: ${service}: `, ': ');
  const text =
    ownSentence(entry, reason, nodeName) ?? (state === `is ${reason}` ? state : `${state}: ${reason}`);
  const pauseMs = migrationPause(entry);
  return `${service} ${text}${pauseMs === undefined ? '' : `; the guest was paused for ${durationText(pauseMs)}`}`;
}

function stateText(entry: ServiceEntry, nodeName: (id: NodeId) => string): string {
  const { owner, migration } = entry;
  const state = stateShown(entry);
  if (state === 'migrating' && migration !== undefined)
    return `is migrating from ${nodeName(owner)} to ${nodeName(migration.to)}`;
  return owner === 0 ? inState(state) : `${inState(state)} on ${nodeName(owner)}`;
}

/** Rephrases a stored reason that would repeat the state or the node. Returns undefined for any other reason. */
function ownSentence(
  entry: ServiceEntry,
  reason: string,
  nodeName: (id: NodeId) => string,
): string | undefined {
  const here = entry.owner === 0 ? '' : nodeName(entry.owner);
  const before = entry.lastOwner === 0 ? '' : nodeName(entry.lastOwner);
  const replace = (start: string, replacement: string): string | undefined =>
    reason.startsWith(start) ? `${replacement}${reason.slice(start.length)}` : undefined;
  // The next event reports the start, which does not follow during a shutdown.
  const proof = reason.replace(/; to be started$/, '');
  switch (stateShown(entry)) {
    case 'started':
      return replace(`migrated from ${before} `, `migrated from ${before} to ${here} `);
    case 'recovering':
      return reason.startsWith(`failed on ${here}: `) ? reason : `${stateText(entry, nodeName)}: ${proof}`;
    case 'stopping':
      return replace(`start failed on ${here}: `, `failed to start on ${here}: `);
    case 'failed':
      return replace(`stop failed on ${here}: `, `failed to stop on ${here}: `);
    case 'disabled':
      return replace('stopped on ', 'was disabled and stopped on ');
    case 'stopped':
      if (proof.startsWith('stopped on ')) return proof;
      if (proof.startsWith('found stopped on ')) return `was ${proof}`;
      if (proof !== reason) return `is no longer running on ${before}: ${proof}`;
      return reason.startsWith('enable ') ? `is waiting to start: ${reason}` : undefined;
    default:
      return undefined;
  }
}
