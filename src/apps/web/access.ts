/**
 * Who may see the page: a link has a token, of which only the hash is kept, with what it allows and until when. So whoever
 * reads the file gets in nowhere.
 */
import { createHash } from 'node:crypto';
import type { Host, Millis } from '#src/host/ports.ts';

/** `look`: see everything. `command`: also give commands. */
export type Right = 'look' | 'command';

export interface Pass {
  readonly right: Right;
  /** User who asked for the link: commands are recorded under this name. */
  readonly who: string;
  /** Wall-clock ms: what is stored has to hold over a restart, and an hour more or less does no harm. */
  readonly expires: Millis;
}

export interface Access {
  /** Name of the cookie: this node's own, as a browser gives all ports of a host the same cookies. */
  readonly cookie: string;
  /** Makes a token. Rejects with HostError when it can't be stored. */
  grant(right: Right, who: string, length: Millis): Promise<{ readonly token: string; readonly pass: Pass }>;
  check(token: string): Pass | undefined;
  /** Makes all tokens void. Rejects with HostError. */
  revoke(): Promise<void>;
  inUse(): boolean;
}

interface Stored {
  readonly cookie: string;
  readonly passes: Readonly<Record<string, Pass>>;
}

export type AccessPorts = Pick<Host, 'clock' | 'random' | 'files' | 'log'>;

const TOKEN_BYTES = 32;
/** More links than anybody needs; the oldest make room. */
const MOST = 200;

/** Goes on from the file at `path`. Rejects with HostError when it can't be read. */
export async function openAccess(path: string, { files, random, clock, log }: AccessPorts): Promise<Access> {
  const found = await files.read(path);
  const stored = found && parse(found);
  if (found !== undefined && stored === undefined)
    log.warn({ path }, 'the file of links is damaged: earlier links are void, new ones work');
  const cookie = stored?.cookie ?? `picket-${hex(random.bytes(4))}`;
  const passes = new Map(Object.entries(stored?.passes ?? {}));
  const isGood = ({ expires }: Pass): boolean => expires > clock.wall();
  const store = async (): Promise<void> => {
    for (const [hash, pass] of passes) if (!isGood(pass) || passes.size > MOST) passes.delete(hash);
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
      return pass !== undefined && isGood(pass) ? pass : undefined;
    },
    async revoke() {
      passes.clear();
      await store();
    },
    inUse: () => [...passes.values()].some(isGood),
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
