/**
 * Holds the output of a command in files without a name.
 *
 * A file, not a pipe: a daemon that the command leaves behind inherits the stream, and a pipe would stay open for the
 * daemon's whole life. The file is in memory and is handled synchronously, so that a hung disk, or a thread pool full
 * of calls to it, cannot delay a fence agent. While anybody has it, it is kept small (output-keeper.ts).
 */
import { randomBytes } from 'node:crypto';
import { accessSync, constants, fstatSync, openSync, readSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { createOutputKeeper, type OutputFile } from '#src/host/output-keeper.ts';
import { OUTPUT_LIMIT } from '#src/host/ports.ts';

export interface Capture {
  readonly fd: number;
  /** The text that was written, at most OUTPUT_LIMIT bytes of it: the beginning and the end. */
  text(): string;
}

export interface Output {
  readonly stdout: Capture;
  readonly stderr: Capture;
  /** To be called when a command begins to write there. */
  begin(): void;
  /** To be called when that is over, or none has begun. */
  close(): void;
}

const keeper = createOutputKeeper(10_000);

/** Opens the two files of a command. Throws the system's error when none can be made (no space, no descriptors). */
export function openOutput(): Output {
  const folder = captureFolder();
  const files: OutputFile[] = [];
  const close = (): void => {
    for (const file of files) keeper.release(file);
  };
  const capture = (): Capture => {
    const file = openFile(folder);
    files.push(file);
    keeper.reserve(file);
    return { fd: file.fd, text: () => readText(file.fd) };
  };
  const begin = (): void => {
    for (const file of files) keeper.add(file);
  };
  try {
    return { stdout: capture(), stderr: capture(), begin, close };
  } catch (error) {
    close();
    throw error;
  }
}

function openFile(folder: string): OutputFile {
  const name = `picket-${randomBytes(9).toString('hex')}`;
  const path = `${folder}/${name}`;
  // O_APPEND: after a cut the writer goes on at the new end instead of leaving a hole.
  const fd = openSync(
    path,
    constants.O_RDWR | constants.O_CREAT | constants.O_EXCL | constants.O_APPEND,
    0o600,
  );
  unlinkSync(path);
  return { fd, name };
}

function readText(fd: number): string {
  const { size } = fstatSync(fd);
  if (size === 0) return '';
  if (size <= OUTPUT_LIMIT) return readPart(fd, 0, size);
  const half = OUTPUT_LIMIT / 2;
  const mark = '\n[... cut ...]\n';
  return readPart(fd, 0, half - mark.length) + mark + readPart(fd, size - half, half);
}

function readPart(fd: number, from: number, length: number): string {
  const buffer = Buffer.alloc(length);
  const count = readSync(fd, buffer, 0, length, from);
  return buffer.toString('utf8', 0, count);
}

function captureFolder(): string {
  try {
    accessSync('/dev/shm', constants.W_OK);
    return '/dev/shm';
  } catch {
    return tmpdir();
  }
}
