/** `picket backup-helper`: exchanges messages with `picket guest backup` on standard input and output. */
import { exportGuest } from '#src/admin/backup/source/helper.ts';
import type { ExportRequest, Reply, Request } from '#src/admin/backup/source/protocol.ts';
import { createControlClient } from '#src/api/client.ts';
import { errorMessage, type Millis } from '#src/base/ports.ts';
import { sendReply, serveRequests } from '#src/host/remote/json-lines.ts';
import { socketPath } from '../shared/socket-path.ts';

const SILENCE_MS: Millis = 30_000;
const STATUS_MS: Millis = 3_000;

const reply = sendReply<Reply>;

export async function serveBackup(): Promise<void> {
  const requested = Promise.withResolvers<ExportRequest | undefined>();
  let hasFinished = false;
  const ended = serveRequests<Request>(SILENCE_MS, (message) => {
    if (message.type === 'export') requested.resolve(message.request);
    hasFinished = message.type === 'finish';
    if (hasFinished) ended.abort();
  });
  ended.signal.addEventListener('abort', () => requested.resolve(undefined));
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
  ended.abort();
}
