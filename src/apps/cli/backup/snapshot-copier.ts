/** The two sides of a snapshot's background copy: the command that starts it, and `picket backup-helper --snapshot`. */

import { type CaptureDeps, withExport } from '#src/admin/backup/capture/capture.ts';
import { connectTo, startInBackground } from '#src/admin/backup/helper-login.ts';
import { createBackupReporter } from '#src/admin/backup/reporter.ts';
import { type CopyOrder, copySnapshot, type PointInTime } from '#src/admin/backup/snapshot/copy.ts';
import type { Copier } from '#src/admin/backup/snapshot/take.ts';
import { inTurn } from '#src/admin/backup/snapshot-queue.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import { type Cluster, fail } from '#src/admin/storage/node.ts';
import { copyLock, copyPermit } from '#src/admin/storage/snapshot-lock.ts';
import type { ControlClient } from '#src/api/client.ts';
import { SNAPSHOT_TARGET } from '#src/api/types/backups.ts';
import { errorMessage, HostError, type Millis, pause, readTextOrEmpty } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { sendReply, serveRequests, startHelper } from '#src/host/remote/json-lines.ts';
import { printError } from '../shared/terminal.ts';
import { STORAGE_LOCK, withCluster } from '../storage/connect.ts';

type Request = CopyOrder & { readonly scratch: string | undefined };
type Reply = { readonly point?: PointInTime; readonly error?: string };

const DELETED = 'the snapshot was deleted';
const SILENCE_MS: Millis = 30_000;
const POLL_MS: Millis = 500;
const RETRY_MS: Millis = 2_000;
/** These exclude the attempts during which a node is offline, or another storage command is running. */
const ATTEMPTS = 10;

function captureDeps(client: Cluster['client'], scratch: string | undefined): CaptureDeps {
  return {
    client,
    clock: createClock(),
    scratch,
    incremental: 0,
    isSnapshot: true,
    connect: connectTo,
    report: (line) => printError(line),
    interrupted: new AbortController().signal,
    async readConfig() {
      const { text } = await client.config.show();
      return { text, config: good(text) };
    },
  };
}

export function createCopier({ client, config }: Cluster, scratch: string | undefined): Copier {
  return {
    preview: (guest) => withExport(captureDeps(client, scratch), guest, true, async () => {}),
    async start(order, name) {
      const node = config.nodes.find((one) => one.name === name) ?? fail(`there is no node ${name}`);
      const { point, error } = await startInBackground(
        node,
        await client.status(),
        '--snapshot',
        (program) => {
          const { promise, resolve, reject } = Promise.withResolvers<Reply>();
          const helper = startHelper<Request, Reply>(
            { ...program, detached: true },
            resolve,
            (code, message) => reject(new HostError(code, message)),
          );
          helper.send({ ...order, scratch });
          return promise.finally(() => {
            helper.release();
            if (program.file === 'ssh') helper.child.kill();
          });
        },
      );
      return point ?? fail(`on ${name}, ${error}`);
    },
  };
}

export async function serveSnapshot(client: ControlClient): Promise<number> {
  const requested = Promise.withResolvers<Request | undefined>();
  const command = serveRequests<Request>(SILENCE_MS, requested.resolve);
  command.signal.addEventListener('abort', () => requested.resolve(undefined));
  const request = await requested.promise;
  if (request === undefined) return 1;
  // The operator's session may end before the copy does.
  delete process.env['SSH_AUTH_SOCK'];
  const reply = (message: Reply): void => {
    if (!command.signal.aborted) sendReply(message);
    command.abort();
  };
  const over = new AbortController();
  process.once('SIGTERM', () => over.abort(new HostError('ECANCELED', 'the copy was terminated')));
  void watchPermit(request, over);
  const reporter = createBackupReporter(client, {
    target: SNAPSHOT_TARGET,
    warn: () => {},
    isRequired: true,
  });
  try {
    await reporter.guest(request.guest, async (progress) => {
      try {
        await copy(client, request, over.signal, (point) => reply({ point }), progress);
      } catch (error) {
        // A deletion must not cause a warning.
        if (await isPermitted(request)) throw over.signal.aborted ? over.signal.reason : error;
        reply({ error: DELETED });
      }
      return {};
    });
    return 0;
  } catch (error) {
    reply({ error: errorMessage(error) });
    return 1;
  } finally {
    over.abort();
  }
}

async function isPermitted({ guest, id }: CopyOrder): Promise<boolean> {
  return (await readTextOrEmpty(createFiles(), copyPermit(guest))) === id;
}

async function watchPermit(order: CopyOrder, over: AbortController): Promise<void> {
  for (const clock = createClock(); !over.signal.aborted; await pause(clock, POLL_MS, over.signal))
    if (!(await isPermitted(order))) over.abort(new HostError('ECANCELED', DELETED));
}

function copy(
  client: ControlClient,
  { scratch, ...order }: Request,
  over: AbortSignal,
  started: (point: PointInTime) => void,
  progress: (fraction: number) => void,
): Promise<void> {
  const deps = {
    ...captureDeps(client, scratch),
    allowance: order.allowance,
    interrupted: over,
    report: () => {},
  };
  const ended = new AbortController();
  const lock = ['flock', '--shared', copyLock(order.guest)];
  return withCluster(
    client,
    'read',
    async (current) =>
      copySnapshot(await current(), order, {
        // A disk may be waiting for its turn, so the end of the export alone would not end the work.
        read: (work) =>
          withExport(deps, order.guest, false, (exported, socket, signal) =>
            unlessAborted(work(exported, socket), signal),
          ),
        inTurn: (work) => inTurn(work, ended.signal),
        patiently: (work, isExclusive) => unlessAborted(patiently(client, work, isExclusive, over), over),
        started: ({ time, consistency, warnings }) => started({ time, consistency, warnings }),
        progress,
      }),
    lock,
  ).finally(() => ended.abort());
}

function unlessAborted(work: Promise<void>, signal: AbortSignal): Promise<void> {
  const aborted = Promise.withResolvers<never>();
  signal.addEventListener('abort', () => aborted.reject(signal.reason));
  if (signal.aborted) aborted.reject(signal.reason);
  return Promise.race([work, aborted.promise]);
}

async function patiently(
  client: ControlClient,
  work: (cluster: Cluster) => Promise<void>,
  isExclusive: boolean,
  over: AbortSignal,
): Promise<void> {
  let attempts = 0;
  async function attempt(current: () => Promise<Cluster>): Promise<void> {
    const cluster = await current();
    attempts += 1;
    await work(cluster);
  }
  for (const clock = createClock(); !over.aborted; await pause(clock, RETRY_MS, over)) {
    try {
      return await withCluster(client, 'change', attempt, isExclusive ? STORAGE_LOCK : []);
    } catch (error) {
      if (attempts >= ATTEMPTS) throw error;
    }
  }
}
