/** Writes a disk of a backup to a raw target, and verifies every image of its chain. */
import { join } from 'node:path';
import { hostError } from '#src/host/host-error.ts';
import { fail } from '../../storage/node.ts';
import type { StoredDisk } from '../manifest.ts';
import type { Transfer } from '../store.ts';
import { type Chain, type Layer, withLayers } from './chain.ts';
import { convert, syncPath } from './images.ts';
import { verifyImage } from './verification.ts';

/** The copy is sequential. By default, QEMU would cache up to 32 MiB for each image. */
const L2_CACHE_BYTES = 1 << 19;

export function extractDisk(
  source: string,
  chain: Chain,
  disk: StoredDisk,
  target: string,
  transfer: Transfer,
): Promise<void> {
  return withLayers(chain, disk, (layers) => copyLayers(source, disk, layers, target, transfer));
}

/** Each backing file is an explicit descriptor, so that qemu-img ignores the paths in the images. */
function blockOptions(layers: readonly Layer[]): object | null {
  return layers.reduceRight<object | null>(
    (backing, { image }, index) => ({
      driver: image.format,
      file: { driver: 'file', filename: `/proc/self/fd/${3 + index}` },
      ...(image.format === 'qcow2' && { 'l2-cache-size': L2_CACHE_BYTES, backing }),
    }),
    null,
  );
}

/** The checksum is computed during the copy, so that both readers can share the page cache. */
async function copyLayers(
  source: string,
  { name, virtualSize }: StoredDisk,
  layers: readonly Layer[],
  target: string,
  { onProgress, signal }: Transfer,
): Promise<void> {
  const stop = new AbortController();
  const either = signal === undefined ? stop.signal : AbortSignal.any([signal, stop.signal]);
  const remaining = { hash: virtualSize, copy: virtualSize };
  const transfer = (part: keyof typeof remaining, scale: number, later = 0): Transfer => ({
    signal: either,
    onProgress(left) {
      remaining[part] = (later + left) * scale;
      onProgress?.(Math.max(remaining.hash, remaining.copy));
    },
  });
  const verify = async (): Promise<void> => {
    let later = layers.reduce((sum, { image }) => sum + image.size, 0);
    const scale = virtualSize / later;
    for (const { member, image, handle } of layers) {
      later -= image.size;
      await verifyImage(member, image, handle, transfer('hash', scale, later));
    }
  };
  const copy = async (verified: Promise<void>): Promise<void> => {
    // Concurrent writes (-W) hide the round trip to the DRBD peer.
    const args = [
      '-n',
      '-W',
      '--target-is-zero',
      '-O',
      'raw',
      `json:${JSON.stringify(blockOptions(layers))}`,
    ];
    const descriptors = layers.map(({ handle }) => handle.fd);
    const options = { ...transfer('copy', 1), args, target, virtualSize, descriptors };
    const { code, reason } = await convert(options);
    if (code === 0)
      return syncPath(target).catch((error: unknown) => Promise.reject(hostError(error, `write ${target}`)));
    // Unless the target has failed, the checksum shows whether the cause is a damaged backup.
    if (!reason.includes(target) && !/error while writing|output file is smaller/.test(reason))
      await verified;
    fail(`cannot copy ${join(source, name)} to ${target}: ${reason}`);
  };
  const verified = verify();
  await Promise.all(
    [verified, copy(verified)].map((work) => work.catch((error: unknown) => stop.abort(error))),
  );
  stop.signal.throwIfAborted();
}
