/** The periodic comparison on the kernel's DRBD, and a disk that hangs on the Secondary. The hosts run no guests, which saves time. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { PEER_TIMEOUT } from '#src/drbd/peer-timeout.ts';
import { boot, createVmCluster, lastConsoles, ownerOf, startPicket, statusWhen, WAIT_MS } from './cluster.ts';
import { drbdFiles, drbdOf, type VmDrbd } from './drbd.ts';
import type { VmLab } from './lab.ts';

const RM = `  <rm verify_interval="60s">
    <failoverdomains>
      <failoverdomain name="first" ordered="1">
        <failoverdomainnode name="n1" priority="1"/><failoverdomainnode name="n2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    <service name="data" domain="first"><drbd name="data" resource="r0"/></service>
  </rm>`;
const DAMAGED_BLOCK = 1_000;
/** QEMU's throttle lets the first request pass. */
const WRITE = 'dd if=/dev/urandom of=/dev/drbd0 bs=4k count=8 oflag=direct';

let lab: VmLab;
let drbd: VmDrbd;

const shell = (node: string, script: string) => lab.must(node, ['sh', '-ec', script], { timeout: WAIT_MS });
const differences = ({ conditions = [] }: StatusDocument) =>
  conditions.filter(({ code }) => code === 'drbd.copies-differ');
const inSync = () => drbd.when('n2', 'DRBD in sync', /cs:Connected .*ds:UpToDate\/UpToDate/);

const checksum = (node: string) => shell(node, 'dd if=/dev/vdc bs=1M count=8 iflag=direct | md5sum');
const damage = (node: string) =>
  shell(node, `dd if=/dev/urandom of=/dev/vdc bs=4k seek=${DAMAGED_BLOCK} count=1 oflag=direct`);

async function expectEqualCopies() {
  await inSync();
  const [first, second] = await Promise.all(lab.nodes.map(checksum));
  expect(second).toBe(first);
}

beforeAll(async () => {
  const files = await drbdFiles({ fenceTimeout: 85, peerTimeout: `${PEER_TIMEOUT} ping-timeout 40;` });
  lab = await createVmCluster({ rm: RM, deadtime: '30s', agent: 'fence_ipmi', later: true, files });
  drbd = drbdOf(lab);
  await boot(lab);
  await drbd.create();
  await damage('n2');
  await Promise.all(lab.nodes.map((node) => startPicket(lab, node)));
  await statusWhen(lab, 'n1', 'the service on n1', (status) => ownerOf(status, 'data') === 'n1');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
});
afterAll(() => lab?.destroy());

test('a damaged block is reported without a command, until it is repaired', async () => {
  const writer = shell('n1', `until [ -e /run/enough ]; do ${WRITE} status=none; sleep 0.5; done`);
  const status = await statusWhen(lab, 'n2', 'the difference', (one) => differences(one).length > 0);
  await Promise.all([shell('n1', 'touch /run/enough'), writer]);
  // The blocks that were written during the comparisons would be named first.
  expect(differences(status)).toMatchObject([
    { cause: expect.stringContaining(`byte ${DAMAGED_BLOCK * 4096} `) },
  ]);
  await shell('n2', 'drbdadm disconnect r0 && drbdadm connect r0');
  await statusWhen(lab, 'n2', 'the repair', (one) => differences(one).length === 0);
  await expectEqualCopies();
});

test('a damaged block on the Primary prevents a move, and is repaired from the Secondary', async () => {
  const good = await checksum('n2');
  await damage('n1');
  await statusWhen(lab, 'n2', 'the difference', (one) => differences(one).length > 0);
  for (const command of ['relocate data n2', 'reboot n2'])
    expect(await shell('n1', `! picket ${command} 2>&1`)).toContain('the copies of DRBD r0 differ');
  await shell('n1', 'drbdadm invalidate r0');
  const status = await statusWhen(lab, 'n2', 'the repair', (one) => differences(one).length === 0);
  await expectEqualCopies();
  expect([await checksum('n1'), ownerOf(status, 'data')]).toEqual([good, 'n1']);
});

test.each([
  ['while it is idle', false],
  ['during a comparison', true],
])('the Primary continues without a fence if the disk of the Secondary hangs %s', async (_, isVerifying) => {
  await inSync();
  await lab.throttleDisk('n2', { bps: 1 });
  try {
    if (isVerifying) {
      await shell('n2', 'drbdsetup verify 0 --start=0');
      await drbd.when('n2', 'a pending read', /cs:VerifyS .* lo:[1-9]/);
    }
    console.log(await shell('n1', `${WRITE} 2>&1`));
    expect(await drbd.state('n1')).toContain('ds:UpToDate/Outdated C r');
  } finally {
    await lab.throttleDisk('n2', {});
  }
  await drbd.when('n1', 'the resync', /ds:UpToDate\/UpToDate/);
  await expectEqualCopies();
  expect(await lab.orders('n2')).toEqual([]);
});
