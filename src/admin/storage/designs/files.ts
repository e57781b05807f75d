/**
 * Disks that are raw files in the `picket` directory of a shared file system. The tags of NAME.raw are stored in NAME.tags,
 * which is written first and removed last.
 */
import { type FileEntry, fail, filesAt, type Node, UNLIMITED } from '../node.ts';
import { type Report, type Step, settled } from '../plan.ts';
import { sizeText } from '../values.ts';
import { awaitsCopy, type Disk, type DiskHandle, type Pool, type Storage } from './design.ts';

export interface FileSystem {
  readonly design: 'gfs2' | 'directory';
  readonly node: Node;
  /** The name of the pool. */
  readonly root: string;
  readonly free: number;
  /** The service that mounts the file system on all nodes, if there is one. */
  readonly depend: string | undefined;
  /** Extends an existing file. It reserves the space if possible, because a full file system would pause all guests. */
  allocate(path: string, start: number, end: number, report: Report): Promise<void>;
  requireMounted?(nodes: readonly Node[]): Promise<void>;
  sizeOn?(node: Node, path: string): Promise<number>;
}

interface Listed extends FileSystem {
  readonly directory: string;
  readonly files: readonly FileEntry[];
}

export const directoryOf = (root: string): string => `${root}/picket`;

export async function fileStorage(systems: readonly FileSystem[]): Promise<Storage> {
  const pools: Pool[] = [];
  const disks: Disk[] = [];
  for (const one of systems) {
    const directory = directoryOf(one.root);
    const system = { ...one, directory, files: await filesAt(one.node, directory) };
    const names = system.files.flatMap(
      ({ path }) => /^\/([^/]+)\.(?:raw|tags)$/.exec(path.slice(directory.length))?.[1] ?? [],
    );
    let { free } = system;
    for (const name of new Set(names)) {
      const disk = await diskOf(system, name);
      disks.push(disk);
      if (system.design === 'gfs2' && awaitsCopy(disk)) free = Math.max(0, free - disk.size);
    }
    pools.push(poolOf({ ...system, free }));
  }
  return { pools, disks };
}

const tagFile = ({ directory }: Listed, name: string): string => `${directory}/${name}.tags`;
const sizeOf = (files: readonly FileEntry[], path: string): number =>
  files.find((file) => file.path === path)?.size ?? 0;

async function readTags(system: Listed, name: string): Promise<readonly string[]> {
  return (await system.node.text(tagFile(system, name)))?.match(/.+/g) ?? [];
}

async function writeTags(system: Listed, name: string, tags: readonly string[]): Promise<void> {
  // A write would create the directory below an empty mount point.
  await system.requireMounted?.([system.node]);
  await system.node.write(tagFile(system, name), `${tags.join('\n')}\n`);
}

function handleOf(system: Listed, name: string): DiskHandle {
  return {
    path: `${system.directory}/${name}.raw`,
    service: system.depend === undefined ? {} : { attributes: { depend: system.depend } },
    async setTag(tag, isSet) {
      const others = (await readTags(system, name)).filter((one) => one !== tag);
      await writeTags(system, name, isSet ? [...others, tag] : others);
    },
  };
}

function allocation(
  { node, root, free, files, allocate }: Listed,
  path: string,
  start: number,
  size: number,
): Step {
  const needed = size - sizeOf(files, path);
  if (needed > free)
    fail(
      `${root} has ${sizeText(free)} free, but ${sizeText(needed)} is required. Remove unused files, or grow the file system`,
    );
  return {
    text: `Allocate ${sizeText(size)} for ${path}`,
    isLong: true,
    async run(report) {
      await allocate(path, start, size, report);
      await node.run(['sync', '--data', path], UNLIMITED);
    },
  };
}

function poolOf(system: Listed): Pool {
  return {
    name: system.root,
    design: system.design,
    free: system.free,
    isOwned: true,
    async create({ name, size, tags, nodes, fill, overwritten }) {
      await system.requireMounted?.(nodes);
      const handle = handleOf(system, name);
      const { path } = handle;
      async function createFile(): Promise<void> {
        if ((await filesAt(system.node, path)).length > 0) fail(`${path} already exists`);
        await writeTags(system, name, tags);
        await system.requireMounted?.([system.node]);
        await system.node.write(path, '', 0o600);
        // An NFS client that has searched for the file earlier finds it only after it has read the directory again.
        if (system.design === 'directory')
          await settled(nodes.map((node) => node.attempt(['ls', system.directory])));
      }
      const allocate = allocation(system, path, 0, size);
      // GFS2 allocates by writing zeros, so the caller's copy allocates the file instead.
      const extend = {
        text: `Extend ${path}`,
        run: () => system.node.run(['truncate', '--size', String(size), path]),
      };
      return {
        ...handle,
        steps: [
          { text: `Create ${path}`, run: createFile },
          system.design === 'gfs2' && overwritten !== undefined ? extend : allocate,
          ...(fill?.(path) ?? []),
        ],
      };
    },
  };
}

async function diskOf(system: Listed, name: string): Promise<Disk> {
  const handle = handleOf(system, name);
  const { path } = handle;
  const size = sizeOf(system.files, path);
  return {
    ...handle,
    name,
    design: system.design,
    pool: system.root,
    size,
    isMissing: !system.files.some((file) => file.path === path),
    tags: [await readTags(system, name)],
    activation: [],
    pathsOn: () => [path],
    isUsedBy: () => false,
    currentSize: async (node) => system.sizeOn?.(node, path) ?? sizeOf(await filesAt(node, path), path),
    growth: async (wanted) => (wanted > size ? [allocation(system, path, size, wanted)] : []),
    removal: async () => [
      {
        text: `Delete ${path}`,
        async run() {
          for (const file of [path, tagFile(system, name)])
            await system.node.run(['rm', '-f', file], UNLIMITED);
        },
      },
    ],
  };
}
