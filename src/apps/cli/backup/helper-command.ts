/** `picket backup-helper`: exchanges messages with `picket guest backup` on standard input and output. */
import { createInterface } from 'node:readline';
import { exportGuest } from '#src/admin/backup/source/helper.ts';
import {
  type ExportRequest,
  KEEPALIVE_MS,
  type Reply,
  type Request,
} from '#src/admin/backup/source/protocol.ts';
import { createControlClient } from '#src/api/client.ts';
import { parseJson } from '#src/base/json.ts';
import { errorMessage, type Millis } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { socketPath } from '../shared/socket-path.ts';

/** sshd takes hours to detect that the client's host has crashed. */
const SILENCE_MS: Millis = 6 * KEEPALIVE_MS;
const STATUS_MS: Millis = 3_000;

function reply(message: Reply): void {
  process.stdout.write(`\n${JSON.stringify(message)}\n`);
}

export async function serveBackup(): Promise<void> {
  const clock = createClock();
  const lines = createInterface({ input: process.stdin });
  const close = (): void => lines.close();
  const requested = Promise.withResolvers<ExportRequest | undefined>();
  const ended = new AbortController();
  let cancelTimer = clock.after(SILENCE_MS, close);
  let hasFinished = false;
  lines.on('line', (line) => {
    if (ended.signal.aborted) return;
    cancelTimer();
    cancelTimer = clock.after(SILENCE_MS, close);
    const message = parseJson<Request | null>(line);
    if (message?.type === 'export') requested.resolve(message.request);
    hasFinished = message?.type === 'finish';
    if (hasFinished) close();
  });
  lines.on('close', () => {
    cancelTimer();
    process.stdin.destroy();
    requested.resolve(undefined);
    ended.abort();
  });
  process.stdout.removeAllListeners('error').on('error', close);
  for (const signal of ['SIGINT', 'SIGHUP', 'SIGTERM']) process.on(signal, close);
  reply({ type: 'ready' });
  const request = await requested.promise;
  if (request === undefined) return;
  await exportGuest(
    request,
    {
      ended: ended.signal,
      hasFinished: () => hasFinished,
      exported: (result) => reply({ type: 'exported', export: result }),
    },
    () => createControlClient(socketPath()).withTimeout(STATUS_MS).status(),
  ).then(
    () => reply({ type: 'finished' }),
    (error: unknown) => reply({ type: 'failed', message: errorMessage(error) }),
  );
  close();
}
