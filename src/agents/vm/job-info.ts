/** Interprets a guest's libvirt job and formats its progress. */
import type { JobInfo } from '#src/libvirt/readings.ts';

/** Whether a job is in progress that may hold up other requests to the guest. */
export function isBusy({ type }: JobInfo): boolean {
  return ['Bounded', 'Unbounded'].includes(type);
}

/** Whether the job is an outgoing migration. A job without an operation name is assumed to be one. */
export function isOutgoing(job: JobInfo): boolean {
  return isBusy(job) && ['', 'Outgoing migration'].includes(job.operation);
}

/** Progress from 0 to 99, because only the exit of virsh means completion. Undefined while the size is unknown. */
export function percentOf({ total, remaining }: JobInfo): number | undefined {
  if (total <= 0) return undefined;
  return Math.max(0, Math.min(99, Math.floor(100 * (1 - remaining / total))));
}

export function jobText({ remaining, total, bandwidth, iteration }: JobInfo): string {
  const mebi = (bytes: number): number => Math.round(bytes / 1024 ** 2);
  const speed = bandwidth === undefined || bandwidth === 0 ? '' : `, ${mebi(bandwidth)} MiB/s`;
  const pass = iteration === undefined || iteration < 2 ? '' : `, pass ${iteration}`;
  return total <= 0 ? 'starting' : `${mebi(remaining)} of ${mebi(total)} MiB left${speed}${pass}`;
}
