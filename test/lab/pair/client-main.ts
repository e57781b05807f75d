/**
 * The client of one guest (server.c), which runs in its own network namespace: client-main.ts ADDRESS TAG
 *
 * It writes numbered records and reports each acknowledgment to its parent. On a message from the parent, it stops writing
 * and reports the records that the guest reads from its disk.
 */
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClientMessage } from './client.ts';

const PORT = 7000;
const PAUSE_MS = 250;
/** New connections avoid TCP's exponential backoff, which would be measured as part of the outage. */
const CONNECT_MS = 900;
const REPLY_MS = 5_000;

const [host = '', tag = ''] = process.argv.slice(2);
const report = (message: ClientMessage): void => void process.send?.(message);
let next = 0;
let isWriting = true;
process.on('message', () => {
  isWriting = false;
});
process.on('disconnect', () => process.exit());

/** Rejects when the connection fails. */
async function session(): Promise<void> {
  const socket = connect({ host, port: PORT, noDelay: true, timeout: CONNECT_MS });
  socket.on('connect', () => socket.setTimeout(REPLY_MS));
  socket.on('timeout', () => socket.destroy());
  const input = createInterface(socket);
  socket.on('close', () => input.close());
  socket.on('error', () => {});
  input.on('error', () => {});
  const lines = input[Symbol.asyncIterator]();
  const receive = async (): Promise<string> => {
    const { done, value } = await lines.next();
    if (done === true) throw new Error('the connection is closed');
    return value;
  };
  try {
    const boot = await receive();
    while (isWriting) {
      const record = `${tag}-${next}.`;
      socket.write(`write ${next} ${record}\n`);
      await receive();
      report({ acknowledged: { record, boot, at: Date.now() } });
      next++;
      await sleep(PAUSE_MS);
    }
    socket.write(`read ${next}\n`);
    const stored: string[] = [];
    while (stored.length < next) stored.push(await receive());
    report({ stored });
  } finally {
    socket.destroy();
  }
}

for (;;) {
  try {
    await session();
    break;
  } catch {
    await sleep(100);
  }
}
