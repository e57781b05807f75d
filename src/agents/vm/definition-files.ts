/** Rules for a guest's definition files, shared by the start and the host check. */
import type { Driver } from './driver.ts';
import { guestSettings } from './settings.ts';

/** The files that may define the guest, in order of precedence. `known` means that libvirt already has the guest. */
export function candidateFiles(
  name: string,
  attributes: Readonly<Record<string, string>>,
  { ownFiles }: Driver,
  known: boolean,
): readonly string[] {
  const { xmlfile, path } = guestSettings(attributes);
  const directories = path.length === 0 && !known && ownFiles !== undefined ? [ownFiles.directory] : path;
  const suffixes = ownFiles === undefined ? ['', '.xml'] : ['', '.xml', '.cfg'];
  return xmlfile === undefined
    ? directories.flatMap((directory) => suffixes.map((suffix) => `${directory}/${name}${suffix}`))
    : [xmlfile];
}

/** Refuses a `drbd:` disk, because Xen's block-drbd script promotes it without checking whether the peer is using it. */
export function drbdDiskProblem(file: string, text: string): string | undefined {
  const code = text.replaceAll(/("[^"\n]*"|'[^'\n]*')|#.*/g, '$1');
  const disk = /["']\s*drbd:([^,"'\s]+)/.exec(code)?.[1];
  if (disk === undefined) return undefined;
  return `${file} uses the disk drbd:${disk}. Replace it with phy: followed by the device that "drbdadm sh-dev ${disk}" prints, and add <drbd name="${disk}" resource="${disk}"/> before the guest in cluster.xml`;
}
