/** Access control and commands in the web server. */
import { connect } from 'node:net';
import { expect, test } from 'vitest';
import type { Question } from '#src/views/web/model.ts';
import { healthy, service } from '#test/api/sample-status.ts';
import { serve } from '#test/api/serve.ts';
import { until } from '../lab/until.ts';
import { openPage } from './site.ts';

test('an unauthenticated client receives the page but no cluster data', async () => {
  const site = await openPage();
  const page = await site.ask('/');
  expect(page.status).toBe(200);
  expect(page.headers['content-security-policy']).toContain("default-src 'none'");
  expect(page.text).toContain('<script type="module" src="/main.js">');
  const again = await site.ask('/', { headers: { 'if-none-match': String(page.headers.etag) } });
  expect(again.status).toBe(304);
  for (const path of ['/services?q=a', '/services/vm:a', '/nodes/n1', '/what-if'])
    expect((await site.ask(path)).text, path).toBe(page.text);
  for (const path of [
    '/live',
    '/session',
    '/about?name=node1',
    '/story?id=1',
    '/history',
    '/guest?name=vm:a',
    '/nowhere',
    '/../package.json',
  ])
    expect(await site.ask(path), path).toMatchObject({
      status: 401,
      body: { detail: expect.stringContaining('picket web') },
    });
  expect(await site.post('/orders', { words: ['picket', 'lock'] })).toMatchObject({ status: 401 });
  expect(site.cluster.received).toEqual([]);
});

test('a link is exchanged for an HttpOnly, SameSite cookie', async () => {
  const site = await openPage();
  const { token } = await site.access.grant('command', 'erika', 3_600_000);
  const opened = await site.post('/session', { token });
  expect(opened).toMatchObject({ status: 200, body: { right: 'command', who: 'erika' } });
  const [cookie = ''] = opened.headers['set-cookie'] ?? [];
  expect(cookie).toMatch(/; Path=\/; Max-Age=3[56]\d\d; HttpOnly; SameSite=Strict$/);
  const headers = { cookie: cookie.split(';')[0] ?? '' };
  expect(await site.ask('/session', { headers })).toMatchObject({ status: 200, body: { who: 'erika' } });
  expect(await site.post('/session', { token: 'wrong' })).toMatchObject({ status: 401 });
});

test('unknown host names and foreign origins are refused', async () => {
  const site = await openPage();
  const cookie = await site.cookie('command');
  const own = `127.0.0.1:${site.port}`;
  const json = { 'content-type': 'application/json', cookie };
  const order = { method: 'POST', body: '{"words":["picket","lock"]}' };
  for (const host of ['evil.example', 'localhost.evil.example', `evil.example@${own}`, `${own}/x`])
    expect(await site.ask('/session', { headers: { host, cookie } }), host).toMatchObject({ status: 403 });
  for (const host of [own, 'localhost:8080', '[::1]:7420'])
    expect(await site.ask('/session', { headers: { host, cookie } }), host).toMatchObject({ status: 200 });
  for (const origin of ['http://evil.example', 'null', `https://${own}`, 'http://127.0.0.1:1', ''])
    expect(await site.ask('/orders', { ...order, headers: { ...json, origin } }), origin).toMatchObject({
      status: 403,
    });
  expect(await site.ask('/orders', { ...order, headers: json })).toMatchObject({ status: 403 });
  // A form on another site can send this request.
  const form = { cookie, origin: `http://${own}`, 'content-type': 'text/plain' };
  expect(await site.ask('/orders', { ...order, headers: form })).toMatchObject({ status: 403 });
  expect(await site.ask('/live', { headers: { cookie, origin: 'http://evil.example' } })).toMatchObject({
    status: 403,
  });
  expect(site.cluster.received).toEqual([]);
});

test('a read-only link shows everything and allows no commands', async () => {
  const site = await openPage();
  const cookie = await site.cookie('look');
  const { view } = await site.live(cookie, (live) => live.view !== null);
  expect(view).toMatchObject({ cluster: 'an-cluster', node: 'node1', verdict: 'WARNING' });
  expect(await site.ask('/about?name=service%3Aweb', { headers: { cookie } })).toMatchObject({
    status: 200,
    body: {
      is: expect.stringContaining('is down since'),
      places: [{ node: 'node1 (owner)' }, { node: 'node2' }],
    },
  });
  expect(await site.post('/orders', { words: ['picket', 'lock'], answer: 'yes' }, cookie)).toMatchObject({
    status: 403,
    body: { detail: expect.stringContaining('read-only') },
  });
  expect(site.cluster.received.filter(({ kind }) => kind !== 'explain')).toEqual([]);
});

test('running the doctor checks requires a link that allows commands', async () => {
  const site = await openPage();
  expect(await site.post('/exam', {}, await site.cookie('look'))).toMatchObject({ status: 403 });
  expect(await site.post('/exam', {}, await site.cookie('command'))).toMatchObject({
    status: 200,
    body: {
      findings: expect.arrayContaining([
        expect.objectContaining({ text: expect.stringContaining('frozen') }),
      ]),
    },
  });
});

test('a failed simulation reports the reason', async () => {
  const site = await openPage();
  expect(await site.post('/what-if', {}, await site.cookie('look'))).toMatchObject({ status: 403 });
  expect(await site.post('/what-if', {}, await site.cookie('command'))).toMatchObject({
    status: 409,
    body: { detail: expect.stringContaining('clusternodes') },
  });
});

test('a fence requires typing the node name, as at the terminal', async () => {
  const site = await openPage();
  const cookie = await site.cookie('command');
  const message = ['picket', 'fence', 'node2'];
  expect(await site.post('/orders', { words: message }, cookie)).toMatchObject({
    status: 200,
    body: {
      question: { name: 'node2', text: 'node2 will be powered off and on again. It owns service:db.' },
    },
  });
  for (const answer of ['yes', 'node1'])
    expect(await site.post('/orders', { words: message, answer }, cookie)).toMatchObject({ status: 409 });
  expect(site.cluster.received).toEqual([]);
  expect(await site.post('/orders', { words: message, answer: 'node2' }, cookie)).toMatchObject({
    body: { question: null },
  });
  const reports = await until('picketd has the command', () => site.cluster.received[0]);
  expect(reports).toEqual({ kind: 'fence', node: 'node2', action: 'reboot' });
});

test("a command runs in the background under the link owner's name, and its result is shown", async () => {
  const site = await openPage();
  const cookie = await site.cookie('command');
  const done = Promise.withResolvers<void>();
  site.cluster.outcome = async ({ kind }) => {
    if (kind === 'service') await done.promise;
    return {
      code: 'DOMAIN',
      message: 'node2 is in standby: picket online node2',
      owner: 'node1',
      steps: [{ command: ['picket', 'online', 'node2'] }],
    };
  };
  const message = ['picket', 'migrate', 'vm:guest1', 'node2'];
  expect(await site.post('/orders', { words: message }, cookie)).toMatchObject({ body: { question: null } });
  const { orders } = await site.live(cookie, (live) => live.orders.length > 0);
  expect(orders).toMatchObject([{ line: 'picket migrate vm:guest1 node2', who: 'erika', state: 'running' }]);
  done.resolve();
  const after = await site.live(cookie, (live) => live.orders[0]?.state === 'failed');
  expect(after.orders[0]?.text).toEqual([
    'vm:guest1: node2 is in standby: ',
    { line: 'picket online node2', words: ['picket', 'online', 'node2'], given: true },
  ]);
  expect(site.cluster.received).toEqual([
    { kind: 'move-plan', services: ['vm:guest1'], node: 'node2' },
    { kind: 'service', verb: 'migrate', service: 'vm:guest1', node: 'node2', who: 'erika' },
  ]);
});

test('a migration is canceled without a confirmation', async () => {
  const site = await openPage();
  const cookie = await site.cookie('command');
  await site.post('/orders', { words: ['picket', 'migrate', '--cancel', 'vm:guest1'] }, cookie);
  await site.live(cookie, (live) => live.orders[0]?.state === 'done');
  expect(site.cluster.received).toEqual([{ kind: 'cancel-migration', service: 'vm:guest1', who: 'erika' }]);
});

test('a selection requires a confirmation, migrates guests, and reports each failure', async () => {
  const site = await openPage();
  const cookie = await site.cookie('command');
  site.cluster.document = healthy({
    conditions: [],
    services: [service('service:db', { hasGuest: true }), service('service:web')],
  });
  site.cluster.outcome = (command) =>
    'verb' in command && command.verb === 'migrate'
      ? { code: 'FAIL', message: 'not enough memory', owner: 'node1' }
      : { code: 'SUCCESS', message: '', owner: 'node2' };
  const request = { words: ['picket', 'move'], services: ['service:db', 'service:web'] };
  const question = (await site.post('/orders', request, cookie)).body['question'] as { digest: string };
  expect(question).toMatchObject({
    name: '',
    text: 'service:db will be migrated live to node2.\nservice:web will be stopped on node1 and started on another node.',
  });
  // The confirmation must not apply once the guest would migrate in the other direction.
  const confirmed = { ...request, answer: 'yes', digest: question.digest };
  const before = site.cluster.document;
  site.cluster.document = { ...before, services: before.services.map((one) => ({ ...one, owner: 'node2' })) };
  expect((await site.post('/orders', confirmed, cookie)).body['question']).toMatchObject({
    text: expect.stringContaining('service:db will be migrated live to node1'),
  });
  site.cluster.document = before;
  const fences = { words: ['picket', 'fence'], services: ['node1', 'node2'], answer: 'yes' };
  expect(await site.post('/orders', fences, cookie)).toMatchObject({ status: 400 });
  expect(site.cluster.received.filter(({ kind }) => kind !== 'move-plan')).toEqual([]);
  await site.post('/orders', confirmed, cookie);
  const { orders } = await site.live(cookie, (live) => live.orders[0]?.state === 'failed');
  expect(orders[0]?.text.join('')).toBe('1 of 2 succeeded\nservice:db: not enough memory');
});

test('the queued part of a selection can be canceled, but not with a read-only link', async () => {
  const site = await openPage();
  const cookie = await site.cookie('command');
  const done = Promise.withResolvers<void>();
  site.cluster.outcome = () => done.promise.then(() => ({ code: 'SUCCESS', message: '', owner: 'node1' }));
  const services = [...'abcdef'].map((name) => `service:${name}`);
  await site.post('/orders', { words: ['picket', 'restart'], services, answer: 'yes' }, cookie);
  await site.live(cookie, ({ orders }) => orders[0]?.queued === 2);
  expect(await site.post('/orders/cancel', { id: '1' }, await site.cookie('look'))).toMatchObject({
    status: 403,
  });
  expect(await site.post('/orders/cancel', { id: 'x' }, cookie)).toMatchObject({ status: 404 });
  await site.post('/orders/cancel', { id: '1' }, cookie);
  done.resolve();
  const { orders } = await site.live(cookie, (live) => live.orders[0]?.state === 'canceled');
  expect(orders[0]?.text).toEqual(['4 of 6 succeeded']);
  expect(site.cluster.received).toHaveLength(4);
});

test('a rebalance executes only the plan that was confirmed, and its queue can be canceled', async () => {
  const site = await openPage();
  const cookie = await site.cookie('command');
  const words = ['picket', 'rebalance'];
  const done = Promise.withResolvers<void>();
  let guest = 'vm:a';
  site.cluster.outcome = async ({ kind }) => {
    if (kind === 'rebalance') await done.promise;
    const moves = [{ service: guest, action: 'migrate', from: 'node1', to: 'node2', why: '' }];
    return { code: 'SUCCESS', message: '', owner: null, ...(kind === 'rebalance-plan' && { moves }) };
  };
  const confirm = async (digest?: string) =>
    (await site.post('/orders', { words, digest, answer: digest && 'yes' }, cookie)).body[
      'question'
    ] as Question;
  expect(await site.post('/orders', { words }, await site.cookie('look'))).toMatchObject({ status: 403 });
  const first = await confirm();
  guest = 'vm:b';
  const second = await confirm(first.digest);
  expect(second.text).toContain('vm:b from node1 to node2');
  expect(await confirm(second.digest)).toBeNull();
  const { orders } = await site.live(cookie, (live) => live.orders.length > 0);
  await site.post('/orders', { words: orders[0]?.action?.words }, cookie);
  await site.live(cookie, (live) => live.orders[0]?.state === 'done');
  done.resolve();
  expect(site.cluster.received.filter(({ kind }) => kind !== 'rebalance-plan')).toEqual([
    { kind: 'rebalance', moves: [{ service: 'vm:b', to: 'node2' }], who: 'erika' },
    { kind: 'rebalance-cancel', who: 'erika' },
  ]);
});

test('oversized and malformed requests are rejected', async () => {
  const site = await openPage();
  const cookie = await site.cookie('command');
  expect(await site.post('/orders', { words: ['x'.repeat(300_000)] }, cookie)).toMatchObject({ status: 413 });
  for (const message of [[], 'picket lock', [1], ['']])
    expect(await site.post('/orders', { words: message }, cookie)).toMatchObject({ status: 400 });
  for (const line of [
    'rm -rf /',
    'picket config push /x',
    'picket lock now',
    'picket fence node2 --yes',
    'picket migrate vm:a',
    'picket reboot --all --cancel',
    'picket shutdown --cancel --poweroff',
  ])
    expect(await site.post('/orders', { words: line.split(' ') }, cookie), line).toMatchObject({
      status: 400,
    });
  expect(await site.ask('/session', { headers: { cookie: 'x'.repeat(20_000) } }).catch(() => 'ended')).toBe(
    'ended',
  );
  for (const text of [
    '\0\0\0\0\r\n\r\n',
    'GET / HTTP/1.1\r\nConnection: close\r\n\r\n',
    'GET http://[ HTTP/1.1\r\nHost: [\r\nConnection: close\r\n\r\n',
  ])
    expect(await raw(site.port, text)).not.toContain('200 OK');
  expect(site.cluster.received).toEqual([]);
  expect(await site.ask('/')).toMatchObject({ status: 200 });
});

test('many idle connections do not block other clients', async () => {
  const site = await openPage();
  const silent = Array.from({ length: 300 }, () => connect(site.port, '127.0.0.1').on('error', () => {}));
  await Promise.all(silent.map((socket) => new Promise((done) => socket.once('connect', done))));
  const cookie = await site.cookie('look');
  const browsers = Array.from({ length: 20 }, () => site.live(cookie, ({ view }) => view !== null));
  expect(new Set((await Promise.all(browsers)).map(({ view }) => view?.cluster))).toEqual(
    new Set(['an-cluster']),
  );
  for (const socket of silent) socket.destroy();
});

test('while picketd is down, the page reports it and keeps its data, and it recovers automatically', async () => {
  const site = await openPage();
  const cookie = await site.cookie('command');
  await site.live(cookie, ({ view }) => view !== null);
  await site.server.close();
  const away = await site.live(cookie, ({ problem }) => problem !== null);
  expect(away.view?.cluster).toBe('an-cluster');
  expect(away.problem).toContainEqual(
    expect.objectContaining({ line: 'systemctl start picket', given: false }),
  );
  expect(await site.post('/orders', { words: ['picket', 'lock'] }, cookie)).toMatchObject({ status: 503 });
  await serve({ at: site.socketPath });
  expect((await site.live(cookie, ({ problem }) => problem === null)).view).not.toBeNull();
});

test('a stream ends when its link expires, and picketd is not queried without viewers', async () => {
  const site = await openPage();
  await expect(site.live(await site.cookie('look', 300), () => false)).rejects.toThrow(
    'the stream has ended',
  );
  await until('nobody follows the events', () => (site.cluster.listeners() === 0 ? true : undefined));
  const short = await site.cookie('look', 1);
  await until('the link has expired', async () =>
    (await site.ask('/session', { headers: { cookie: short } })).status === 401 ? true : undefined,
  );
});

function raw(port: number, text: string): Promise<string> {
  return new Promise((done) => {
    let heard = '';
    const socket = connect(port, '127.0.0.1', () => socket.write(text));
    socket.on('data', (data) => {
      heard += data.toString('latin1');
    });
    socket.on('error', () => {});
    socket.on('close', () => done(heard));
  });
}
