/** Events for the resources on this node. */
import { durationText } from '#src/base/elapsed-time.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { LocalEvent } from '#src/resources/node/local-types.ts';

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
  const about = { node, service };
  const subject = resource === service ? service : `${resource} of ${service}`;
  switch (event.type) {
    case 'failed':
      return {
        ...about,
        name: 'resource.failed',
        message: `${subject} failed on ${node}: ${reason}`,
        data: { resource },
      };
    case 'locked': {
      const message = `${subject} is waiting for a disk lock on ${node}: ${reason}`;
      return { ...about, name: 'resource.locked', message, data: { resource } };
    }
    case 'part': {
      const [name, phrase] = PART[event.state];
      const why = reason === '' ? '' : `: ${reason}`;
      const message = `${subject} ${phrase} on ${node}${why}`;
      return { ...about, name, message, data: { resource } };
    }
    case 'degraded': {
      const phrase = reason === '' ? 'is healthy again' : `is degraded: ${reason}`;
      return {
        ...about,
        name: reason === '' ? 'resource.well' : 'resource.degraded',
        message: `${subject} on ${node} ${phrase}`,
        data: { resource },
      };
    }
    case 'resource': {
      const { op, phase, ms } = event;
      const data = { resource, ms };
      if (phase === 'begin') {
        const message = `${op === 'start' ? 'starting' : 'stopping'} ${subject} on ${node}`;
        return { ...about, name: op === 'start' ? 'resource.starting' : 'resource.stopping', message, data };
      }
      if (phase === 'done') {
        const message = `${subject} ${DONE[op]} on ${node} in ${durationText(ms)}`;
        return { ...about, name: `resource.${DONE[op]}`, message, data };
      }
      const message = `${subject} failed to ${op} on ${node}: ${reason}`;
      return { ...about, name: `resource.${op}-failed`, message, data };
    }
  }
}
