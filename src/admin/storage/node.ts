/** A node as the storage commands use it. Failures are thrown as HostError, with the node's name. */
import type { ControlClient } from '#src/api/client.ts';
import { type Clock, errorMessage, HostError, type Millis, type Random } from '#src/base/ports.ts';
import {
  CHUNK_BYTES,
  type Exit,
  NOT_FOUND,
  type RemoteHost,
  type RunOptions,
} from '#src/base/remote-port.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import { listed } from '#src/conditions/format.ts';
import { installCommand, OS_RELEASE, parseDistribution } from '#src/conditions/packages.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';

export interface Cluster {
  readonly config: ClusterConfig;
  readonly nodes: readonly Node[];
  /** The nodes that are fenced or have left, if the command works without them. They are not in `nodes`. */
  readonly absent?: readonly NodeConfig[];
  readonly local: Node;
  readonly client: Pick<
    ControlClient,
    'status' | 'explain' | 'service' | 'config' | 'guests' | 'drbd' | 'backups'
  >;
  /** Applies a cluster.xml that requires a restart of each daemon. Absent if the command changes nothing. */
  readonly applyWithRestarts?: (text: string, why: string) => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  /** The operator, for the history of cluster.xml. */
  readonly who: string;
}

export interface Node extends NodeConfig, Pick<RemoteHost, 'read' | 'append'> {
  /** Returns the standard output, or throws if the program fails. */
  run(argv: readonly string[], options?: RunOptions): Promise<string>;
  /** Like `run`, but returns undefined if the program is not installed. */
  runIfInstalled(argv: readonly string[]): Promise<string | undefined>;
  attempt(argv: readonly string[], options?: RunOptions): Promise<Exit>;
  text(path: string): Promise<string | undefined>;
  write(path: string, data: string | Uint8Array, mode?: number): Promise<void>;
}

export const USUAL: RunOptions = { timeout: 300_000 satisfies Millis };
/** For programs whose duration depends on the size of a disk. */
export const UNLIMITED: RunOptions = {};

/** The Debian packages whose names differ from their programs. */
const PACKAGES: Readonly<Record<string, string>> = {
  drbdadm: 'drbd-utils',
  lvm: 'lvm2',
  lvmlockd: 'lvm2-lockd',
  mformat: 'mtools',
  'mkfs.gfs2': 'gfs2-utils',
  'qemu-img': 'qemu-utils',
  virsh: 'libvirt-clients',
  xorrisofs: 'xorriso',
};

export function fail(message: string): never {
  throw new HostError('EINVAL', message);
}

export function createNode(config: NodeConfig, host: RemoteHost): Node {
  const { name } = config;
  const named = <T>(what: string, work: Promise<T>): Promise<T> =>
    work.catch((error: unknown) => fail(`cannot ${what} on ${name}: ${errorMessage(error)}`));
  const attempt = (argv: readonly string[], options = USUAL): Promise<Exit> =>
    named(`run ${argv[0]}`, host.run(argv, options));

  async function output(
    [file = '', verb = '']: readonly string[],
    { code, stdout, stderr }: Exit,
  ): Promise<string> {
    if (code === 0) return stdout;
    if (code === NOT_FOUND) {
      const install = installCommand(parseDistribution(await node.text(OS_RELEASE)), PACKAGES[file] ?? file);
      fail(`${file} is not installed on ${name}. Run there: ${install}`);
    }
    // DRBD quotes lines of its configuration, which may contain a shared secret.
    const reason = oneLine(createRedactor().redact(stderr.trim() || stdout))
      .trim()
      .replace(/\.$/, '');
    const command = /^[a-z][a-z-]*$/.test(verb) ? `${file} ${verb}` : file;
    return fail(`${command} failed on ${name}: ${abridgedOutput(reason, 600) || `exit code ${code}`}`);
  }

  const node: Node = {
    ...config,
    attempt,
    run: async (argv, options) => output(argv, await attempt(argv, options)),
    async runIfInstalled(argv) {
      const exit = await attempt(argv);
      return exit.code === NOT_FOUND ? undefined : output(argv, exit);
    },
    read: (path, offset) => named(`read ${path}`, host.read(path, offset)),
    async text(path) {
      const data = await node.read(path, 0);
      return data && Buffer.from(data).toString();
    },
    write: (path, data, mode = 0o644) => named(`write ${path}`, host.write(path, Buffer.from(data), mode)),
    append: (path, data) => named(`write ${path}`, host.append(path, data)),
  };
  return node;
}

export function namesOf(items: readonly { readonly name: string }[]): string {
  return listed(items.map(({ name }) => name));
}

export interface FileEntry {
  readonly path: string;
  readonly size: number;
  readonly mode: number;
}

/** Lists the regular files at or below a path, which does not have to exist. */
export async function filesAt(node: Node, path: string): Promise<readonly FileEntry[]> {
  if ((await node.attempt(['test', '-e', path])).code !== 0) return [];
  const text = await node.run(['find', '-L', path, '-maxdepth', '2', '-type', 'f', '-printf', '%s %m %p\\0']);
  return [...text.matchAll(/(\d+) (\d+) ([^\0]+)\0/g)].map(([, size, mode = '', found = '']) => {
    return { path: found, size: Number(size), mode: Number.parseInt(mode, 8) };
  });
}

/** Resolves all links. The paths do not have to exist. */
export async function realPaths(node: Node, paths: readonly string[]): Promise<readonly string[]> {
  return (await node.run(['realpath', '-mz', '--', ...paths])).split('\0').slice(0, -1);
}

/** The file appears under its name only when it is complete. */
export async function copyFile(
  from: Node,
  source: string,
  to: Node,
  { path, mode }: Omit<FileEntry, 'size'>,
): Promise<void> {
  const partial = `${path}.partial`;
  await to.write(partial, '', mode);
  for (let offset = 0; ; offset += CHUNK_BYTES) {
    const data = (await from.read(source, offset)) ?? fail(`${source} does not exist on ${from.name}`);
    await to.append(partial, data);
    if (data.length < CHUNK_BYTES) break;
  }
  await to.run(['mv', '-T', partial, path]);
  await to.run(['sync', '--data', path.slice(0, path.lastIndexOf('/'))]);
}

/** Appends a line to a file, unless the file already contains it. */
export async function addLine(node: Node, path: string, line: string): Promise<void> {
  const text = (await node.text(path)) ?? '';
  if (text.split('\n').includes(line)) return;
  await node.append(path, Buffer.from(`${text === '' || text.endsWith('\n') ? '' : '\n'}${line}\n`));
}

/** The type and the free bytes of the file system that contains a path. */
export async function fileSystemAt(
  node: Node,
  path: string,
): Promise<{ readonly type: string; readonly free: number }> {
  // stat comes first, because it triggers an automount.
  const [blocks = 0, unit = 0] = (await node.run(['stat', '-fc', '%a %S', path])).split(' ').map(Number);
  const mounts = await node.run(['findmnt', '-nro', 'FSTYPE', '--target', path]);
  return { type: mounts.trim().split('\n').at(-1) ?? '', free: blocks * unit };
}

export async function readAll(node: Node, path: string): Promise<Buffer | undefined> {
  const chunks: Uint8Array[] = [];
  for (;;) {
    const chunk = await node.read(path, chunks.length * CHUNK_BYTES);
    if (chunk === undefined) return undefined;
    chunks.push(chunk);
    if (chunk.length < CHUNK_BYTES) return Buffer.concat(chunks);
  }
}
