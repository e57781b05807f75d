/** The witness reports a disk that could not store the next vote, and rarely writes to find that out. */
import { expect, test, vi } from 'vitest';
import { HostError, pause } from '#src/base/ports.ts';
import { createDiskCheck } from '#src/membership/witness/disk-check.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { settle } from './support.ts';

function fixture() {
  const clock = manualClock();
  const probe = vi.fn(async () => {});
  const disk = createDiskCheck({ clock, log: SILENT, probe, limit: () => 5_000 });
  /** Asks every second, as the nodes do. */
  async function faultAfter(seconds: number) {
    for (let second = 0; second < seconds; second++) {
      disk.fault();
      await settle();
      clock.advance(1_000);
    }
    return disk.fault();
  }
  return { clock, probe, disk, faultAfter };
}

test('a healthy disk gets 90 writes per hour', async () => {
  const { probe, faultAfter } = fixture();
  expect(await faultAfter(3_599)).toBeUndefined();
  expect(probe).toHaveBeenCalledTimes(90);
});

test('a read-only disk is reported within a minute, and its repair sooner', async () => {
  const { probe, faultAfter } = fixture();
  await faultAfter(1);
  probe.mockRejectedValue(new HostError('EROFS', 'read-only file system'));
  expect(await faultAfter(50)).toBe('read-only file system');
  probe.mockResolvedValue();
  expect(await faultAfter(12)).toBeUndefined();
});

test('one slow write is not reported, but a disk that stays slow is', async () => {
  const { clock, probe, faultAfter } = fixture();
  probe.mockImplementationOnce(() => pause(clock, 7_000));
  for (let second = 0; second < 60; second++) expect(await faultAfter(1)).toBeUndefined();
  probe.mockImplementation(() => pause(clock, 7_000));
  expect(await faultAfter(60)).toBe('a write takes longer than 5 s');
});

test.each([6, 8, 10, 30])(
  'a disk that needs %i s for a write is reported within a minute',
  async (seconds) => {
    const { clock, probe, faultAfter } = fixture();
    await faultAfter(1);
    probe.mockImplementation(() => pause(clock, seconds * 1_000));
    expect(await faultAfter(57)).toBe('a write takes longer than 5 s');
  },
);

test('a write that hangs is reported, and is not repeated', async () => {
  const { probe, faultAfter } = fixture();
  probe.mockReturnValue(new Promise(() => {}));
  expect(await faultAfter(4)).toBeUndefined();
  expect(await faultAfter(200)).toBe('a write takes longer than 5 s');
  expect(probe).toHaveBeenCalledOnce();
});

test('a vote that cannot be stored is reported immediately', async () => {
  const { disk } = fixture();
  expect(await disk.write(() => Promise.reject(new HostError('ENOSPC', 'no space left')))).toBe(false);
  expect(disk.fault()).toBe('no space left');
});
