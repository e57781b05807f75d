/** Every view in a real browser, with real daemons and guests. Each test continues from the state that the previous one left. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { GuestHosts } from '#test/lab/guest-hosts.ts';
import { SOCKET } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { ADDRESS, createShowcase, loseNode, VIEWS } from './showcase.ts';
import { faultsOf, startWeb, useBrowser } from './visit.ts';
import { PHONE, type Visit } from './web.ts';

useBrowser();

let hosts: GuestHosts;
let desktop: Visit;
let phone: Visit;
const cleanUps: (() => void | Promise<void>)[] = [];

beforeAll(async () => {
  hosts = await createShowcase();
  const openPage = startWeb(await hosts.lab.inside('n2', SOCKET), (cleanUp) => cleanUps.push(cleanUp));
  desktop = await openPage('command');
  phone = await openPage('command', { viewport: PHONE, colorScheme: 'dark' });
});
afterAll(async () => {
  for (const cleanUp of cleanUps) await cleanUp();
  await hosts?.destroy();
});

const card = (name: string) => desktop.page.getByRole('region', { name, exact: true });
const row = (id: string) => desktop.page.locator(`tr[data-service="${id}"]`);

async function expectAccessibleViews(): Promise<void> {
  for (const { page, open, complaints } of [desktop, phone]) {
    for (const path of VIEWS) {
      await open(path);
      for (const summary of await page.locator('summary').all()) await summary.click();
      expect.soft(await faultsOf(page), `${path} at ${page.viewportSize()?.width}`).toEqual([]);
    }
    expect(complaints).toEqual([]);
  }
}

async function expectOneScreen(): Promise<void> {
  await desktop.open('/');
  expect(await desktop.page.evaluate(() => document.documentElement.scrollHeight <= innerHeight)).toBe(true);
}

/** Resolves when a progress bar has shown two different values. */
async function progressOf(name: string): Promise<void> {
  const seen = new Set<number>();
  await until(
    `progress of "${name}"`,
    async () => {
      const values = await desktop.page
        .getByRole('progressbar', { name })
        .evaluateAll((bars) => bars.map((bar) => Number(bar.getAttribute('value'))));
      for (const value of values) if (value > 0 && value < 100) seen.add(value);
      return seen.size > 1 || undefined;
    },
    120_000,
  );
}

test('the overview shows the readiness, the topology, and the memory after a failover on one screen', async () => {
  await card('Failover').getByText('either node can fail').waitFor();
  await card('Topology').getByText('4 in sync').first().waitFor();
  expect(await card('Topology').textContent()).toContain(hosts.lab.bmcAddress('n1'));
  const { needs = {} } = (await hosts.status('n2')).nodes[1]?.memory ?? {};
  const all = Object.values(needs).reduce((sum, mib) => sum + mib, 0);
  expect(await desktop.page.locator('[data-node="n2"] .key.added').textContent()).toBe(
    `${Number((all / 1024).toFixed(1))} GiB if n1 fails`,
  );
  await expectOneScreen();
});

test('a healthy cluster has no accessibility findings', expectAccessibleViews);

test('the page of a service shows its resources, address, disks, nodes and events', async () => {
  await desktop.open('/services/service:intranet');
  await card('Status').getByText(ADDRESS).waitFor();
  expect(await card('Resources').locator('.tree .tree').textContent()).toContain('process httpd');
  await desktop.open('/services/service:db0');
  await card('Disks').getByText('vda').waitFor();
  expect(await card('Disks').textContent()).toMatch(/db0in syncPrimary, UpToDateSecondary, UpToDate/);
  expect(await card('Where it can run').textContent()).toMatch(/n1 \(owner\)yes.*n2yes/);
  expect(await card('Recent events').textContent()).toContain('service:db0 started on n1');
});

test('a click migrates a guest, with a progress bar and without a reboot', async () => {
  const { page } = desktop;
  await desktop.open('/services/service:web0');
  await page.getByRole('button', { name: 'Migrate to n2' }).click();
  await page.getByRole('navigation').getByRole('link', { name: 'Services' }).click();
  await progressOf('Migration of web0');
  await page.locator('.orders .done', { hasText: 'picket migrate service:web0' }).waitFor();
  await row('service:web0').getByRole('progressbar').waitFor({ state: 'detached' });
  expect(await row('service:web0').locator('.column-node').textContent()).toBe('n2');
  expect(await hosts.boots('web0')).toBe(1);
});

test('a resync on the other node has a progress bar', async () => {
  await desktop.open('/storage');
  hosts.drbd.setResyncTime(25_000);
  hosts.drbd.failDisk('n1', 'mail');
  await card('Replication').getByText('Secondary, Diskless').waitFor();
  await hosts.lab.exec('n1', ['drbdadm', 'adjust', 'mail']);
  await progressOf('Resync of mail');
  expect(await faultsOf(desktop.page)).toEqual([]);
  await card('Replication').getByRole('progressbar').waitFor({ state: 'detached' });
  hosts.drbd.setResyncTime(300);
});

test('while a node cannot be fenced, its services are red, and confirm-down is not the prominent action', async () => {
  const { page } = desktop;
  const repair = await loseNode(hosts);
  await expectOneScreen();
  await card('Problems')
    .getByRole('listitem')
    .filter({ hasText: 'Show n1' })
    .getByRole('button', { name: 'More' })
    .first()
    .click();
  await card('Problems').locator('.command.subdued', { hasText: 'picket confirm-down n1' }).first().waitFor();
  await card('Problems').getByRole('link', { name: 'Show n1' }).first().click();
  await page.getByRole('button', { name: 'Test fencing' }).waitFor();
  expect(await page.getByRole('button', { name: 'Confirm down' }).isVisible()).toBe(false);
  await desktop.open('/services?state=down');
  await row('service:db0').locator('.column-state .bad').waitFor();
  await expectAccessibleViews();
  await repair();
  await hosts.started('db0', 'n2', 180_000);
  await hosts.started('intranet', 'n2');
});

test('the phases of the failover are drawn to scale', async () => {
  await desktop.open('/fencing');
  await expect.poll(() => card('Failovers').textContent(), { timeout: 30_000 }).toMatch(/db0.* → n2/);
  await card('Failovers').getByText('Details').click();
  await card('Failovers').getByText('service:db0 started after').waitFor();
  const { notice, delay, fence, start } = (await hosts.status('n2')).lastFailover ?? {};
  const total = [notice, delay, fence, start].reduce((sum: number, ms) => sum + (ms ?? 0), 0);
  const widthOf = async (selector: string) =>
    (await desktop.page.locator(selector).boundingBox())?.width ?? 0;
  expect((await widthOf('.phases .notice')) / (await widthOf('.phases'))).toBeCloseTo(
    (notice ?? 0) / total,
    2,
  );
  expect(await faultsOf(desktop.page)).toEqual([]);
  await hosts.neverTwice();
});

test('events can be filtered, and the URL keeps the filters', async () => {
  const { page } = desktop;
  await desktop.open('/events');
  await page.getByLabel('Category').selectOption('fence');
  await page.getByLabel('Search events').fill('CONFIRMED off');
  await page.reload();
  await expect
    .poll(() => page.locator('.events code').allTextContents(), { timeout: 30_000 })
    .toEqual([expect.stringContaining('fence.succeeded')]);
});
