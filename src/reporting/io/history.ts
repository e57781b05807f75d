/** Decides when the errors and the pending requests of a guest are a fault, and when that fault has ended. */
import type { Millis } from '#src/base/ports.ts';
import { POLL_MS } from '../part.ts';
import type { LiveDisk, Pending } from './pending.ts';

/** Linux guests begin to time out SCSI commands after this long. */
const STALL_MS: Millis = 30_000;
/** A single error is shown for long enough to cause an alert. */
const QUIET_MS: Millis = 70_000;
/** The test reads of the storage take this long to report the same fault, with its cause. */
const PROBE_MS: Millis = 30_000;

export interface History {
  /** The PID of QEMU. */
  readonly pid: string;
  readonly waits: readonly (Pending & { readonly age: Millis })[];
  readonly errors: readonly DiskError[];
}

interface DiskError {
  readonly target: string;
  /** The number of successful writes when the last error was detected. */
  readonly writes: number | undefined;
  readonly quiet: Millis;
  readonly hiddenFor: Millis;
}

export interface Sample {
  readonly pid: string;
  /** Undefined if QEMU did not answer. */
  readonly pending: readonly Pending[] | undefined;
  /** The disks that have a new or an earlier error. */
  readonly failed: readonly {
    readonly disk: Pick<LiveDisk, 'target' | 'isReadOnly'>;
    readonly isNew: boolean;
    readonly writes: number | undefined;
  }[];
  /** Whether another condition already reports the fault. */
  readonly isExplained: boolean;
}

/** Returns undefined if there is nothing to remember. */
export function advance(
  last: History | undefined,
  { pid, pending, failed, isExplained }: Sample,
): History | undefined {
  const before = last?.pid === pid ? last : undefined;
  const waits = (isExplained ? [] : (pending ?? before?.waits ?? [])).map((one) => ({
    ...one,
    age: (before?.waits.find(({ mark }) => mark === one.mark)?.age ?? -POLL_MS) + POLL_MS,
  }));
  const errors = failed.flatMap(({ disk: { target, isReadOnly }, isNew, writes }): DiskError[] => {
    const earlier = before?.errors.find((one) => one.target === target);
    const hiddenFor = isExplained ? 2 * QUIET_MS : Math.max(0, (earlier?.hiddenFor ?? PROBE_MS) - POLL_MS);
    if (isNew) return [{ target, writes, quiet: 0, hiddenFor }];
    if (earlier === undefined) return [];
    const quiet = earlier.quiet + POLL_MS;
    // A guest that has remounted its file system read-only causes no further errors, but has not recovered.
    const works = isReadOnly || (writes ?? 0) > (earlier.writes ?? Infinity);
    return works && quiet >= QUIET_MS ? [] : [{ target, writes: earlier.writes ?? writes, quiet, hiddenFor }];
  });
  return waits.length + errors.length === 0 ? undefined : { pid, waits, errors };
}

const diskName = (target = ''): string => (target === '' ? 'a disk' : `disk ${target}`);

/** Describes the fault of the guest, if it has one. */
export function faultOf(guest: string, { waits, errors }: History): string | undefined {
  const failed = errors.find(({ hiddenFor }) => hiddenFor === 0);
  if (failed !== undefined) return `${diskName(failed.target)} of ${guest} returned I/O errors`;
  const stalled = waits.find(({ age, disk }) => age >= STALL_MS + (disk?.delay ?? 0));
  if (stalled?.disk?.stallingLimit !== undefined)
    return `${diskName(stalled.disk.target)} of ${guest} is limited to ${stalled.disk.stallingLimit} bytes per second`;
  return stalled && `${diskName(stalled.disk?.target)} of ${guest} does not respond`;
}
