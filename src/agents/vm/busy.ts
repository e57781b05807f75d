/** Detects a libvirt job on a guest. Most requests wait for such a job, so their timeout does not mean QEMU is hung. */

import { isIncoming } from '#src/libvirt/refusal.ts';
import type { Guest } from './guest.ts';
import { isBusy } from './job-info.ts';

/** Returns the job's name, such as `Snapshot`, or undefined if there is no job or libvirt does not respond. */
export async function busyWith(guest: Guest): Promise<string | undefined> {
  const answer = await guest.call(['domjobinfo', guest.name]);
  if (answer.kind === 'refused' && isIncoming(answer)) return 'Incoming migration';
  const job = answer.kind === 'done' ? answer.job : undefined;
  return job !== undefined && isBusy(job) ? job.operation || 'a job' : undefined;
}
