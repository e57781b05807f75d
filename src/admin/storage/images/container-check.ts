/**
 * Verifies that an image in a format such as qcow2 or VMDK is complete. QEMU reads zeros beyond the end of a file, so
 * it converts many truncated images without an error. `qemu-img check` misses a partial cluster, and any truncation of VDI.
 */
import { parseJson } from '#src/base/json.ts';
import { abridged, oneLine } from '#src/base/safe-text.ts';
import { fail, UNLIMITED } from '../node.ts';
import { COPY_AGAIN, type ImageFile, requireSize } from './image-file.ts';
import { endOfCompressedCluster, endOfQcowTables } from './qcow.ts';

interface Extent {
  readonly start: number;
  readonly length: number;
  readonly data: boolean;
  /** The position in the file; absent for compressed data. */
  readonly offset?: number;
}

/** The exit codes of `qemu-img check` for an intact image, for leaked clusters, and for a format without a check. */
const USABLE = [0, 3, 63];
/** The map of a large, fragmented image would exceed the output limit of a single command. */
const MAP_WINDOW = 8 * 2 ** 30;

export async function requireComplete(file: ImageFile, format: string, virtualSize: number): Promise<void> {
  const { node, path } = file;
  async function run(argv: readonly string[], accepted = [0]): Promise<string> {
    const { code, stdout, stderr } = await node.attempt([...argv, '-f', format, path], UNLIMITED);
    if (accepted.includes(code)) return stdout;
    const [reason = ''] = (stderr.trim() || stdout.trim()).split('\n', 1);
    return fail(
      `${path} is truncated or damaged (${abridged(oneLine(reason), 200)}). ${COPY_AGAIN}. If the original is damaged too, see qemu-img check`,
    );
  }

  if (format === 'qcow') requireSize(file, endOfQcowTables(file.head, virtualSize), 'qcow metadata');
  let last: Extent | undefined;
  let end = 0;
  for (let start = 0; start < virtualSize; start += MAP_WINDOW) {
    const range = [`--start-offset=${start}`, `--max-length=${MAP_WINDOW}`];
    const extents =
      parseJson<readonly Extent[]>(await run(['qemu-img', 'map', '--output=json', ...range])) ??
      fail(`cannot parse the output of qemu-img map for ${path}`);
    for (const extent of extents.filter(({ data }) => data))
      if (extent.offset === undefined) last = extent;
      else end = Math.max(end, extent.offset + extent.length);
  }
  requireSize(file, end, `${format} metadata`);
  await run(['qemu-img', 'check'], USABLE);
  if (last === undefined) return;
  // Compressed clusters are written in order, so a truncation affects the last one.
  const position = last.start + last.length - 1;
  if (format.startsWith('qcow'))
    requireSize(file, await endOfCompressedCluster(file, position), `${format} metadata`);
  else await run(['qemu-io', '-r', '-c', `read ${position} 1`]);
}
