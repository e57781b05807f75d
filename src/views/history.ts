/** A service's history: its events, folded into one line for each thing that happened. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { took } from '#src/base/elapsed-time.ts';

/** Steps of a start or a stop, which the service's own event also reports. */
const STEPS = /^resource\.(starting|started|stopping|stopped)$/;
const FAILURES = /^resource\.(failed|start-failed|stop-failed)$/;
/** This ending already states the cause of the stop. */
const SHUTDOWN = ' after a shutdown from inside';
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
  let failures: ClusterEvent[] = [];
  let isRecovering = false;
  for (const event of events) {
    const { name, node } = event;
    if (name === 'node.lost' && node !== undefined && node === last?.node)
      lines.add({
        ...event,
        service,
        message: `${service} was on ${node} when that node was lost: ${reason(event)}`,
      });
    if (event.service !== service || STEPS.test(name)) continue;
    if (!STATES.test(name)) {
      lines.add(event);
      if (FAILURES.test(name)) failures.push(event);
      continue;
    }
    if (check !== undefined) lines.delete(check);
    check = name === 'service.checking' ? event : undefined;
    // A probe can occur in the middle of another operation.
    if (check !== undefined) {
      lines.add(check);
      continue;
    }
    for (const failure of failures) if (event.message.includes(reason(failure))) lines.delete(failure);
    failures = failures.filter((failure) => lines.has(failure));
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

/** The text after the first colon that is not part of an ID; empty if there is none. */
function reason({ message }: ClusterEvent): string {
  return /: (.*)/s.exec(message)?.[1] ?? '';
}

function isFailure({ name, service, message }: ClusterEvent): boolean {
  return name === 'service.recovering' || message.startsWith(`${service} failed to start `);
}

/** Whether the event only reports the cleanup after a failure. */
function addsNothing({ name, service, node, message }: ClusterEvent, last: ClusterEvent): boolean {
  if (name === 'service.recovering') return last.name === name && node === undefined;
  return isFailure(last) && message.startsWith(`${service} stopped on `) && !message.includes('; frozen');
}

/** The line that replaces `begin` if `end` completes it; otherwise undefined. */
function completed(begin: ClusterEvent, end: ClusterEvent, isRecovering: boolean): ClusterEvent | undefined {
  const { service, node, message } = end;
  const length = `in ${took(Math.max(0, end.at - begin.at))}`;
  const why = reason(begin);
  switch (begin.name) {
    case 'service.starting': {
      if (node !== begin.node) return undefined;
      if (end.name !== 'service.started')
        return message.startsWith(`${service} failed to start `) ? end : undefined;
      // The reason for a restart in place repeats the failure.
      const isRestart = isRecovering && why.startsWith('failed on ');
      const text = isRestart
        ? `restarted on ${node} ${length}`
        : `started on ${node} ${length}${why && `: ${why}`}`;
      return { ...begin, ...end, message: `${service} ${text}` };
    }
    case 'service.stopping':
      if (isFailure(begin) || !/^\S+ (was disabled and )?stopped on /.test(message)) return undefined;
      return {
        ...end,
        message: `${message.replace(/ on [^\s;]+/, (place) => `${place} ${length}`)}${message.endsWith(SHUTDOWN) ? '' : `: ${why}`}`,
      };
    case 'service.migrating':
      return end.name === 'service.started' ? end : undefined;
    case 'service.stopped':
      return why === 'not started yet' ? end : undefined;
    default:
      return undefined;
  }
}
