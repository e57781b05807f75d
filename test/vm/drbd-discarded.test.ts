/** `picket drbd use-data` discards the newer copy, and its host returns. The kernel's DRBD then reports a split brain. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { skipAfterFailure } from '#test/runner/sequence.ts';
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
import { drbdFiles, drbdOf, type VmDrbd } from './drbd.ts';
import type { VmLab } from './lab.ts';

/** The service is only the disk. A guest inside an emulated host would add minutes, and no evidence. */
const RM = `  <rm auto_failback="off">
    <failoverdomains>
      <failoverdomain name="prefer-n1" ordered="1">
        <failoverdomainnode name="n1" priority="1"/><failoverdomainnode name="n2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    <service name="data" domain="prefer-n1"><drbd name="data" resource="r0"/></service>
  </rm>`;

let lab: VmLab;
let drbd: VmDrbd;
let boots: Record<string, string>;

const shell = (node: string, script: string) => lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS });
const writeLabel = (node: string, label: string) =>
  shell(node, `echo ${label} | dd of=/dev/drbd0 bs=4k seek=100 conv=sync,notrunc oflag=direct`);
const readLabel = (node: string) =>
  shell(node, 'dd if=/dev/drbd0 bs=4k skip=100 count=1 iflag=direct | tr -d "\\000"');
const runsOn = (node: string) =>
  statusWhen(lab, node, `the service on ${node}`, (status) => ownerOf(status, 'data') === node);

beforeAll(async () => {
  const files = await drbdFiles({ fenceTimeout: 85 });
  lab = await createVmCluster({
    rm: RM,
    deadtime: '30s',
    initdead: '100s',
    agent: 'fence_ipmi',
    later: true,
    files,
  });
  drbd = drbdOf(lab);
  boots = { ...(await boot(lab)) };
  await drbd.create();
  await Promise.all(lab.nodes.map((node) => startPicket(lab, node)));
  await runsOn('n1');
});
skipAfterFailure();
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
});
afterAll(async () => lab?.destroy());

async function dies(node: string): Promise<void> {
  await lab.setStuck(node, true);
  await lab.powerOff(node);
}

async function returns(node: string): Promise<void> {
  await lab.setStuck(node, false);
  await lab.powerOn(node);
  boots[node] = await lab.reach(node, boots[node]);
}

test('an operator chooses the older copy', async () => {
  await dies('n2');
  await drbd.when('n1', 'I/O without the peer', /ro:Primary.* ds:UpToDate\/Outdated C r/);
  await writeLabel('n1', 'discarded');
  await dies('n1');
  await returns('n2');
  await drbd.choose('n2', 'n1');
  await runsOn('n2');
  expect(await readLabel('n2')).toBe('');
  await writeLabel('n2', 'chosen');
});

test('the discarded copy returns as UpToDate, and the service does not start on it', async () => {
  await returns('n1');
  await together(lab);
  // The side that detects the split brain first drops the connection. Its peer may keep trying.
  await until(
    'a split brain',
    async () =>
      (await lab.console('n2')).includes('Split-Brain detected') ||
      (await lab.console('n1')).includes('Split-Brain detected') ||
      undefined,
    WAIT_MS,
  );
  await drbd.when('n1', 'a disconnected copy', /ro:Secondary\/Unknown ds:UpToDate\/Outdated/);
  await until(
    'the reason against n1',
    async () =>
      /n1.*an operator chose the copy on n2/.test(await shell('n2', 'picket explain data')) || undefined,
    WAIT_MS,
  );
  await shell('n2', 'picket stop data && picket enable data');
  expect(await drbd.state('n1')).toContain('ro:Secondary');
  expect(await readLabel('n2')).toBe('chosen\n');
});

test('the commands in status overwrite the discarded copy', async () => {
  const isSplit = ({ warning }: { readonly warning: string }): boolean => warning.includes('split brain');
  const { advice = [] } = await statusWhen(lab, 'n1', 'advice', (status) =>
    (status.advice ?? []).some(isSplit),
  );
  const steps = advice.find(isSplit)?.steps.filter(({ command }) => command[0] === 'drbdadm') ?? [];
  for (const { on = '', command } of steps) {
    const { code, stderr } = await lab.exec(on, command, { timeout: WAIT_MS });
    // DRBD 8.4 refuses to disconnect a resource that is already StandAlone, as the runbook explains.
    const wasDisconnected = command.includes('disconnect') && stderr.includes('unknown connection');
    if (!wasDisconnected) expect(code, `${command.join(' ')} on ${on}: ${stderr}`).toBe(0);
  }
  await drbd.when('n1', 'a completed resync', /cs:Connected .* ds:UpToDate\/UpToDate C r/);
  await statusWhen(lab, 'n1', 'no split brain', (status) => !(status.advice ?? []).some(isSplit));
  await until(
    'a relocation to n1',
    async () =>
      (await lab.exec('n1', ['picket', 'relocate', 'data', 'n1'], { timeout: WAIT_MS })).code === 0 ||
      undefined,
    WAIT_MS,
  );
  expect(await readLabel('n1')).toBe('chosen\n');
});

test('a stale copy that becomes UpToDate by connecting to a diskless peer is not used', async () => {
  await dies('n2');
  await drbd.when('n1', 'I/O without the peer', /ro:Primary.* ds:UpToDate\/Outdated C r/);
  await writeLabel('n1', 'newer');
  // Without its ledger, n1 cannot report that it has written alone.
  await shell(
    'n1',
    "sed -i 's|/dev/vdc|/dev/absent|' /etc/drbd.d/r0.res; systemctl kill -s STOP picket; rm -r /disk/picket/*; sync",
  );
  await dies('n1');
  await Promise.all(lab.nodes.map(returns));
  await together(lab);
  await shell('n1', 'drbdadm new-minor r0; drbdadm connect r0; true');
  await drbd.when('n2', 'the false UpToDate', /cs:Connected .* ds:UpToDate\/Diskless/);
  const remedy = 'picket node rebuild n1 --accept-outdated r0';
  await until(
    'the remedy',
    async () => (await shell('n2', 'picket status; picket explain data; true')).includes(remedy) || undefined,
    WAIT_MS,
  );
  expect(await drbd.state('n2')).toContain('ro:Secondary/Secondary');

  await shell('n1', "sed -i 's|/dev/absent|/dev/vdc|' /etc/drbd.d/r0.res; drbdadm adjust r0");
  await runsOn('n1');
  expect(await readLabel('n1')).toBe('newer\n');
});
