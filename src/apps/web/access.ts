/**
 * The local links, which only this node accepts. They work without picketd and without quorum. Each link contains a
 * token, which is stored only as a hash, so reading the file does not grant access.
 */
import type { WebLink } from '#src/api/types/web-links.ts';
import { checksum } from '#src/base/checksum.ts';
import { parseJson } from '#src/base/json.ts';
import type { Host, Millis } from '#src/base/ports.ts';

/** `look` is read-only access. `command` also allows running commands. */
export type Right = WebLink['right'];

/** A valid link. Only a link of the cluster has the `node` that issued it. */
export type Pass = WebLink & { readonly node?: string };

/** Released versions do not store `by`. */
type StoredPass = Pick<Pass, 'right' | 'who' | 'expires'> & { readonly by?: string };

export interface Access {
  /** The cookie name is unique to this node, because a browser shares cookies among all ports of a host. */
  readonly cookie: string;
  /** Creates a token. Rejects with HostError if it cannot be stored. */
  grant(
    right: Right,
    who: string,
    length: Millis,
    by?: string,
  ): Promise<{ readonly token: string; readonly pass: Pass }>;
  check(token: string): Pass | undefined;
  list(): readonly Pass[];
  /** Revokes the links with that ID or name, or all links, and returns them. Rejects with HostError. */
  revoke(match?: string): Promise<readonly Pass[]>;
}

interface Stored {
  readonly cookie: string;
  readonly passes: Readonly<Record<string, StoredPass>>;
}

export type AccessPorts = Pick<Host, 'clock' | 'random' | 'files' | 'log'>;

const TOKEN_BYTES = 32;
/** Maximum number of links. The oldest are evicted first. */
const MAX_LINKS = 200;

/** Loads the links from the file at `path`. Rejects with HostError if it is unreadable. */
export async function openAccess(path: string, { files, random, clock, log }: AccessPorts): Promise<Access> {
  const found = await files.read(path);
  const stored = found && parse(found);
  if (found !== undefined && stored === undefined)
    log.warn({ path }, 'the links file is damaged; existing links are invalid, but new links will work');
  const cookie = stored?.cookie ?? `picket-${Buffer.from(random.bytes(4)).toString('hex')}`;
  const passes = new Map(Object.entries(stored?.passes ?? {}));
  const isValid = ({ expires }: StoredPass): boolean => expires > clock.wall();
  const store = async (): Promise<void> => {
    for (const [hash, pass] of passes) if (!isValid(pass) || passes.size > MAX_LINKS) passes.delete(hash);
    const text = JSON.stringify({ cookie, passes: Object.fromEntries(passes) } satisfies Stored);
    await files.writeDurably(path, new TextEncoder().encode(text), 0o600);
  };
  const list = (): readonly Pass[] => [...passes].map(([hash, pass]) => passOf(hash, pass)).filter(isValid);
  return {
    cookie,
    async grant(right, who, length, by = who) {
      const { token, tokenHash } = newToken(random);
      const pass = { right, who, by, expires: Math.round(clock.wall() + length) };
      passes.set(tokenHash, pass);
      await store();
      return { token, pass: passOf(tokenHash, pass) };
    },
    check(token) {
      const hash = checksum(token);
      const pass = passes.get(hash);
      return pass !== undefined && isValid(pass) ? passOf(hash, pass) : undefined;
    },
    list,
    async revoke(match) {
      const revoked = list().filter(({ id, who }) => match === undefined || match === id || match === who);
      for (const hash of passes.keys()) if (revoked.some(({ id }) => id === idOf(hash))) passes.delete(hash);
      await store();
      return revoked;
    },
  };
}

export function newToken(random: Host['random']): {
  readonly token: string;
  readonly tokenHash: string;
  readonly id: string;
} {
  const token = Buffer.from(random.bytes(TOKEN_BYTES)).toString('base64url');
  const tokenHash = checksum(token);
  return { token, tokenHash, id: idOf(tokenHash) };
}

/** The ID is public, so it is not a part of the hash. */
function idOf(hash: string): string {
  return checksum(hash).slice(0, 8);
}

function passOf(hash: string, { right, who, by = who, expires }: StoredPass): Pass {
  return { id: idOf(hash), who, right, by, expires: Math.round(expires) };
}

function parse(data: Uint8Array): Stored | undefined {
  return parseJson(Buffer.from(data).toString('utf8'), (value) => {
    const { cookie, passes } = value as Partial<Stored>;
    if (typeof cookie !== 'string' || !/^picket-[0-9a-f]+$/.test(cookie)) return undefined;
    return Object.values(passes ?? {}).every(isPass) ? { cookie, passes: passes ?? {} } : undefined;
  });
}

function isPass(value: Partial<StoredPass> | null): boolean {
  const isRight = value?.right === 'look' || value?.right === 'command';
  return isRight && typeof value.who === 'string' && typeof value.expires === 'number';
}
