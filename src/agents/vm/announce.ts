/**
 * Announces a guest's MAC addresses, because a switch keeps forwarding to the previous host until the guest sends a frame.
 *
 * QEMU sends RARP frames through the guest's own ports, so they follow the VLANs of a bridge, macvtap or Open vSwitch. It
 * holds them back while the guest is paused (qemu_can_send_packet), so a copy that does not run never announces itself.
 * A frame from the host would have neither property. The cost is that libvirt marks the guest as tainted.
 */
import { readTextOrEmpty } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { callVirsh, QUERY_MS } from '#src/libvirt/virsh.ts';
import { connectionOf } from './guest.ts';
import { guestSettings } from './settings.ts';
import { isLocalQemu } from './stray-guest.ts';

/**
 * The rounds last a minute, whereas QEMU's own after a migration last a second. Spanning tree blocks a new port for 30 s,
 * and a virtio driver announces the VLANs inside the guest only once it is loaded.
 */
const COMMAND = JSON.stringify({
  execute: 'announce-self',
  arguments: { initial: 100, step: 100, max: 2_000, rounds: 40 },
});

/** Call this when the guest has begun to run on this host. The operation neither waits for it nor depends on it. */
export function announceGuest(operation: Operation): void {
  announce(operation).catch((error: unknown) =>
    operation.log.warn({ error }, "cannot announce the guest's MAC addresses"),
  );
}

async function announce(operation: Operation): Promise<void> {
  const { ports, resource } = operation;
  const uri = await connectionOf(operation);
  if (!isLocalQemu(uri) || !guestSettings(resource.attributes).announces) return;
  const status = await readTextOrEmpty(ports.files, `/run/libvirt/qemu/${resource.name}.xml`);
  if (!/<interface type='(?!user'|hostdev')/.test(status)) return;
  const answer = await callVirsh({ ports }, uri, ['qemu-monitor-command', resource.name, COMMAND], QUERY_MS);
  if (answer.kind !== 'done') throw new Error(answer.message);
  if (!answer.stdout.includes('"return"')) throw new Error(answer.stdout.trim());
}
