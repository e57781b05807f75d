/** Decides whether a migration compresses the guest's memory, with zstd on one multifd channel. */
import { type Answer, callVirsh, QUERY_MS } from '#src/libvirt/virsh.ts';
import { budgetOf } from './bandwidth.ts';
import type { Guest } from './guest.ts';
import { guestSettings } from './settings.ts';

/** QEMU checks its limit every 100 ms, when another packet of up to 512 KiB is already being sent. */
export const OVERSHOOT_MIB = 5;

/**
 * One CPU cannot fill a link above 1 Gbit/s, and the overshoot would saturate a slower one. QEMU before 8.1 applies its
 * limit to uncompressed bytes, and 9.0 to 9.2.0 corrupt memory by omitting zero pages (fixed by cdc3970f85). Older libvirt
 * than 11.1 cannot set the switchover bandwidth. The version query covers a guest that was started before an upgrade.
 */
export async function mayCompress(guest: Guest, target: string, budget?: number): Promise<boolean> {
  if (budget !== budgetOf(1_000)) return false;
  if (!(Number(/"major":\s*(\d+)/.exec(await execute(guest, 'query-version'))?.[1]) >= 10)) return false;
  const query = (uri: string) => callVirsh(guest.operation, uri, ['version', '--daemon'], QUERY_MS);
  return (await Promise.all([guest.uri, target].map(query))).map(outputOf).every((text) => {
    const [, qemu, major, minor] = /hypervisor: QEMU (\d+)\..*daemon: (\d+)\.(\d+)/s.exec(text) ?? [];
    return Number(qemu) >= 10 && Number(major) * 100 + Number(minor) >= 11_01;
  });
}

/**
 * QEMU's cancellation does not close a multifd channel, so it never completes while the target does not read. The state
 * is checked first, because closing the channels in post-copy would halt the guest.
 */
export async function completeCancellation(guest: Guest): Promise<void> {
  if (/"status":\s*"cancelling"/.test(await execute(guest, 'query-migrate')))
    await execute(guest, 'yank', { instances: [{ type: 'migration' }] });
}

/** A monitor command taints the guest, which `announce="no"` must prevent. */
async function execute(guest: Guest, command: string, values?: object): Promise<string> {
  if (!guest.driver.hasMonitor || !guestSettings(guest.operation.resource.attributes).announces) return '';
  const request = JSON.stringify({ execute: command, arguments: values });
  return outputOf(await guest.call(['qemu-monitor-command', guest.name, request]));
}

const outputOf = (answer: Answer): string => (answer.kind === 'done' ? answer.stdout : '');
