/** The description of a stopped daemon, derived from the output of `systemctl show`. */
import { expect, test } from 'vitest';
import { lastEnd } from '#src/apps/cli/doctor/host.ts';

const AT = 'Fri 2026-12-25 03:10:20 UTC';

test.each([
  [AT, 1, 0, `It was stopped on ${AT}`],
  [AT, 1, 78, `It has not run since ${AT}, and last exited with code 78`],
  [AT, 2, 9, `It was killed by signal 9 on ${AT}`],
  ['', 0, 0, undefined],
  ['n/a', 0, 0, undefined],
])('exited at "%s" with code %i and status %i', async (at, code, status, output) => {
  const stdout = `ExecMainExitTimestamp=${at}\nExecMainCode=${code}\nExecMainStatus=${status}\nActiveExitTimestamp=${at}\n`;
  expect(await lastEnd({ run: async () => ({ kind: 'exited', code: 0, stdout, stderr: '' }) })).toEqual(
    output,
  );
});

test('a daemon that has failed to start since boot is not dated by its last attempt', async () => {
  const stdout = `ExecMainExitTimestamp=${AT}\nExecMainCode=1\nExecMainStatus=1\nActiveExitTimestamp=\n`;
  const output = await lastEnd({ run: async () => ({ kind: 'exited', code: 0, stdout, stderr: '' }) });
  expect(output).toMatch(/^It has not run since this host booted, /);
});

test('the time of the last run is also reported during a start attempt', async () => {
  const stdout = `NRestarts=7\nExecMainExitTimestamp=\nExecMainCode=0\nActiveExitTimestamp=${AT}\n`;
  const output = await lastEnd({ run: async () => ({ kind: 'exited', code: 0, stdout, stderr: '' }) });
  expect(output).toBe(`It has not run since ${AT}`);
});

test('nothing is reported on a host without systemd', async () => {
  expect(await lastEnd({ run: async () => ({ kind: 'not-started', reason: 'not found' }) })).toBeUndefined();
});
