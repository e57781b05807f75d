/**
 * Captures the output of a command in unlinked files.
 *
 * Files are used instead of pipes because a daemon that the command leaves behind inherits the stream, and would keep a
 * pipe open for its whole life. The files are in memory and are accessed synchronously, so that a hung disk or a
 * blocked thread pool cannot delay a fence agent. output-keeper.ts keeps them small while any process has them open.
 */
import { randomBytes } from 'node:crypto';
import { accessSync, closeSync, constants, fstatSync, openSync, readSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { OUTPUT_LIMIT } from '#src/base/ports.ts';
import { CUT_RUNNING_ABOVE, createOutputKeeper, cutAbove, type OutputFile } from '#src/host/output-keeper.ts';

export interface Capture {
  readonly fd: number;
  /** Returns the output. Beyond `limit` bytes (OUTPUT_LIMIT), only the beginning and the end are kept. */
  text(limit?: number): string;
}

export interface Output {
  readonly stdout: Capture;
  readonly stderr: Capture;
  /** Call when the command starts. */
  begin(): void;
  /** Call when the command has finished or failed to start. */
  close(): void;
  /** Closes the files immediately. Call this only if no process can still have them open. */
  discard(): void;
}

const keeper = createOutputKeeper(10_000);
const HELPER_CHECK_MS = 1_000;

/** Opens both files for a command. Throws the system error if there is no space or no free descriptor. */
export function openOutput(): Output {
  const directory = captureDirectory();
  const files: OutputFile[] = [];
  const close = (): void => {
    for (const file of files) keeper.release(file);
  };
  const capture = (): Capture => {
    const file = openFile(directory);
    files.push(file);
    keeper.reserve(file);
    return { fd: file.fd, text: (limit) => readText(file.fd, limit) };
  };
  const begin = (): void => {
    for (const file of files) keeper.add(file);
  };
  const discard = (): void => {
    for (const file of files) keeper.discard(file);
  };
  try {
    return { stdout: capture(), stderr: capture(), begin, close, discard };
  } catch (error) {
    close();
    throw error;
  }
}

/**
 * Opens the error output of a helper program that runs for as long as the daemon. The keeper would check it 20 times per
 * second, so the file has a name that no keeper adopts.
 */
export function openHelperOutput(): Capture & Pick<Output, 'close'> {
  const { fd } = openFile(captureDirectory(), 'picket-helper');
  const timer = setInterval(() => cutAbove(fd, CUT_RUNNING_ABOVE), HELPER_CHECK_MS).unref();
  return {
    fd,
    text: () => readText(fd),
    close() {
      clearInterval(timer);
      closeSync(fd);
    },
  };
}

function openFile(directory: string, prefix = 'picket'): OutputFile {
  const name = `${prefix}-${randomBytes(9).toString('hex')}`;
  const path = `${directory}/${name}`;
  // With O_APPEND, the writer continues at the new end after a truncation instead of leaving a hole.
  const fd = openSync(
    path,
    constants.O_RDWR | constants.O_CREAT | constants.O_EXCL | constants.O_APPEND,
    0o600,
  );
  unlinkSync(path);
  return { fd, name };
}

function readText(fd: number, limit = OUTPUT_LIMIT): string {
  const { size } = fstatSync(fd);
  if (size === 0) return '';
  if (size <= limit) return readPart(fd, 0, size);
  const half = limit / 2;
  const mark = '\n[... cut ...]\n';
  return readPart(fd, 0, half - mark.length) + mark + readPart(fd, size - half, half);
}

function readPart(fd: number, from: number, length: number): string {
  const buffer = Buffer.alloc(length);
  const count = readSync(fd, buffer, 0, length, from);
  return buffer.toString('utf8', 0, count);
}

function captureDirectory(): string {
  try {
    accessSync('/dev/shm', constants.W_OK);
    return '/dev/shm';
  } catch {
    return tmpdir();
  }
}
