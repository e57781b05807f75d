/** The web page in a real browser, with real daemons. */
import { expect, test } from 'vitest';
import { createCluster, type TestCluster } from '#test/daemon/harness.ts';
import { until } from '#test/lab/until.ts';
import { startWeb, useBrowser } from './visit.ts';

useBrowser();

/** Selects the services that the page shows as started on the node. */
const on = (node: string): string => `article[aria-label="${node}"] .services .short .id`;

async function runningPair(): Promise<TestCluster> {
  const cluster = await createCluster();
  await cluster.startPair();
  return cluster;
}

test('a failover appears live without a reload, and is summarized afterwards', async () => {
  const cluster = await runningPair();
  const { page, complaints } = await startWeb(cluster.socket('n2'))('look');
  await page.locator(on('n1'), { hasText: 'service:a' }).waitFor();
  expect(new URL(page.url()).hash).toBe('');
  await page.evaluate('window.since = "before"');
  await cluster.cutPower('n1');
  await page.locator('.verdict.bad, .verdict.careful').waitFor();
  await page.locator(on('n2'), { hasText: 'service:a' }).waitFor();
  const failover = page.locator('.failovers article').first();
  await failover.locator('.start').waitFor();
  // The summary omits a fence that took less than a tenth of a second.
  expect(await failover.textContent()).toMatch(/^n1 .* detection, .* start\. a -> n2/);
  await failover.locator('summary').click();
  await failover.locator('td', { hasText: 'node.fenced' }).first().waitFor();
  expect(await page.evaluate('window.since')).toBe('before');
  // A read-only user sees no command buttons.
  expect(await page.getByRole('button', { name: 'Lock' }).count()).toBe(0);
  expect(complaints).toEqual([]);
});

test('a fence asks for the name of the node, and shows its progress and result', async () => {
  const cluster = await runningPair();
  const { page, complaints } = await startWeb(cluster.socket('n2'))('command');
  await page.locator('article[aria-label="n1"] .head').click();
  await page.locator('#panel button', { hasText: 'Fence and reboot' }).click();
  const question = page.locator('#question');
  await question.getByText('n1 will be powered off and on again. It owns service:a.').waitFor();
  await question.locator('input').fill('n2');
  await question.locator('button.go').click();
  await question.getByText('nothing was done: the name you typed does not match n1').waitFor();
  expect(await cluster.powerCommands()).toEqual([]);
  await question.locator('button').click();
  await page.locator('#panel button', { hasText: 'Fence and reboot' }).click();
  await question.locator('input').fill('n1');
  await page.keyboard.press('Enter');
  await page.locator('.orders .done', { hasText: 'picket fence n1' }).waitFor();
  expect(await cluster.powerCommands()).toContain('off n1');
  await page.locator(on('n2'), { hasText: 'service:a' }).waitFor();
  expect(complaints.filter((text) => !text.includes('409'))).toEqual([]);
});

test('buttons run the checks and simulate the failures', async () => {
  const cluster = await runningPair();
  const { page, complaints } = await startWeb(cluster.socket('n1'))('command');
  await page.getByRole('button', { name: 'Run checks' }).click();
  await page.locator('.findings').waitFor();
  await page.getByRole('button', { name: 'Simulate failures' }).click();
  await page.locator('td', { hasText: 'n1 crashes' }).first().waitFor({ timeout: 300_000 });
  expect(await cluster.powerCommands()).toEqual([]);
  expect(complaints).toEqual([]);
});

test('a service can be selected, inspected and restarted with the keyboard', async () => {
  const cluster = await runningPair();
  const { page } = await startWeb(cluster.socket('n1'))('command', {
    viewport: { width: 390, height: 800 },
  });
  await page.locator(on('n1'), { hasText: 'service:a' }).waitFor();
  const before = await cluster.processes('service:a');
  const focused = (): Promise<string> => page.evaluate('document.activeElement.textContent');
  await until('the service to have the focus', async () => {
    await page.keyboard.press('Tab');
    return (await focused()).includes('service:a') ? true : undefined;
  });
  await page.keyboard.press('Enter');
  await page.locator('#panel', { hasText: 'service:a is running on n1' }).waitFor();
  await page.locator('#panel button', { hasText: 'Restart' }).focus();
  await page.keyboard.press('Enter');
  await page.locator('#question .go').focus();
  await page.keyboard.press('Enter');
  await page.locator('.orders .done', { hasText: 'picket restart service:a' }).waitFor();
  const after = await cluster.processes('service:a');
  expect(after).toHaveLength(1);
  expect(after).not.toEqual(before);
  expect(await page.evaluate('document.documentElement.scrollWidth <= innerWidth')).toBe(true);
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
  await cluster.start('n2');
  await page.locator('.verdict').waitFor();
  expect(await page.locator('.banner').count()).toBe(0);
});
