/** Events outside Picket: a guest exits, its QEMU hangs, or libvirtd dies or hangs. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { until } from '#test/lab/until.ts';

const missing = await libvirtMissing();
let hosts: GuestHosts;

/** No periodic monitor runs during the test, so only an event can reveal a change. */
const NEVER_MONITORED = '<action name="status" depth="*" interval="1h"/>';
const MONITORED =
  '<action name="status" depth="0" interval="500ms"/><action name="status" depth="10" interval="1s" timeout="20s"/>';
/** The timeout is the limit after which an unresponsive QEMU is restarted. */
const IMPATIENT = '<action name="status" depth="10" interval="1s" timeout="10s"/>';

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createGuestHosts({
    g1: { home: 'n1', elements: NEVER_MONITORED },
    g2: { home: 'n1', elements: NEVER_MONITORED },
    g3: { home: 'n1', elements: NEVER_MONITORED },
    g4: { home: 'n2', elements: IMPATIENT, attributes: { shutdown_timeout: '1s' } },
    g5: { home: 'n1', elements: MONITORED },
  });
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.logs());
});
afterAll(async () => hosts?.destroy());

/** Resolves when the guest is running after its second boot, and asserts that it never left its home node. */
async function bootedAgain(name: string, home: string): Promise<void> {
  await until(
    `second boot of ${name}`,
    async () => ((await hosts.boots(name)) === 2 ? true : undefined),
    120_000,
  );
  await hosts.guest(name).ticks();
  await hosts.started(name, home);
  await hosts.neverTwice();
  expect(hosts.watch.places(name)).toEqual([home]);
  const service = (await hosts.status(home)).services.find(({ id }) => id === `vm:${name}`);
  expect(service).toMatchObject({ state: 'started', owner: home, restarts: 1 });
}

test.skipIf(missing)('virsh destroy is detected through its event, and the guest is restarted', async () => {
  await hosts.guest('g1').ticks();
  expect((await hosts.libvirt.virsh('n1', 'destroy', 'g1')).code).toBe(0);
  await bootedAgain('g1', 'n1');
});

test.skipIf(missing)('virsh shutdown stops the guest, which is then restarted', async () => {
  await hosts.guest('g2').ticks();
  expect((await hosts.libvirt.virsh('n1', 'shutdown', 'g2')).code).toBe(0);
  await bootedAgain('g2', 'n1');
  expect((await hosts.guest('g2').console()).map(({ word }) => word)).toContain('POWER-BUTTON');
});

test.skipIf(missing)('a killed QEMU is detected through its event, and the guest is restarted', async () => {
  await hosts.guest('g3').ticks();
  await hosts.libvirt.signalGuest('n1', 'g3', 'KILL');
  await bootedAgain('g3', 'n1');
});

test.skipIf(missing)(
  'a guest whose QEMU hangs beyond the configured timeout is destroyed and restarted',
  async () => {
    await hosts.guest('g4').ticks();
    await hosts.libvirt.signalGuest('n2', 'g4', 'STOP');
    expect((await hosts.libvirt.virsh('n2', 'domstate', 'g4')).stdout.trim()).toBe('running');
    await bootedAgain('g4', 'n2');
  },
);

/** The status of a running guest that cannot be queried. */
const UNRESPONSIVE = /vm:g5 is degraded: libvirt does not (respond|answer)/;

/** The PID of the guest's QEMU process. */
async function pidOf(node: string, name: string): Promise<string> {
  const { stdout } = await hosts.lab.exec(node, ['pgrep', '-f', `guest=${name},`]);
  return stdout.trim();
}

test.skipIf(missing)('guests are unaffected when libvirtd dies and restarts', async () => {
  await hosts.guest('g5').ticks();
  const [boots, pid] = [await hosts.boots('g5'), await pidOf('n1', 'g5')];
  await hosts.libvirt.signalLibvirtd('n1', 'KILL');
  await hosts.statusShows('n1', UNRESPONSIVE);
  await hosts.guest('g5').ticks();
  await hosts.libvirt.startLibvirtd('n1');
  await until('the warning to clear', async () =>
    UNRESPONSIVE.test((await hosts.picket('n1', 'status')).stdout) ? undefined : true,
  );
  await hosts.guest('g5').ticks();
  expect(await pidOf('n1', 'g5')).toBe(pid);
  expect(await hosts.boots('g5')).toBe(boots);
  const service = (await hosts.status('n1')).services.find(({ id }) => id === 'vm:g5');
  expect(service).toMatchObject({ state: 'started', owner: 'n1', restarts: 0 });
  await hosts.neverTwice();
});

test.skipIf(missing)(
  'when libvirtd hangs, status reports it, guests keep running, and nothing is started',
  async () => {
    await hosts.guest('g5').ticks();
    const [boots, pid] = [await hosts.boots('g5'), await pidOf('n1', 'g5')];
    await hosts.libvirt.signalLibvirtd('n1', 'STOP');
    await hosts.statusShows('n1', UNRESPONSIVE, 60_000);
    await hosts.guest('g5').ticks();
    await hosts.libvirt.signalLibvirtd('n1', 'CONT');
    await until('the warning to clear', async () =>
      UNRESPONSIVE.test((await hosts.picket('n1', 'status')).stdout) ? undefined : true,
    );
    await hosts.guest('g5').ticks();
    expect(await pidOf('n1', 'g5')).toBe(pid);
    expect(await hosts.boots('g5')).toBe(boots);
    const service = (await hosts.status('n1')).services.find(({ id }) => id === 'vm:g5');
    expect(service).toMatchObject({ state: 'started', owner: 'n1', restarts: 0 });
    await hosts.neverTwice();
  },
);
