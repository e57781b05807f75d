/** Waits for the states of a Xen guest that libvirt reports as off. */
import { until } from '#test/lab/until.ts';
import { WAIT_MS } from './cluster.ts';
import type { DrbdGuest } from './drbd-guest.ts';

/** Resolves when Xen has no such guest on the host. */
export function goneFrom(guest: DrbdGuest, node: string): Promise<true> {
  const isGone = async () => !(await guest.lab.must(node, ['xl', 'list'])).includes('web0') || undefined;
  return until(`no guest on ${node}`, isGone, WAIT_MS, () => guest.findings(), 500);
}

/** Resolves when the guest is migrating to that host. */
export function arrives(guest: DrbdGuest, node: string): Promise<true> {
  const hasJob = async (): Promise<true | undefined> => {
    const { stdout } = await guest.lab.exec(node, ['virsh', '-c', 'xen:///', 'domjobinfo', 'web0']);
    return stdout.includes('Unbounded') || undefined;
  };
  return until(`the migration to ${node}`, hasJob, WAIT_MS, () => guest.findings(), 200);
}
