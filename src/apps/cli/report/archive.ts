/**
 * Writes the archive with the system's tar. It is assembled in a private directory next to the output file, so a
 * failure only requires removing that directory.
 */
import { basename, dirname, resolve } from 'node:path';
import { type HostPart, PART_LIMIT, readPart } from '#src/admin/report/host-part.ts';
import { type CommandOutcome, HostError, type Millis } from '#src/base/ports.ts';
import { CliError } from '../shared/run.ts';
import type { ReportPorts } from './ports.ts';

export interface ArchiveBuilder {
  /** Adds a file. `name` is its path inside the archive. */
  add(name: string, text: string): Promise<void>;
  /** Unpacks another node's gzipped part. Returns undefined if the data is invalid. */
  unpack(data: Uint8Array): Promise<HostPart | undefined>;
  /** Moves the archive to the output path and returns its size in bytes. */
  finish(): Promise<number>;
  /** Removes the temporary directory. Never rejects. */
  close(): Promise<void>;
}

const PACK_MS: Millis = 10 * 60_000;
/** JSON encoding makes a part larger than the text that it contains. */
const UNPACKED_BYTES = Math.round(1.5 * PART_LIMIT);

/** `output` must not exist yet. The archive contains a single directory, `top`. */
export async function openArchiveBuilder(
  ports: ReportPorts,
  output: string,
  top: string,
): Promise<ArchiveBuilder> {
  const { files, commands, env, random } = ports;
  const path = resolve(output);
  const place = dirname(path);
  if ((await withSpaceCheck(place, files.stat(path))) !== undefined)
    throw new CliError(`${path} already exists. Remove it, or specify a different name with -o`);
  const directory = `${place}/.${basename(path)}.${Buffer.from(random.bytes(6)).toString('hex')}`;
  const known = new Set<string>();
  let unpacked = 0;
  await withSpaceCheck(place, makeDirectory(`${directory}/${top}`));

  async function makeDirectory(wanted: string): Promise<void> {
    if (known.has(wanted)) return;
    await files.makeDirectory(wanted, 0o700);
    known.add(wanted);
  }

  async function run(file: string, args: readonly string[]): Promise<void> {
    const outcome = await commands.run({ file, args, env, timeout: PACK_MS });
    if (outcome.kind !== 'exited' || outcome.code !== 0) throw failed(place, file, outcome);
  }

  return {
    async add(name, text) {
      const target = `${directory}/${top}/${name}`;
      await withSpaceCheck(place, makeDirectory(dirname(target)));
      await withSpaceCheck(place, files.append(target, Buffer.from(text), { sync: false }));
    },
    async unpack(data) {
      const packed = `${directory}/part-${++unpacked}`;
      await withSpaceCheck(place, files.append(`${packed}.gz`, data, { sync: false }));
      await run('sh', ['-c', 'gzip -dc "$0.gz" | head -c "$1" >"$0"', packed, String(UNPACKED_BYTES)]);
      const text = await withSpaceCheck(place, files.read(packed));
      await files.remove(packed);
      await files.remove(`${packed}.gz`);
      return text === undefined ? undefined : readPart(Buffer.from(text).toString('utf8'));
    },
    async finish() {
      const archive = `${directory}/archive`;
      // The file is created first, because tar would make it readable by other users.
      await withSpaceCheck(place, files.append(archive, new Uint8Array(), { sync: false }));
      const owner = ['--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go='];
      await run('tar', ['-C', directory, ...owner, '-czf', archive, '--', top]);
      const size = (await withSpaceCheck(place, files.stat(archive)))?.size ?? 0;
      await withSpaceCheck(place, files.rename(archive, path));
      return size;
    },
    async close() {
      await commands.run({ file: 'rm', args: ['-rf', '--', directory], env, timeout: PACK_MS });
    },
  };
}

async function withSpaceCheck<T>(place: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof HostError && ['ENOSPC', 'EDQUOT'].includes(error.code)) throw full(place);
    throw error;
  }
}

function full(place: string): CliError {
  return new CliError(
    `not enough space in ${place} for the report, so it was discarded. Use -o FILE to write it elsewhere`,
  );
}

function failed(place: string, program: string, outcome: CommandOutcome): CliError {
  if (outcome.kind === 'not-started') return new CliError(outcome.reason);
  if (/no space left|quota exceeded/i.test(outcome.stderr)) return full(place);
  const message = outcome.stderr.trim().split('\n')[0] ?? '';
  return new CliError(`${program} could not write the report: ${message === '' ? outcome.kind : message}`);
}
