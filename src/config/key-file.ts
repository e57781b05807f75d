/**
 * The cluster keys. Read access to this file is enough to power off every node, so the file is rejected if other users
 * can read it. Messages never contain any part of a key.
 */
import { type Files, HostError, type Random, readText } from '#src/base/ports.ts';
import { advise } from '#src/conditions/advise.ts';
import type { Step } from '#src/conditions/step.ts';

export interface Key {
  /** 0 to 255. Sent unencrypted, so that keys can be rotated while the cluster is running. */
  readonly id: number;
  readonly secret: Uint8Array;
  /** Set on the new key of a rotation until the old keys are removed. */
  readonly isNew?: boolean;
}

export type KeyResult =
  /** The first key is used for sending. All keys are accepted. */
  { readonly ok: true; readonly keys: readonly Key[] } | Refusal;

type Refusal = { readonly ok: false } & KeyProblem;

export interface KeyProblem {
  /** The problem and its remedy, in one line. */
  readonly problem: string;
  /** The problem without its remedy. */
  readonly summary: string;
  /** Empty if the file must be replaced. */
  readonly steps: readonly Step[];
}

/** The minimum key length in characters: 16 bytes in hex. */
const SHORTEST = 32;
const SIZE_LIMIT = 64 * 1024;
export const NEW_KEY_BYTES = 32;

/**
 * Reads a key file with `ID KEY` lines, or a single line with only a key, whose ID is 1. `#` starts a comment. KEY is
 * hex if it has only hex digits, otherwise base64. The file must be owned by root or `uid`, with no group or other
 * access.
 */
export async function loadKey(files: Files, path: string, uid: number): Promise<KeyResult> {
  const text = await readKeyFile(files, path, uid, keygenHint(path));
  return typeof text === 'string' ? parseKeys(text, path) : text;
}

/** Returns the text if the file is private. `replace` is the remedy for a file that is missing or is no key file. */
export async function readKeyFile(
  files: Files,
  path: string,
  uid: number,
  replace: string,
): Promise<string | Refusal> {
  try {
    const stat = await files.stat(path);
    if (stat === undefined) return refuse(`key file ${path} is missing`, replace);
    if (stat.kind !== 'file') return refuse(`key file ${path} is not a regular file`, replace);
    if (stat.uid !== 0 && stat.uid !== uid) {
      return refuse(`key file ${path} is owned by user ${stat.uid}, who could modify it`, {
        command: ['chown', 'root', path],
      });
    }
    if ((stat.mode & 0o077) !== 0) {
      const mode = (stat.mode & 0o777).toString(8).padStart(4, '0');
      return refuse(`key file ${path} is accessible by group or others (mode ${mode})`, {
        command: ['chmod', '600', path],
      });
    }
    if (stat.size > SIZE_LIMIT)
      return refuse(
        `key file ${path} is ${stat.size} bytes, which exceeds the limit of ${SIZE_LIMIT}`,
        replace,
      );
    return (await readText(files, path)) ?? refuse(`key file ${path} is missing`, replace);
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    const problem = `key file ${path} cannot be read (${error.message})`;
    return { ok: false, problem, summary: problem, steps: [] };
  }
}

/** The ID of a key that has no explicit ID. Many clusters use it, so it identifies no particular key. */
export const COMMON_ID = 1;

/**
 * Returns a 256-bit key, or undefined if all IDs are taken. The ID is also random, so that a node that cannot decrypt a
 * peer's datagrams can distinguish an unknown key from a different cluster name.
 */
export function randomKey(random: Random, taken: readonly number[]): Key | undefined {
  const free = Array.from({ length: 256 }, (_, id) => id).filter(
    (id) => id > COMMON_ID && !taken.includes(id),
  );
  if (free.length === 0) return undefined;
  return { secret: random.bytes(NEW_KEY_BYTES), id: free[random.below(free.length)] as number };
}

/** Returns the text of a key file. `newId` marks the new key of an unfinished rotation. */
export function formatKeys(keys: readonly Key[]): string {
  const lines = keys.map(
    ({ id, secret, isNew }) =>
      `${id} ${Buffer.from(secret).toString('hex')}${isNew ? ' # new key of picket key rotate' : ''}\n`,
  );
  return `# Picket's key. Use the same file on every node, with mode 0600. To change it, run: picket key rotate\n${lines.join('')}`;
}

/** Returns the ID that `formatKeys` has marked. */
function newKeyId(text: string): number | undefined {
  const id = /^(\d+) \w+ # new key of picket key rotate$/m.exec(text)?.[1];
  return id === undefined ? undefined : Number(id);
}

/** Exported for tests and tools that already have the text. `path` is used only in messages. */
export function parseKeys(text: string, path: string): KeyResult {
  const keys: Key[] = [];
  const lines = text.replace(/^\uFEFF/, '').split(/\r?\n/);
  for (const [index, line] of lines.entries()) {
    const fields = line.replace(/#.*/, '').trim().split(/\s+/);
    if (fields[0] === '') continue;
    const where = `key file ${path}, line ${index + 1}`;
    const [id, secret] = fields.length === 1 ? ['1', fields[0]] : fields;
    if (id === 'witness') return refuse(`${where}: this key is only valid on the witness`, keygenHint(path));
    if (fields.length > 2 || id === undefined || secret === undefined)
      return refuse(`${where}: expected ID KEY`, keygenHint(path));
    if (!/^\d{1,3}$/.test(id) || Number(id) > 255)
      return refuse(`${where}: the ID must be from 0 to 255`, keygenHint(path));
    if (keys.some((key) => key.id === Number(id)))
      return refuse(`${where}: key ${id} is defined twice`, 'give each key a unique ID');
    if (secret.length < SHORTEST)
      return refuse(`${where}: the key is shorter than ${SHORTEST} characters`, keygenHint(path));
    const bytes = decode(secret);
    if (bytes === undefined) return refuse(`${where}: the key is neither hex nor base64`, keygenHint(path));
    keys.push({ id: Number(id), secret: bytes, ...(Number(id) === newKeyId(text) && { isNew: true }) });
  }
  return keys.length === 0
    ? refuse(`key file ${path} contains no key`, keygenHint(path))
    : { ok: true, keys };
}

function decode(secret: string): Uint8Array | undefined {
  if (/^[0-9a-f]+$/i.test(secret))
    return secret.length % 2 === 0 ? new Uint8Array(Buffer.from(secret, 'hex')) : undefined;
  if (!/^[\w+/-]+={0,2}$/.test(secret)) return undefined;
  return new Uint8Array(Buffer.from(secret, 'base64'));
}

function keygenHint(path: string): string {
  return `copy it from a cluster node; only if no node has a key yet, create one with picket keygen ${path}`;
}

function refuse(summary: string, remedy: string | Step): Refusal {
  const { text: problem, steps } = advise`${summary} (${remedy})`;
  return { ok: false, problem, summary, steps };
}
