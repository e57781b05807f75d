/** Moves, cancellations and a failover on shared storage. Each test continues from the state that the previous one left. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { bmcFence, SOCKET, writeCluster, writeKey } from '#test/lab/picket.ts';
import { faultsOf, startWeb, useBrowser } from './visit.ts';
import { PHONE, type Visit } from './web.ts';

useBrowser();

/** If set, the directory that receives a picture of each state. */
const SCREENSHOTS = process.env['PICKET_SCREENSHOTS'];

let hosts: GuestHosts;
let desktop: Visit;
let phone: Visit;
let viewer: Visit;
const cleanUps: (() => void | Promise<void>)[] = [];

beforeAll(async () => {
  hosts = await createGuestHosts(
    {
      db0: { home: 'n1', idle: true },
      // The migration takes longer than a test waits.
      web0: { home: 'n1', fill: 128, attributes: { migrate_bandwidth: '1' } },
      mail: { home: 'n2', idle: true },
    },
    {
      services: () =>
        '<service name="batch" domain="at-n2" yields_to="vm:db0"><process name="batch" command="exec sleep 100000"/></service>',
      // A fenced host stays off, so that the state after the failover lasts.
      async configure(lab, services) {
        const line = (node: string) => ({
          device: `power-${node}`,
          line: { action: 'off' },
          fence: bmcFence(lab, node, { agent: 'fence_ipmi' }),
        });
        await writeKey(lab);
        await writeCluster(lab, {
          name: 'guests',
          timing: { keepalive: '500ms', warntime: '4s', deadtime: '10s', initdead: '30s' },
          methods: (node) => [{ name: 'power', lines: [line(node)] }],
          rm: `<rm>${services}</rm>`,
        });
      },
    },
  );
  const openPage = startWeb(await hosts.lab.inside('n1', SOCKET), (cleanUp) => cleanUps.push(cleanUp));
  desktop = await openPage('command');
  phone = await openPage('command', { viewport: PHONE, colorScheme: 'dark' });
  viewer = await openPage('look');
  for (const { page } of [desktop, phone, viewer]) page.setDefaultTimeout(40_000);
});
afterAll(async () => {
  for (const cleanUp of cleanUps) await cleanUp();
  await hosts?.destroy();
});

const card = (name: string, { page } = desktop) => page.getByRole('region', { name, exact: true });
const button = (name: string, { page } = desktop) => page.getByRole('button', { name, exact: true });
const order = (state: string, hasText: string) => desktop.page.locator(`.orders .${state}`, { hasText });

/** Brings both browsers into a state, and checks their accessibility. */
async function inspect(name: string, path: string, prepare: (visit: Visit) => Promise<void>): Promise<void> {
  for (const [device, visit] of Object.entries({ phone, desktop })) {
    await visit.open(path);
    await prepare(visit);
    if (SCREENSHOTS)
      await visit.page.screenshot({ path: `${SCREENSHOTS}/${name}-${device}.png`, fullPage: true });
    expect.soft(await faultsOf(visit.page), `${name} on the ${device}`).toEqual([]);
  }
}

async function planOf(name: string, visit = desktop): Promise<string> {
  await button(name, visit).click();
  await button('Continue', visit).waitFor();
  return (await visit.page.locator('.plan').textContent()) ?? '';
}

test('the disks of all guests are listed under Storage', async () => {
  await inspect('storage', '/storage', async (visit) => {
    const row = card('Guest disks', visit).getByRole('row').filter({ hasText: 'started on n2' });
    expect.soft(await row.textContent()).toMatch(/^\/.*\d MiBmailvda/);
  });
});

test('a migration is canceled with the keyboard, and a viewer has no button for it', async () => {
  await desktop.open('/services/vm:web0');
  await button('Migrate to n2').click();
  await button('Cancel migration').waitFor();
  await viewer.page.getByText('vm:web0 is migrating from n1 to n2').first().waitFor();
  expect(await viewer.page.locator('button:not(.command, .quiet)', { hasText: 'Cancel' }).count()).toBe(0);
  await inspect('migration', '/', (visit) => button('Cancel migration', visit).waitFor());
  await inspect('migration-table', '/services', (visit) =>
    button('Cancel the migration of web0', visit).waitFor(),
  );
  await button('Cancel the migration of web0').press('Enter');
  await order('done', 'keeps running on n1').waitFor();
  await order('canceled', 'picket migrate vm:web0').waitFor();
  await hosts.started('web0', 'n1');
  expect(await hosts.boots('web0')).toBe(1);
});

test('a standby shows the plan of the command line, and can be canceled', async () => {
  const { stdout } = await hosts.picket('n1', 'standby', 'n1', '--dry-run');
  expect(stdout).toContain('vm:web0');
  await inspect('standby', '/nodes/n1', async (visit) => {
    expect.soft(stdout).toContain((await planOf('Standby', visit)).replace(/\nNo service is placed.*/, ''));
  });
  await button('Continue').click();
  await desktop.page.getByRole('navigation').getByRole('link', { name: 'Overview' }).click();
  await button('Cancel standby').click();
  await button('Continue').click();
  await order('done', 'picket online n1').waitFor();
  await hosts.picket('n1', 'migrate', '--cancel', 'web0');
  await hosts.started('web0', 'n1');
  expect((await hosts.status('n1')).nodes[0]?.standby).toBeUndefined();
});

test('a node that cannot be fenced is shown with its cause, impact and remedy', async () => {
  await hosts.lab.setReach('n2', 'refusing');
  await hosts.lab.kill('n2');
  await inspect('lost', '/', async (visit) => {
    const problem = card('Problems', visit)
      .getByRole('listitem')
      .filter({ hasText: 'Impact:' })
      .filter({ hasText: 'Fix:' })
      .first();
    await problem.waitFor();
    expect
      .soft(await problem.locator('dt').allTextContents())
      .toEqual(expect.arrayContaining(['Cause:', 'Impact:', 'Fix:']));
    const tops = await problem
      .locator('dt')
      .evaluateAll((all) => all.map((one) => one.getBoundingClientRect().top));
    expect.soft(new Set(tops).size, 'lines').toBe(tops.length);
    expect.soft(await problem.textContent()).not.toContain('Since:');
    await problem.getByRole('button', { name: 'More' }).click();
    await problem.getByText('picket confirm-down n2').waitFor();
  });
  await hosts.lab.setReach('n2', 'well');
  await hosts.started('mail', 'n1', 120_000);
});

test('a yielded service shows its cause, and is not offered for enabling', async () => {
  await inspect('yielded', '/', (visit) =>
    card('Problems', visit).getByText('it yields to vm:db0').waitFor(),
  );
  await inspect('yielded-service', '/services/service:batch', (visit) => button('Disable', visit).waitFor());
  expect(await button('Enable').count()).toBe(0);
  await planOf('Disable');
  await button('Continue').click();
  await order('done', 'picket disable').waitFor();
});

test('the suggested rebalance shows its plan, and migrates the guest back', async () => {
  await hosts.boot('n2');
  await hosts.together();
  const boots = await hosts.boots('mail');
  await inspect('hint', '/', (visit) => button('Rebalance', visit).waitFor());
  await viewer.page.locator('.troubles').getByText('picket rebalance').waitFor();
  expect(await button('Rebalance', viewer).count()).toBe(0);
  await inspect('rebalance', '/nodes', async (visit) => {
    expect.soft(await planOf('Rebalance', visit)).toMatch(/vm:mail.*n2/);
  });
  await button('Continue').click();
  await order('done', 'picket rebalance').waitFor();
  await hosts.started('mail', 'n2');
  expect(await hosts.boots('mail')).toBe(boots);
  await inspect('guest', '/services/vm:mail', (visit) => card('Disks', visit).waitFor());
  await hosts.neverTwice();
  expect([desktop, phone, viewer].flatMap(({ complaints }) => complaints)).toEqual([]);
});
