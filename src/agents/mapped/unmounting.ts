/**
 * Addition of the file systems to the OCF agent Filesystem: a stop unmounts this resource and touches nobody else's.
 *
 * The agent looks for other mounts of the same device by the beginning of its name, so that a stop of vg-web would
 * unmount vg-web2 and end its users. It does not do that for bind mounts, so each stop presents the mount as one, and
 * other mounts that must go are found here, by the device's number.
 */

import { runProgram } from '#src/agents/environment.ts';
import { explainOutcome, failedByHost } from '#src/agents/outcome-messages.ts';
import type { Agent, Operation, OperationResult } from '../agent.ts';
import { isOn } from './attribute-kinds.ts';
import { isWithin, type Mount, readMounts } from './mount-table.ts';

/**
 * Other mounts of the same file system that a stop unmounts, too. `all`: only one node may have it mounted, and another
 * node will mount it. `subvolume`: others may be subvolumes of other services, whose programs must not be ended.
 * `none`: they may stay.
 */
export type AlsoUnmounts = 'all' | 'subvolume' | 'none';

/** The same agent, whose stop unmounts only its own mounts. The kernel's list decides, not the agent's monitor. */
export function unmountingOwn(agent: Agent, also: AlsoUnmounts): Agent {
  return {
    ...agent,
    stop: (operation) =>
      failedByHost(async () => {
        const { clock } = operation.ports;
        const end = clock.now() + operation.timeout;
        const left = (): Operation => ({ ...operation, timeout: Math.max(end - clock.now(), 1) });
        const own = await folderOf(operation);
        const others = also === 'none' ? [] : elsewhere(await readMounts(operation.ports.files), own);
        const force = isOn(operation.resource.attributes['force_unmount'], false);
        const spared = also === 'subvolume' && force;
        // The mount itself goes last: as long as it is there, the next stop finds the others as well.
        for (const { path, inOwn } of others.toReversed()) {
          if (spared && !inOwn) continue;
          const result = await unmount(agent, left(), path);
          if (!result.ok) return { ...result, reason: `it is also mounted on ${path}: ${result.reason}` };
        }
        return unmount(agent, left(), own);
      }),
    monitor: async (operation, depth) => {
      const result = await agent.monitor(operation, depth);
      if (result.status !== 'not-running') return result;
      const isThere = await isMounted(operation, await folderOf(operation));
      return isThere ? { status: 'running', reason: '' } : result;
    },
  };
}

async function unmount(agent: Agent, operation: Operation, mountpoint: string): Promise<OperationResult> {
  const { resource } = operation;
  const attributes = { ...resource.attributes, mountpoint, options: 'bind' };
  const result = await agent.stop({ ...operation, resource: { ...resource, attributes } });
  if (!result.ok || !(await isMounted(operation, mountpoint))) return result;
  // The agent takes the path for a pattern, and overlooks one with brackets or a star in it.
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
export async function folderOf(operation: Operation): Promise<string> {
  const folder = operation.resource.attributes['mountpoint']?.trim() ?? '';
  const outcome = await runProgram(operation, 'readlink', [
    '--canonicalize-missing',
    '--no-newline',
    '--',
    folder,
  ]);
  return outcome.kind === 'exited' && outcome.code === 0 && outcome.stdout !== '' ? outcome.stdout : folder;
}
