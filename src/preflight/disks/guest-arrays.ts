/** Detects md arrays that the host may have assembled from a guest's disk. Repairing one would write to that disk. */
import { type Files, readTextOrEmpty } from '#src/base/ports.ts';
import { backingStacks } from '#src/drbd/holders.ts';
import type { AskPorts } from '#src/preflight/ask-host.ts';
import { askForPartialOutput } from '../ask-outcome.ts';

type Ports = AskPorts & { readonly files: Pick<Files, 'read'> };

/** `guestDisks` are the sources of the guests' disks. udev's rules do not hide a LUN that a guest uses directly. */
export async function mayBelongToGuest(
  ports: Ports,
  { name, members }: { readonly name: string; readonly members: readonly string[] },
  guestDisks: readonly string[] = [],
): Promise<boolean> {
  for (const member of members) {
    // kpartx puts its own prefix before the UUID of the volume.
    const uuid = await readTextOrEmpty(ports.files, `/sys/class/block/${member}/dm/uuid`);
    if (/^(drbd|nbd|zd)\d/.test(member) || /^(part\d+-)?LVM-/.test(uuid)) return true;
  }
  // lsblk fails if one of the disks is missing, but still lists the others.
  const stacks = await backingStacks(
    (file, args) => askForPartialOutput(ports, file, args),
    'all',
    guestDisks,
  );
  return stacks.some(([, ...above]) => above.some((device) => device.name === `/dev/${name}`));
}
