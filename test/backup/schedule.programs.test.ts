/** The periods of a schedule, as the real systemd-analyze evaluates them, and the command that follows a run. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { runAfterCommand } from '#src/admin/backup/after-command.ts';
import { currentPeriod, timerDelay, withTimeZone } from '#src/admin/backup/schedule.ts';

test.each([
  ['02:00 UTC', '2026-01-31T01:59:59.999', '2026-01-30T02:00', '2026-01-31T02:00'],
  ['02:00 UTC', '2026-01-31T02:00:00.000', '2026-01-31T02:00', '2026-02-01T02:00'],
  ['02:00 UTC', '2026-01-31T23:00:00.000', '2026-01-31T02:00', '2026-02-01T02:00'],
  ['*:00 UTC', '2026-01-31T23:59:59.999', '2026-01-31T23:00', '2026-02-01T00:00'],
  ['Mon..Fri 22:00 UTC', '2026-02-01T12:00:00.000', '2026-01-30T22:00', '2026-02-02T22:00'],
  ['monthly UTC', '2026-02-20T12:00:00.000', '2026-02-01T00:00', '2026-03-01T00:00'],
  ['04:00 Europe/Berlin', '2026-03-28T12:00:00.000', '2026-03-28T03:00', '2026-03-29T02:00'],
  // These times do not exist on the night when the clocks go forward.
  ['02:00 Europe/Berlin', '2027-03-27T12:00:00.000', '2027-03-27T01:00', '2027-03-28T01:00'],
  ['02:00 Europe/Berlin', '2027-03-28T01:00:00.000', '2027-03-28T01:00', '2027-03-29T00:00'],
  ['Sun 02:30 America/New_York', '2027-03-14T08:00:00.000', '2027-03-14T07:30', '2027-03-21T06:30'],
  ['daily America/Santiago', '2027-09-05T04:00:00.000', '2027-09-05T04:00', '2027-09-06T03:00'],
  ['minutely Europe/Berlin', '2027-03-28T01:10:30.000', '2027-03-28T01:10', '2027-03-28T01:11'],
  // These occur twice when the clocks go back.
  ['02:00 Europe/Berlin', '2027-10-31T01:30:00.000', '2027-10-31T00:00', '2027-11-01T01:00'],
  ['minutely Europe/Berlin', '2027-10-31T01:10:30.000', '2027-10-31T00:59', '2027-10-31T02:00'],
])('the period of "%s" at %s lasts from %s to %s', async (calendar, now, start, next) =>
  expect(await currentPeriod(calendar, Date.parse(`${now}Z`))).toEqual({
    start: Date.parse(`${start}Z`),
    next: Date.parse(`${next}Z`),
  }),
);

test.each([
  ['nightly', /^cannot evaluate the schedule: .*nightly.*such as 02:00$/],
  ['', /^cannot evaluate the schedule/],
  ['02:00 Berlin', /unknown time zone/],
  ['*:*:*', /is due too often/],
  ['2026-01-30 02:00', /does not repeat/],
])('the schedule "%s" is refused', (calendar, message) =>
  expect(currentPeriod(calendar, Date.parse('2026-01-31T12:00Z'))).rejects.toThrow(message),
);

test.each([
  ['02:00', '02:00 Europe/Berlin'],
  ['Sat', 'Sat Europe/Berlin'],
  ['Sat 02:00 CEST', 'Sat 02:00 Europe/Berlin'],
  ['daily UTC', 'daily UTC'],
])('"%s" in a cluster in Berlin is "%s" on every host', async (at, calendar) => {
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(withTimeZone(at, 'Europe/Berlin')).toBe(calendar);
  const now = Date.parse('2026-01-31T12:00Z');
  const period = await currentPeriod(calendar, now);
  vi.stubEnv('TZ', 'Asia/Tokyo');
  expect(await currentPeriod(calendar, now)).toEqual(period);
});

test.each([
  ['UTC', '02:00', 0],
  ['UTC', '02:15', 45],
  ['Asia/Kolkata', '20:30', 0],
  ['Asia/Kolkata', '21:00', 30],
])('in %s, a backup that is due at %s UTC starts %i minutes later', (zone, time, minutes) => {
  vi.stubEnv('TZ', zone);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(timerDelay(Date.parse(`2026-01-31T${time}Z`))).toBe(minutes * 60_000);
});

test('a failure of the --after command is reported without passwords', async () => {
  const { signal } = new AbortController();
  await runAfterCommand('true', [], signal);
  await expect(
    runAfterCommand('echo cannot reach https://me:hunter22@nas/ >&2; exit 1', [], signal),
  ).rejects.toThrow('the command of --after failed: “cannot reach https://me:***@nas/');
  await expect(runAfterCommand('exit 3', [], signal)).rejects.toThrow('it exited with code 3');
});

test('the --after command runs although one guest has failed, but not if all have', async () => {
  const { signal } = new AbortController();
  await expect(runAfterCommand('exit 3', [{ ok: false }, { ok: true }], signal)).rejects.toThrow('code 3');
  await runAfterCommand('exit 3', [{ ok: false }], signal);
});

test('the --after command gives way to a shutdown', async () => {
  const cancel = new AbortController();
  const running = runAfterCommand('exec sleep infinity', [], cancel.signal);
  cancel.abort(new Error('interrupted'));
  await expect(running).rejects.toThrow('interrupted');
});
