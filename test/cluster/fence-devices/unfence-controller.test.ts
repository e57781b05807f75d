/** A node unfences itself only with quorum, retries with backoff, and succeeds at most once per boot. */
import { expect, test } from 'vitest';
import type { CommandOutcome } from '#src/base/ports.ts';
import {
  createUnfenceController,
  type UnfenceController,
} from '#src/cluster/fence-devices/unfence-controller.ts';
import type { UnfenceNote } from '#src/cluster/fence-devices/unfence-note.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { parseMetadata } from '#src/fencing/agents/metadata.ts';
import { UNUSED_BY_PROGRAMS } from '#test/fencing/support/world.ts';
import { type ManualClock, manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';

interface Stage {
  readonly controller: UnfenceController;
  readonly clock: ManualClock;
  /** The times at which the agent was called. */
  readonly calls: readonly number[];
  readonly events: readonly string[];
  works: boolean;
  hangs: boolean;
  quorate: boolean;
  devices: readonly FenceDevice[];
  note: UnfenceNote | undefined;
}

const SAN = device('san');
const WITHOUT_STATUS = parseMetadata(
  '<resource-agent name="san"><actions><action name="on"/></actions></resource-agent>',
);

function device(name: string): FenceDevice {
  return { name, agent: '/san', action: 'on', attributes: {}, timeout: 5_000 };
}

function stage(note?: UnfenceNote): Stage {
  const clock = manualClock();
  const calls: number[] = [];
  const events: string[] = [];
  const run = (_command: unknown, cancel?: AbortSignal): Promise<CommandOutcome> => {
    calls.push(clock.now());
    if (!self.hangs) {
      const answer = { stdout: '', stderr: self.works ? '' : 'no such lun\n' };
      return Promise.resolve({ kind: 'exited', code: self.works ? 0 : 1, ...answer });
    }
    return new Promise((resolve) => {
      cancel?.addEventListener('abort', () => resolve({ kind: 'cancelled', stdout: '', stderr: '' }));
    });
  };
  const self = {
    clock,
    calls,
    events,
    works: true,
    hangs: false,
    quorate: true,
    devices: [SAN],
    note,
  } as Omit<Stage, 'controller'> as Stage;
  const controller = createUnfenceController({
    nodeName: 'node1',
    boot: 'boot1',
    devices: () => self.devices,
    mayRun: () => self.quorate,
    ports: {
      ...UNUSED_BY_PROGRAMS,
      clock,
      log: SILENT,
      catalog: { metadata: () => Promise.resolve(WITHOUT_STATUS) },
      commands: { run } as unknown as Parameters<typeof createUnfenceController>[0]['ports']['commands'],
    },
    notes: {
      read: (boot) => Promise.resolve(self.note?.boot === boot ? self.note : undefined),
      write: (next) => {
        self.note = next;
        return Promise.resolve();
      },
    },
    emit: ({ name }) => events.push(name),
    changed: () => {},
  });
  return Object.assign(self, { controller });
}

/** Waits for pending promises to settle. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

async function wind(clock: ManualClock, seconds: number): Promise<void> {
  for (let each = 0; each < seconds * 2; each += 1) {
    clock.advance(500);
    await settled();
  }
}

test('unfencing waits for quorum, and no service starts before it', async () => {
  const one = stage();
  one.quorate = false;
  await one.controller.begin();
  one.controller.follow();
  await wind(one.clock, 10);
  expect(one.calls).toEqual([]);
  expect(one.controller.forbidsStart()).toBe('unfencing of node1 has not finished (san)');
  expect(one.controller.waits()[0]?.text).toContain('not a member of a quorate view yet');
  one.quorate = true;
  await wind(one.clock, 1);
  expect(one.calls).toHaveLength(1);
  expect(one.controller.forbidsStart()).toBeUndefined();
  expect(one.controller.waits()).toEqual([]);
  expect(one.note).toMatchObject({ boot: 'boot1', devices: ['san'] });
  expect(one.events).toEqual(['unfence.started', 'unfence.succeeded']);
});

test('unfencing is retried after 1, 2, 4 ... 60 s, and a repeated failure emits one event', async () => {
  const one = stage();
  one.works = false;
  await one.controller.begin();
  one.controller.follow();
  await settled();
  expect(one.controller.state()).toMatchObject({ ok: false, why: 'san: “no such lun” [exit code 1]' });
  expect(one.controller.waits()[0]?.text).toBe(
    'node1 is unfencing itself with san: failed once: san: “no such lun” [exit code 1]; next attempt in 1 s; no services start on node1',
  );
  await wind(one.clock, 190);
  const seconds = one.calls.map((at) => Math.round(at / 1000));
  expect(seconds).toEqual([0, 1, 3, 7, 15, 31, 63, 123, 183]);
  expect(one.events).toEqual(['unfence.started', 'unfence.failed']);
  one.works = true;
  await wind(one.clock, 60);
  expect(one.controller.state()).toMatchObject({ ok: true, why: '' });
  await wind(one.clock, 200);
  expect(one.calls).toHaveLength(10);
});

test('unfencing is repeated only after a reboot or when the devices change', async () => {
  const note = { boot: 'boot1', devices: ['san'], at: 7 };
  const same = stage(note);
  await same.controller.begin();
  same.controller.follow();
  await wind(same.clock, 5);
  expect(same.calls).toEqual([]);
  expect(same.controller.state()).toEqual({ ok: true, since: 7, why: '' });
  same.devices = [SAN, device('lun2')];
  expect(same.controller.forbidsStart()).toContain('san, lun2');
  same.controller.follow();
  await settled();
  expect(same.calls).toHaveLength(2);
  expect(same.controller.forbidsStart()).toBeUndefined();

  const other = stage({ ...note, boot: 'boot0' });
  await other.controller.begin();
  other.controller.follow();
  await settled();
  expect(other.calls).toHaveLength(1);
});

test('unfencing is repeated when a disk is added to a device', async () => {
  const one = stage({ boot: 'boot1', devices: ['san'], at: 7 });
  await one.controller.begin();
  one.devices = [{ ...SAN, attributes: { devices: '/dev/sdb,/dev/sdc' } }];
  one.controller.follow();
  await wind(one.clock, 5);
  expect(one.calls).toHaveLength(1);
  expect(one.controller.forbidsStart()).toBeUndefined();
});

test('the agents are terminated when the view ends, and the next view starts over', async () => {
  const one = stage();
  one.hangs = true;
  await one.controller.begin();
  one.controller.follow();
  await settled();
  expect(one.calls).toHaveLength(1);
  one.quorate = false;
  one.controller.viewEnded();
  await wind(one.clock, 5);
  expect(one.calls).toHaveLength(1);
  expect(one.note).toBeUndefined();
  Object.assign(one, { hangs: false, quorate: true });
  await wind(one.clock, 2);
  expect(one.calls).toHaveLength(2);
  expect(one.controller.forbidsStart()).toBeUndefined();
});

test('without <unfence>, nothing is run or reported', async () => {
  const one = stage();
  one.devices = [];
  await one.controller.begin();
  one.controller.follow();
  await wind(one.clock, 5);
  expect(one.calls).toEqual([]);
  expect([one.controller.forbidsStart(), one.controller.state(), ...one.controller.waits()]).toEqual([
    undefined,
    undefined,
  ]);
});
