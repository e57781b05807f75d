/** A start that fails on a lock. The messages are those of QEMU 10.0 and virtlockd. */
import { expect, test } from 'vitest';
import { leasedDisk } from '#src/agents/vm/vm.ts';
import { LATE, type Reply, scriptLibvirt } from './scripted-libvirt.ts';

const QEMU = `internal error: process exited while connecting to monitor: qemu-system-x86_64: -device virtio-blk-pci: Failed to get "write" lock
Is another process using the image [/srv/a b.raw]?`;

async function start(error: string, mount: Reply, log: Reply = '') {
  const script = { domstate: ['shut off (unknown)'], start: [{ error }], findmnt: [mount], tail: [log] };
  const { agent, operation, during } = scriptLibvirt(script);
  return during(agent.start(operation));
}

test.each<[Reply, string]>([
  ['nfs4 rw,vers=4.2,local_lock=none\n', 'lease'],
  ['autofs rw,direct\nnfs4 rw,vers=4.1\n', 'lease'],
  ['nfs rw,vers=3,local_lock=none\n', 'nfs3'],
  ['nfs rw,vers=3,nolock,local_lock=all\n', 'local'],
  ['ext4 rw\n', 'local'],
  ['devtmpfs rw\n', 'local'],
  [LATE, 'lease'],
])('a lock on the mount %j is of the kind %s', async (mount, lock) => {
  expect(await start(QEMU, mount)).toEqual({
    ok: false,
    reason: 'another process has locked disk /srv/a b.raw (Failed to get "write" lock)',
    timedOut: false,
    diskInUse: true,
    lock,
  });
});

const logOf = (output: string) => `2026-01-02 08:00:00.100+0000: starting up libvirt version: 9.0.0
/usr/bin/qemu-system-x86_64 \\
-msg timestamp=on
2026-01-02 08:00:00.101+0000: Domain id=1 is tainted: high-privileges
${output}2026-01-02 08:00:00.300+0000: shutting down, reason=failed
`;

test.each([
  'internal error: process exited while connecting to monitor',
  "internal error: QEMU unexpectedly closed the monitor (vm='g')",
  'Unable to read from monitor: Connection reset by peer',
])('after "%s", the cause comes from the last start in the log', async (error) => {
  const locked = logOf(`${QEMU.replace(/.*monitor: /, '')}\n`);
  expect(await start(error, 'nfs4 rw', locked)).toMatchObject({ diskInUse: true, lock: 'lease' });
  expect(await start(error, '', `${locked}${logOf('qemu: could not load PC BIOS\n')}`)).toMatchObject({
    reason: 'qemu: could not load PC BIOS',
  });
  for (const log of [`${locked}${logOf('')}`, LATE])
    expect(await start(error, '', log)).toMatchObject({ reason: expect.stringContaining('monitor') });
});

test("a lock manager's lock may belong to another host", async () => {
  const error = "resource busy: Lockspace resource '1a2b' is locked";
  expect(await start(error, 'ext4 rw')).toMatchObject({ diskInUse: true, lock: 'lease' });
});

test.each([
  ['nfs4 rw', '/srv/g.raw'],
  ['ext4 rw', undefined],
])('on %s, the leased disk is %s, and only its directory is inspected', async (mount, disk) => {
  const xml = `<domain><name>g</name><devices><disk type='file' device='disk'><source file='/srv/g.raw'/><target dev='vda'/></disk></devices></domain>`;
  const { operation, during, calls } = scriptLibvirt({ dumpxml: [xml], findmnt: [mount] });
  expect(await during(leasedDisk(operation))).toBe(disk);
  expect(calls.at(-1)).toMatch(/^findmnt .* \/srv\/$/);
});
