/** The status in another thread: no answer is older than its question, and a crowd costs the node one answer. */
import { MessageChannel } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';
import type { ReadControl } from '#src/api/operations.ts';
import { answerRemote, remoteControl } from '#src/api/remote-control.ts';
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

test('questions and events cross over as they are', async () => {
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

test('the node refuses an operator command from the other thread', async () => {
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  const cluster = memoryCluster(healthy());
  answerRemote(cluster, channelOf(port1), createClock());
  const reply = new Promise((resolve) => port2.once('message', resolve));
  port2.postMessage({ id: 1, question: ['restart', []] });
  expect(await reply).toEqual({ id: 1, failed: 'Error: restart is only for operators' });
  expect(cluster.told).toEqual([]);
});

test('no answer overtakes an event, and the last events are not lost at the end', async () => {
  const clock = createClock();
  // Only what is due at once happens: the events' own timer sends nothing.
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

test('a crowd that asks the same shares an answer, and none is older than its question', async () => {
  const { cluster, remote } = apart();
  let built = 0;
  const status = cluster.status;
  cluster.status = () => ({ ...status(), version: String(++built) });
  const first = Promise.all(Array.from({ length: 50 }, async () => remote.status()));
  await expect.poll(() => built).toBe(1);
  // Asked after the first was put together: it may hold something newer.
  const later = await remote.status();
  expect(new Set((await first).map(({ version }) => version))).toEqual(new Set(['1']));
  expect(later.version).toBe('2');
});

test('a mistake of the node reaches who asked, and nobody else', async () => {
  const { cluster, remote } = apart();
  const status = cluster.status;
  cluster.status = () => {
    throw new Error('inner state');
  };
  await expect(remote.status()).rejects.toThrow('inner state');
  cluster.status = status;
  expect(await remote.status()).toEqual(healthy());
});

test('too many different questions at once are refused, and the others go on', async () => {
  const { cluster, remote } = apart();
  cluster.explain = () => new Promise(() => {});
  const refused = Promise.all(
    Array.from({ length: 1_001 }, (_, index) => remote.explain(`service:${index}`)),
  );
  await expect(refused).rejects.toMatchObject({ problem: { status: 503, detail: /ask again/ } });
});

test('an event stream from afar begins with what was kept, each event once', async () => {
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
