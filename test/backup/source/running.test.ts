/** The export of a running guest: its consistency, its refusals, and the events that invalidate it. */

import { expect, test } from 'vitest';
import { definitionFile } from '#src/admin/backup/source/contents.ts';
import { runFile } from '#src/admin/backup/source/protocol.ts';
import { release } from '#src/admin/backup/source/release.ts';
import { exportRunning } from '#src/admin/backup/source/running.ts';
import { requireScratchSpace } from '#src/admin/backup/source/scratch.ts';
import {
  agent,
  DOMAIN_DIRECTORY,
  disk,
  domain,
  failed,
  Host,
  ok,
  PATHS,
  REQUEST,
  SCRATCH_FILE,
  type Setup,
  UUID,
} from './host.ts';

const SOCKET = `${DOMAIN_DIRECTORY}/picket-backup.sock`;
const NO_AGENT = { devices: disk('vda') };

test.each<[string, Setup, string, readonly string[], number]>([
  ['with an agent', {}, 'frozen', ['backup-helper', 'domfsfreeze', 'backup-begin', 'domfsthaw'], 30_000],
  ['without an agent', NO_AGENT, 'crash-consistent', ['backup-helper', 'backup-begin'], 0],
])(
  'a guest %s is exported, but not changed by a dry run',
  async (_, setup, consistency, actions, excusedUntil) => {
    const host = new Host(setup);
    const expected = { consistency, uuid: UUID, disks: [{ target: 'vda', virtualSize: 1024 }], warnings: [] };
    const planned = await exportRunning(host.context, { ...REQUEST, dryRun: true });
    expect(planned.export).toEqual({ ...expected, time: '', files: [] });
    expect([host.actions, host.record]).toEqual([[], null]);

    const source = await exportRunning(host.context, REQUEST);
    expect(source.export).toMatchObject({ ...expected, time: '2026-01-01T00:00:00.000Z' });
    expect(host.actions).toEqual(actions);
    expect(host.record).toMatchObject({ phase: 'copying', mayBeFrozen: false, excusedUntil });
    expect(host.files.has(SCRATCH_FILE)).toBe(false);
    await source.verify();
  },
);

test('a snapshot excuses a failed liveness check for as long as its copy lasts', async () => {
  const host = new Host();
  await exportRunning(host.context, { ...REQUEST, isSnapshot: true });
  expect(host.record).toMatchObject({ phase: 'copying', excusedUntil: 86_400_000 });
  await release(host.context, 0);
  expect(host.record).toMatchObject({ phase: 'over', excusedUntil: 30_000 });
});

test.each<[string, Setup, string]>([
  ['the agent is not connected', { devices: disk('vda') + agent('disconnected') }, 'does not respond'],
  ['the agent does not respond', { replies: { domtime: failed('timeout') } }, 'does not respond'],
  ['the freeze fails', { replies: { domfsfreeze: failed('hook failed') } }, 'hook failed'],
  [
    'the freeze fails after one file system',
    { replies: { domfsfreeze: failed('/var is busy'), domfsthaw: ok('Thawed 1 filesystem(s)') } },
    '/var is busy',
  ],
  ['the guest has thawed itself', { replies: { domfsthaw: ok('Thawed 0 filesystem(s)') } }, 'did not keep'],
])('the backup is only crash-consistent if %s', async (_, setup, warning) => {
  const source = await exportRunning(new Host(setup).context, REQUEST);
  expect(source.export).toMatchObject({
    consistency: 'crash-consistent',
    warnings: [expect.stringContaining(warning)],
  });
});

test.each<[string, Setup, string]>([
  ['runs under Xen', { files: { '/proc/xen/capabilities': 'control_d' } }, 'Xen'],
  ['is not running', { replies: { dumpxml: ok(domain(disk('vda'))) } }, 'not running'],
  ['has another job', { replies: { domjobinfo: ok('Job type: Unbounded\nOperation: Dump') } }, '(Dump)'],
  ['is migrating', { files: { '/run/picket/handovers/vm..db': '{"role":"target"}' } }, 'migrating'],
])('a guest that %s is refused before the freeze', async (_, setup, error) => {
  const host = new Host(setup);
  await expect(exportRunning(host.context, REQUEST)).rejects.toThrow(error);
  expect(host.actions).not.toContain('domfsfreeze');
});

test.each([
  ['domfsfreeze', failed('no response', -1), 'in time'],
  ['backup-begin', failed('unsupported'), 'unsupported'],
  ['domfsthaw', failed('timeout'), 'cannot thaw'],
])('after a failure of %s, the record lets the guard thaw the guest', async (verb, exit, error) => {
  const host = new Host({ replies: { [verb]: exit } });
  await expect(exportRunning(host.context, REQUEST)).rejects.toThrow(error);
  expect(host.record).toEqual({
    phase: 'starting',
    excusedUntil: 180_000,
    domainId: '7',
    mayBeFrozen: true,
    scratchFiles: [SCRATCH_FILE],
  });
});

test.each([
  ['7.2.22', true],
  ['8.1.5', true],
  ['8.2.0', false],
  ['10.0.0', false],
])('with QEMU %s, a guest with an I/O thread is refused: %s', async (version, isRefused) => {
  const [major, minor, micro] = version.split('.').map(Number);
  const host = new Host({
    devices: disk('vda', "<driver iothread='1'/>"),
    replies: {
      'qemu-monitor-command {"execute":"query-version"': ok(
        JSON.stringify({ return: { qemu: { major, minor, micro } } }),
      ),
    },
  });
  const result = await exportRunning(host.context, REQUEST).then(() => '', String);
  expect([result.includes('I/O thread'), host.guest.hasJob]).toEqual([isRefused, !isRefused]);
});

test('a QEMU without the quorum driver is backed up with a warning', async () => {
  const refusal = ok('{"error":{"desc":"Driver \'quorum\' is not whitelisted"}}');
  const host = new Host({ replies: { 'qemu-monitor-command {"execute":"blockdev-add"': refusal } });
  const source = await exportRunning(host.context, REQUEST);
  expect(source.export.warnings).toEqual([expect.stringContaining('not whitelisted')]);
  expect(host.files.has(SCRATCH_FILE)).toBe(false);
});

test('the export fails if the size of a disk is unknown', async () => {
  const { context } = new Host({ replies: { 'domblkinfo --device vda': ok('Capacity:  1.5 GiB\n') } });
  await expect(exportRunning(context, REQUEST)).rejects.toThrow('size of disk vda');
});

test.each<[string, (host: Host) => unknown, string]>([
  ['picketd cancels it', ({ files }) => files.set(PATHS.cancel, 'it must migrate'), 'it must migrate'],
  ['the scratch directory fills up', ({ space }) => Object.assign(space, { bavail: 1 }), 'less than'],
  ['the scratch directory is gone', ({ files }) => files.delete('/scratch/other'), 'cannot use'],
  ['a scratch file has lost writes', (host) => Object.assign(host, { hasLostWrites: true }), 'has failed'],
  ['its job has ended', ({ guest }) => Object.assign(guest, { hasJob: false }), 'aborted'],
])('the export is invalid once %s', async (_, change, error) => {
  const host = new Host();
  const source = await exportRunning(host.context, REQUEST);
  change(host);
  await expect(source.verify()).rejects.toThrow(error);
});

test.each([
  [1_000, 100],
  [100_000, 4_096],
])('a scratch file system of %i MiB needs %i MiB free', async (blocks, bavail) => {
  const { context, space } = new Host();
  Object.assign(space, { blocks, bavail });
  await requireScratchSpace(context.files, '/scratch');
  space.bavail--;
  await expect(exportRunning(context, REQUEST)).rejects.toThrow('less than');
});

test('a scratch directory on a missing mount is refused', async () => {
  const missingMount = async () => ({
    point: '/nas',
    message: '/nas is not mounted',
    fix: { text: '', steps: [] },
  });
  await expect(exportRunning({ ...new Host().context, missingMount }, REQUEST)).rejects.toThrow(
    'not mounted',
  );
});

test.each<[string, Record<string, string>]>([
  ['an earlier backup', { [PATHS.cancel]: 'old', [SCRATCH_FILE]: '', [SOCKET]: '' }],
  ['a guest with a similar ID', { '/var/lib/libvirt/qemu/domain-70-web/monitor.sock': '' }],
  [
    'a guest that had the same ID before a crash',
    {
      '/var/lib/libvirt/qemu/domain-7-app/monitor.sock': '',
      '/proc/net/unix': `01 123 ${DOMAIN_DIRECTORY}/monitor.sock\n`,
    },
  ],
])('the files of %s are ignored', async (_, files) => {
  expect((await exportRunning(new Host({ files }).context, REQUEST)).socket).toBe(SOCKET);
});

test('the job includes only the writable disks', async () => {
  const host = new Host({ devices: disk('vdb', '<readonly/>') + disk('vda') });
  expect((await exportRunning(host.context, REQUEST)).export.warnings).toEqual([
    expect.stringContaining('vdb'),
  ]);
  expect(host.files.get(runFile('db', 'xml'))).toContain(
    `<disks><disk name="vdb" backup="no"/><disk name="vda" backup="yes" type="file"><scratch file="${SCRATCH_FILE}"/></disk></disks>`,
  );
});

test.each([
  ['the same disks', disk('vdb') + disk('vda'), 'inactive'],
  ['other disks', disk('vda') + disk('vdc'), 'migratable'],
] as const)('the saved definition matches the backup if the next start has %s', async (_, next, saved) => {
  const devices = disk('vda') + disk('vdb');
  const definitions = { inactive: domain(next), migratable: domain(devices, '<os/>') };
  const replies = {
    'dumpxml --inactive': ok(definitions.inactive),
    'dumpxml --migratable': ok(definitions.migratable),
  };
  const source = await exportRunning(new Host({ devices, replies }).context, REQUEST);
  expect(source.export.files).toEqual([definitionFile(definitions[saved])]);
});
