/**
 * Extends the OCF agent Filesystem so that a stop does not affect the mounts of other resources.
 *
 * The agent finds other mounts of a device by name prefix, so stopping vg-web would unmount vg-web2 and kill its users.
 * It skips that search for bind mounts. Each stop therefore presents the mount as a bind mount, and this module finds
 * the other mounts by device number.
 */
import { withAttributes } from '#src/agents/attributes.ts';
import { runProgram } from '#src/agents/environment.ts';
import { catchHostError, explainOutcome } from '#src/agents/outcome-messages.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';
import { isOn } from './attribute-kinds.ts';
import { isWithin, type Mount, readMounts } from './mount-table.ts';

/**
 * Which other mounts of the file system a stop also unmounts. `all` is for file systems that only one node may mount.
 * `subvolume` spares the subvolumes of other services, whose processes must not be killed. `none` leaves them mounted.
 */
export type AlsoUnmounts = 'all' | 'subvolume' | 'none';

/** Wraps the agent to unmount only its own mounts. The kernel's mount table overrides the agent's monitor. */
export function unmountingOwn(agent: Agent, also: AlsoUnmounts): Agent {
  return {
    ...agent,
    stop: (operation) =>
      catchHostError(async () => {
        const { clock } = operation.ports;
        const end = clock.now() + operation.timeout;
        const left = (): Operation => ({ ...operation, timeout: Math.max(end - clock.now(), 1) });
        const own = await directoryOf(operation);
        const others = also === 'none' ? [] : elsewhere(await readMounts(operation.ports.files), own);
        const force = isOn(operation.resource.attributes['force_unmount'], false);
        const spared = also === 'subvolume' && force;
        // The resource's own mount is removed last, because a retry needs it to find the other mounts.
        for (const { path, inOwn } of others.toReversed()) {
          if (spared && !inOwn) continue;
          const result = await unmount(agent, left(), path);
          if (!result.ok)
            return { ...result, reason: `the file system is also mounted on ${path}: ${result.reason}` };
        }
        return unmount(agent, left(), own);
      }),
    monitor: async (operation, depth) => {
      const result = await agent.monitor(operation, depth);
      if (result.status !== 'not-running') return result;
      const isThere = await isMounted(operation, await directoryOf(operation));
      return isThere ? { status: 'running', reason: '' } : result;
    },
  };
}

async function unmount(agent: Agent, operation: Operation, mountpoint: string): Promise<OperationResult> {
  const result = await agent.stop(withAttributes(operation, { mountpoint, options: 'bind' }));
  if (!result.ok || !(await isMounted(operation, mountpoint))) return result;
  // The agent treats the path as a pattern, so it misses paths that contain brackets or an asterisk.
  const outcome = await runProgram(operation, 'umount', ['--', mountpoint]);
  if (!(await isMounted(operation, mountpoint))) return { ok: true };
  const why = explainOutcome('umount', outcome, operation.timeout);
  return { ok: false, reason: `${mountpoint} is still mounted: ${why}`, timedOut: false };
}

async function isMounted({ ports }: Operation, mountpoint: string): Promise<boolean> {
  return (await readMounts(ports.files)).some(({ path }) => path === mountpoint);
}

/** Other mount points of the file system that is mounted on `own`. Mounts inside `own` are found by the agent. */
function elsewhere(mounts: readonly Mount[], own: string): readonly (Mount & { readonly inOwn: boolean })[] {
  const here = mounts.findLast(({ path }) => path === own);
  if (here === undefined) return [];
  return mounts
    .filter(({ device, path }) => device === here.device && !isWithin(own, path))
    .map((mount) => ({ ...mount, inOwn: isWithin(here.root, mount.root) }));
}

/** The mount point as the kernel lists it, without symbolic links. */
export async function directoryOf(
  operation: Operation,
  directory = operation.resource.attributes['mountpoint']?.trim() ?? '',
): Promise<string> {
  const outcome = await runProgram(operation, 'readlink', [
    '--canonicalize-missing',
    '--no-newline',
    '--',
    directory,
  ]);
  return outcome.kind === 'exited' && outcome.code === 0 && outcome.stdout !== ''
    ? outcome.stdout
    : directory;
}
