/**
 * The control socket is bound under a private name, given its mode and group, and then renamed. Clients therefore never
 * see a socket with the wrong permissions, and a stale socket from a crash is replaced atomically.
 */
import { chmod, chown, readFile, rename, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { HostError } from '#src/base/ports.ts';
import { errorCode, hostError } from './host-error.ts';

/** Members of this group may send commands. */
const GROUP = 'picket';
const PROBE_MS = 1_000;

/** Returns the private name to bind. Rejects with HostError EADDRINUSE if another `program` is listening at `path`. */
export async function claim(path: string, program = 'picketd'): Promise<string> {
  if (await isListening(path)) {
    throw new HostError('EADDRINUSE', `another ${program} is running and listening on ${path}`);
  }
  const bound = `${path}.${process.pid}`;
  await rm(bound, { force: true }).catch((error: unknown) => {
    throw hostError(error, `remove ${bound}`);
  });
  return bound;
}

/** Sets mode 0660 and group picket (if there is one) for `write`, 0666 for `read`; then moves the socket to `path`. */
export async function publish(bound: string, path: string, access: 'read' | 'write'): Promise<void> {
  try {
    await chmod(bound, access === 'read' ? 0o666 : 0o660);
    if (access === 'write') await giveToGroup(bound);
    await rename(bound, path);
  } catch (error) {
    await rm(bound, { force: true });
    throw hostError(error, `set up the control socket ${path}`);
  }
}

/** Removes the control socket, if it exists. */
export async function remove(path: string): Promise<void> {
  await rm(path, { force: true }).catch((error: unknown) => {
    throw hostError(error, `remove ${path}`);
  });
}

async function giveToGroup(path: string): Promise<void> {
  const gid = groupId(await readFile('/etc/group', 'utf8').catch(() => ''));
  if (gid === undefined) return;
  // Only root can assign a file to a group that it does not belong to. An unprivileged daemon keeps its own group.
  await chown(path, process.getuid?.() ?? 0, gid).catch((error: unknown) => {
    if (errorCode(error) !== 'EPERM') throw error;
  });
}

function groupId(groups: string): number | undefined {
  const line = groups.split('\n').find((each) => each.startsWith(`${GROUP}:`));
  const gid = Number(line?.split(':')[2]);
  return line !== undefined && Number.isInteger(gid) ? gid : undefined;
}

function isListening(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(path);
    const done = (result: boolean): void => {
      socket.destroy();
      resolve(result);
    };
    socket.setTimeout(PROBE_MS, () => done(true));
    socket.on('connect', () => done(true));
    socket.on('error', () => done(false));
  });
}
