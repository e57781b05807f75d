/** Enumerations in frames, which newer versions may extend. */
import { WireError } from './epochs.ts';
import type * as proto from './message-types.d.ts';
import type { PartReport, ServiceReport } from './types.ts';

/** A value or message from a newer version. Other requests from that node are not affected. */
export class UnknownValue extends WireError {}

/** Returns the value if it is allowed, and throws UnknownValue otherwise. */
export function oneOf<T extends string>(allowed: readonly T[], value: string | null | undefined): T {
  const known = allowed.find((one) => one === value);
  if (known === undefined) throw new UnknownValue(`unknown value ${value ?? ''}`);
  return known;
}

export function readPart({ resource, state, reason }: proto.Part): PartReport {
  // An unknown state does not prove that the resource has stopped.
  const known = state === 'stopped' || state === 'retried' ? state : 'may-run';
  return { resource: resource ?? '', state: known, why: reason ?? '' };
}

export function readState(state: string | null | undefined): ServiceReport['state'] {
  // An unknown state does not prove that the service has stopped.
  return state === 'stopped' || state === 'running' ? state : 'may-run';
}

/**
 * A command to a member. `stop-changed` and `start-changed` stop and start the resources of a running service that the
 * current configuration changes. `release` stops managing the service. `lend` lets another node share its disks.
 */
export type Operation =
  | 'start'
  | 'stop'
  | 'probe'
  | 'stop-changed'
  | 'start-changed'
  | 'release'
  | 'convalesce'
  | 'lend'
  | 'prepare'
  | 'migrate'
  | 'resume'
  | 'keep-paused'
  | 'pause';

/** Frames keep the operation names of the first release. */
const OPERATION_NAMES: Readonly<Record<Operation, string>> = {
  start: 'start',
  stop: 'stop',
  probe: 'settle',
  'stop-changed': 'shrink',
  'start-changed': 'grow',
  release: 'release',
  convalesce: 'convalesce',
  lend: 'lend',
  prepare: 'prepare',
  migrate: 'migrate',
  resume: 'resume',
  'keep-paused': 'keep-paused',
  pause: 'pause',
};

export function writeOperation(operation: Operation): string {
  return OPERATION_NAMES[operation];
}

export function readOperation(name: string | null | undefined): Operation {
  const found = Object.entries(OPERATION_NAMES).find(([, released]) => released === name)?.[0];
  if (found === undefined) throw new UnknownValue(`unknown operation ${name ?? ''}`);
  return found as Operation;
}
