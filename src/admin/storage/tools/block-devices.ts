/** Inspects the block devices of a node. */
import { parseJson } from '#src/base/json.ts';
import type { Node } from '../node.ts';

/** An entry has only the requested columns. */
export interface BlockDevice {
  readonly name?: string;
  readonly size?: number;
  readonly type?: string;
  readonly mountpoint?: string | null;
  readonly model?: string | null;
  readonly serial?: string | null;
  readonly children?: readonly BlockDevice[];
}

/** The result is empty if the path is not a block device. */
export async function lsblk(
  node: Node,
  options: readonly string[],
  path: string,
): Promise<readonly BlockDevice[]> {
  const { stdout } = await node.attempt(['lsblk', '--json', ...options, path]);
  return parseJson<{ readonly blockdevices?: readonly BlockDevice[] } | null>(stdout)?.blockdevices ?? [];
}

/** The distinct kinds of content that libblkid detects in a device or file. */
export async function signaturesOf(node: Node, path: string): Promise<readonly string[]> {
  const text = await node.run(['wipefs', '--no-act', '--noheadings', '--output', 'TYPE', path]);
  return [...new Set(text.match(/\S+/g))];
}

/**
 * Returns the model and serial number of each disk below the device, as far as the host reports them. The same path can
 * be a different disk on each node and after each boot.
 */
export async function physicalDisksOf(node: Node, device: string): Promise<readonly string[]> {
  const entries = await lsblk(node, ['--inverse', '--list', '-o', 'MODEL,SERIAL'], device);
  const names = entries.map(({ model, serial }) =>
    [model?.trim(), serial?.trim() && `serial number ${serial.trim()}`].filter(Boolean).join(' with '),
  );
  // Each path of a multipath device reports the same disk.
  return [...new Set(names)].filter((name) => name !== '');
}
