/** Finds obstacles to a guest's start that no trial start meets. They are read from /proc, so every check can include them. */
import { mountOf, readMounts } from '#src/agents/mapped/mount-table.ts';
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { type Files, readText } from '#src/base/ports.ts';
import { exclusiveResources } from '#src/libvirt/exclusive-resources.ts';
import { error } from './findings.ts';
import { unverified } from './unverified.ts';

/** After an error, ext4 in Linux 6.15 and later keeps `rw` and adds one of the other options. */
const READ_ONLY = ['ro', 'emergency_ro', 'shutdown'];

/** `written` lists the files and directories to which the guest writes, with symbolic links resolved. Never rejects. */
export async function readOnlyPaths(
  files: Pick<Files, 'read'>,
  written: readonly string[],
): Promise<readonly GuestFinding[]> {
  if (written.length === 0) return [];
  const mounts = await readMounts(files).catch(() => []);
  if (mounts.length === 0) return [unverified('the mounts', '/proc/self/mountinfo is unreadable')];
  return written.flatMap((path) => {
    const { path: at = '/', options = [] } = mountOf(mounts, path) ?? {};
    if (!options.some((option) => READ_ONLY.includes(option))) return [];
    const fix = `check the kernel log of this host for errors, then mount ${at} read-write`;
    return error(`${path} is on a read-only file system`, fix, { subject: path });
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
  const reads = ['tcp', 'tcp6'].map((one) => readText(files, `/proc/net/${one}`));
  const tables = await Promise.all(reads).catch(() => []);
  // A host without IPv6 has no tcp6.
  if (tables[0] === undefined) return [unverified('the TCP ports', '/proc/net/tcp or tcp6 is unreadable')];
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
