/**
 * Cross-checks libvirt against the hypervisor. libvirt may have lost track of a guest, if its state in /run was deleted
 * or another tool such as `xl create` started the guest. A guest wrongly reported as stopped would be started
 * elsewhere.
 */
import { backoff } from '#src/base/backoff.ts';
import type { Millis } from '#src/base/ports.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { xenDomain } from '#src/libvirt/xl.ts';
import type { Guest } from './guest.ts';
import { livingQemu } from './qemu-process.ts';

/** Whether the URI is the local system QEMU driver, whose guests appear in this host's /proc. */
export function isLocalQemu(uri: string): boolean {
  return uri === QEMU_URI;
}

/** libvirt reports a migrated guest as off while its QEMU is still exiting, usually for a few milliseconds. */
const ENDING_MS: Millis = 3_000;
const FIRST_PAUSE_MS: Millis = 25;
const LONGEST_PAUSE_MS: Millis = 500;

/** Returns evidence that the guest is not off, although libvirt reports so. An exiting guest is given 3 s. */
export async function strayGuest(guest: Guest): Promise<string | undefined> {
  const { clock } = guest.operation.ports;
  const end = clock.now() + ENDING_MS;
  for (let attempt = 0; ; attempt++) {
    const why = await findStray(guest);
    if (why === undefined || clock.now() >= end || guest.cancelled() || guest.left() <= 0) return why;
    await guest.wait(backoff(FIRST_PAUSE_MS, LONGEST_PAUSE_MS, attempt));
  }
}

async function findStray({ uri, name, driver, operation }: Guest): Promise<string | undefined> {
  const { commands } = operation.ports;
  if (driver.ownsGuests) {
    const domain = await xenDomain(commands, name);
    if (domain === undefined) return 'cannot determine whether the guest exists in Xen: xl list failed';
    if (domain === 'absent' || domain === 'missing') return undefined;
    return 'libvirt reports that the guest is not running, but Xen has a domain with its name (see xl list)';
  }
  const pid = isLocalQemu(uri) ? await livingQemu(operation.ports, name) : undefined;
  if (pid === undefined) return undefined;
  return `libvirt reports that the guest is not running, but a QEMU process with its name exists (pid ${pid})`;
}

/** Whether the hypervisor has halted a guest that libvirt reports as running, as can follow an aborted migration. */
export async function isHalted({ name, driver, operation }: Guest): Promise<boolean> {
  return driver.ownsGuests && (await xenDomain(operation.ports.commands, name)) === 'halted';
}
