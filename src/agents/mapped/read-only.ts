/**
 * Extends the OCF agent Filesystem to detect a local file system that no longer accepts writes. The agent only checks
 * that it is mounted. Nothing is written here, so a file system that is frozen for a backup is not affected.
 */
import type { Agent, MonitorResult, Operation } from '#src/config/agent.ts';
import { runProgram } from '../environment.ts';
import { mountMode, ocfParameter } from '../ocf-disks.ts';
import { type Mount, readMounts } from './mount-table.ts';
import { directoryOf } from './unmounting.ts';

/** Other types are read-only by design, or are shared with other hosts. */
const LOCAL_TYPES = ['ext2', 'ext3', 'ext4', 'xfs', 'btrfs', 'f2fs', 'jfs'];
/** Newer kernels keep showing `rw` for an ext4 file system that has stopped writing, and add one of these options. */
const ERROR_OPTIONS = ['emergency_ro', 'shutdown', 'abort'];

export function detectingReadOnly(ocf: Agent): Agent {
  /** The mount points that have been seen writable since they were last stopped. */
  const writable = new Set<string>();

  async function check(operation: Operation): Promise<MonitorResult | undefined> {
    const directory = writableDirectory(operation);
    const mount = directory === undefined ? undefined : await mountAt(operation, directory);
    if (directory === undefined || mount === undefined || !LOCAL_TYPES.includes(mount.type)) return undefined;
    const { path, options } = mount;
    const log = `see journalctl -k on ${operation.nodeName}`;
    if (ERROR_OPTIONS.some((option) => options.includes(option)) || (await isXfsShutDown(operation, mount)))
      return {
        status: 'failed',
        reason: `${path} no longer accepts writes after a file system error; ${log}`,
      };
    if (!options.includes('ro')) {
      writable.add(directory);
      return undefined;
    }
    if (writable.has(directory)) return { status: 'failed', reason: `${path} has become read-only; ${log}` };
    // A write-protected device is mounted read-only every time, so a recovery would repeat indefinitely.
    const reason = `${path} is mounted read-only; ${log}. Run picket restart ${operation.service} to mount it again, or set options="ro" if this is intended`;
    return { status: 'degraded', reason };
  }

  return {
    ...ocf,
    async start(operation) {
      const result = await ocf.start(operation);
      if (result.ok) await check(operation);
      return result;
    },
    stop(operation) {
      writable.delete(ocfParameter(operation.resource.attributes, 'directory'));
      return ocf.stop(operation);
    },
    async monitor(operation, depth) {
      const result = await ocf.monitor(operation, depth);
      // A probe only locates the mount.
      if (result.status !== 'running' || operation.probe === true) return result;
      return (await check(operation)) ?? result;
    },
  };
}

/**
 * Returns the mount point if the resource is a file system that is configured read-write. A bind mount shares the state
 * of its source, which mounting it again cannot change.
 */
function writableDirectory({ resource: { attributes } }: Operation): string | undefined {
  return mountMode(attributes) === 'rw' ? ocfParameter(attributes, 'directory') : undefined;
}

async function mountAt(operation: Operation, directory: string): Promise<Mount | undefined> {
  const mounts = await readMounts(operation.ports.files).catch(() => []);
  const at = (wanted: string): Mount | undefined => mounts.findLast(({ path }) => path === wanted);
  return at(directory.replace(/\/+$/, '')) ?? at(await directoryOf(operation, directory));
}

/** The mount table does not show that XFS has shut down, but every stat(2) then fails with EIO. */
async function isXfsShutDown(operation: Operation, { type, path }: Mount): Promise<boolean> {
  if (type !== 'xfs') return false;
  const outcome = await runProgram(operation, 'stat', ['--format=%i', '--', path]);
  return outcome.kind === 'exited' && outcome.stderr.includes('Input/output error');
}
