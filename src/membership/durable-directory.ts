/**
 * The directory for files that a node must not lose. It also holds a ballast file that is deleted when the disk is
 * full, so that a failover does not fail for lack of a few kilobytes.
 */
import { type Files, HostError, type Log } from '#src/host/ports.ts';

export interface DurableDirectory {
  readonly path: string;
  /** Replaces a file and resolves when it is on disk. Rejects with HostError, leaving the old content intact. */
  write(name: string, data: Uint8Array): Promise<void>;
  /** Creates the ballast file if there is space, and resolves with true if it exists. Call it periodically. */
  createBallast(): Promise<boolean>;
  /** The disk was full, and the ballast file has not been created since. */
  readonly full: boolean;
}

const BALLAST = 'ballast';
/** Room for several ledgers of a thousand services. */
const BALLAST_BYTES = 2 * 1024 * 1024;

let ballastBytes: Uint8Array | undefined;

/** Returns the content of the ballast file. The buffer is cached, because untouched zero pages use no memory. */
function zeros(): Uint8Array {
  ballastBytes ??= new Uint8Array(BALLAST_BYTES);
  return ballastBytes;
}

export function createDurableDirectory(files: Files, path: string, log: Log): DurableDirectory {
  const ballast = `${path}/${BALLAST}`;
  let laid = false;
  let full = false;
  /** Whether the missing ballast file has already been logged. */
  let logged = false;
  let laying: Promise<unknown> = Promise.resolve();

  async function lay(): Promise<boolean> {
    if (laid) return true;
    try {
      const there = await files.stat(ballast);
      if (there?.size !== BALLAST_BYTES) await files.writeDurably(ballast, zeros(), 0o600);
      laid = true;
      full = false;
      logged = false;
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      full = true;
      await files.remove(ballast);
    }
    return laid;
  }

  /** Removes the ballast file, or throws `why` if it does not exist. */
  async function releaseBallast(file: string, why: unknown): Promise<void> {
    // An operator may have deleted the file to free space. It must be recreated in that case too.
    laid = false;
    if ((await files.stat(ballast)) === undefined) {
      if (!logged) log.error({ file }, 'cannot write state because the disk is full; free up disk space');
      logged = true;
      throw why;
    }
    log.error({ file, ballast }, 'the disk is full; deleting the ballast file to free space');
    await files.remove(ballast);
  }

  return {
    path,
    async write(name, data) {
      const file = `${path}/${name}`;
      try {
        await files.writeDurably(file, data, 0o600);
      } catch (error) {
        if (!isDiskFull(error)) throw error;
        full = true;
        // The disk may be full because the ballast file is being written.
        await laying;
        await releaseBallast(file, error);
        await files.writeDurably(file, data, 0o600);
      }
    },
    createBallast() {
      const laid = lay();
      laying = laid.catch(() => undefined);
      return laid;
    },
    get full() {
      return full;
    },
  };
}

function isDiskFull(error: unknown): boolean {
  return error instanceof HostError && (error.code === 'ENOSPC' || error.code === 'EDQUOT');
}
