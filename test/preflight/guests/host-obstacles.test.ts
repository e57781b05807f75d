/** Obstacles that are read from /proc. */
import { expect, test } from 'vitest';
import { occupiedPorts, readOnlyPaths } from '#src/preflight/guests/host-obstacles.ts';

const FILES: Readonly<Record<string, string>> = {
  '/proc/self/mountinfo': `21 1 8:1 / / ro,relatime - ext4 /dev/sda1 ro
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

test('a path on a read-only mount other than the root is an obstacle', async () => {
  const found = await readOnlyPaths(files, ['/srv/a.raw', '/srv/fast/b.raw', '/link/c.raw']);
  expect(found.map(({ text }) => text)).toEqual(['/srv/a.raw is on a read-only file system']);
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
