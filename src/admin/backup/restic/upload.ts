/**
 * Streams data into one snapshot, which exists only if the stream was finished.
 *
 * restic saves whatever it has read when its input ends, and a pipe ends when its writer is killed. The input is therefore
 * a socket whose writing end restic also inherits. Closing that end here has no effect, and only shutdown(2) ends the input.
 */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { fail } from '#src/admin/storage/node.ts';
import type { Repository } from './location.ts';
import { checkRestic, startRestic } from './process.ts';

export interface Upload {
  write(data: Uint8Array): Promise<void>;
  /** The snapshot is saved when this resolves. */
  finish(): Promise<void>;
  /** Kills restic, which leaves its lock behind. Later calls of the other methods fail. */
  abort(): Promise<void>;
}

export async function startUpload(repository: Repository, options: readonly string[]): Promise<Upload> {
  const [reader, writer] = await socketPair();
  const restic = startRestic(
    repository,
    ['backup', '--quiet', '--stdin', ...options],
    [reader, 'ignore', 'pipe', writer],
  );
  reader.destroy();
  // The exit status of restic explains a failed write.
  writer.on('error', () => {});
  void restic.exited.then(() => writer.destroy());
  const check = (): Promise<void> => checkRestic(repository, 'write to', restic);
  return {
    async write(data) {
      const error = await new Promise((resolve) => writer.write(data, resolve));
      if (!error) return;
      await check();
      fail(`cannot write to ${repository.location}: restic exited before the end of the backup`);
    },
    finish() {
      writer.end();
      return check();
    },
    abort: restic.kill,
  };
}

/** Node.js has no socketpair(2). */
async function socketPair(): Promise<readonly [reader: Socket, writer: Socket]> {
  const directory = await mkdtemp(`${tmpdir()}/picket-restic-`);
  const server = createServer({ pauseOnConnect: true });
  try {
    await once(server.listen(`${directory}/input`), 'listening');
    const writer = connect(`${directory}/input`);
    const [[reader]] = await Promise.all([once(server, 'connection'), once(writer, 'connect')]);
    return [reader, writer];
  } finally {
    server.close();
    await rm(directory, { recursive: true, force: true });
  }
}
