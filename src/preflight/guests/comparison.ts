/** Compares what two hosts report about a guest. verdict.ts decides what the differences mean. */
import type { GuestFinding, GuestFit, HostDisk } from '#src/api/types/guest-checks.ts';
import { error, warning } from './findings.ts';

/** Compares the guest's disks and the CPU on two hosts. */
export function compareHosts(own: GuestFit, first: GuestFit, reference: string): readonly GuestFinding[] {
  const found: GuestFinding[] = [];
  for (const disk of own.disks) {
    const same = first.disks.find(({ target }) => target === disk.target);
    if (same !== undefined && !disk.isJudged) found.push(...compareDisks(disk, same, reference));
  }
  const hasFeatures = own.features !== undefined && first.features !== undefined;
  if (!hasFeatures && own.cpu !== first.cpu && own.cpu !== '' && first.cpu !== '')
    found.push(
      warning(
        'migration',
        `this host's CPU is ${own.cpu}, but ${reference} has ${first.cpu}`,
        'give the guest a CPU model that both hosts support (mode="custom"), or live migration may fail',
      ),
    );
  return found;
}

function otherDisk({ target, source }: HostDisk, reference: string, difference: string): GuestFinding {
  return error(
    `disk ${target} (${source}) is not the same disk as on ${reference}: ${difference}`,
    `connect this host to the disk that ${reference} uses, or move the data to DRBD or shared storage`,
  );
}

function otherSize(
  disk: HostDisk,
  reference: string,
  own: number,
  expected: number,
): readonly GuestFinding[] {
  if (own === expected || own === 0 || expected === 0) return [];
  const found = otherDisk(disk, reference, `${own} bytes instead of ${expected}`);
  return [{ ...found, fix: `if the disk was resized, rescan it on every host. Otherwise, ${found.fix}` }];
}

function compareDisks(own: HostDisk, first: HostDisk, reference: string): readonly GuestFinding[] {
  // A file server can have several names.
  if (own.version !== undefined && own.version === first.version) return [];
  if (own.identity !== '' && first.identity !== '' && own.identity !== first.identity)
    return [otherDisk(own, reference, `${own.identity} instead of ${first.identity}`)];
  // An image can grow between the checks of the two hosts.
  if (own.identity === first.identity && own.identity.endsWith(` ${own.source}`)) return [];
  const sizes = otherSize(own, reference, own.size, first.size);
  if (sizes.length > 0 || own.identity !== '' || own.size === 0) return sizes;
  const text = `cannot verify that disk ${own.target} (${own.source}) is the same disk as on ${reference}`;
  return [warning('start', text, 'verify this manually')];
}
