/**
 * Access control for the page. Each link contains a token, which is stored only as a hash, together with its permission
 * and expiry time. Reading the file therefore does not grant access.
 */
import { createHash } from 'node:crypto';
import type { Host, Millis } from '#src/host/ports.ts';

/** `look` is read-only access. `command` also allows running commands. */
export type Right = 'look' | 'command';

export interface Pass {
  readonly right: Right;
  /** The user who requested the link. Commands are recorded under this name. */
  readonly who: string;
  /** Wall-clock ms, because the expiry must survive a restart. A clock error of an hour is harmless here. */
  readonly expires: Millis;
}

export interface Access {
  /** The cookie name is unique to this node, because a browser shares cookies among all ports of a host. */
  readonly cookie: string;
  /** Creates a token. Rejects with HostError if it cannot be stored. */
  grant(right: Right, who: string, length: Millis): Promise<{ readonly token: string; readonly pass: Pass }>;
  check(token: string): Pass | undefined;
  /** Revokes all tokens. Rejects with HostError. */
  revoke(): Promise<void>;
  inUse(): boolean;
}

interface Stored {
  readonly cookie: string;
  readonly passes: Readonly<Record<string, Pass>>;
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
  const cookie = stored?.cookie ?? `picket-${hex(random.bytes(4))}`;
  const passes = new Map(Object.entries(stored?.passes ?? {}));
  const isValid = ({ expires }: Pass): boolean => expires > clock.wall();
  const store = async (): Promise<void> => {
    for (const [hash, pass] of passes) if (!isValid(pass) || passes.size > MAX_LINKS) passes.delete(hash);
    const text = JSON.stringify({ cookie, passes: Object.fromEntries(passes) } satisfies Stored);
    await files.writeDurably(path, new TextEncoder().encode(text), 0o600);
  };
  return {
    cookie,
    async grant(right, who, length) {
      const token = Buffer.from(random.bytes(TOKEN_BYTES)).toString('base64url');
      const pass = { right, who, expires: clock.wall() + length };
      passes.set(hashOf(token), pass);
      await store();
      return { token, pass };
    },
    check(token) {
      const pass = passes.get(hashOf(token));
      return pass !== undefined && isValid(pass) ? pass : undefined;
    },
    async revoke() {
      passes.clear();
      await store();
    },
    inUse: () => [...passes.values()].some(isValid),
  };
}

function hashOf(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

function parse(data: Uint8Array): Stored | undefined {
  try {
    const { cookie, passes } = JSON.parse(Buffer.from(data).toString('utf8')) as Partial<Stored>;
    if (typeof cookie !== 'string' || !/^picket-[0-9a-f]+$/.test(cookie)) return undefined;
    return Object.values(passes ?? {}).every(isPass) ? { cookie, passes: passes ?? {} } : undefined;
  } catch {
    return undefined;
  }
}

function isPass(value: Partial<Pass> | null): boolean {
  const isRight = value?.right === 'look' || value?.right === 'command';
  return isRight && typeof value.who === 'string' && typeof value.expires === 'number';
}
