/** Status requests from another thread. No response is older than its request, and concurrent requests share one. */
import { MessageChannel } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';
import type { ReadControl } from '#src/api/operations.ts';
import { remoteControl } from '#src/api/remote-client.ts';
import { answerRemote } from '#src/api/remote-control.ts';
import { quotedOutput } from '#src/base/secrets/quoted-output.ts';
import { createClock } from '#src/host/clock.ts';
import { channelOf } from '#src/host/thread-channel.ts';
import { memoryCluster } from './memory-cluster.ts';
import { healthy } from './sample-status.ts';
import { serve } from './serve.ts';

interface Apart {
  readonly cluster: ReturnType<typeof memoryCluster>;
  readonly remote: ReadControl;
  readonly leave: () => void;
}

function apart(clock = createClock()): Apart {
  const { port1, port2 } = new MessageChannel();
  const cluster = memoryCluster(healthy());
  const leave = answerRemote(cluster, channelOf(port1), clock);
  onTestFinished(() => port1.close());
  return { cluster, leave, remote: remoteControl(channelOf(port2)) };
}

test('requests and events cross threads unchanged', async () => {
  const { cluster, remote } = apart();
  cluster.emit({ at: 1, name: 'one', message: 'kept' });
  const heard: string[] = [];
  remote.onEvent(({ name }) => heard.push(name));
  expect(await remote.status()).toEqual(healthy());
  expect(await remote.events(0)).toMatchObject([{ name: 'one' }]);
  expect(await remote.explain('service:web')).toEqual(await cluster.explain('service:web'));
  expect(await remote.guests.mayStart('mine', false)).toMatchObject({ allowed: true });
  cluster.emit({ at: 2, name: 'two', message: 'new' });
  await expect.poll(() => heard).toContain('two');
});

test.each([
  ['start: “card 4711” (exit code 1); next: “pin 0815”', 'start: HIDDEN (exit code 1); next: HIDDEN'],
  [`start: ${quotedOutput('a ” 4711 “ b')} failed`, 'start: HIDDEN failed'],
  ['start: “card 47…', 'start: HIDDEN'],
  ['start… 4711” (exit code 1)', 'HIDDEN (exit code 1)'],
  [
    'see journalctl -u app on n1, which ends with: 4711',
    'see journalctl -u app on n1, which ends with: HIDDEN',
  ],
])('the output in "%s" does not reach the public socket', async (message, shown) => {
  const { cluster, remote } = apart();
  const heard: string[] = [];
  remote.onEvent((event) => heard.push(event.message));
  cluster.emit({ at: 1, name: 'one', message });
  const stored = (await remote.events(0)).map((event) => event.message);
  const expected = [shown.replaceAll('HIDDEN', '[output hidden; run the command as root]')];
  expect([stored, heard]).toEqual([expected, expected]);
});

test('the node refuses an operator command from the other thread', async () => {
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  const cluster = memoryCluster(healthy());
  answerRemote(cluster, channelOf(port1), createClock());
  const reply = new Promise((resolve) => port2.once('message', resolve));
  port2.postMessage({ id: 1, question: ['restart', []] });
  expect(await reply).toEqual({ id: 1, failed: 'Error: restart is only for operators' });
  expect(cluster.received).toEqual([]);
});

test('no response overtakes an event, and the last events are delivered on shutdown', async () => {
  const clock = createClock();
  // Only timers without a delay fire, so the flush timer for events never sends anything.
  const after: typeof clock.after = (delay, work) => (delay > 0 ? () => {} : clock.after(delay, work));
  const { cluster, remote, leave } = apart({ ...clock, after });
  const heard: string[] = [];
  remote.onEvent(({ name }) => heard.push(name));
  for (const name of ['one', 'two']) cluster.emit({ at: 1, name, message: '' });
  await remote.status();
  expect(heard).toEqual(['one', 'two']);
  cluster.emit({ at: 2, name: 'last', message: '' });
  leave();
  await expect.poll(() => heard).toEqual(['one', 'two', 'last']);
});

test('identical requests share a response, and no response is older than its request', async () => {
  const { cluster, remote } = apart();
  let built = 0;
  cluster.status = () => ({ ...cluster.document, version: String(++built) });
  const first = Promise.all(Array.from({ length: 50 }, async () => remote.status()));
  await expect.poll(() => built).toBe(1);
  // This request arrives after the first response was built, so it needs a new one.
  const later = await remote.status();
  expect(new Set((await first).map(({ version }) => version))).toEqual(new Set(['1']));
  expect(later.version).toBe('2');
});

test('an internal error affects only the request that caused it', async () => {
  const { cluster, remote } = apart();
  const status = cluster.status;
  cluster.status = () => {
    throw new Error('inner state');
  };
  await expect(remote.status()).rejects.toThrow('inner state');
  cluster.status = status;
  expect(await remote.status()).toEqual(healthy());
});

test('too many different concurrent requests are refused', async () => {
  const { cluster, remote } = apart();
  cluster.explain = () => new Promise(() => {});
  const refused = Promise.all(
    Array.from({ length: 1_001 }, (_, index) => remote.explain(`service:${index}`)),
  );
  await expect(refused).rejects.toMatchObject({
    problem: { status: 503, detail: expect.stringContaining('try again') },
  });
});

test('explanations are requested one at a time, and do not delay the libvirt hook', async () => {
  const clock = createClock();
  const after: typeof clock.after = (delay, work) => (delay === 1_000 ? () => {} : clock.after(delay, work));
  const { cluster, remote } = apart({ ...clock, after });
  const { explain } = cluster;
  const ready = Promise.withResolvers<void>();
  const asked: string[] = [];
  cluster.explain = async (service) => {
    asked.push(service);
    await ready.promise;
    return explain(service);
  };
  const all = Promise.all(['a', 'b', 'c'].map(async (service) => remote.explain(service)));
  expect(await remote.guests.mayStart('mine', false)).toMatchObject({ allowed: true });
  await expect.poll(() => asked).toEqual(['a']);
  ready.resolve();
  await all;
  expect(asked).toEqual(['a', 'b', 'c']);
});

test('a remote event stream starts with the stored events, each once', async () => {
  const { cluster, remote } = apart();
  const { client } = await serve({ access: 'read', reading: remote });
  for (const name of ['one', 'two']) cluster.emit({ at: 1, name, message: '' });
  const names: string[] = [];
  const stop = new AbortController();
  const followed = client.follow({ after: 0, signal: stop.signal }, ({ name }) => {
    names.push(name);
    if (name === 'two') cluster.emit({ at: 2, name: 'three', message: '' });
  });
  await expect.poll(() => names).toEqual(['one', 'two', 'three']);
  stop.abort();
  await followed.catch(() => {});
});
