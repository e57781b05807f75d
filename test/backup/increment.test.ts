/** The decisions for a full backup that the tests with real QEMU do not reach. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { planIncrement } from '#src/admin/backup/capture/capture.ts';
import { isFullDue } from '#src/admin/backup/directory/parent.ts';
import { parseManifest } from '#src/admin/backup/manifest.ts';
import type { Export } from '#src/admin/backup/source/protocol.ts';
import { exportRunning } from '#src/admin/backup/source/running.ts';
import { disk, failed, Host, ok, REQUEST } from './source/host.ts';

const manifest = parseManifest(readFileSync(`${import.meta.dirname}/format-1/manifest.json`, 'utf8'), '');
const { uuid, disks } = manifest;
const EXPORT: Export = {
  uuid,
  disks,
  time: '2099-01-01T00:00:00.000Z',
  consistency: 'frozen',
  files: [],
  warnings: [],
};
const CONTINUED = { tracking: { state: 'continued' } } as const;

const STARTED = { tracking: { state: 'started', reason: 'restarted' } } as const;
const plan = () => planIncrement({ sequence: 1, parent: { source: '', manifest } });

test.each<[Partial<Export>, string]>([
  [{ ...CONTINUED, uuid: 'other' }, 'another UUID'],
  [{ ...STARTED, disks: [] }, 'added, removed or resized'],
  [{ consistency: 'stopped', disks: disks.map((one) => ({ ...one, virtualSize: 512 })) }, 'resized'],
  [{ ...CONTINUED, time: manifest.time }, 'future'],
])('an export with %j gets a full backup', (changes, reason) => {
  expect(plan().decide({ ...EXPORT, ...changes })).toEqual({
    tracking: expect.anything(),
    fullReason: expect.stringContaining(reason),
  });
});

test.each<[Partial<Export>, string, boolean]>([
  [STARTED, 'restarted', true],
  [{ consistency: 'stopped' }, 'stopped', false],
  [{ tracking: { state: 'off', reason: 'refused' } }, 'refused', false],
])('an export with %j is compared with the parent', (changes, reason, hasBitmaps) => {
  const { request, decide } = plan();
  const { parent, comparisonReason, tracking } = decide({ ...EXPORT, ...changes });
  expect([parent?.manifest, comparisonReason]).toEqual([manifest, expect.stringContaining(reason)]);
  expect(tracking?.id === request?.id).toBe(hasBitmaps);
});

test.each([
  ['access denied', failed('access denied'), 'disk'],
  ['not found', ok('{"error":{"desc":"not found"}}'), 'disk'],
  ['no block node', ok('{"return":[]}'), 'disk'],
  ['is a LUN', ok('{"return":[]}'), 'lun'],
])('the guest is exported without tracking after "%s"', async (reason, reply, device) => {
  const devices = disk('vda').replace("'disk'", `'${device}'`);
  const { context } = new Host({ devices, replies: { 'qemu-monitor-command': reply } });
  const source = await exportRunning(context, { ...REQUEST, tracking: { id: 'b', since: 'a' } });
  expect(source.export.tracking).toEqual({ state: 'off', reason: expect.stringContaining(reason) });
});

test('an independent backup leaves the bitmaps of a chain alone', async () => {
  const { context, commands } = new Host();
  await exportRunning(context, REQUEST);
  expect(commands.join()).not.toContain('dirty-bitmap');
});

test('thirty guests have one full backup a week, on different nights', () => {
  const guests = Array.from({ length: 30 }, (_, index) => ({ name: `web${index}`, increments: 0 }));
  const nights = Array.from({ length: 21 }, (_, night) => {
    for (const guest of guests)
      guest.increments = isFullDue(guest.name, night + 1, guest.increments, 6) ? 0 : guest.increments + 1;
    return guests.filter(({ increments }) => increments === 0).map(({ name }) => name);
  });
  expect(nights[0]).toEqual([]);
  expect(nights.slice(-7).flat().sort()).toEqual(guests.map(({ name }) => name).sort());
  expect(Math.max(...nights.map(({ length }) => length))).toBeLessThanOrEqual(12);
});
