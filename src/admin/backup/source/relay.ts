/**
 * Relays NBD connections to QEMU, and always accepts its replies. QEMU waits for unsent replies whenever it pauses or
 * resets the guest or ends the job (nbd_drained_poll), so a stalled reader would otherwise stall the guest.
 */
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { connect, createServer, type OnReadOpts, type Socket } from 'node:net';
import { MIB } from '#src/admin/storage/values.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';

/** The buffer only holds replies to requests in flight, which amount to far less with qemu-img and nbdcopy. */
const LARGEST_BUFFER = 512 * MIB;
const SLAB = MIB;
/** A reader that has fallen behind the rate may catch up by this much. */
const BURST_MS: Millis = 500;

/**
 * Listens on `path` until `over` is aborted, which also closes all connections. `rate` limits the bytes per second of all
 * connections together, by delaying their requests.
 */
export async function relay(
  path: string,
  qemuSocket: string,
  over: AbortSignal,
  rate = Infinity,
  clock: Pick<Clock, 'now' | 'after'> = createClock(),
): Promise<void> {
  await rm(path, { force: true });
  const free: Buffer[] = [];
  /** The time at which the rate allows all bytes that have been read. */
  let allowedAt = clock.now();
  function count(bytes: number): void {
    allowedAt = Math.max(allowedAt, clock.now() - BURST_MS) + (1_000 * bytes) / rate;
  }
  const server = createServer((reader) => {
    const qemu = connect({ path: qemuSocket, onread: forwardTo(reader, free, count) });
    let cancelDelay = (): void => {};
    function request(data: Buffer): void {
      const delay = allowedAt - clock.now();
      if (delay > 0) {
        reader.pause();
        cancelDelay = clock.after(delay, () => request(data));
        return;
      }
      qemu.write(data);
      reader.resume();
    }
    function close(): void {
      cancelDelay();
      reader.destroy();
      qemu.destroy();
      over.removeEventListener('abort', close);
    }
    over.addEventListener('abort', close);
    reader.on('error', close).on('close', close).on('data', request);
    qemu.on('error', close).on('end', () => reader.end());
  });
  await once(server.listen({ path, signal: over }), 'listening');
}

/** The buffers are reused. Node.js would allocate one for each read, which costs CPU time and tens of MiB of garbage. */
function forwardTo(reader: Socket, free: Buffer[], count: (bytes: number) => void): OnReadOpts {
  const take = (): Buffer => free.pop() ?? Buffer.allocUnsafeSlow(SLAB);
  let slab = take();
  let filled = 0;
  return {
    buffer: () => slab.subarray(filled),
    callback(length, buffer) {
      count(length);
      const written = slab;
      filled += length;
      const isFull = filled === SLAB;
      // Writes complete in order, so the last one releases the whole slab.
      reader.write(buffer.subarray(0, length), () => isFull && free.push(written));
      if (isFull) [slab, filled] = [take(), 0];
      if (reader.writableLength > LARGEST_BUFFER) reader.destroy();
      return true;
    },
  };
}
