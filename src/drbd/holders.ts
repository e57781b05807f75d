/** Finds what the host has stacked on the backing disks of DRBD, such as a guest's md array. */
import { parseJson } from '#src/base/json.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { listed } from '#src/conditions/format.ts';
import { commandLine } from '#src/conditions/step.ts';

/** Resolves with the output of a program, or with undefined if there is none. */
type Query = (file: string, args: readonly string[]) => Promise<string | undefined>;

/** An entry of lsblk. */
interface Device {
  readonly name: string;
  readonly type: string | null;
  readonly mountpoint: string | null;
  readonly children?: readonly Device[];
}

/** The errors of drbdmeta and of the kernel if they cannot open a disk exclusively. */
export const DISK_BUSY = /Device or resource busy|Can ?not open backing device|already claimed/;

/** Returns each backing disk and each of the `others`, followed by all devices on it. `resource` may be `all`. */
export async function backingStacks(
  query: Query,
  resource: string,
  others: readonly string[] = [],
): Promise<readonly (readonly Device[])[]> {
  const backing = (await query('drbdadm', ['sh-ll-dev', resource]))?.split('\n') ?? [];
  const disks = [...backing, ...others].filter((path) => path.startsWith('/dev/'));
  if (disks.length === 0) return [];
  const output = await query('lsblk', ['--json', '--paths', '--output', 'NAME,TYPE,MOUNTPOINT', ...disks]);
  const tree = parseJson<{ readonly blockdevices?: readonly Device[] } | null>(output ?? '');
  return (tree?.blockdevices ?? []).map(stackOf);
}

/** DRBD itself is the legitimate holder. */
function stackOf(device: Device): readonly Device[] {
  const above = (device.children ?? []).filter(({ name }) => !/^\/dev\/drbd\d/.test(name));
  return [device, ...above.flatMap(stackOf)];
}

/** Names the holders of the resource's backing disks, and the commands that release them. Undefined if there are none. */
export async function describeHolders(query: Query, resource: string): Promise<string | undefined> {
  const stacks = (await backingStacks(query, resource)).map((stack) => ({
    disk: stack[0]?.name ?? '',
    holders: stack.flatMap((device, index) => [...(index === 0 ? [] : mapping(device)), ...mount(device)]),
  }));
  const held = stacks.filter(({ holders }) => holders.length > 0);
  if (held.length === 0) return undefined;
  const all = held.flatMap(({ holders }) => holders);
  const commands = new Set(all.toReversed().map(commandLine));
  const names = listed([...new Set(all.map(({ name }) => name))]);
  return oneLine(
    `DRBD ${resource} cannot attach ${listed(held.map(({ disk }) => disk))}, which is held by ${names}. ` +
      `Unless the host needs that for its own data, run there: ${[...commands, `drbdadm adjust ${resource}`].join(' && ')}`,
  );
}

interface Holder {
  readonly name: string;
  readonly command: readonly string[];
}

function mapping({ name, type }: Device): readonly Holder[] {
  if (name.startsWith('/dev/mapper/')) return [{ name, command: ['dmsetup', 'remove', name] }];
  // A partition disappears with its array, and does not hold a disk.
  if (type === 'part' || /\dp\d+$/.test(name)) return [];
  if (name.startsWith('/dev/md')) return [{ name, command: ['mdadm', '--stop', name] }];
  const cache = /^\/dev\/(bcache\d+)$/.exec(name)?.[1];
  return cache === undefined
    ? []
    : [{ name, command: ['sh', '-c', `echo 1 >/sys/block/${cache}/bcache/stop`] }];
}

function mount({ name, mountpoint }: Device): readonly Holder[] {
  if (mountpoint === null) return [];
  if (mountpoint === '[SWAP]') return [{ name: 'swap space', command: ['swapoff', name] }];
  return [{ name: `the mount ${mountpoint}`, command: ['umount', name] }];
}
