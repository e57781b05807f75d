/** The cleanup after a backup thaws the guest and aborts its own job, but never affects another job or instance. */
import { expect, test } from 'vitest';
import { release, startGuard } from '#src/admin/backup/source/release.ts';
import type { BackupRecord } from '#src/libvirt/backup-record.ts';
import { failed, Host, ok, PATHS, SCRATCH_FILE, type Setup } from './host.ts';

const RECORD: BackupRecord = {
  phase: 'starting',
  excusedUntil: 5,
  domainId: '7',
  mayBeFrozen: true,
  scratchFiles: [SCRATCH_FILE],
};
const COPYING: BackupRecord = { ...RECORD, phase: 'copying', mayBeFrozen: false };

function abandoned(record: BackupRecord, replies: Setup['replies'] = {}): Host {
  const host = new Host({ files: { [PATHS.record]: JSON.stringify(record), [SCRATCH_FILE]: '' }, replies });
  Object.assign(host.guest, { hasJob: true, isFrozen: record.mayBeFrozen });
  return host;
}

test.each<[string, BackupRecord, Setup['replies'], readonly string[]]>([
  ['is frozen', RECORD, {}, ['domjobabort', 'domfsthaw']],
  [
    'has thawed itself',
    RECORD,
    { domfsthaw: failed('VSS timeout'), domtime: ok() },
    ['domjobabort', 'domfsthaw'],
  ],
  ['is being copied', COPYING, {}, ['domjobabort']],
  ["has another program's job", COPYING, { 'backup-dumpxml': ok("<server socket='other.sock'/>") }, []],
  ['is just stopping', COPYING, { 'backup-dumpxml': failed('domain is not running') }, []],
  ['has been restarted', RECORD, { domid: ok('8\n') }, []],
  ['is gone', RECORD, { domid: failed("failed to get domain 'db'") }, []],
])('the release of a guest that %s', async (_, record, replies, actions) => {
  const host = abandoned(record, replies);
  await release(host.context, 0);
  expect(host.actions).toEqual(actions);
  expect(host.files.has(SCRATCH_FILE)).toBe(false);
  expect(host.record).toEqual({ ...COPYING, phase: 'over', excusedUntil: record.mayBeFrozen ? 30_000 : 5 });
});

test('no command is run without an unfinished backup', async () => {
  for (const host of [new Host(), abandoned({ ...COPYING, phase: 'over' })]) {
    await release(host.context, 0);
    expect(host.commands).toEqual([]);
  }
});

test.each([
  ['domid', 'cannot query the guest'],
  ['backup-dumpxml', 'cannot query the backup job'],
  ['domjobabort', 'has not aborted'],
  ['domfsthaw', 'cannot thaw'],
])('a failure of %s is retried, and keeps the record until it succeeds', async (verb, error) => {
  const host = abandoned(RECORD, { [verb]: failed('no connection') });
  await expect(release(host.context, 350)).rejects.toThrow(error);
  expect([host.record, host.now]).toEqual([RECORD, 50 + 100 + 200]);
  host.afterPause = () => delete host.replies[verb];
  await release(host.context, 350);
  expect(host.guest).toEqual({ hasJob: false, isFrozen: false });
});

test.each([
  ['a detached process', {}, /^backup-helper --release=a\$b$/],
  [
    'a unit that systemd restarts',
    { '/run/systemd/system': '' },
    /^systemd-run .*--collect .*Restart=on-abnormal .*SIGTERM .*picket backup-helper --release=a\$\$b$/,
  ],
])('the guard can be %s', async (_, files, command) => {
  const host = new Host({ files, replies: { 'systemd-run': ok() } });
  await startGuard({ ...host.context, guest: 'a$b' });
  expect(host.commands).toEqual([expect.stringMatching(command)]);
});
