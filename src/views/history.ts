/** A service's history: its events, folded into one line for each thing that happened. An event without `parts` keeps its line. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { took } from '#src/base/elapsed-time.ts';

/** Steps of a start or a stop, which the service's own event also reports. */
const STEPS = /^resource\.(starting|started|stopping|stopped)$/;
const STATES =
  /^service\.(checking|starting|started|migrating|stopping|stopped|disabled|recovering|failed|error)$/;

/**
 * `events` are all events of a node, oldest first. An operation in progress keeps its line until it finishes. The line
 * for the whole operation then has the sequence number and the time of its last event.
 */
export function serviceHistory(events: readonly ClusterEvent[], service: string): readonly ClusterEvent[] {
  const lines = new Set<ClusterEvent>();
  let last: ClusterEvent | undefined;
  let check: ClusterEvent | undefined;
  /** The other events since the last change of the state. */
  let others: ClusterEvent[] = [];
  let isRecovering = false;
  for (const event of events) {
    const { name, node } = event;
    if (name === 'node.lost' && node !== undefined && node === last?.node)
      lines.add({
        ...event,
        service,
        message: `${service} was on ${node} when that node was lost${because(event)}`,
      });
    if (event.service !== service || STEPS.test(name)) continue;
    if (!STATES.test(name)) {
      lines.add(event);
      others.push(event);
      continue;
    }
    if (check !== undefined) lines.delete(check);
    check = name === 'service.checking' ? event : undefined;
    // A probe can occur in the middle of another operation.
    if (check !== undefined) {
      lines.add(check);
      continue;
    }
    // The service's event repeats the failure of one resource.
    const [failure, ...more] = others.filter(
      (one) => one.name === `resource.${event.parts?.kind}` && one.node === node,
    );
    if (failure !== undefined && more.length === 0) lines.delete(failure);
    others = [];
    if (last === undefined || !addsNothing(event, last)) {
      const whole = last && completed(last, event, isRecovering);
      if (last !== undefined && whole !== undefined) lines.delete(last);
      lines.add(whole ?? event);
    }
    isRecovering = name === 'service.recovering' || (isRecovering && name === 'service.starting');
    last = event;
  }
  return [...lines];
}

function because({ parts }: ClusterEvent): string {
  return parts?.cause ? `: ${parts.cause}` : '';
}

function isFailure({ name, parts }: ClusterEvent): boolean {
  return name === 'service.recovering' || (name === 'service.stopping' && parts?.kind === 'start-failed');
}

/** Whether the event only reports the cleanup after a failure. */
function addsNothing({ name, node, parts }: ClusterEvent, last: ClusterEvent): boolean {
  if (name === 'service.recovering') return last.name === name && node === undefined;
  return isFailure(last) && name === 'service.stopped' && parts?.kind === 'stopped';
}

/** The line that replaces `begin` if `end` completes it; otherwise undefined. */
function completed(begin: ClusterEvent, end: ClusterEvent, isRecovering: boolean): ClusterEvent | undefined {
  if (begin.parts === undefined) return undefined;
  const { service, node, message } = end;
  const length = `in ${took(Math.max(0, end.at - begin.at))}`;
  switch (begin.name) {
    case 'service.starting': {
      if (node !== begin.node) return undefined;
      if (end.name !== 'service.started') return end.parts?.kind === 'start-failed' ? end : undefined;
      // The reason for a restart in place repeats the failure.
      const isRestart = isRecovering && begin.parts.kind === 'failed';
      const text = isRestart
        ? `restarted on ${node} ${length}`
        : `started on ${node} ${length}${because(begin)}`;
      return { ...begin, ...end, message: `${service} ${text}` };
    }
    case 'service.stopping':
      if (isFailure(begin) || !['service.stopped', 'service.disabled'].includes(end.name)) return undefined;
      if (end.parts?.kind === 'shut-down') return end;
      return end.parts?.kind === 'stopped'
        ? { ...end, message: `${message} ${length}${because(begin)}` }
        : undefined;
    case 'service.migrating':
      return end.name === 'service.started' ? end : undefined;
    case 'service.stopped':
      return begin.parts.kind === 'initial' ? end : undefined;
    default:
      return undefined;
  }
}
