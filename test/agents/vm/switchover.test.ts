/** The early proof of a handover, on a host whose /proc and libvirt log the tests change. */
import { expect, it } from 'vitest';
import { openGuest } from '#src/agents/vm/guest.ts';
import { readHandoverNote } from '#src/agents/vm/handover-note.ts';
import { watchSwitchover } from '#src/agents/vm/switchover.ts';
import type { Commands } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { createXdrReader, joined, text, word } from '#src/libvirt/xdr.ts';
import { scriptLibvirt } from './scripted-libvirt.ts';

const LOG = '/var/log/libvirt/qemu/g.log';
const STARTED = '1970-01-01 00:00:00.000+0000: starting up libvirt version: 9.0.0, qemu version: 7.2.22\n';
/** The migration begins at second 10. */
const shutDown = (reason: string): string =>
  `1970-01-01 00:00:11.000+0000: shutting down, reason=${reason}\n1970-01-01T00:00:11.001Z qemu-system-x86_64: terminating on signal 15\n`;
const MIGRATED = STARTED + shutDown('migrated');

const [RUNS, EXITS] = [0x40_0180, 0x40_018c];
const stat = (id: number, flags: number, threads = 2, start = 500): string =>
  `${id} (CPU 0) (x) S 1 70 70 0 -1 ${flags} 0 0 0 0 0 0 0 0 20 0 ${threads} 0 ${start} 0\n`;

const statusFile = (cache: string): string =>
  `<domstatus><domain><devices><disk><driver name='qemu' cache='${cache}'/></disk></devices></domain></domstatus>`;

type Entries = Readonly<Record<string, string | Error | undefined>>;

const qemu = (main: number, other: number, threads = 2): Entries => ({
  '/proc/70/stat': stat(70, main, threads),
  '/proc/70/task/70/stat': stat(70, main, threads),
  '/proc/70/task/71/stat': stat(71, other, threads),
});

const [SUSPENDED, RESUMED] = [3, 4];

/** A libvirt that accepts a subscription, and sends lifecycle events. */
function eventSource(): {
  readonly dial: Commands['dial'];
  readonly send: (guest: string, event: number) => void;
} {
  let send = (_bytes: Uint8Array): void => {};
  const message = (procedure: number, type: number, serial: number, content: Uint8Array): Uint8Array =>
    joined(...[28 + content.length, 0x2000_8086, 1, procedure, type, serial, 0].map(word), content);
  return {
    dial(_path, receive) {
      send = receive;
      return {
        end: () => {},
        send(request) {
          const reader = createXdrReader(request);
          const [, , , procedure = 0, , serial = 0] = Array.from({ length: 6 }, () => reader.word());
          queueMicrotask(() => receive(message(procedure, 1, serial, word(0))));
        },
      };
    },
    send: (guest, event) =>
      send(message(318, 2, 0, joined(word(0), text(guest), Buffer.alloc(20), word(event)))),
  };
}

/** Watches a migration up to the pause of `suspended`. */
async function watched(fields: Partial<Operation> = {}, suspended = 'g', status = statusFile('none')) {
  const { operation: scripted, advance } = scriptLibvirt({});
  let entries: Entries = {
    '/run/libvirt/qemu/g.pid': '70',
    '/run/libvirt/qemu/g.xml': status,
    ...qemu(RUNS, RUNS),
    [LOG]: STARTED,
  };
  const { files, commands, clock } = scripted.ports;
  const { dial, send } = eventSource();
  const steps: string[] = [];
  let isDiskFull = false;
  const operation: Operation = {
    ...scripted,
    switchover: { paused: () => steps.push('paused'), handedOver: () => steps.push('handed over') },
    ports: {
      clock,
      commands: { ...commands, dial },
      files: {
        ...files,
        list: async () => ['70', '71'],
        async read(path) {
          if (path.startsWith(scripted.runDirectory)) return files.read(path);
          const entry = entries[path];
          if (entry instanceof Error) throw entry;
          return entry === undefined ? undefined : Buffer.from(entry);
        },
        writeDurably: (path, data) =>
          isDiskFull ? Promise.reject(new Error('ENOSPC')) : files.writeDurably(path, data),
      },
    },
    ...fields,
  };
  await advance(10_000);
  const end = await watchSwitchover(await openGuest(operation));
  await advance(100);
  send(suspended, SUSPENDED);
  await advance(100);
  return {
    steps,
    end,
    send,
    note: () => readHandoverNote(operation),
    fillDisk() {
      isDiskFull = true;
    },
    async change(changed: Entries) {
      entries = { ...entries, ...changed };
      await advance(100);
    },
  };
}

it.each([
  ['is exiting', qemu(EXITS, EXITS)],
  ['has only its main thread left', { ...qemu(EXITS, EXITS, 1), '/proc/70/task/71/stat': undefined }],
  ['is gone', { '/proc/70/stat': undefined }],
  ['is gone, and its PID is in use again', { '/proc/70/stat': stat(70, RUNS, 1, 900) }],
])('a handover is stored and reported once the migrated QEMU %s', async (_case, process) => {
  const { steps, change, note } = await watched();
  await change({ [LOG]: MIGRATED });
  expect(steps).toEqual(['paused']);
  await change(process);
  expect(steps).toEqual(['paused', 'handed over']);
  expect(await note()).toEqual({ role: 'source', guest: 'running', gone: true });
});

it.each([
  ['QEMU never flushes one of its disks', statusFile('unsafe')],
  ['its cache modes are unknown', ''],
])('a guest is not handed over early if %s', async (_case, status) => {
  const { steps, change } = await watched({}, 'g', status);
  await change({ [LOG]: MIGRATED, ...qemu(EXITS, EXITS) });
  expect(steps).toEqual(['paused']);
});

it.each([
  ['another thread still runs', qemu(EXITS, RUNS)],
  ['only another thread is exiting', qemu(RUNS, EXITS)],
  ['a thread is missing from the listing', qemu(EXITS, EXITS, 3)],
  ['/proc cannot be read', { '/proc/70/stat': new Error('EMFILE') }],
  ['/proc returns nothing', { '/proc/70/stat': '' }],
])('a migrated QEMU may still run if %s', async (_case, process) => {
  const { steps, change, note } = await watched();
  await change({ [LOG]: MIGRATED, ...process });
  expect([steps, await note()]).toEqual([['paused'], undefined]);
});

it.each([
  ['was killed without libvirt', STARTED],
  ['was destroyed', STARTED + shutDown('destroyed')],
  ['was destroyed after a migration and another start', MIGRATED + STARTED + shutDown('destroyed')],
  ['crashed', STARTED + shutDown('crashed')],
  ['was killed by a restarted libvirt', STARTED + shutDown('daemon')],
  ['was started after an earlier migration', shutDown('migrated') + STARTED],
  ['has logged nothing since an earlier migration', STARTED + shutDown('migrated').replace(':11.', ':09.')],
  ['printed such a text itself', `${STARTED}qemu: ${shutDown('migrated')}`],
  ['has no log', undefined],
  ['has an unreadable log', new Error('EIO')],
])('the exit proves no handover if QEMU %s', async (_case, log) => {
  const { steps, change, note } = await watched();
  await change({ [LOG]: log, ...qemu(EXITS, EXITS) });
  expect([steps, await note()]).toEqual([['paused'], undefined]);
});

const SUCCESS = { [LOG]: MIGRATED, ...qemu(EXITS, EXITS) };

it('a migration that follows the reply to ours proves no handover', async () => {
  const { steps, change, end } = await watched();
  end();
  await change(SUCCESS);
  expect(steps).toEqual(['paused']);
});

it('a handover that cannot be stored is not reported', async () => {
  const { steps, change, fillDisk } = await watched();
  fillDisk();
  await change(SUCCESS);
  expect(steps).toEqual(['paused']);
});

it.each([
  ['for another guest', {}, 'other'],
  ['under Xen', { resource: { type: 'vm', name: 'g', attributes: { hypervisor: 'xen' } } }, 'g'],
])('nothing is reported %s', async (_case, fields, suspended) => {
  const { steps, change } = await watched(fields, suspended);
  await change(SUCCESS);
  expect(steps).toEqual([]);
});

it.each([
  ['after an earlier run in the same log', STARTED + shutDown('destroyed') + MIGRATED],
  ['in the first millisecond', MIGRATED.replace(':11.', ':10.')],
])('a migration %s proves the handover', async (_case, log) => {
  const { steps, change } = await watched();
  await change({ ...SUCCESS, [LOG]: log });
  expect(steps).toEqual(['paused', 'handed over']);
});

it('only pauses during the watch are reported, and the handover only once', async () => {
  const { steps, change, send, end } = await watched();
  send('g', RESUMED);
  send('g', SUSPENDED);
  await change(SUCCESS);
  end();
  send('g', SUSPENDED);
  await change({});
  expect(steps).toEqual(['paused', 'paused', 'handed over']);
});

it('the exit is detected soon, even after a long pause', async () => {
  const { steps, change } = await watched();
  for (let round = 0; round < 20; round++) await change({});
  await change(SUCCESS);
  expect(steps).toEqual(['paused', 'handed over']);
});
