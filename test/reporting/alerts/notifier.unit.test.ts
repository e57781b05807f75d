/** `<notify>` with real programs and a real HTTP server: the payload, the sending node, and failure handling. */
import { statSync } from 'node:fs';
import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Commands } from '#src/base/ports.ts';
import { createEventLog, type EventLog } from '#src/cluster/base/event-log.ts';
import type { NotifyConfig } from '#src/config/model.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { createWebhooks } from '#src/host/webhooks.ts';
import type { Notification } from '#src/reporting/alerts/notifier.ts';
import { createNotifier, type Notifier } from '#src/reporting/alerts/notifier.ts';
import { eventsOf, isWhole } from '#test/cluster/support/cluster.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { blockUntil, until } from '#test/host/until.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';

interface Fixture {
  readonly directory: string;
  readonly events: EventLog;
  readonly notifier: Notifier;
  readonly names: () => readonly string[];
}

async function fixture(
  notify: (directory: string) => NotifyConfig,
  isCoordinator = true,
  commands = createCommands(),
): Promise<Fixture> {
  const directory = await mkdtemp(join(tmpdir(), 'picket-notify-'));
  const clock = createClock();
  const files = createFiles();
  const events = createEventLog({ clock, files, log: SILENT, path: `${directory}/events.jsonl` });
  const config = { ...clusterConfig({ nodes: 2, services: [] }), notify: [notify(directory)] };
  const notifier = createNotifier({
    nodeName: 'node1',
    config: () => config,
    conditions: () => [],
    events: () => events.after(0),
    memo: () => ({ get: () => undefined, set() {} }),
    emit: (event) => events.emit(event),
    ports: { clock, commands, webhooks: createWebhooks() },
  });
  events.onEvent((event, scope) => notifier.event({ event, scope, isCoordinator }));
  onTestFinished(async () => {
    notifier.stop();
    await events.flush();
    await rm(directory, { recursive: true, force: true });
  });
  return { directory, events, notifier, names: () => events.after(0).map(({ name }) => name) };
}

async function script(directory: string, text: string): Promise<void> {
  await writeFile(`${directory}/notify`, `#!/bin/sh\n${text}\n`);
  await chmod(`${directory}/notify`, 0o755);
}

function program(events: readonly string[], timeout = 10_000) {
  return (directory: string): NotifyConfig => ({
    kind: 'program',
    target: `${directory}/notify`,
    events,
    timeout,
  });
}

async function lines(path: string): Promise<readonly string[]> {
  const text = await readFile(path, 'utf8').catch(() => '');
  return text.split('\n').filter((line) => line !== '');
}

async function fileHas(path: string, count: number): Promise<readonly string[]> {
  let found: readonly string[] = [];
  let reading = false;
  await until(`${count} lines in ${path}`, () => {
    if (!reading) {
      reading = true;
      void lines(path).then((now) => {
        found = now;
        reading = false;
      });
    }
    return found.length >= count;
  });
  return found;
}

/** A server that responds with the given status and records the requests in `received`. */
async function server(status: (count: number) => number) {
  const received: Notification[] = [];
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    let text = '';
    for await (const chunk of request as AsyncIterable<Buffer>) text += chunk.toString();
    received.push(JSON.parse(text) as Notification);
    response.writeHead(status(received.length), { location: '/elsewhere' }).end('x'.repeat(100_000));
  };
  const http = createServer((request, response) => void answer(request, response));
  await new Promise<void>((ready) => http.listen(0, '127.0.0.1', ready));
  onTestFinished(() => {
    http.closeAllConnections();
    http.close();
  });
  const { port } = http.address() as AddressInfo;
  return { received, url: `http://127.0.0.1:${port}/secret-path` };
}

const LOST = {
  name: 'node.lost',
  node: 'node2',
  failover: '8-2',
  message: 'node2 is lost: vanished',
} as const;

test('a program gets the event on its standard input and in its environment, and nothing else', async () => {
  const { directory, events } = await fixture(program(['node.*']));
  await script(
    directory,
    `cat >>${directory}/in; env | sort | grep -v '^PWD=\\|^_=\\|^SHLVL=\\|^OLDPWD=' >>${directory}/env`,
  );
  events.emit({ name: 'peer.up', message: 'not asked for' });
  events.emit(LOST, 'cluster');
  const [line = ''] = await fileHas(`${directory}/in`, 1);
  expect(JSON.parse(line)).toMatchObject({ cluster: 'sim', sender: 'node1', dropped: 0, event: LOST });
  const env = await fileHas(`${directory}/env`, 14);
  expect(env.filter((one) => !one.startsWith('PICKET_TIME=') && !one.startsWith('PATH='))).toEqual([
    'LC_ALL=C',
    'PICKET_CLUSTER=sim',
    'PICKET_CONDITIONS=',
    'PICKET_DROPPED=0',
    'PICKET_EVENT=node.lost',
    'PICKET_FAILOVER=8-2',
    'PICKET_MESSAGE=node2 is lost: vanished',
    'PICKET_NODE=node2',
    'PICKET_SENDER=node1',
    'PICKET_SERVICE=',
    'PICKET_SEVERITY=warning',
    'PICKET_TELLER=node1',
  ]);
  expect(await lines(`${directory}/in`)).toHaveLength(1);
});

test('only the coordinator sends cluster-wide events, and each node sends its local events', async () => {
  const { directory, events } = await fixture(program(['*']), false);
  await script(directory, `echo $PICKET_EVENT >>${directory}/received`);
  events.emit(LOST, 'cluster');
  events.emit({ name: 'link.fault', message: 'a cable' });
  expect(await fileHas(`${directory}/received`, 1)).toEqual(['link.fault']);
});

test('a failing program causes one warning and one event, and is not notified of its own failure', async () => {
  const { directory, events, names, notifier } = await fixture(program(['*']));
  await script(
    directory,
    `echo $PICKET_EVENT $PICKET_DROPPED >>${directory}/received; test -e ${directory}/fixed`,
  );
  for (const name of ['node.lost', 'node.fenced'] as const) events.emit({ ...LOST, name });
  await fileHas(`${directory}/received`, 2);
  await until(
    'it is known',
    () => notifier.localWarnings()[0]?.text.includes('2 events were not delivered') === true,
  );
  expect(notifier.localWarnings().map(({ text }) => text)).toEqual([
    `cannot notify ${directory}/notify: the program exited with code 1; 2 events were not delivered`,
  ]);
  expect(names().filter((name) => name.startsWith('notify.'))).toEqual(['notify.failed']);
  await writeFile(`${directory}/fixed`, '');
  events.emit({ ...LOST, name: 'node.joined' });
  await until('it works again', () => notifier.localWarnings().length === 0);
  expect(await lines(`${directory}/received`)).toEqual(['node.lost 0', 'node.fenced 1', 'node.joined 2']);
  expect(names().at(-1)).toBe('notify.ok');
});

test('a hanging program is killed with its children and blocks nothing', async () => {
  const real = createCommands();
  // The short timeout applies only to the program that hangs, and expires only after that program has written its line.
  const started = (): void =>
    blockUntil('the first line', () =>
      Boolean(statSync(`${directory}/received`, { throwIfNoEntry: false })?.size),
    );
  const run: Commands['run'] = (command, cancel) =>
    real.run(
      { ...command, ...(command.env['PICKET_EVENT'] === 'peer.up' ? { timeout: 30_000 } : { started }) },
      cancel,
    );
  const { directory, events, notifier } = await fixture(program(['*'], 300), true, { ...real, run });
  await script(
    directory,
    `echo $PICKET_EVENT $PICKET_DROPPED >>${directory}/received\ntest $PICKET_EVENT = peer.up || sleep 1000`,
  );
  events.emit({ ...LOST, name: 'peer.late' });
  // This overflows the queue, but emit still returns immediately.
  for (let count = 0; count < 150; count++) events.emit({ ...LOST, name: 'peer.up' });
  const received = await fileHas(`${directory}/received`, 101);
  expect(received.slice(0, 2)).toEqual(['peer.late 0', 'peer.up 51']);
  await until('all events are delivered', () => notifier.localWarnings().length === 0);
  expect(await lines(`${directory}/received`)).toHaveLength(101);
});

test('a webhook is sent by POST and retried on server errors, and its path is hidden', async () => {
  const { received, url } = await server((count) => (count === 1 ? 503 : 200));
  const { events, notifier } = await fixture(() => ({
    kind: 'url',
    target: url,
    events: ['node.lost'],
    timeout: 30_000,
  }));
  events.emit(LOST, 'cluster');
  await until('it has been told', () => received.length === 2);
  expect(received[1]).toMatchObject({ sender: 'node1', teller: 'node1', event: LOST });
  expect(notifier.localWarnings()).toEqual([]);
});

test.each([
  [404, 'the server returned HTTP status 404'],
  [302, 'the server returned HTTP status 302'],
])('a webhook that returns %i is not retried', async (status, cause) => {
  const { received, url } = await server(() => status);
  const { events, notifier, names } = await fixture(() => ({
    kind: 'url',
    target: url,
    events: ['*'],
    timeout: 30_000,
  }));
  events.emit(LOST);
  await until('it is known', () => notifier.localWarnings().length > 0);
  expect(notifier.localWarnings()[0]?.text).toBe(
    `cannot notify ${new URL(url).origin}/...: ${cause}; 1 event was not delivered`,
  );
  expect(received).toHaveLength(1);
  expect(JSON.stringify(events.after(0))).not.toContain('secret-path');
  expect(names()).toContain('notify.failed');
});

test('only one of three nodes sends the notification for a loss', async () => {
  const config = clusterConfig({ nodes: 3, services: [{ name: 'web' }] });
  const notify = [
    { kind: 'program', target: '/nowhere/page', events: ['node.lost'], timeout: 1_000 },
  ] as const;
  const world = createWorldFrom({ ...config, notify }, 1);
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  world.apply({ kind: 'power-off', node: 3 });
  await world.until('all know', () =>
    [1, 2].every((at) => eventsOf(world, at).some(({ name }) => name === 'node.fenced')),
  );
  await world.run(5_000);
  const tellers = [1, 2].filter((at) => eventsOf(world, at).some(({ name }) => name === 'notify.failed'));
  expect(tellers).toHaveLength(1);
});

test('the last events before a stop are still sent', async () => {
  const sent: string[] = [];
  const notifier = createNotifier({
    nodeName: 'node1',
    config: () => ({
      ...clusterConfig({ nodes: 2, services: [] }),
      notify: [{ kind: 'program', target: '/bin/true', events: ['*'], timeout: 1_000 }],
    }),
    conditions: () => [],
    emit() {},
    events: () => [],
    memo: () => ({ get: () => undefined, set() {} }),
    ports: {
      clock: createClock(),
      commands: {
        ...createCommands(),
        async run({ env }) {
          sent.push(env['PICKET_EVENT'] ?? '');
          return { kind: 'exited', code: 0, stdout: '', stderr: '' };
        },
      },
    },
  });
  const names = ['peer.up', 'node.left'];
  for (const name of names)
    notifier.event({ event: { sequence: 1, at: 1, name, message: '' }, scope: 'node', isCoordinator: true });
  notifier.stop();
  await expect.poll(() => sent).toEqual(names);
});
