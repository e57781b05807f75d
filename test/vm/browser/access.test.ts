/** One link in one browser, through the failure and the return of the node that issued it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { bothAreMembers, createCluster, type TestCluster } from '#test/daemon/harness.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { run } from '#test/lab/run.ts';
import { until } from '#test/lab/until.ts';
import { faultsOf } from './visit.ts';
import { DESKTOP, launchBrowser } from './web.ts';

const PORT = 7420;

async function startServer(cluster: TestCluster, node: string, ...args: string[]) {
  const listen = ['--socket', cluster.socket(node), '--listen', `${cluster.address(node)}:${PORT}`];
  const child = spawn(`${PICKET_HOME}/bin/picket-web`, [...listen, ...args], { stdio: 'pipe' });
  onTestFinished(() => void child.kill('SIGKILL'));
  let log = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data: Buffer) => {
      log += data.toString();
    });
  await until(`picket-web on ${node}`, () => log.includes('is ready') || undefined, 60_000);
  return { log: () => log, kill: () => void child.kill('SIGKILL') };
}

/** Like `ssh -L`, but its target can be changed. */
async function openTunnel(target: string) {
  const tunnel = { target, origin: '' };
  const server = createServer((near) => {
    const far = connect(PORT, tunnel.target);
    for (const socket of [near, far]) socket.on('error', () => void [near.destroy(), far.destroy()]);
    near.pipe(far).pipe(near);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  tunnel.origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return tunnel;
}

async function openBrowser(
  names: Readonly<Record<string, string>> = {},
): Promise<(url: string) => Promise<Page>> {
  const browser = await launchBrowser(names);
  onTestFinished(() => browser.close());
  return async (url) => {
    const page = await (await browser.newContext({ viewport: DESKTOP, ignoreHTTPSErrors: true })).newPage();
    page.setDefaultTimeout(30_000);
    await page.goto(url);
    return page;
  };
}

const web = (cluster: TestCluster, node: string, ...args: string[]) =>
  run([`${PICKET_HOME}/bin/picket`, '--socket', cluster.socket(node), 'web', ...args]);

async function issue(cluster: TestCluster, node: string, ...args: string[]) {
  const { stdout } = await web(cluster, node, '--json', ...args);
  const link = JSON.parse(stdout) as { url: string; id: string; local: boolean };
  return { ...link, hash: new URL(link.url).hash };
}

async function isServedBy(page: Page, node: string): Promise<void> {
  await page.locator('.source', { hasText: `${node} at` }).waitFor();
  await page.locator('.banner').waitFor({ state: 'detached' });
}

test('a link continues on the peer through a tunnel, and a revoked one is refused by the returning node too', async () => {
  const cluster = await createCluster();
  const [, n2] = await cluster.startPair();
  const [first, second] = await Promise.all([startServer(cluster, 'n1'), startServer(cluster, 'n2')]);
  const [open, tunnel] = await Promise.all([openBrowser(), openTunnel(cluster.address('n1'))]);
  const forAlice = await issue(cluster, 'n1', '--name', 'alice');
  const forBob = await issue(cluster, 'n1', '--name', 'bob', '--read-only');
  const alice = await open(`${tunnel.origin}/services/service:a${forAlice.hash}`);
  const bob = await open(`${tunnel.origin}/${forBob.hash}`);
  for (const page of [alice, bob]) await isServedBy(page, 'n1');
  const { stdout: listed } = await web(cluster, 'n2', '--list');
  expect(listed).toMatch(
    new RegExp(`${forAlice.id} +alice +commands .* all nodes\n${forBob.id} +bob +read-only`),
  );

  first.kill();
  await cluster.cutPower('n1');
  await alice.getByText(/ssh -L \d+:127.0.0.1:7420 n2/).waitFor();
  expect.soft(await faultsOf(alice)).toEqual([]);
  tunnel.target = cluster.address('n2');
  for (const page of [alice, bob]) await isServedBy(page, 'n2');
  await n2.event('service.started', { service: 'service:a', node: 'n2' });
  await alice.getByRole('button', { name: 'Restart' }).click();
  await alice.getByRole('button', { name: 'Continue' }).click();
  expect((await n2.event('web.command')).message).toContain('alice ran picket restart service:a');

  expect(await web(cluster, 'n2', '--revoke', 'bob')).toMatchObject({
    code: 0,
    stdout: `revoked ${forBob.id}\n`,
  });
  await bob.locator('main.message', { hasText: 'was revoked' }).waitFor();
  expect.soft(await faultsOf(bob)).toEqual([]);

  // The ledger on n1 still has the revoked link.
  await startServer(cluster, 'n1');
  tunnel.target = cluster.address('n1');
  const returning = await open(`http://${cluster.address('n1')}:${PORT}/${forBob.hash}`);
  await returning.locator('.banner', { hasText: 'picketd is not running' }).waitFor();
  const local = await issue(cluster, 'n1', '--name', 'erika');
  expect(local.local).toBe(true);
  expect(await web(cluster, 'n1', '--revoke', 'alice')).toMatchObject({ code: 1 });
  const root = await open(local.url);
  const n1 = await cluster.start('n1', { boot: 2 });
  await bothAreMembers(n1, n2);
  await returning.getByText('this link has expired or was revoked').waitFor();
  await isServedBy(root, 'n1');
  await returning.getByRole('textbox').fill(forAlice.url);
  await isServedBy(returning, 'n1');
  expect(await web(cluster, 'n1', '--revoke', local.id)).toMatchObject({ code: 0 });
  await root.locator('main.message', { hasText: 'a link is required' }).waitFor();

  const [link] = (await n2.client.webLinks.list()).links;
  const written = [n1.stdout(), n2.stdout(), first.log(), second.log(), listed].join();
  expect(await readFile(`${cluster.state('n1')}/ledger`, 'utf8')).not.toContain(forAlice.hash.slice(1));
  for (const secret of [forAlice.hash.slice(1), link?.tokenHash]) expect(written).not.toContain(secret);
}, 120_000);

test('with TLS, the notice leads to the peer without a new link', async () => {
  const cluster = await createCluster();
  await cluster.startPair();
  const [cert, key] = [`${cluster.directory}/web.pem`, `${cluster.directory}/web.key`];
  await run([
    ...['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'],
    ...['-subj', '/CN=picket', '-addext', 'subjectAltName=DNS:n1.picket.test,DNS:n2.picket.test'],
    ...['-keyout', key, '-out', cert],
  ]);
  const [first] = await Promise.all(
    ['n1', 'n2'].map((node) => startServer(cluster, node, '--certificate', cert, '--key', key)),
  );
  const open = await openBrowser({
    'n1.picket.test': cluster.address('n1'),
    'n2.picket.test': cluster.address('n2'),
  });
  const page = await open((await issue(cluster, 'n1', '--name', 'alice')).url);
  await isServedBy(page, 'n1');
  first?.kill();
  await cluster.cutPower('n1');
  await page.getByRole('link', { name: 'Continue on n2' }).click();
  await isServedBy(page, 'n2');
  expect(page.url()).toBe(`https://n2.picket.test:${PORT}/`);
}, 90_000);
