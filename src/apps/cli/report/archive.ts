/**
 * Writes the archive with the system's tar. All of it is made in a folder of its own beside the archive's place, which
 * only its owner can enter: whatever fails, that folder is removed, and nothing else was touched.
 */
import { basename, dirname, resolve } from 'node:path';
import { type HostPart, PART_LIMIT, readPart } from '#src/apps/report/host-part.ts';
import { type CommandOutcome, HostError, type Millis } from '#src/host/ports.ts';
import { CliError } from '../run.ts';
import type { ReportPorts } from './ports.ts';

export interface Workshop {
  /** Adds a file to the archive; `name` is its path in there. */
  add(name: string, text: string): Promise<void>;
  /** Reads a part that another node sent in gzip; undefined when it is none. */
  unpack(data: Uint8Array): Promise<HostPart | undefined>;
  /** Puts the archive in its place, and tells its size in bytes. */
  finish(): Promise<number>;
  /** Removes the folder. Never rejects. */
  close(): Promise<void>;
}

const PACK_MS: Millis = 10 * 60_000;
/** JSON is longer than the texts in it. */
const UNPACKED_BYTES = Math.round(1.5 * PART_LIMIT);

/** `output` must not exist yet. The archive holds one folder, `top`. */
export async function openWorkshop(ports: ReportPorts, output: string, top: string): Promise<Workshop> {
  const { files, commands, env, random } = ports;
  const path = resolve(output);
  const place = dirname(path);
  if ((await told(place, files.stat(path))) !== undefined)
    throw new CliError(`${path} exists already: remove it, or give another name with -o`);
  const folder = `${place}/.${basename(path)}.${Buffer.from(random.bytes(6)).toString('hex')}`;
  const known = new Set<string>();
  let unpacked = 0;
  await told(place, makeFolder(`${folder}/${top}`));

  async function makeFolder(wanted: string): Promise<void> {
    if (known.has(wanted)) return;
    await files.makeFolder(wanted, 0o700);
    known.add(wanted);
  }

  async function run(file: string, args: readonly string[]): Promise<void> {
    const outcome = await commands.run({ file, args, env, timeout: PACK_MS });
    if (outcome.kind !== 'exited' || outcome.code !== 0) throw failed(place, file, outcome);
  }

  return {
    async add(name, text) {
      const target = `${folder}/${top}/${name}`;
      await told(place, makeFolder(dirname(target)));
      await told(place, files.append(target, Buffer.from(text), { sync: false }));
    },
    async unpack(data) {
      const packed = `${folder}/part-${++unpacked}`;
      await told(place, files.append(`${packed}.gz`, data, { sync: false }));
      await run('sh', ['-c', 'gzip -dc "$0.gz" | head -c "$1" >"$0"', packed, String(UNPACKED_BYTES)]);
      const text = await told(place, files.read(packed));
      await files.remove(packed);
      await files.remove(`${packed}.gz`);
      return text === undefined ? undefined : readPart(Buffer.from(text).toString('utf8'));
    },
    async finish() {
      const archive = `${folder}/archive`;
      // Made before tar opens it, which would let others read it.
      await told(place, files.append(archive, new Uint8Array(), { sync: false }));
      const owner = ['--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go='];
      await run('tar', ['-C', folder, ...owner, '-czf', archive, '--', top]);
      const size = (await told(place, files.stat(archive)))?.size ?? 0;
      await told(place, files.rename(archive, path));
      return size;
    },
    async close() {
      await commands.run({ file: 'rm', args: ['-rf', '--', folder], env, timeout: PACK_MS });
    },
  };
}

async function told<T>(place: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof HostError && isFull(error.code)) throw full(place);
    throw error;
  }
}

function isFull(code: string): boolean {
  return code === 'ENOSPC' || code === 'EDQUOT';
}

function full(place: string): CliError {
  return new CliError(
    `no space left in ${place} for the report; nothing was kept of it. Write it elsewhere with -o FILE`,
  );
}

function failed(place: string, program: string, outcome: CommandOutcome): CliError {
  if (outcome.kind === 'not-started') return new CliError(outcome.reason);
  if (/no space left|quota exceeded/i.test(outcome.stderr)) return full(place);
  const words = outcome.stderr.trim().split('\n')[0] ?? '';
  return new CliError(`${program} could not write the report: ${words === '' ? outcome.kind : words}`);
}
