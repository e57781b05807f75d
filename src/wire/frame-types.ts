/** Values inside frames of which a later version may have more. */
import { WireError } from './epochs.ts';
import type { picket } from './messages.js';
import type { PartReport, ServiceReport } from './types.ts';

/** A value or a message that only a later version knows. Other requests of that node are not affected. */
export class UnknownValue extends WireError {}

/** Returns the word if it is one of `words`; else throws UnknownValue. */
export function oneOf<T extends string>(words: readonly T[], word: string | null | undefined): T {
  const known = words.find((one) => one === word);
  if (known === undefined) throw new UnknownValue(`unknown word ${word ?? ''}`);
  return known;
}

export function readPart({ resource, state, reason }: picket.Part.$Properties): PartReport {
  // Anything unknown is no proof.
  const known = state === 'stopped' || state === 'retried' ? state : 'may-run';
  return { resource: resource ?? '', state: known, why: reason ?? '' };
}

export function readState(state: string | null | undefined): ServiceReport['state'] {
  // Anything unknown is no proof.
  return state === 'stopped' || state === 'running' ? state : 'may-run';
}

/**
 * An order to a member. `stop-changed` and `start-changed`: a running service stops, then starts, the resources that
 * the present configuration changes; `release`: the service is left alone; `lend`: another node may use its disks, too.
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

/** Names of the operations in frames: those of the first release. */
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
