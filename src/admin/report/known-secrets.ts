/** Collects the secrets that may appear in a host's logs, so that they can be redacted. */
import type { Files } from '#src/base/ports.ts';
import { partsText } from '#src/base/secrets/secret-parts.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { secretsOf } from '#src/config/secrets/redactor.ts';
import { secretAttributes } from '#src/config/secrets/secrets.ts';

export interface Places {
  /** This host's cluster.xml. */
  readonly config: string;
  /** The daemon's directory for persistent state. */
  readonly state: string;
  /** /etc and /sys, except in tests. */
  readonly etc: string;
  readonly sys: string;
}

/** Attributes that refer to a secret file, such as `auth`, `identity_file`, `passwd_file` and `ssh_key`. */
const FILE_WITH_SECRET = /([\w:.-]+)\s*=\s*(?:"(\/[^"]+)"|'(\/[^']+)')/g;
const NAMES_SECRET_FILE = /auth|key|pass|pwd|secret|token|identity|cred/i;
const DEFAULT_KEY = '/etc/picket/authkey';
/** A larger file is assumed not to be a key file. */
const KEY_FILE_LIMIT = 64 * 1024;
const SHORTEST_LINE = 6;

export async function knownSecrets(
  files: Pick<Files, 'read' | 'list' | 'stat'>,
  { config, state, etc }: Places,
  agents: AgentRegistry,
): Promise<readonly string[]> {
  const secret = secretAttributes(agents);
  const directories = [
    `${state}/config`,
    `${state}/guests`,
    `${state}/guests/definitions`,
    `${etc}/libvirt/qemu`,
  ];
  const markup = await texts([
    config,
    `${config}.old`,
    ...(await inDirectories(directories, /\.xml$|^[0-9a-f]{16,}$/)),
  ]);
  const plain = await texts([
    ...[`${etc}/drbd.conf`, `${etc}/libvirt/qemu.conf`, `${etc}/multipath.conf`, `${etc}/iscsi/iscsid.conf`],
    ...(await inDirectories([`${etc}/drbd.d`], /\.(?:res|conf)$/)),
  ]);
  const named = markup.flatMap((text) =>
    [...text.matchAll(FILE_WITH_SECRET)].flatMap(([, name = '', one, other]) =>
      NAMES_SECRET_FILE.test(name) && !name.endsWith('script') ? [one ?? other ?? ''] : [],
    ),
  );
  const keys = await texts([
    ...new Set([DEFAULT_KEY, ...named]),
    ...(await inDirectories([`${etc}/libvirt/secrets`], /\.base64$/)),
  ]);
  return [
    ...markup.flatMap((text) => secretsOf(text, secret)),
    ...plain.flatMap(settingsSecrets),
    ...keys.flatMap(keyFileSecrets),
  ];

  async function inDirectories(paths: readonly string[], wanted: RegExp): Promise<readonly string[]> {
    const found = await Promise.all(
      paths.map(async (path) => {
        const names = await files.list(path).catch(() => []);
        return names.filter((name) => wanted.test(name)).map((name) => `${path}/${name}`);
      }),
    );
    return found.flat();
  }

  async function texts(paths: readonly string[]): Promise<readonly string[]> {
    const read = await Promise.all(paths.map((path) => readSmall(path).catch(() => undefined)));
    return read.flatMap((bytes) => (bytes === undefined ? [] : [Buffer.from(bytes).toString('utf8')]));
  }

  async function readSmall(path: string): Promise<Uint8Array | undefined> {
    const stat = await files.stat(path);
    const most = path.endsWith('.xml') ? Number.POSITIVE_INFINITY : 16 * KEY_FILE_LIMIT;
    return stat?.kind === 'file' && stat.size <= most ? await files.read(path) : undefined;
  }
}

/** Finds secrets in another program's configuration, such as `shared-secret "x";` or `vnc_password = "x"`. */
function settingsSecrets(text: string): readonly string[] {
  return text.split('\n').flatMap((line) => {
    const plain = line.replace(/\s*=\s*/, '=');
    return partsText(plain).map(({ index, length }) => plain.slice(index, index + length));
  });
}

/** Returns the lines and tokens of a key file, and the base64 encoding of each hex key. */
function keyFileSecrets(text: string): readonly string[] {
  if (text.length > KEY_FILE_LIMIT) return [];
  const lines = text.split('\n').filter((line) => !line.startsWith('#') && !line.startsWith('-----'));
  const tokens = lines.flatMap((line) => [line.trim(), ...line.trim().split(/\s+/)]);
  const keys = tokens.filter((token) => /^(?:[0-9a-f]{2}){16,}$/i.test(token));
  return [
    ...tokens.filter((token) => token.length >= SHORTEST_LINE),
    ...keys.map((key) => Buffer.from(key, 'hex').toString('base64').replaceAll('=', '')),
  ];
}
