/** The web page in a real browser, with real daemons. */
import { expect, test } from 'vitest';
import { createCluster, type TestCluster } from '#test/daemon/harness.ts';
import { DOMAINS, TOLERANT } from '#test/daemon/settings.ts';
import { until } from '#test/lab/until.ts';
import { faultsOf, startWeb, useBrowser } from './visit.ts';
import { PHONE } from './web.ts';

useBrowser();

const rowOn = (id: string, node: string): string =>
  `tr[data-service="${id}"]:has(.column-state .good):has(.column-node:text-is("${node}"))`;

async function runningPair(): Promise<TestCluster> {
  const cluster = await createCluster();
  await cluster.startPair();
  return cluster;
}

test('a failover appears live without a reload, and a read-only link has no commands', async () => {
  const cluster = await runningPair();
  const { page, complaints } = await startWeb(cluster.socket('n2'))('look');
  const navigate = (name: string) => page.getByRole('navigation').getByRole('link', { name }).click();
  expect(new URL(page.url()).hash).toBe('');
  await page.evaluate('window.since = "before"');
  await navigate('Services');
  await page.locator(rowOn('service:a', 'n1')).waitFor();
  expect(await page.getByRole('checkbox').count()).toBe(0);
  await cluster.cutPower('n1');
  await page.locator(rowOn('service:a', 'n2')).waitFor();
  await navigate('Fencing');
  await page.getByText(/^n1 .* detection, .*a → n2/).waitFor();
  await page.getByText('Details').click();
  await page.getByText('node.fenced').first().waitFor();
  for (const name of ['Fencing', 'Nodes', 'What if']) {
    await navigate(name);
    await page.getByRole('heading', { level: 1, name }).waitFor();
    expect(await page.getByRole('button').count()).toBe(0);
  }
  await page.goBack();
  await page.getByRole('heading', { level: 1, name: 'Nodes' }).waitFor();
  expect(await page.evaluate('window.since')).toBe('before');
  expect(complaints).toEqual([]);
});

test('a fence asks for the name of the node, and shows its result', async () => {
  const cluster = await runningPair();
  const { page, open, complaints } = await startWeb(cluster.socket('n2'))('command');
  await open('/nodes/n1');
  await page.getByText('Power actions').click();
  await page.getByRole('button', { name: 'Fence and reboot' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText('n1 will be powered off and on again. It owns service:a.').waitFor();
  await dialog.getByRole('textbox').fill('n2');
  await dialog.getByRole('button', { name: 'Continue' }).click();
  await dialog.getByText('nothing was done: the name you typed does not match n1').waitFor();
  expect(await cluster.powerCommands()).toEqual([]);
  await dialog.getByRole('textbox').fill('n1');
  await page.keyboard.press('Enter');
  await page.locator('.orders .done', { hasText: 'picket fence n1' }).waitFor();
  expect(await cluster.powerCommands()).toContain('off n1');
  expect(await faultsOf(page)).toEqual([]);
  expect(complaints.filter((text) => !text.includes('409'))).toEqual([]);
});

test('buttons run the checks and simulate the failures', async () => {
  const cluster = await runningPair();
  const { page, open, complaints } = await startWeb(cluster.socket('n1'))('command');
  await open('/nodes');
  await page.getByRole('button', { name: 'Run checks' }).click();
  await page.locator('.findings').waitFor();
  expect(await faultsOf(page)).toEqual([]);
  await open('/what-if');
  await page.getByRole('button', { name: 'Simulate failures' }).click();
  await page.getByText('n1 crashes').first().waitFor({ timeout: 300_000 });
  expect(await faultsOf(page)).toEqual([]);
  expect(await cluster.powerCommands()).toEqual([]);
  expect(complaints).toEqual([]);
});

test('300 services can be searched and sorted, and a command affects only the visible selection', async () => {
  const services = Array.from(
    { length: 300 },
    (_, index) =>
      `<service name="s${index}" domain="first" autostart="0"><process name="p${index}" command="exec sleep 100000"/></service>`,
  );
  const cluster = await createCluster({ heartbeat: TOLERANT, rm: DOMAINS + services.join('') });
  const [n1] = await Promise.all([cluster.start('n1'), cluster.start('n2')]);
  await n1.statusWhere(
    'a view',
    ({ services }) => services.every(({ state }) => state === 'disabled'),
    120_000,
  );
  const { page, open, complaints } = await startWeb(cluster.socket('n1'))('command');
  const names = () => page.locator('tbody th').allTextContents();
  await open('/services');
  expect((await names()).slice(8, 11)).toEqual(['s8', 's9', 's10']);
  await page.getByRole('button', { name: 'Name' }).click();
  await page.getByRole('button', { name: 'Name' }).click();
  await expect.poll(async () => (await names())[0]).toBe('s299');
  await page.getByLabel('Select all').check();
  await page.getByRole('searchbox').pressSequentially('s29');
  await page.getByText('11 selected').waitFor();
  await page.getByLabel('Select service:s29', { exact: true }).uncheck();
  await page.getByRole('button', { name: 'Enable' }).click();
  await page.getByRole('button', { name: 'Continue' }).click();
  await page.locator('.orders .done', { hasText: '10 of 10 succeeded' }).waitFor();
  const started = (await n1.status()).services.filter(({ state }) => state === 'started');
  expect(started.map(({ id }) => id)).toEqual(
    Array.from({ length: 10 }, (_, index) => `service:s29${index}`),
  );
  await page.getByLabel('Select all').check();
  await page.getByRole('button', { name: 'Move' }).click();
  await page.getByText(/Stop and start again:\s+service:s29\d.* from n1 to n2/).waitFor();
  await page.getByRole('button', { name: 'Continue' }).click();
  await page.locator('.orders .failed', { hasText: /10 of 11 succeeded\s+service:s29\b/ }).waitFor();
  await page.locator(rowOn('service:s290', 'n2')).waitFor();
  expect(complaints).toEqual([]);
});

test('a service can be selected, inspected and restarted with the keyboard', async () => {
  const cluster = await runningPair();
  const { page } = await startWeb(cluster.socket('n1'))('command', { viewport: PHONE });
  const before = await cluster.processes('service:a');
  async function press(name: string): Promise<void> {
    await until(
      `the focus on ${name}`,
      async () => {
        await page.keyboard.press('Tab');
        return (await page.evaluate('document.activeElement.textContent')) === name || undefined;
      },
      90_000,
    );
    await page.keyboard.press('Enter');
  }
  for (const name of ['Services', 'a', 'Restart', 'Continue']) await press(name);
  await page.locator('.orders .done', { hasText: 'picket restart service:a' }).waitFor();
  const after = await cluster.processes('service:a');
  expect(after).toHaveLength(1);
  expect(after).not.toEqual(before);
});

test('the page does not report a lost connection while its first request is pending', async () => {
  const cluster = await runningPair();
  const { page } = await startWeb(cluster.socket('n2'))('look');
  await page.locator('.verdict').waitFor();
  await page.route('**/live', () => {});
  await Promise.all([page.waitForRequest('**/live'), page.reload()]);
  expect(await page.locator('.banner').count()).toBe(0);
});

test('while picketd is down, the page shows a remedy, and it recovers automatically', async () => {
  const cluster = await createCluster({
    heartbeat: 'keepalive="200ms" warntime="1s" deadtime="15s" initdead="20s"',
  });
  const [, n2] = await cluster.startPair();
  const { page } = await startWeb(cluster.socket('n2'))('look');
  await page.locator('.verdict.good').waitFor();
  n2.signal('SIGKILL');
  await n2.ended;
  await page.locator('.banner', { hasText: 'picketd is not running on this host' }).waitFor();
  await page.locator('.banner .command', { hasText: 'systemctl start picket' }).waitFor();
  expect(await faultsOf(page)).toEqual([]);
  await cluster.start('n2');
  await page.locator('.banner').waitFor({ state: 'detached' });
});
