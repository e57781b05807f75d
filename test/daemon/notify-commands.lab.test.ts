/** `picket notify` against real daemons and a webhook server on loopback. */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { PICKET_HOME } from '#test/lab/install.ts';
import { run } from '#test/lab/run.ts';
import { createCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

test('targets are added, tested from every node, listed and removed, without showing a secret', async () => {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      requests.push(`${request.method} ${request.url} ${request.headers.authorization ?? '-'} ${body}`);
      response.writeHead(request.url?.endsWith('gone') ? 404 : 200).end();
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const notify = `<notify url="${origin}/planted-events" events="quorum.lost"/>`;
  const cluster = await createCluster({ heartbeat: TOLERANT, spoil: [['<rm ', `${notify}\n  <rm `]] });
  const daemons = await cluster.startPair();
  let shown = '';
  async function picket(line: string): Promise<string> {
    const command = [`${PICKET_HOME}/bin/picket`, '--socket', cluster.socket('n2'), ...line.split(' ')];
    const { code, stdout, stderr } = await run(command, { timeout: 90_000 });
    shown += stdout + stderr;
    return `${stdout}${stderr}exit ${code}`;
  }
  async function file(content: string): Promise<string> {
    const path = `${cluster.directory}/secret${content.length}`;
    await writeFile(path, `${content}\n`);
    return path;
  }
  const received = (pattern: RegExp): number => requests.filter((one) => pattern.test(one)).length;

  expect(await picket('doctor')).toContain('no alerts are configured');
  expect(await picket('notify test')).toMatch(/picket notify add.*picket notify test --events\nexit 1/s);

  const secrets = `--url-file ${await file(`${origin}/planted-1`)} --token-file ${await file('planted-2')}`;
  const added = await picket(`notify add slack ${secrets} --yes`);
  expect(added).toContain(`+  <alert name="slack" url="${origin}/***" format="slack" token="***"/>`);
  expect(added).toMatch(/slack +n1 +sent .*slack +n2 +sent .*exit 0/s);
  expect(received(/^POST \/planted-1 Bearer planted-2 .*TEST: alerts from n[12] reach you/)).toBe(2);

  const failed = await picket(`notify add slack --url-file ${await file(`${origin}/planted-gone`)} --yes`);
  expect(failed).toMatch(
    /slack2 +n1 +FAILED .*HTTP status 404.*Fix for slack2: verify that the webhook.*exit 1/s,
  );
  const ping = await picket(
    `notify add ping --url-file ${await file(`${origin}/planted-ping`)} --yes --json`,
  );
  expect(JSON.parse(ping.replace(/exit 0$/, ''))).toMatchObject({
    ok: true,
    name: 'ping',
    change: { ok: true },
  });
  expect(received(/^GET \/planted-ping /)).toBeGreaterThanOrEqual(2);

  expect(await picket('notify remove slack2 --yes')).toMatch(/exit 0$/);
  expect(await picket('notify list')).toMatch(/^Name.*\nslack .* all alerts.*\nping .* every 1min\nexit 0$/);
  expect(received(/planted-events/)).toBe(0);
  expect(await picket('notify test --events')).toMatch(/exit 0$/);
  expect(received(/^POST \/planted-1 Bearer planted-2 .*TEST/)).toBe(4);
  expect(received(/^POST \/planted-events .*"name":"notify.test"/)).toBe(2);

  expect(await picket('doctor')).not.toContain('no alerts are configured');
  for (const line of ['config show', 'events', 'status --json']) await picket(line);
  expect([shown, ...daemons.map((daemon) => daemon.stdout())].join('')).not.toContain('planted');
});
