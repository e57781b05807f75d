/** Naming the missing mount behind a path. */
import { expect, test } from 'vitest';
import type { AskPorts } from '#src/preflight/ask-host.ts';
import { error } from '#src/preflight/guests/findings.ts';
import { withMissingMounts } from '#src/preflight/guests/fit-check.ts';
import { missingMounts } from '#src/preflight/mounts.ts';

const FSTAB = `/dev/sda1 / ext4 defaults 0 1
#nas:/old /srv/old nfs defaults
nas:/inner /srv/nas/inner nfs defaults
nas:/guests\t/srv/nas/ nfs nofail
/dev/mapper/lun /srv/lun ext4 noatime,noauto 0 0
/dev/sdb1 /srv/own xfs noauto,x-systemd.automount
/dev/vg/shared /srv/gfs gfs2 noauto
nas:/more /srv/my\\040nas nfs nofail`;
const UNITS = '/etc/systemd/system/srv-unit.mount:Where=/srv/unit\n';

/** Each mount is a path and a type. */
function host(mounts: readonly string[], resolved = ''): AskPorts {
  const table = ['/ ext4', ...mounts].map((one) => `1 1 0:1 / ${one.replace(' ', ' rw - ')} source rw`);
  const stdout = [table.join('\n'), FSTAB, UNITS, '/srv/ceph/pool\n/srv/nas\n', resolved].join('\0');
  return { commands: { run: async () => ({ kind: 'exited', code: 0, stdout, stderr: '' }) } };
}

test.each([
  ['/srv/nas/inner/a', [], 'mount /srv/nas'],
  ['/srv/nas/inner/a', ['/srv/nas nfs4'], 'mount /srv/nas/inner'],
  ['/srv/my nas/a', [], 'mount /srv/my nas'],
  ['/srv/nas/a', ['/srv/nas autofs'], 'mount /srv/nas'],
  ['/srv/unit/a', ['/srv/unit autofs'], 'systemctl start srv-unit.mount'],
  ['/net/nas/a', ['/net autofs'], 'journalctl -u autofs'],
  ['/net/nas/a', ['/net autofs', '/net/nas nfs4'], undefined],
  ['/srv/nas/a', ['/srv/nas autofs', '/srv/nas nfs4'], undefined],
  ['/srv/own/a', [], 'mount /srv/own'],
  ['/srv/gfs/a', [], 'mount /srv/gfs'],
  ['/srv/nas2/a', [], undefined],
  ['/srv/old/a', [], undefined],
])('%s with the mounts %j has the remedy %s', async (path, mounts, command) => {
  const found = await missingMounts(host(mounts), [path]);
  expect(found.get(path)?.fix.steps[0]?.command.join(' ')).toBe(command);
});

test('no command is suggested for a file system that another host may have mounted', async () => {
  expect((await missingMounts(host([]), ['/srv/lun/a'])).get('/srv/lun/a')).toMatchObject({
    message: '/srv/lun is listed in /etc/fstab, but is not mounted',
    fix: { text: expect.stringContaining('no other host'), steps: [] },
  });
});

test('a pool that is not in fstab is missing while its directory is local', async () => {
  const disk = '/srv/ceph/pool/picket/a.raw';
  const messageWith = async (...mounts: string[]) =>
    (await missingMounts(host(mounts), [disk])).get(disk)?.message;
  expect(await messageWith()).toBe('the pool /srv/ceph/pool is not mounted');
  expect(await messageWith('/srv/ceph ceph')).toBeUndefined();
});

test('one finding replaces those about the disks, even behind symbolic links', async () => {
  const images = ['/images/a', '/images/b'];
  const findings = [...images, 'bridge br0'].map((one) =>
    error(`${one} does not exist`, '', { subject: one }),
  );
  const ports = host([], '/srv/nas/a\0/srv/nas/b\0');
  expect(await withMissingMounts(ports, { files: [], hostPaths: [] }, images, findings)).toMatchObject([
    { text: '/srv/nas is listed in /etc/fstab, but is not mounted' },
    { subject: 'bridge br0' },
  ]);
});

test('a shared directory that is an empty mount point is a finding', async () => {
  const domain = {
    files: [],
    hostPaths: [{ what: 'shared directory /srv/nas', path: '/srv/nas', isShared: true as const }],
  };
  expect(await withMissingMounts(host([]), domain, [], [])).toHaveLength(1);
  expect(await withMissingMounts(host(['/srv/nas nfs4']), domain, [], [])).toEqual([]);
});
