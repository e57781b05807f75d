/**
 * Relays NBD connections to QEMU, and always accepts its replies. QEMU waits for unsent replies whenever it pauses or
 * resets the guest or ends the job (nbd_drained_poll), so a stalled reader would otherwise stall the guest.
 */
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { MIB } from '#src/apps/storage/values.ts';

/** The buffer only holds replies to requests in flight, which amount to far less with qemu-img and nbdcopy. */
const LARGEST_BUFFER = 512 * MIB;

/** Listens on `path` until `over` is aborted, which also closes all connections. */
export async function relay(path: string, qemuSocket: string, over: AbortSignal): Promise<void> {
  await rm(path, { force: true });
  const server = createServer((reader) => {
    const qemu = connect(qemuSocket);
    function close(): void {
      reader.destroy();
      qemu.destroy();
      over.removeEventListener('abort', close);
    }
    over.addEventListener('abort', close);
    reader.on('error', close).on('close', close).pipe(qemu);
    qemu.on('error', close).on('end', () => reader.end());
    qemu.on('data', (data) => (reader.writableLength > LARGEST_BUFFER ? close() : reader.write(data)));
  });
  await once(server.listen({ path, signal: over }), 'listening');
}
