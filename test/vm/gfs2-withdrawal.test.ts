/** GFS2 withdraws on one host. From Linux 6.19 on, that host leaves a dirty journal, which its peer must replay. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import {
  boot,
  createVmCluster,
  lastConsoles,
  ownerOf,
  startPicket,
  statusWhen,
  together,
  WAIT_MS,
} from './cluster.ts';
import { DESIGNS, GFS2_STORAGE, MAKE_GFS2 } from './designs.ts';
import { drbdFiles, drbdOf } from './drbd.ts';
import type { VmLab } from './lab.ts';
import { ordersOf } from './scenarios.ts';

/** A process stands in for a guest, which would take minutes to start inside an emulated host. */
const RM = `  <rm auto_failback="off">
    <failoverdomains>
      <failoverdomain name="prefer-n1" ordered="1">
        <failoverdomainnode name="n1" priority="1"/><failoverdomainnode name="n2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    ${GFS2_STORAGE}
    <service name="app" domain="prefer-n1" depend="service:storage">
      <process name="app" command="/bin/sleep 1000000"/>
    </service>
  </rm>`;

let lab: VmLab;
let boots: Readonly<Record<string, string>>;

const shell = (node: string, script: string) => lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS });
const runsOn = (node: string) =>
  statusWhen(lab, node, `the service on ${node}`, (status) => ownerOf(status, 'app') === node);
const allStarted = (node: string) =>
  statusWhen(lab, node, 'all services', ({ services }) => services.every(({ state }) => state === 'started'));
const replays = async (node: string) =>
  [...(await shell(node, 'dmesg')).matchAll(/jid=\d+: Journal replayed in/g)].length;

beforeAll(async () => {
  lab = await createVmCluster({
    rm: RM,
    deadtime: '60s',
    initdead: '150s',
    agent: 'fence_ipmi',
    later: true,
    disks: [DESIGNS.gfs2.size],
    files: await drbdFiles({ fenceTimeout: 85, shared: true }),
  });
  const drbd = drbdOf(lab);
  boots = await boot(lab);
  await drbd.create();
  await shell('n1', `drbdadm primary r0 && ${MAKE_GFS2} && drbdadm secondary r0`);
  await Promise.all(lab.nodes.map((node) => startPicket(lab, node)));
  await together(lab);
  await allStarted('n1');
  await shell('n1', 'picket relocate app n1 || true');
  await runsOn('n1');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
});
afterAll(async () => lab?.destroy());

test('the peer replays the journal, takes over the service, and resets the host', async () => {
  const [before, orders] = [await replays('n2'), await ordersOf(lab)];
  // A frozen file system is not monitored, so the replay cannot be the result of the reset.
  await shell('n2', 'picket freeze storage');
  const sum = await shell('n1', 'date >/images/n1.log && sync /images/n1.log && md5sum /images/n1.log');
  await shell('n1', 'echo 1 >/sys/fs/gfs2/vm:images/withdraw');
  // Linux 7.3.8 hits a BUG on the withdrawing node if a peer reads its files before it has left the lockspace.
  await until(
    'the journal replay',
    async () => (await replays('n2')) > before || undefined,
    WAIT_MS,
    () => lastConsoles(lab),
    1_000,
  );
  expect(await shell('n2', 'md5sum /images/n1.log')).toBe(sum);
  expect(await ordersOf(lab)).toEqual(orders);
  await shell('n2', 'picket thaw storage');
  await runsOn('n2');
  await lab.reach('n1', boots['n1']);
  await together(lab);
  await allStarted('n1');
  expect(await shell('n1', 'md5sum /images/n1.log')).toBe(sum);
});
