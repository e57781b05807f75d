/**
 * A pool for `picket guest create` on namespace hosts, which have no LVM, DRBD or GFS2. It creates nothing. Each disk is the
 * empty shared disk of the same name that `addDisk` has prepared.
 */
import type { Pool, Storage } from '#src/apps/storage/designs/design.ts';

const pool: Pool = {
  name: 'luns',
  design: 'gfs2',
  free: Number.MAX_SAFE_INTEGER,
  isOwned: true,
  async create({ name, fill }) {
    // libvirt migrates the guest only if it is defined with a block device, which the command infers from the prefix.
    const path = `/dev/luns/${name}`;
    return { path, service: {}, setTag: async () => {}, steps: fill?.(path) ?? [] };
  },
};

export async function gfs2Storage(): Promise<Storage> {
  return { pools: [pool], disks: [] };
}
