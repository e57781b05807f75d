/** The backups on the web page, in a real browser. The status is that of a simulated cluster. */
import { expect, test } from 'vitest';
import { memoryCluster } from '#test/api/memory-cluster.ts';
import { serve } from '#test/api/serve.ts';
import { statusOf } from '#test/cluster/support/cluster.ts';
import { cluster, command, HOUR, later, poll } from '#test/reporting/backups/commands.ts';
import { faultsOf, startWeb, useBrowser } from './visit.ts';
import { PHONE } from './web.ts';

useBrowser();

const TARGET = `/mnt/it's <b>"backup"/${'long'.repeat(20)}`;

test('the page shows the age, the progress and the failure of backups, and a target as plain text', async () => {
  const world = await cluster(2, ['web', 'db', 'mail']);
  await poll(world, 2, { target: TARGET, failing: ['db'] });
  await later(world, 9 * HOUR);
  await command(world, 2).report({ guest: 'web', state: 'running', percent: 43 });
  await world.run(3_000);
  const served = memoryCluster(statusOf(world, 1));
  const { socketPath, directory } = await serve({ cluster: served });
  await serve({ cluster: served, access: 'read', at: `${directory}/status.sock` });
  const { page, open, complaints } = await startWeb(socketPath)('look');
  const progress = page.getByRole('progressbar', { name: 'Backup of web' });

  await page.getByText(`a scheduled backup to ${TARGET} failed`).first().waitFor();
  await open('/services');
  expect(await progress.getAttribute('value')).toBe('43');
  expect(await page.locator('td.column-backup .good').textContent()).toBe('9 h ago');
  expect(await page.locator('td.column-backup .careful').textContent()).toBe('none [failed]');
  await open('/services/service:web');
  await progress.waitFor();
  for (const size of [undefined, PHONE]) {
    if (size) await page.setViewportSize(size);
    for (const path of ['/', '/services', '/services/service:web']) {
      await open(path);
      expect.soft(await faultsOf(page), path).toEqual([]);
    }
  }
  expect(complaints).toEqual([]);
});
