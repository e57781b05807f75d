/**
 * A pool for the storage commands on namespace hosts, which have no LVM, DRBD or GFS2. It creates nothing. Each disk is the
 * empty shared disk of the same name that `addDisk` has prepared. Its tags are on the node that runs the commands,
 * unless a test links their directory to a shared one.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Disk, DiskHandle, Pool, Storage } from '#src/admin/storage/designs/design.ts';

const TAGS = '/run/lun-tags';

const tagsOf = (name: string): readonly string[] => JSON.parse(readFileSync(`${TAGS}/${name}`, 'utf8'));
const writeTags = async (name: string, tags: readonly string[]): Promise<void> =>
  writeFileSync(`${TAGS}/${name}`, JSON.stringify(tags));

function handleOf(name: string): DiskHandle {
  return {
    // libvirt migrates the guest only if it is defined with a block device, which the command infers from the prefix.
    path: `/dev/luns/${name}`,
    service: {},
    setTag: (tag, isSet) =>
      writeTags(name, [...tagsOf(name).filter((one) => one !== tag), ...(isSet ? [tag] : [])]),
  };
}

const pool: Pool = {
  name: 'luns',
  design: 'gfs2',
  free: Number.MAX_SAFE_INTEGER,
  isOwned: true,
  async create({ name, tags, fill }) {
    const handle = handleOf(name);
    return {
      ...handle,
      steps: [{ text: `Tag ${name}`, run: () => writeTags(name, tags) }, ...(fill?.(handle.path) ?? [])],
    };
  },
};

function diskOf(name: string): Disk {
  const handle = handleOf(name);
  return {
    ...handle,
    name,
    design: pool.design,
    pool: pool.name,
    size: 0,
    tags: [tagsOf(name)],
    activation: [],
    pathsOn: () => [handle.path],
    isUsedBy: () => false,
    currentSize: async () => 0,
    growth: async () => [],
    removal: async () => [{ text: `Forget ${name}`, run: async () => rmSync(`${TAGS}/${name}`) }],
  };
}

export async function gfs2Storage(): Promise<Storage> {
  mkdirSync(TAGS, { recursive: true });
  return { pools: [pool], disks: readdirSync(TAGS).map(diskOf) };
}
