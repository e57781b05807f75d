/**
 * Fails the stop of a file system that a container or a sandboxed unit still has mounted. An unmount does not reach
 * the mount namespaces with private propagation, and the next owner would mount the device a second time.
 */
import { runProgram } from '#src/agents/environment.ts';
import { catchHostError } from '#src/agents/outcome-messages.ts';
import { readTextOrEmpty } from '#src/base/ports.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import { ocfAgentName, ocfParameter } from '../ocf-disks.ts';
import { blockDevice } from './block-device.ts';
import { type Mount, parseMounts, readMounts } from './mount-table.ts';

/** A file system that hangs can block fuser. */
const FUSER_MS = 5_000;

export function detectingForeignMounts(agent: Agent): Agent {
  return {
    ...agent,
    stop: (operation) =>
      catchHostError(async () => {
        const result = await agent.stop(operation);
        const reason = result.ok && isFileSystem(operation) ? await findForeignMount(operation) : undefined;
        return reason === undefined ? result : { ok: false, reason, timedOut: false, stillActive: true };
      }),
  };
}

function isFileSystem({ resource: { type, attributes } }: Operation): boolean {
  return type !== 'ocf' || ocfAgentName(attributes) === 'Filesystem';
}

async function findForeignMount(operation: Operation): Promise<string | undefined> {
  const { files } = operation.ports;
  const device = blockDevice(ocfParameter(operation.resource.attributes, 'device'));
  const outcome = await runProgram(operation, 'lsblk', ['-dnr', '--output', 'MAJ:MIN,PATH', '--', device]);
  if (outcome.kind !== 'exited' || outcome.code !== 0) return undefined;
  const [number, path] = outcome.stdout.trim().split(' ');
  // btrfs reports an anonymous device number.
  const isOfDevice = (mount: Mount): boolean => mount.device === number || mount.source === path;
  // The remaining mounts of this namespace belong to other services, such as their subvolumes.
  if ((await readMounts(files)).some(isOfDevice)) return undefined;
  for (const pid of (await files.list('/proc')).filter((name) => /^\d+$/.test(name))) {
    const mount = parseMounts(await readTextOrEmpty(files, `/proc/${pid}/mountinfo`)).find(isOfDevice);
    if (mount === undefined) continue;
    const name = (await readTextOrEmpty(files, `/proc/${pid}/comm`)).trim();
    return `${device} is still mounted on ${mount.path} in the mount namespace of process ${pid} (${name}). Stop that container or unit, and add it to the service so that it stops first`;
  }
  // After `umount --lazy`, no table lists the mount, but it remains until its last file is closed.
  const all = await fuser(operation, '-m', device);
  // A process that has opened the device itself, such as a guest or udev, does not keep a mount alive.
  const direct = all.length === 0 ? [] : await fuser(operation, device);
  const users = all.filter((pid) => !direct.includes(pid));
  return users.length > 0
    ? `${device} was unmounted lazily, and is still used by these processes: ${users.join(' ')}. Stop them`
    : undefined;
}

async function fuser(operation: Operation, ...args: readonly string[]): Promise<readonly string[]> {
  const outcome = await runProgram({ ...operation, timeout: FUSER_MS }, 'fuser', args);
  return outcome.kind === 'exited' && outcome.code === 0 ? (outcome.stdout.match(/\d+/g) ?? []) : [];
}
