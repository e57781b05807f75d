/** Events for the resources on this node. */
import { durationText } from '#src/base/elapsed-time.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { LocalEvent } from '#src/resources/node/local-types.ts';

const BEGUN = { start: 'starting', stop: 'stopping' } as const;
const DONE = { start: 'started', stop: 'stopped' } as const;

type PartState = Extract<LocalEvent, { type: 'part' }>['state'];

/** Events for a resource that fails or recovers independently, while the rest of its service keeps running. */
const PART: Readonly<Record<PartState, readonly [name: EventFields['name'], text: string]>> = {
  restarting: ['resource.recovering', 'is being restarted independently'],
  leaving: ['resource.leaving', 'is not critical and is being stopped after a failure'],
  restored: ['resource.recovered', 'is running again'],
  stopped: ['resource.left-stopped', 'stays stopped'],
  retried: ['resource.retried', 'failed to start and will be retried'],
  'may-run': ['resource.may-run', 'failed to stop and may still be running'],
};

export function localEvent(event: Exclude<LocalEvent, { type: 'migrating' }>, node: string): EventFields {
  const { service, resource, reason } = event;
  const subject = resource === service ? service : `${resource} of ${service}`;
  const report = (name: EventFields['name'], message: string): EventFields => {
    const data = { resource, ...(event.type === 'resource' && { ms: event.ms }) };
    return { node, service, name, message, data };
  };
  switch (event.type) {
    case 'failed':
      return report('resource.failed', `${subject} failed on ${node}: ${reason}`);
    case 'locked':
      return report('resource.locked', `${subject} is waiting for a disk lock on ${node}: ${reason}`);
    case 'part': {
      const [name, phrase] = PART[event.state];
      return report(name, `${subject} ${phrase} on ${node}${reason === '' ? '' : `: ${reason}`}`);
    }
    case 'degraded':
      return reason === ''
        ? report('resource.well', `${subject} on ${node} is healthy again`)
        : report('resource.degraded', `${subject} on ${node} is degraded: ${reason}`);
    case 'resource': {
      const { op, phase, ms } = event;
      if (phase === 'begin') return report(`resource.${BEGUN[op]}`, `${BEGUN[op]} ${subject} on ${node}`);
      if (phase === 'done')
        return report(`resource.${DONE[op]}`, `${subject} ${DONE[op]} on ${node} in ${durationText(ms)}`);
      return report(`resource.${op}-failed`, `${subject} failed to ${op} on ${node}: ${reason}`);
    }
  }
}
