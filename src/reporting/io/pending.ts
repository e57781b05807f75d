/**
 * Finds the disk requests that a guest is waiting for. libvirt counts only completed requests, so its statistics cannot
 * distinguish a stalled guest from an idle one.
 */
import { type Commands, type Files, type Millis, readTextOrEmpty } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { find, memoized, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';

export interface LiveDisk {
  /** Such as `vda`. */
  readonly target: string;
  /** Identifies the disk in QEMU's events. */
  readonly index: string;
  readonly isReadOnly: boolean;
  readonly blockDevice: string | undefined;
  readonly isNetwork: boolean;
  /** The virtio device of the disk, and its first queue for disk requests. */
  readonly queues: { readonly device: string; readonly first: number } | undefined;
  /** How long `<iotune>` may delay a request. */
  readonly delay: Millis;
  /** A limit in `<iotune>` that makes the disk unusable, in bytes per second. */
  readonly stallingLimit: number | undefined;
}

export interface Pending {
  /** The mark changes whenever a request completes. */
  readonly mark: string;
  /** Absent if the disk cannot be identified. */
  readonly disk?: LiveDisk;
}

const LARGEST_REQUEST = 32 * 2 ** 20;
/** A limit below one block per second is usually a number of megabytes that was entered as bytes. */
const LOWEST_RATE = 4_096;
const MAX_QUEUES = 256;

/** The disks in the XML of a running guest, without its removable media. */
export const liveDisks: (xml: string) => readonly LiveDisk[] = memoized((xml) =>
  find(readTree(xml), 'devices', 'disk')
    .filter(({ attributes }) => !['cdrom', 'floppy'].includes(attributes['device'] ?? ''))
    .map(liveDisk),
);

function liveDisk(disk: XmlNode): LiveDisk {
  const value = (element: string, name: string): string | undefined =>
    find(disk, element)[0]?.attributes[name];
  const alias = value('alias', 'name') ?? '';
  const byBus: Readonly<Record<string, LiveDisk['queues']>> = {
    virtio: { device: alias, first: 0 },
    scsi: { device: `scsi${value('address', 'controller')}`, first: 2 },
  };
  const isReadOnly = find(disk, 'readonly').length > 0;
  const rates = (find(disk, 'iotune')[0]?.children ?? [])
    .filter(({ name, text }) => name.endsWith('_bytes_sec') && Number(text) > 0)
    .filter(({ name }) => !isReadOnly || name !== 'write_bytes_sec')
    .map(({ text }) => Number(text));
  return {
    target: value('target', 'dev') ?? alias,
    index: value('source', 'index') ?? alias,
    isReadOnly,
    blockDevice: value('source', 'dev'),
    isNetwork: disk.attributes['type'] === 'network',
    queues: byBus[value('target', 'bus') ?? ''],
    delay: (1_000 * LARGEST_REQUEST) / Math.min(...rates),
    stallingLimit: rates.find((rate) => rate < LOWEST_RATE),
  };
}

/**
 * The requests that QEMU has not completed. The query needs QEMU 7.2 and taints the domain, so it is routine only for network disks,
 * which the kernel does not see. QEMU answers from memory, and libvirt holds its job lock for one queue at a time.
 * Returns undefined if there is no answer.
 */
export async function pendingInQueues(
  virsh: Virsh,
  guest: string,
  disks: readonly LiveDisk[],
): Promise<readonly Pending[] | 'unsupported' | undefined> {
  const found: Pending[] = [];
  let unknown = 0;
  // The disks of a SCSI controller share its queues.
  for (const [device, group] of Map.groupBy(disks, ({ queues }) => queues?.device)) {
    const [slowest] = group.toSorted((a, b) => b.delay - a.delay);
    if (slowest?.queues === undefined) continue;
    const disk = { ...slowest, target: group.map(({ target }) => target).join(' or ') };
    const path = `/machine/peripheral/${device}/virtio-backend`;
    for (let queue = slowest.queues.first; queue < MAX_QUEUES; queue += 1) {
      const command = JSON.stringify({ execute: 'x-query-virtio-queue-status', arguments: { path, queue } });
      const answer = await virsh(['qemu-monitor-command', guest, command]);
      if (answer.kind !== 'done') return undefined;
      const inUse = /"inuse": ?(\d+)/.exec(answer.stdout)?.[1];
      const completed = /"used-idx": ?(\d+)/.exec(answer.stdout)?.[1];
      if (inUse === undefined && queue === slowest.queues.first) unknown += 1;
      if (inUse === undefined || completed === undefined) break;
      if (inUse !== '0') found.push({ mark: `${device} ${queue} ${completed}`, disk });
    }
  }
  return found.length === 0 && unknown > 0 ? 'unsupported' : found;
}

/** QEMU holds throttled requests where the kernel does not see them, so the limit itself is the evidence. */
export function pendingInThrottles(disks: readonly LiveDisk[]): readonly Pending[] {
  return disks.flatMap((disk) =>
    disk.stallingLimit === undefined ? [] : { mark: `limit ${disk.target}`, disk: { ...disk, delay: 0 } },
  );
}

/** The threads of QEMU that are in uninterruptible sleep, as on a frozen file system or a suspended device. */
export async function pendingInThreads(
  files: Pick<Files, 'read' | 'list'>,
  pid: string,
): Promise<readonly Pending[]> {
  const found: Pending[] = [];
  for (const thread of await files.list(`/proc/${pid}/task`).catch(() => [])) {
    const status = await readTextOrEmpty(files, `/proc/${pid}/task/${thread}/status`);
    // Since Linux 6.4, some workers of the kernel are listed as threads of QEMU.
    if (/^State:\s+D/m.test(status) && !/^Name:\s+(vhost|kvm)-/.test(status))
      found.push({ mark: `${thread} ${/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1]}` });
  }
  return found;
}

export type BusyDevices = ReadonlyMap<string, { readonly mark: string; readonly count: number }>;

/** The block devices that have requests in flight, by path. No thread waits for an asynchronous request. */
export async function busyDevices(files: Pick<Files, 'read'>): Promise<BusyDevices> {
  const busy = new Map<string, { mark: string; count: number }>();
  for (const line of (await readTextOrEmpty(files, '/proc/diskstats')).split('\n')) {
    const [, , name, reads, , , , writes, , , , inFlight, , , discards] = line.trim().split(/\s+/);
    const count = Number(inFlight);
    if (count > 0) busy.set(`/dev/${name}`, { mark: [name, reads, writes, discards].join(' '), count });
  }
  return busy;
}

/** Resolves a link such as /dev/vg0/web without opening the device. */
export async function kernelPath(commands: Pick<Commands, 'run'>, path: string): Promise<string> {
  const outcome = await commands.run({
    file: 'readlink',
    args: ['-f', '--', path],
    env: { PATH: USUAL_PATH },
    timeout: 5_000,
  });
  return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout.trim() : path;
}
