/** Finds obstacles to a guest's start that no trial start meets. They are read from /proc, so every check can include them. */
import { mountOf, readMounts } from '#src/agents/mapped/mount-table.ts';
import { type Files, readTextOrEmpty } from '#src/host/ports.ts';
import { exclusiveResources } from '#src/libvirt/exclusive-resources.ts';
import { error, type GuestFinding } from '#src/preflight/guests/guest-types.ts';

/** `written` lists the files and directories to which the guest writes. Never rejects. */
export async function readOnlyPaths(
  files: Pick<Files, 'read'>,
  written: readonly string[],
): Promise<readonly GuestFinding[]> {
  const mounts = written.length === 0 ? [] : await readMounts(files).catch(() => []);
  return written.flatMap((path) => {
    const { path: at = '/', options = [] } = mountOf(mounts, path) ?? {};
    // A root file system can be read-only by design, with symbolic links to writable ones.
    if (at === '/' || !options.includes('ro')) return [];
    const fix = `check the kernel log of this host for errors, then mount ${at} read-write`;
    return error(`${path} is on a read-only file system`, fix);
  });
}

/** Matches the address and the port of a listening socket in /proc/net/tcp and tcp6. */
const LISTENER = /^ *\d+: ([\dA-F]+):([\dA-F]{4}) \S+ 0A /gm;

/** The guest's fixed TCP ports on which another program listens. Never rejects. */
export async function occupiedPorts(
  files: Pick<Files, 'read'>,
  guest: string,
  definition: string,
): Promise<readonly GuestFinding[]> {
  const wanted = exclusiveResources(definition).filter(({ name }) => name.startsWith('TCP port '));
  if (wanted.length === 0) return [];
  const tables = await Promise.all(['tcp', 'tcp6'].map((one) => readTextOrEmpty(files, `/proc/net/${one}`)));
  const listeners = [...tables.join('').matchAll(LISTENER)].map(([, address = '', port = '']) => ({
    name: `TCP port ${Number.parseInt(port, 16)}`,
    address: /^0+$/.test(address) ? undefined : Buffer.from(address, 'hex').reverse().join('.'),
  }));
  const fix = `stop that program, which ss -ltnp shows, or assign another port with picket guest edit ${guest}`;
  // QEMU listens on loopback by default.
  return wanted
    .filter(({ name, address = '127.0.0.1' }) =>
      listeners.some((one) => one.name === name && (one.address ?? address) === address),
    )
    .map(({ name }) => error(`${name} is in use by another program`, fix));
}
