/** Migrates a real guest from the web page, which shows the progress. */
import { expect, onTestFinished, test } from 'vitest';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import { SOCKET } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { startWeb, useBrowser } from './visit.ts';

useBrowser();

test('a click migrates a guest, with a progress bar and without a reboot', async () => {
  // 64 MiB take 13 s at that speed.
  const hosts = await createGuestHosts({
    shop: { home: 'n1', fill: 64, attributes: { migrate_bandwidth: '5' } },
  });
  onTestFinished(() => hosts.destroy());
  await hosts.guest('shop').ticks();
  const { page, complaints } = await startWeb(await hosts.lab.inside('n2', SOCKET))('command');
  const guestOn = (node: string) =>
    page.locator(`article[aria-label="${node}"] .services li`, { hasText: 'vm:shop' });
  await guestOn('n1').click();
  await page.locator('#panel button', { hasText: /^Migrate/ }).click();

  const seen = new Set<number>();
  await until('the bar to grow', async () => {
    const [percent = 0] = await page
      .locator('.services progress')
      .evaluateAll((bars) => bars.map((bar) => Number(bar.getAttribute('value'))));
    if (percent > 0 && percent < 100) seen.add(percent);
    return seen.size > 1 ? true : undefined;
  });
  expect(await guestOn('n1').textContent()).toMatch(/migrating.*n2/);

  await page.locator('.orders .done', { hasText: 'picket migrate vm:shop' }).waitFor({ timeout: 120_000 });
  await guestOn('n2').waitFor();
  expect(await page.locator('.services progress').count()).toBe(0);
  expect(await hosts.boots('shop')).toBe(1);
  await hosts.neverTwice();
  expect(complaints).toEqual([]);
});
