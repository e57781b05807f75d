/** Enumerations in frames, which newer versions may extend. */
import { WireError } from './epochs.ts';
import type * as proto from './message-types.d.ts';
import type { PartReport, ServiceReport } from './types.ts';

/** A value or message from a newer version. Other requests from that node are not affected. */
export class UnknownValue extends WireError {}

/** Returns the value if it is allowed, and throws UnknownValue otherwise. */
export function oneOf<T extends string>(allowed: readonly T[], value: string): T {
  const known = allowed.find((one) => one === value);
  if (known === undefined) throw new UnknownValue(`unknown value ${value}`);
  return known;
}

/** The flags that are set. The others are omitted. */
export function setFlags<Flag extends string>(
  message: Readonly<Partial<Record<NoInfer<Flag>, boolean>>>,
  flags: readonly Flag[],
): Partial<Record<Flag, true>> {
  const set: Partial<Record<Flag, true>> = {};
  for (const flag of flags) if (message[flag] === true) set[flag] = true;
  return set;
}

export function writePart({ resource, state, why }: PartReport): proto.Part {
  return { resource, state, reason: why };
}

export function readPart({ resource, state, reason }: proto.Part): PartReport {
  // An unknown state does not prove that the resource has stopped.
  const known = state === 'stopped' || state === 'retried' ? state : 'may-run';
  return { resource, state: known, why: reason };
}

export function readState(state: string): ServiceReport['state'] {
  // An unknown state does not prove that the service has stopped.
  return state === 'stopped' || state === 'running' ? state : 'may-run';
}

/**
 * A command to a member. `stop-changed` and `start-changed` stop and start the resources of a running service that the
 * current configuration changes. `release` stops managing the service. `lend` lets another node share its disks.
 */
export type Operation = keyof typeof OPERATION_NAMES;

/** Frames keep the operation names of the first release. */
const OPERATION_NAMES = {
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
} as const;

export function writeOperation(operation: Operation): string {
  return OPERATION_NAMES[operation];
}

export function readOperation(name: string): Operation {
  const found = Object.entries(OPERATION_NAMES).find(([, released]) => released === name)?.[0];
  if (found === undefined) throw new UnknownValue(`unknown operation ${name}`);
  return found as Operation;
}
