/** Guests on a real NFS server: storage that hangs on one host, and the locks of a dead host. Each test continues from the previous one. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { createControlClient } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { followEvents } from '#test/lab/control.ts';
import { skipAfterFailure } from '#test/runner/sequence.ts';
import { lastConsoles, statusWhen, WAIT_MS } from './cluster.ts';
import { createNfsGuests, GUESTS, type NfsGuests } from './nfs-guests.ts';

type Condition = NonNullable<StatusDocument['conditions']>[number];

let guests: NfsGuests;

beforeAll(async () => {
  guests = await createNfsGuests();
});
skipAfterFailure();
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(guests.lab));
  expect(await guests.damage()).toEqual([]);
});
afterAll(async () => guests?.lab.destroy());

/** Resolves with the condition as soon as the node reports it. */
async function reported(by: string, code: string, facts: Partial<Condition>): Promise<Condition | undefined> {
  const find = ({ conditions = [] }: StatusDocument): Condition | undefined =>
    conditions.find((one) =>
      Object.entries({ code, ...facts }).every(([name, value]) => one[name as keyof Condition] === value),
    );
  return find(await statusWhen(guests.lab, by, code, (status) => find(status) !== undefined));
}

describe('storage that hangs', () => {
  async function recovered(): Promise<void> {
    const isClear = ({ conditions = [] }: StatusDocument): boolean =>
      !conditions.some(({ code }) => code === 'storage.unavailable' || code === 'guest.stalled');
    await statusWhen(guests.lab, 'n1', 'responsive storage', isClear);
  }

  test('on the standby is reported, and withdraws the readiness', async () => {
    await guests.setHung('n2', true);
    const problem = await reported('n1', 'storage.unavailable', { node: 'n2' });
    const { readiness } = await statusWhen(
      guests.lab,
      'n1',
      'not ready',
      (status) => status.readiness?.state === 'not-ready',
    );
    await guests.setHung('n2', false);
    await recovered();
    expect(problem?.text).toMatch(/\/srv\/nfs.* not respond/);
    expect(JSON.stringify(readiness)).toContain('/srv/nfs');
  });

  test("on the guests' host is reported, and the guests continue without a restart", async () => {
    await guests.setHung('n1', true);
    await reported('n2', 'guest.stalled', { node: 'n1' });
    await guests.setHung('n1', false);
    for (const guest of GUESTS) await guests.runsOn(guest, 'n1');
    await recovered();
    expect(await Promise.all(GUESTS.map(guests.starts))).toEqual([1, 1]);
  });
});

test("a dead host's locks are explained, and one start succeeds when its lease has expired", async () => {
  const { lab } = guests;
  const events = followEvents(lab.socket('n2'));
  try {
    await events.wait('the earlier events', ({ name }) => name === 'service.started', WAIT_MS);
    await lab.powerOff('n1');
    await lab.setStuck('n1', true);
    for (const guest of GUESTS) await reported('n2', 'guest.lock-held', { service: `vm:${guest}` });
    await statusWhen(lab, 'n2', "QEMU's error", ({ warnings }) =>
      warnings.some((text) => /locked disk \/srv\/nfs\/locked.raw.*n1 was fenced.*lease/.test(text)),
    );
    for (const guest of GUESTS) await guests.runsOn(guest, 'n2');
    for (const guest of GUESTS) {
      const own = events.seen.filter(({ service, node }) => service === `vm:${guest}` && node === 'n2');
      expect(own.map(({ name }) => name).filter((name) => /^(service|resource)\./.test(name))).toEqual([
        'service.starting',
        'resource.starting',
        'resource.locked',
        'resource.started',
        'service.started',
      ]);
    }
  } finally {
    events.close();
  }
  expect(await Promise.all(GUESTS.map(guests.starts))).toEqual([2, 2]);
});

test('doctor detects that a failover waits for the lease', async () => {
  const { guests: reports } = await createControlClient(guests.lab.socket('n2'))
    .withTimeout(WAIT_MS)
    .guests.look([]);
  expect(reports.map(({ waitsForLease }) => waitsForLease)).toEqual([true, true]);
});
