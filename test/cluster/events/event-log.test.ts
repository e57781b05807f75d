/** The event log across restarts, corruption, file rotation and floods from restarting services. */
import { execFileSync } from 'node:child_process';
import { appendFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import type { Files, Log } from '#src/base/ports.ts';
import { createEventLog, type EventFields, type EventLog } from '#src/cluster/base/event-log.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';

/** Content that makes the next event rotate the file. */
const FULL = 'x'.repeat(4 * 1024 * 1024);

/** The event log of one run of the daemon, including earlier events. */
async function run(path: string, start: number, change: { log?: Log } = {}): Promise<EventLog> {
  const events = createEventLog({
    clock: createClock(),
    files: createFiles(),
    log: SILENT,
    path,
    start,
    ...change,
  });
  await events.recalled(0);
  return events;
}

const messages = (events: EventLog, failover?: string): readonly string[] =>
  events
    .after(0)
    .filter((event) => failover === undefined || event.failover === failover)
    .map(({ message }) => message);

const messagesOfRun = (events: EventLog): readonly string[] =>
  events.after(events.earlier).map(({ message }) => message);

const link = (message: string): EventFields => ({ name: 'link.ok', message });

/** n2 is up, stops responding, is lost and is fenced. */
function loseN2(events: EventLog, failover: string): readonly string[] {
  const n2 = { node: 'n2' };
  const history: readonly EventFields[] = [
    { ...n2, name: 'peer.late', message: `${failover}: late`, data: { silentFor: 2000 } },
    { ...n2, name: 'peer.dead', message: `${failover}: dead`, data: { silentFor: 5000 } },
    { ...n2, name: 'node.lost', message: `${failover}: lost`, failover },
    { ...n2, name: 'node.fenced', message: `${failover}: fenced`, failover },
  ];
  events.emit({ ...n2, name: 'peer.up', message: 'n2 is up' });
  for (const event of history) events.emit(event);
  return history.map(({ message }) => message);
}

function restartOften(events: EventLog, times: number): void {
  const about = { service: 'service:web', node: 'n1' };
  for (let count = 0; count < times; count++) {
    events.emit({ ...about, name: 'service.recovering', message: `web ended for the ${count}th time` });
  }
}

test('events outlive the daemon, and their numbers keep increasing', async () => {
  const path = `${await tempDirectory()}/events.jsonl`;
  const first = await run(path, 1);
  first.emit(link('one'));
  first.emit(link('two'));
  await first.flush();
  const last = first.after(0).at(-1)?.sequence ?? 0;

  const second = await run(path, 2);
  second.emit(link('three'));
  expect(messages(second)).toEqual(['one', 'two', 'three']);
  expect(second.after(last).map(({ message }) => message)).toEqual(['three']);
  expect(messagesOfRun(second)).toEqual(['three']);

  await second.flush();
  // The start counter is lost.
  const third = await run(path, 1);
  third.emit(link('four'));
  const numbers = third.after(0).map(({ sequence }) => sequence);
  expect(numbers).toEqual([...new Set(numbers)].toSorted((a, b) => a - b));
  expect(messages(third)).toEqual(['one', 'two', 'three', 'four']);
  expect(messagesOfRun(third)).toEqual(['four']);
});

test('events that happen while the file is being read come after those in it', async () => {
  const path = `${await tempDirectory()}/events.jsonl`;
  const first = await run(path, 1);
  first.emit(link('before'));
  await first.flush();
  const second = createEventLog({
    clock: createClock(),
    files: createFiles(),
    log: SILENT,
    path,
    start: 2,
  });
  second.emit(link('immediately'));
  expect(messages(second)).toEqual(['immediately']);
  expect((await second.recalled(0)).map(({ message }) => message)).toEqual(['before', 'immediately']);
});

test('only corrupt lines are skipped', async () => {
  const path = `${await tempDirectory()}/events.jsonl`;
  const first = await run(path, 1);
  first.emit(link('whole'));
  await first.flush();
  const line = await readFile(path, 'utf8');
  const wrong = ['', '\0\0\0', '{}', 'null', '[1]', '{"sequence":"7","at":1,"name":"a","message":"b"}'];
  const torn = line.slice(0, 40);
  await appendFile(path, `${wrong.join('\n')}\n${torn}`);
  const second = await run(path, 2);
  expect(messages(second)).toEqual(['whole']);
  second.emit(link('right behind the torn line'));
  await second.flush();
  expect(messages(await run(path, 3))).toEqual(['whole', 'right behind the torn line']);
});

test('a file from version 0.1.0 is read completely, although its numbers restart with each run', async () => {
  const directory = await tempDirectory();
  execFileSync('tar', ['xzf', 'test/released/state-0.1.0.tar.gz', '-C', directory]);
  const path = `${directory}/var/lib/picket/events.jsonl`;
  const lines = (await readFile(path, 'utf8')).trim().split('\n');
  const events = (await run(path, 7)).after(0);
  const written = lines.map((line) => (JSON.parse(line) as { message: string }).message);
  expect(events.map(({ message }) => message)).toEqual(written);
  const numbers = events.map(({ sequence }) => sequence);
  expect(numbers).toEqual([...new Set(numbers)].toSorted((a, b) => a - b));
});

test('an inaccessible file causes a warning, and the events of this run are kept', async () => {
  const path = `${await tempDirectory()}/events.jsonl`;
  await mkdir(path);
  const warnings: string[] = [];
  const log: Log = { ...SILENT, warn: (_, message) => void warnings.push(message) };
  const events = await run(path, 1, { log });
  events.emit(link('here'));
  await events.flush();
  expect(messages(events)).toEqual(['here']);
  expect(warnings).toEqual([
    'cannot read earlier events from the event file',
    'cannot write to the event file; events are recorded only in this log',
  ]);
});

test('an unreadable file does not affect the other files', async () => {
  const path = `${await tempDirectory()}/events.jsonl`;
  const first = await run(path, 1);
  first.emit(link('here'));
  await first.flush();
  await mkdir(`${path}.1`);
  expect(messages(await run(path, 2))).toEqual(['here']);
});

test('a hung disk does not block callers', async () => {
  const never = new Promise<never>(() => {});
  const files: Files = { ...createFiles(), read: () => never, append: () => never };
  const clock = manualClock();
  const events = createEventLog({ clock, files, log: SILENT, path: '/nowhere/events.jsonl' });
  events.emit(link('here'));
  const answered = Promise.all([events.recalled(0), events.flush()]);
  clock.advance(2_000);
  await answered;
  expect(messages(events)).toEqual(['here']);
});

test('a service that keeps restarting does not evict a failover from memory or from the files', async () => {
  const path = `${await tempDirectory()}/events.jsonl`;
  const first = await run(path, 1);
  const history = loseN2(first, '2-2');
  restartOften(first, 5_000);
  expect(messages(first, '2-2')).toEqual(history);
  for (let files = 0; files < 3; files++) {
    first.emit(link(FULL));
    await first.flush();
    restartOften(first, 2_000);
    await first.flush();
  }
  const second = await run(path, 2);
  expect(messages(second, '2-2')).toEqual(history);
  expect(messages(second).at(-1)).toBe('web ended for the 1999th time');
  const later = loseN2(second, '9-2');
  restartOften(second, 5_000);
  expect(messages(second, '2-2')).toEqual(history);
  expect(messages(second, '9-2')).toEqual(later);
});

test('a fence that fails all night evicts neither its first events nor other failovers', async () => {
  const events = await run(`${await tempDirectory()}/events.jsonl`, 1);
  const before = loseN2(events, '2-2');
  const history = loseN2(events, '9-2');
  for (let tries = 0; tries < 5_000; tries++)
    events.emit({ name: 'fence.failed', node: 'n2', failover: '9-2', message: 'no answer from the BMC' });
  expect(messages(events, '2-2')).toEqual(before);
  expect(messages(events, '9-2').slice(0, 5)).toEqual([...history, 'no answer from the BMC']);
});

test('the log is bounded, and the oldest events are dropped', async () => {
  const events = await run(`${await tempDirectory()}/events.jsonl`, 1);
  for (let count = 0; count < 4_000; count++)
    events.emit({ name: 'service.started', service: `vm:g${count}`, failover: '2-2', message: `g${count}` });
  expect(messages(events)).toEqual(Array.from({ length: 3_000 }, (_, index) => `g${index + 1_000}`));
});

test('missed heartbeats belong to a failover only if a loss follows', async () => {
  const events = await run(`${await tempDirectory()}/events.jsonl`, 1);
  const n2 = { node: 'n2' };
  events.emit({ ...n2, name: 'peer.late', message: 'late, but well' });
  events.emit({ ...n2, name: 'peer.up', message: 'up again' });
  events.emit({ node: 'n3', name: 'peer.late', message: 'another node' });
  const history = loseN2(events, '2-2');
  events.emit({ ...n2, name: 'peer.dead', message: 'noticed by this node only now' });
  events.emit({ ...n2, name: 'peer.up', message: 'back' });
  events.emit({ ...n2, name: 'peer.late', message: 'late once more' });
  expect(messages(events, '2-2')).toEqual([...history, 'noticed by this node only now']);
});

test('an event records the clock adjustment that preceded it', async () => {
  let wall = 1_000_000;
  const clock = { ...createClock(), now: () => 5, wall: () => wall };
  const path = `${await tempDirectory()}/events.jsonl`;
  await writeFile(path, '');
  const events = createEventLog({ clock, files: createFiles(), log: SILENT, path });
  events.emit(link('one'));
  wall -= 3_600_000;
  events.emit(link('two'));
  events.emit(link('three'));
  expect(events.after(0).map(({ clockStep }) => clockStep)).toEqual([undefined, -3_600_000, undefined]);
});
