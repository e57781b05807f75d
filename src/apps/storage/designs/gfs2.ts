/**
 * Disks that are raw files in the `picket` directory of a GFS2 file system. The tags of NAME.raw are stored in NAME.tags,
 * which is written first and removed last.
 */
import type { Clock } from '#src/host/ports.ts';
import { type FileEntry, fail, fileSystemAt, filesAt, type Node, UNLIMITED } from '../node.ts';
import type { Step } from '../plan.ts';
import { inChunks } from '../progress.ts';
import { sizeText } from '../values.ts';
import {
  type Disk,
  type DiskHandle,
  type Pool,
  type Storage,
  type Survey,
  sharedResources,
} from './design.ts';

interface FileSystem {
  readonly clock: Clock;
  readonly node: Node;
  readonly mountpoint: string;
  readonly directory: string;
  readonly free: number;
  readonly files: readonly FileEntry[];
  /** The service that mounts the file system on all nodes. */
  readonly depend: string;
}

export async function gfs2Storage(survey: Survey): Promise<Storage> {
  const { local: node, clock } = survey;
  const pools: Pool[] = [];
  const disks: Disk[] = [];
  for (const { attributes, depend } of sharedResources(survey)) {
    const mountpoint = attributes['mountpoint']?.replace(/\/+$/, '');
    if (mountpoint === undefined || (await node.attempt(['test', '-e', mountpoint])).code !== 0) continue;
    const { type, free } = await fileSystemAt(node, mountpoint);
    if (type !== 'gfs2') continue;
    const directory = `${mountpoint}/picket`;
    const system = {
      clock,
      node,
      mountpoint,
      directory,
      free,
      depend,
      files: await filesAt(node, directory),
    };
    pools.push(poolOf(system));
    const names = system.files.flatMap(
      ({ path }) => /^\/([^/]+)\.(?:raw|tags)$/.exec(path.slice(directory.length))?.[1] ?? [],
    );
    for (const name of new Set(names)) disks.push(await diskOf(system, name));
  }
  return { pools, disks };
}

const tagFile = ({ directory }: FileSystem, name: string): string => `${directory}/${name}.tags`;
const sizeOf = (files: readonly FileEntry[], path: string): number =>
  files.find((file) => file.path === path)?.size ?? 0;

async function readTags(system: FileSystem, name: string): Promise<readonly string[]> {
  return (await system.node.text(tagFile(system, name)))?.match(/.+/g) ?? [];
}

function writeTags(system: FileSystem, name: string, tags: readonly string[]): Promise<void> {
  return system.node.write(tagFile(system, name), `${tags.join('\n')}\n`);
}

function handleOf(system: FileSystem, name: string): DiskHandle {
  return {
    path: `${system.directory}/${name}.raw`,
    service: { attributes: { depend: system.depend } },
    async setTag(tag, isSet) {
      const others = (await readTags(system, name)).filter((one) => one !== tag);
      await writeTags(system, name, isSet ? [...others, tag] : others);
    },
  };
}

/**
 * The space is reserved, because a full file system would pause all guests. GFS2 overwrites the blocks with zeros, so this
 * can take hours. fallocate never shrinks a file.
 */
function allocation(
  { clock, node, mountpoint, free, files }: FileSystem,
  path: string,
  start: number,
  size: number,
): Step {
  const needed = size - sizeOf(files, path);
  if (needed > free)
    fail(
      `${mountpoint} has ${sizeText(free)} free, but ${sizeText(needed)} is required. Remove unused files, or grow the file system`,
    );
  return {
    text: `Allocate ${sizeText(size)} for ${path}`,
    isLong: true,
    async run(report) {
      const allocate = (offset: number, length: number, ...options: readonly string[]): Promise<string> =>
        node.run(
          ['fallocate', ...options, '--offset', String(offset), '--length', String(length), path],
          UNLIMITED,
        );
      // The size changes last, so that a repeated `+10G` has the same base.
      await inChunks(clock, report, { start, end: size }, (offset, length) =>
        allocate(offset, length, '--keep-size'),
      );
      await allocate(size - 1, 1);
      await node.run(['sync', path], UNLIMITED);
    },
  };
}

function poolOf(system: FileSystem): Pool {
  return {
    name: system.mountpoint,
    design: 'gfs2',
    free: system.free,
    isOwned: true,
    async create({ name, size, tags, fill }) {
      const handle = handleOf(system, name);
      const { path } = handle;
      async function createFile(): Promise<void> {
        if ((await filesAt(system.node, path)).length > 0) fail(`${path} already exists`);
        await writeTags(system, name, tags);
        await system.node.write(path, '', 0o600);
      }
      return {
        ...handle,
        steps: [
          { text: `Create ${path}`, run: createFile },
          allocation(system, path, 0, size),
          ...(fill?.(path) ?? []),
        ],
      };
    },
  };
}

async function diskOf(system: FileSystem, name: string): Promise<Disk> {
  const handle = handleOf(system, name);
  const { path } = handle;
  const size = sizeOf(system.files, path);
  return {
    ...handle,
    name,
    design: 'gfs2',
    pool: system.mountpoint,
    size,
    tags: [await readTags(system, name)],
    activation: [],
    pathsOn: () => [path],
    isUsedBy: () => false,
    currentSize: async (node) => sizeOf(await filesAt(node, path), path),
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
