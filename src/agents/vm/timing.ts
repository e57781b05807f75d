/**
 * The default timeouts of a guest, which grow with its memory. The size comes from the `memory` attribute, which the
 * node replaces with its last measurement (cluster/guests/lifecycle.ts), so nothing here waits for libvirt.
 */
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import type { AgentTiming, Operation } from '#src/config/agent.ts';
import { type GuestSettings, guestSettings, SHUTDOWN_TIMEOUT_MS } from './settings.ts';

/** Time allowed for destroying a guest. libvirt waits 10 s for a hung QEMU and then kills it. */
export const DESTROY_MS: Millis = 45_000;

/** The kernel takes about a second to allocate or free a GiB in small pages, and longer on a busy host. */
const PAGING_MS_PER_GIB: Millis = 2_000;
/** Together, these let eight guests of 16 GiB share a link of 1 Gbit/s, or eight of any size share 300 MiB/s. */
const TRANSFER_MS: Millis = 600_000;
const TRANSFER_MS_PER_GIB: Millis = 30_000;
const IMAGE_QUERY_MS: Millis = 1_000;

export const TIMING: AgentTiming = {
  startTimeout: 300_000,
  stopTimeout: SHUTDOWN_TIMEOUT_MS + DESTROY_MS,
  monitors: [
    { depth: 0, interval: 10_000, timeout: 30_000 },
    { depth: 10, interval: 30_000, timeout: 60_000 },
  ],
};

/** Time to allocate or free the guest's memory. libvirt blocks calls about the guest while its memory is freed. */
export function pagingTime({ memoryMiB = 0 }: GuestSettings): Millis {
  return Math.floor(memoryMiB / 1024) * PAGING_MS_PER_GIB;
}

/** Time to save or restore the guest's memory. */
export function transferTime({ memoryMiB = 0 }: GuestSettings): Millis {
  return TRANSFER_MS + Math.floor(memoryMiB / 1024) * TRANSFER_MS_PER_GIB;
}

export async function timingOf(operation: Operation, op?: 'start' | 'stop'): Promise<AgentTiming> {
  const settings = guestSettings(operation.resource.attributes);
  const saving = settings.snapshot === undefined ? 0 : transferTime(settings);
  const starting = op === 'start' ? pagingTime(settings) + (await restoreTime(operation, settings)) : 0;
  return {
    ...TIMING,
    startTimeout: TIMING.startTimeout + starting,
    stopTimeout: saving + settings.shutdownTimeout + DESTROY_MS + pagingTime(settings),
  };
}

/** A start without an image gets no extra time, so that a failed boot is detected as early as without `snapshot`. */
async function restoreTime({ resource, ports }: Operation, settings: GuestSettings): Promise<Millis> {
  if (settings.snapshot === undefined) return 0;
  const query = ports.files.stat(`${settings.snapshot}/${resource.name}`).then(
    (image) => (image === undefined ? 'absent' : image.size / 2 ** 20),
    () => undefined,
  );
  const imageMiB = await waitAtMost(ports.clock, IMAGE_QUERY_MS, query);
  if (imageMiB === 'absent') return 0;
  return transferTime({ ...settings, memoryMiB: Math.max(settings.memoryMiB ?? 0, imageMiB ?? 0) });
}
