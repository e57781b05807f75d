/**
 * Clears a stuck libvirt job. If the source of a migration dies, the Xen driver keeps the incomplete copy and its job
 * until libvirt is restarted or the guest is redefined.
 */
import type { Millis } from '#src/base/ports.ts';
import { QUERY_MS } from '#src/libvirt/virsh.ts';
import { runXl } from '#src/libvirt/xl.ts';
import { type Guest, observedKind } from './guest.ts';

/** How long a start or stop waits for a libvirt job. A reboot takes only seconds. */
export const JOB_TIMEOUT_MS: Millis = 20_000;
/** Time for libvirt to detect that the copy is gone, and to finish a job that is not stuck. */
const NOTICE_MS: Millis = 5_000;
const POLL_MS: Millis = 500;

/** Destroys the guest's Xen domain. The caller must query the guest for the result. */
export async function endJob(guest: Guest): Promise<void> {
  const { log, ports } = guest.operation;
  log.warn({}, 'the libvirt job on the guest is stuck; destroying the guest');
  await runXl(ports.commands, 'destroy', guest.name);
  const end = ports.clock.now() + NOTICE_MS;
  while (observedKind(await guest.observe()) === 'busy') {
    if (guest.cancelled() || guest.left() <= 0) return;
    if (ports.clock.now() >= end) return redefine(guest);
    await guest.wait(POLL_MS);
  }
}

/** A transient copy must be defined before it can be undefined. */
async function redefine(guest: Guest): Promise<void> {
  const dumped = await guest.call(['dumpxml', '--inactive', '--security-info', guest.name]);
  if (dumped.kind !== 'done') return;
  const define = () => guest.call(['define', '/dev/stdin'], QUERY_MS, dumped.stdout);
  if ((await define()).kind !== 'done') return;
  await guest.call(['undefine', '--managed-save', guest.name]);
  await define();
}
