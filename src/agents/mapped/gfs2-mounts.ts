/** Monitors a GFS2 mount. Reading its state from the kernel takes no locks, so it works while the mount is blocked. */
import { readTextOrEmpty } from '#src/base/ports.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import { readMounts } from './mount-table.ts';
import { directoryOf } from './unmounting.ts';

/** Contains one directory per GFS2 mount, named after its lock table. */
const SYSFS_DIRECTORY = '/sys/fs/gfs2';

interface Gfs2Mount {
  readonly path: string;
  /** Whether GFS2 has withdrawn from the file system on this host. */
  readonly withdrawn: boolean;
}

/** Returns the GFS2 mount at the resource's mount point, or undefined if none can be found. */
async function gfs2Mount(operation: Operation): Promise<Gfs2Mount | undefined> {
  const { files } = operation.ports;
  const read = async (path: string): Promise<string> => (await readTextOrEmpty(files, path)).trim();
  const names = await files.list(SYSFS_DIRECTORY).catch(() => []);
  if (names.length === 0) return undefined;
  const mounts = await readMounts(files).catch(() => []);
  const written = operation.resource.attributes['mountpoint']?.trim().replace(/\/+$/, '');
  const path = mounts.find((one) => one.path === written)?.path ?? (await directoryOf(operation));
  const device = mounts.findLast((one) => one.path === path)?.device;
  for (const name of names) {
    if ((await read(`${SYSFS_DIRECTORY}/${name}/id`)) !== device) continue;
    return { path, withdrawn: (await read(`${SYSFS_DIRECTORY}/${name}/withdraw`)) === '1' };
  }
  return undefined;
}

/**
 * Extends the OCF agent Filesystem so that a blocked GFS2 is not treated as failed. Until a lost node is confirmed off,
 * any access to the mount point may block, and a recovery would stop every guest on the surviving node.
 * An inconclusive monitor counts toward no limit.
 */
export function toleratingBlockedIo(agent: Agent): Agent {
  return {
    ...agent,
    async monitor(operation, depth) {
      if ((await gfs2Mount(operation)) === undefined) return agent.monitor(operation, depth);
      if (depth === 0) return { status: 'running', reason: '' };
      const result = await agent.monitor(operation, depth);
      if (result.status !== 'unknown') return result;
      return { status: 'degraded', reason: `mounted, but possibly waiting for a lock: ${result.reason}` };
    },
  };
}

/**
 * Extends the OCF agent Filesystem to detect a GFS2 withdrawal, which follows a disk or metadata error. The mount is
 * then still listed, but all access fails and an unmount hangs. The monitor and the stop fail immediately.
 */
export function detectingWithdrawal(agent: Agent): Agent {
  return {
    ...agent,
    async monitor(operation, depth) {
      const result = await agent.monitor(operation, depth);
      if (result.status !== 'running' && result.status !== 'degraded') return result;
      const reason = await whyUnusable(operation);
      return reason === undefined ? result : { status: 'failed', reason, needsReset: true };
    },
    async stop(operation) {
      const reason = await whyUnusable(operation);
      return reason === undefined
        ? agent.stop(operation)
        : { ok: false, reason, timedOut: false, needsReset: true };
    },
  };
}

async function whyUnusable(operation: Operation): Promise<string | undefined> {
  const mount = await gfs2Mount(operation);
  if (mount?.withdrawn !== true) return undefined;
  return `GFS2 has withdrawn from ${mount.path} after an error (see dmesg). ${operation.nodeName} must be reset before it can use the file system again`;
}
