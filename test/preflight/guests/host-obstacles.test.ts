/** Obstacles that are read from /proc. */
import { expect, test } from 'vitest';
import { occupiedPorts, readOnlyPaths } from '#src/preflight/guests/host-obstacles.ts';

const FILES: Readonly<Record<string, string>> = {
  '/proc/self/mountinfo': `21 1 8:1 / / rw,relatime - ext4 /dev/sda1 rw,errors=remount-ro
22 21 8:2 / /logs rw,relatime - ext4 /dev/sda2 rw,errors=remount-ro,emergency_ro
30 21 0:40 / /srv ro,relatime - nfs4 nas:/vm rw,vers=4.2
31 30 0:41 / /srv/fast rw,relatime - nfs4 nas:/fast rw,vers=4.2
`,
  '/proc/net/tcp': `  sl  local_address rem_address   st
   0: 0100007F:170D 00000000:0000 0A 00000000:00000000
   1: 0500000A:170E 00000000:0000 0A 00000000:00000000
   2: 0100007F:170F 0100007F:9C40 01 00000000:00000000
`,
  '/proc/net/tcp6': `   0: ${'0'.repeat(32)}:1710 ${'0'.repeat(32)}:0000 0A 00000000:00000000\n`,
};
const files = { read: async (path: string) => Buffer.from(FILES[path] ?? '') };

test('a path on a read-only mount is an obstacle', async () => {
  const found = await readOnlyPaths(files, ['/srv/a.raw', '/srv/fast/b.raw', '/c.raw', '/logs']);
  expect(found.map(({ text }) => text)).toEqual([
    '/srv/a.raw is on a read-only file system',
    '/logs is on a read-only file system',
  ]);
});

const VNC = "<domain><devices><graphics type='vnc' port='5901'/></devices></domain>";

test.each([
  ['missing', async () => undefined],
  ['unreadable', () => Promise.reject(new Error('EMFILE'))],
])('a file that is %s gives no result', async (_, read) => {
  expect(await readOnlyPaths({ read }, ['/c.raw'])).toMatchObject([{ unknown: true }]);
  expect(await occupiedPorts({ read }, 'web', VNC)).toMatchObject([{ unknown: true }]);
});

test('a host without IPv6 gives a result', async () => {
  const read = async (path: string) => (path.endsWith('6') ? undefined : files.read(path));
  expect(await occupiedPorts({ read }, 'web', VNC)).toMatchObject([{ severity: 'error' }]);
});

test.each([
  ["port='5901'", true],
  ["port='5901' listen='10.0.0.5'", false],
  ["port='5902' listen='10.0.0.5'", true],
  ["port='5903'", false],
  ["port='5904'", true],
  ["port='5901' autoport='yes'", false],
])('whether a console with %s is blocked by another program', async (attributes, isBlocked) => {
  const xml = `<domain><devices><graphics type='vnc' ${attributes}/></devices></domain>`;
  expect(await occupiedPorts(files, 'web', xml)).toHaveLength(Number(isBlocked));
});
