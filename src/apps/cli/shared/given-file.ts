/** Reads the files specified on the command line. */
import type { Files } from '#src/base/ports.ts';
import { LONGEST_CONFIG, TOO_LONG_HINT, tooLong } from '#src/base/size.ts';
import { decodeText } from '#src/base/xml/decode.ts';
import { CliError } from './run.ts';

export interface GivenFile {
  /** The text exactly as the daemon would read it, so that the digests match. */
  readonly text: string;
  readonly mode: number;
}

/** Returns undefined if the file does not exist. Throws CliError or HostError if it cannot be a cluster.xml. */
export async function findConfig(files: Files, path: string): Promise<GivenFile | undefined> {
  const stat = await files.stat(path);
  if (stat === undefined) return undefined;
  if (stat.kind === 'directory') throw new CliError(`${path} is a directory. Specify a file`);
  // A UTF-16 file is twice the size of its UTF-8 text.
  if (stat.size > 2 * LONGEST_CONFIG + 2) checkSize(path, stat.size);
  const bytes = await files.read(path);
  if (bytes === undefined) return undefined;
  const text = decodeText(bytes);
  checkSize(path, Buffer.byteLength(text));
  return { text, mode: stat.mode };
}

export async function readConfig(files: Files, path: string): Promise<string> {
  const found = await findConfig(files, path);
  if (found === undefined) throw new CliError(`${path} does not exist`);
  return found.text;
}

function checkSize(path: string, size: number): void {
  const long = tooLong(size);
  if (long !== undefined) throw new CliError(`${path}: ${long} (${TOO_LONG_HINT})`);
}
