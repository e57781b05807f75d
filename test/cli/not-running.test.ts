/** The CLI does not simply suggest starting a daemon that would exit immediately. */
import { expect, test } from 'vitest';
import { asControlError, ControlError } from '#src/api/client-error.ts';
import { whileStarting, withFullDisk } from '#src/apps/cli/shared/not-running.ts';

test('a full disk is reported with the command that finds large files', () => {
  const error = new ControlError('no-daemon', 'picketd is not running on this host');
  const disk = { path: '/var/lib/picket', mount: '/var', readOnly: false, free: 0, size: 1_000 * 2 ** 20 };
  expect(withFullDisk(error, disk).message).toMatch(
    /is full\. .* du -xah --threshold=40M \/var\. Free some space, then run: systemctl start picket$/,
  );
  expect(withFullDisk(error, { ...disk, free: 5 * 2 ** 20 })).toBe(error);
  expect(withFullDisk(error, undefined)).toBe(error);
});

test('there is no advice to start a daemon that systemd is starting', () => {
  const error = asControlError(Object.assign(new Error(), { code: 'ENOENT' }), '/run/picket.sock');
  expect(whileStarting(error, 'activating')).toMatchObject({
    kind: 'no-daemon',
    code: 'ENOENT',
    message:
      'picketd is not running on this host (cannot connect to /run/picket.sock). systemd is starting it; if this persists, check journalctl -u picket',
  });
  for (const state of ['inactive', 'failed', undefined]) expect(whileStarting(error, state)).toBe(error);
});
