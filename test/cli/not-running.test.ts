/** Where no daemon runs, nobody is told to start one that would end again at once. */
import { expect, test } from 'vitest';
import { ControlError } from '#src/api/client-error.ts';
import { withFullDisk } from '#src/apps/cli/not-running.ts';

test('a full disk is named, with the command that shows what fills it', () => {
  const error = new ControlError('no-daemon', 'picketd is not running on this host');
  const disk = { path: '/var/lib/picket', mount: '/var', readOnly: false, free: 0, size: 1_000 * 2 ** 20 };
  expect(withFullDisk(error, disk).message).toMatch(
    /is full: .* du -xah --threshold=40M \/var; make room, then: systemctl start picket$/,
  );
  expect(withFullDisk(error, { ...disk, free: 5 * 2 ** 20 })).toBe(error);
  expect(withFullDisk(error, undefined)).toBe(error);
});
