/** The message of the event for a service's new state, and the parts from which views/history.ts folds such events. */

import { durationText } from '#src/base/elapsed-time.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { inState } from '#src/conditions/format.ts';
import type { NodeId } from '#src/membership/types.ts';
import {
  causeOf,
  isPoweredOff,
  migrationPause,
  reasonOf,
  withoutOwnId,
} from '#src/resources/rules/service-record.ts';
import { stateShown } from '#src/resources/rules/stored-entry.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export function serviceText(
  service: string,
  entry: ServiceEntry,
  nodeName: (id: NodeId) => string,
): Pick<EventFields, 'message' | 'parts'> {
  const state = stateText(entry, nodeName);
  const reason = withoutOwnId(reasonOf(entry), service);
  const cause = state === `is ${reason}` ? '' : reason;
  const text = ownSentence(service, entry, nodeName) ?? (cause === '' ? state : `${state}: ${cause}`);
  const pauseMs = migrationPause(entry);
  const kind = kindOf(entry);
  return {
    message: `${service} ${text}${pauseMs === undefined ? '' : `; the guest was paused for ${durationText(pauseMs)}`}`,
    parts: { ...(kind && { kind }), ...(['starting', 'stopping'].includes(entry.state) && { cause }) },
  };
}

function kindOf(entry: ServiceEntry): string | undefined {
  const kind = entry.whyParts?.kind;
  if (kind !== 'stopped') return causeOf(entry).facts.initial ? 'initial' : kind;
  if (entry.state === 'disabled') return isPoweredOff(entry) ? 'shut-down' : kind;
  return entry.frozen && !entry.held ? 'frozen' : kind;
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
  service: string,
  entry: ServiceEntry,
  nodeName: (id: NodeId) => string,
): string | undefined {
  const { kind, node, detail = '', beforeStart } = entry.whyParts ?? {};
  const text = withoutOwnId(beforeStart ?? reasonOf(entry), service);
  const rest = withoutOwnId(detail, service);
  const isHere = entry.owner !== 0 && node === nodeName(entry.owner);
  switch (stateShown(entry)) {
    case 'started':
      return kind === 'migrated' ? `migrated from ${node} to ${nodeName(entry.owner)}${rest}` : undefined;
    case 'recovering':
      return kind === 'failed' && isHere ? text : `${stateText(entry, nodeName)}: ${text}`;
    case 'stopping':
      return kind === 'start-failed' && isHere ? `failed to start on ${node}${rest}` : undefined;
    case 'failed':
      return kind === 'stop-failed' && isHere ? `failed to stop on ${node}${rest}` : undefined;
    case 'disabled':
      return kind === 'stopped' ? `was disabled and ${text}` : undefined;
    case 'stopped':
      if (kind === 'stopped') return text;
      if (kind === 'found-stopped') return `was ${text}`;
      if (beforeStart !== undefined) return `is no longer running on ${nodeName(entry.lastOwner)}: ${text}`;
      return entry.cause?.of === entry.why && entry.cause.command === 'enable'
        ? `is waiting to start: ${text}`
        : undefined;
    default:
      return undefined;
  }
}
