/** Waits for the states of a Xen guest that libvirt reports as off. */
import { until } from '#test/lab/until.ts';
import { WAIT_MS } from './cluster.ts';
import type { DrbdGuest } from './drbd-guest.ts';

/** Resolves when Xen has no such guest on the host. */
export function goneFrom(guest: DrbdGuest, node: string): Promise<true> {
  const isGone = async () => !(await guest.lab.must(node, ['xl', 'list'])).includes('web0') || undefined;
  return until(`no guest on ${node}`, isGone, WAIT_MS, () => guest.findings(), 500);
}

/** Requests a migration on the host `by`, and resolves when it is in progress on the target. */
export function beginMigration(
  guest: DrbdGuest,
  to: string,
  by = to,
): ReturnType<DrbdGuest['beginMigration']> {
  return guest.beginMigration(to, by, async () => {
    const { stdout } = await guest.lab.exec(to, ['virsh', '-c', 'xen:///', 'domjobinfo', 'web0']);
    return stdout.includes('Unbounded');
  });
}
