/** The routine operations from the web page, on hosts with systemd that really reboot and power off. */
import { expect, onTestFinished, test } from 'vitest';
import { SOCKET } from '#test/lab/picket.ts';
import { createSystemdHosts, startPicket } from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';
import { faultsOf, startWeb, useBrowser } from './visit.ts';

useBrowser();

const WAIT_MS = 300_000;

test('a drill, a rolling reboot and a shutdown show the plan of the command line, and run after the confirmation', async () => {
  const hosts = await createSystemdHosts();
  const { lab } = hosts;
  onTestFinished(() => lab.destroy());
  await startPicket(hosts, {
    name: 'routine',
    timing: { keepalive: '1s', warntime: '5s', deadtime: '20s', initdead: '60s' },
    rm: '<rm><service name="shop"><process name="shop" command="exec sleep 100000"/></service></rm>',
    fence: { agent: 'fence_ipmi' },
  });
  const isReady = () =>
    hosts.statusWhen(
      'n1',
      'readiness',
      ({ readiness, nodes }) => readiness?.state === 'ready' && nodes.every(({ reboot }) => !reboot),
      WAIT_MS,
    );
  const boots = () =>
    Promise.all(
      lab.nodes.map(async (node) => (await lab.powerLog(node)).filter(({ what }) => what === 'boot').length),
    );
  const dryRun = (command: string) => hosts.shell('n1', `picket ${command} --dry-run`, { timeout: WAIT_MS });
  // The socket's path changes with each boot.
  async function visit() {
    const { page, open } = await startWeb(await lab.inside('n1', SOCKET))('command');
    await open('/nodes');
    await page.getByText('Drills and shutdown').click();
    const dialog = page.getByRole('dialog');
    const confirm = dialog.getByRole('button', { name: 'Continue' });
    const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
    const plan = () => confirm.waitFor().then(() => dialog.locator('.plan').textContent());
    return { page, dialog, confirm, click, plan };
  }
  await isReady();
  await hosts.shell('n1', 'picket relocate shop n2');

  const { page, dialog, confirm, click, plan } = await visit();
  await click('Drill n2');
  await dialog.getByRole('button', { name: 'picket drill n2 --allow-restart' }).click();
  expect(await dryRun('drill n2 --allow-restart')).toContain(await plan());
  expect(await dialog.locator('.primary').textContent()).toBe('Cancel');
  expect(await faultsOf(page)).toEqual([]);
  await dialog.getByRole('textbox').fill('n2');
  await confirm.click();
  await hosts.statusWhen('n1', 'the drill', ({ nodes }) => nodes[1]?.drill?.failed === null, WAIT_MS);
  expect(await boots()).toEqual([1, 2]);
  await isReady();

  await click('Rolling reboot');
  expect(await plan()).toContain((await dryRun('reboot --all')).replace(/^.*\n/, ''));
  await confirm.click();
  await page.getByRole('button', { name: 'Cancel rolling reboot' }).waitFor();
  await hosts.statusWhen(
    'n2',
    'the rolling reboot',
    ({ rollingReboot }) => rollingReboot?.state === 'done',
    WAIT_MS,
  );
  expect(await boots()).toEqual([2, 3]);
  await isReady();

  const next = await visit();
  await next.click('Power off');
  expect(await next.plan()).toContain(await dryRun('shutdown --poweroff'));
  await next.confirm.click();
  for (const node of lab.nodes)
    await until(
      `the power-off of ${node}`,
      async () => (await lab.power(node)) === 'off' || undefined,
      WAIT_MS,
    );
  expect(await lab.orders('n1')).toEqual([]);
});
