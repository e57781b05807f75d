/** Converts device specifications from rgmanager configurations to paths. */

/**
 * Converts `LABEL=data` (rgmanager) and `-L data` (mount) to the udev symlink. The OCF agent would treat the first form
 * as a file name, and would skip fsck and the deeper monitors with the second.
 */
export function blockDevice(device: string): string {
  const [, kind = '', tag = ''] =
    /^(-L|-U|--label\b|--uuid\b|LABEL=|UUID=)[\s=]*(.+)$/.exec(device.trim()) ?? [];
  if (kind === '') return device;
  // This matches the encoding of encode_devnode_name() in libudev.
  const name = tag.replace(/[^\p{L}\p{N}#+\-.:=@_]/gu, (character) =>
    [...new TextEncoder().encode(character)]
      .map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`)
      .join(''),
  );
  return `/dev/disk/${/^-{0,2}l/i.test(kind) ? 'by-label' : 'by-uuid'}/${name}`;
}
