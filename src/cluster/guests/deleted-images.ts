/** Finds the images that were deleted or replaced while their guest runs. QEMU then holds the only copy of their data. */
import { type Clock, type Files, type Millis, waitAtMost } from '#src/base/ports.ts';
import { usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { diskImages } from '#src/libvirt/disk-images.ts';
import { domainId } from '#src/libvirt/domain-xml.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { DiskIdentities } from '#src/preflight/disks/identity.ts';
import { isSourceOf } from './device-check.ts';

export interface DeletedImagesDeps {
  readonly nodeName: string;
  readonly ledger: () => Ledger;
  readonly identities: Pick<DiskIdentities, 'refresh' | 'fingerprintOf' | 'absenceOf'>;
  readonly clock: Pick<Clock, 'now' | 'after'>;
  readonly files: Pick<Files, 'stat'>;
}

const WAIT: Millis = 2_000;

/**
 * `live` is the XML of the guest if it runs on this host. Storage that fails, hangs or is no longer mounted proves
 * nothing, because its files may still exist. Never rejects.
 */
export async function deletedImages(
  { nodeName, ledger, identities, clock, files }: DeletedImagesDeps,
  guest: string,
  live: string | undefined,
  maxAge: Millis = 0,
): Promise<readonly string[]> {
  const { by, devices = [] } = usageRecord(ledger(), guest) ?? {};
  if (live === undefined || by !== nodeName) return [];
  const open = diskImages(live).flatMap((disk) => {
    const used = devices.find(
      ({ source, openedBy }) => isSourceOf(disk, source) && openedBy === domainId(live),
    );
    const backing = disk.backing.filter((path) => /^\/(?!dev\/)/.test(path));
    return used?.fingerprint.inode === undefined ? [] : [{ ...used, backing }];
  });
  if (open.length === 0) return [];
  const since = clock.now() - maxAge;

  async function find(): Promise<readonly string[]> {
    await identities.refresh(
      open.flatMap(({ source, backing }) => [source, ...backing]),
      maxAge,
    );
    const isGone = async (path: string): Promise<boolean> =>
      (await files.stat(path).catch(() => null)) === undefined;
    const deleted: string[] = [];
    for (const { source, fingerprint, backing } of open) {
      const [absent, found] = [identities.absenceOf(source, since), identities.fingerprintOf(source, since)];
      if ((absent ?? found) === undefined || (absent ?? found)?.export !== fingerprint.export) continue;
      const isReplaced = found?.inode !== fingerprint.inode && found?.fileSystem === fingerprint.fileSystem;
      if (absent === undefined ? isReplaced : await isGone(absent.resolved))
        deleted.push(absent?.resolved ?? source);
      for (const path of backing)
        if (identities.absenceOf(path, since) !== undefined && (await isGone(path))) deleted.push(path);
    }
    return deleted;
  }

  return (await waitAtMost(clock, WAIT, find())) ?? [];
}
