/**
 * Relays NBD connections to QEMU, and always accepts its replies. QEMU waits for unsent replies whenever it pauses or
 * resets the guest or ends the job (nbd_drained_poll), so a stalled reader would otherwise stall the guest.
 */
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { connect, createServer, type OnReadOpts, type Socket } from 'node:net';
import { MIB } from '#src/apps/storage/values.ts';

/** The buffer only holds replies to requests in flight, which amount to far less with qemu-img and nbdcopy. */
const LARGEST_BUFFER = 512 * MIB;
const SLAB = MIB;

/** Listens on `path` until `over` is aborted, which also closes all connections. */
export async function relay(path: string, qemuSocket: string, over: AbortSignal): Promise<void> {
  await rm(path, { force: true });
  const free: Buffer[] = [];
  const server = createServer((reader) => {
    const qemu = connect({ path: qemuSocket, onread: forwardTo(reader, free) });
    function close(): void {
      reader.destroy();
      qemu.destroy();
      over.removeEventListener('abort', close);
    }
    over.addEventListener('abort', close);
    reader.on('error', close).on('close', close).pipe(qemu);
    qemu.on('error', close).on('end', () => reader.end());
  });
  await once(server.listen({ path, signal: over }), 'listening');
}

/** The buffers are reused. Node.js would allocate one for each read, which costs CPU time and tens of MiB of garbage. */
function forwardTo(reader: Socket, free: Buffer[]): OnReadOpts {
  const take = (): Buffer => free.pop() ?? Buffer.allocUnsafeSlow(SLAB);
  let slab = take();
  let filled = 0;
  return {
    buffer: () => slab.subarray(filled),
    callback(length, buffer) {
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
