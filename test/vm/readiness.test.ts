/** Faults in the kernel's md RAID, bonding and DRBD. Both nodes report each fault, and the suggested commands clear it. */
import { afterAll, afterEach, beforeAll, type ExpectStatic, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import { boot, createVmCluster, ownerOf, startPicket, statusWhen, WAIT_MS } from './cluster.ts';
import { drbdFiles, drbdOf, type VmDrbd } from './drbd.ts';
import type { VmLab } from './lab.ts';

const RM = `  <rm>
    <failoverdomains>
      <failoverdomain name="prefer-n1" ordered="1">
        <failoverdomainnode name="n1" priority="1"/><failoverdomainnode name="n2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    <service name="data" domain="prefer-n1"><drbd name="data" resource="r0"/></service>
  </rm>`;

/** loop2 is the replacement disk. */
const CREATE_ARRAY = `modprobe -a raid1 loop
for n in 0 1 2; do truncate -s 16M /run/disk$n; losetup /dev/loop$n /run/disk$n; done
mdadm --create /dev/md0 --run --assume-clean --level 1 --raid-devices 2 /dev/loop0 /dev/loop1`;

/** portN is the switch port of nicN. */
const CREATE_BOND = `modprobe bonding max_bonds=0
ip link add bond0 up type bond mode active-backup miimon 100
for n in 0 1 2; do
  ip link add nic$n type veth peer name port$n
  ip link set port$n up
  ip link set nic$n master bond0
done`;

/** A real host must report a fault within a minute, and an emulated one is slower. */
const REPORT_MS = 180_000;

let lab: VmLab;
let drbd: VmDrbd;

const shell = (node: string, script: string) => lab.must(node, ['sh', '-ec', script], { timeout: WAIT_MS });

beforeAll(async () => {
  const files = await drbdFiles();
  lab = await createVmCluster({ rm: RM, deadtime: '60s', agent: 'fence_ipmi', later: true, files });
  drbd = drbdOf(lab);
  await boot(lab);
  // n1 has no /proc/net/bonding and n2 has no /proc/mdstat, because each host loads only the modules that it uses.
  await Promise.all([drbd.create(), shell('n1', CREATE_ARRAY), shell('n2', CREATE_BOND)]);
  await Promise.all(lab.nodes.map((node) => startPicket(lab, node)));
  await statusWhen(lab, 'n1', 'the service on n1', (status) => ownerOf(status, 'data') === 'n1');
});
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const script = 'picket status; cat /proc/mdstat /proc/net/bonding/* /proc/drbd';
  for (const node of lab.nodes) console.error((await lab.exec(node, ['sh', '-c', script])).stdout);
});
afterAll(async () => lab?.destroy());

/** Resolves with the status of n1 and n2 when both match, and logs how long each node took. */
function bothWhen(what: string, fits: (status: StatusDocument) => boolean): Promise<StatusDocument[]> {
  const start = performance.now();
  return Promise.all(
    lab.nodes.map(async (node) => {
      const status = await statusWhen(lab, node, what, fits, REPORT_MS);
      console.log(`${node} reported ${what} after ${Math.round((performance.now() - start) / 1000)} s`);
      return status;
    }),
  );
}

const withCode = ({ conditions = [] }: StatusDocument, code: string) =>
  conditions.filter((one) => one.code === code);

/** Waits until both nodes report exactly these faults as `node: cause`. Resolves with the first remedy of each fault. */
async function reported(expect: ExpectStatic, code: string, faults: readonly string[]) {
  const wanted = faults.join(' and ');
  const statuses = await bothWhen(
    wanted || `no ${code}`,
    (status) =>
      withCode(status, code)
        .map(({ node, cause }) => `${node}: ${cause}`)
        .join(' and ') === wanted,
  );
  const [first = [], second] = statuses.map((status) => withCode(status, code).map(({ ends }) => ends?.[0]));
  expect.soft(second).toEqual(first);
  return first;
}

async function follow(remedy: { readonly steps?: readonly Step[] } | undefined): Promise<void> {
  // Picket's own commands are alternatives, for a replaced disk.
  for (const step of remedy?.steps ?? [])
    if (step.command[0] !== 'picket') await shell(step.on ?? 'n1', commandLine(step));
}

test.concurrent('a member of a RAID 1 array fails and is replaced', async ({ expect }) => {
  const degraded = (detail: string) =>
    reported(expect, 'hardware.raid', [`n1: md0 is degraded (1 of 2 members working${detail}`]);
  await shell('n1', 'mdadm /dev/md0 --fail /dev/loop1');
  const [remedy] = await degraded('; loop1 failed)');
  await follow(remedy);
  await degraded('; loop1 missing)');

  // The rebuild pauses after 8 MiB, so that both nodes can report its progress.
  await shell('n1', 'echo 16384 >/sys/block/md0/md/sync_max');
  const [, node = '', add = ''] = /run on (\S+): (mdadm \S+ --add \S+)$/.exec(remedy?.text ?? '') ?? [];
  await shell(node, add.replace('NEW', 'loop2'));
  await degraded('); the rebuild is 50% complete');
  await shell('n1', 'echo max >/sys/block/md0/md/sync_max');
  await reported(expect, 'hardware.raid', []);
  expect(await shell('n1', 'cat /proc/mdstat')).toContain('[2/2] [UU]');
});

test.concurrent('one member of a bond is disabled, and another loses its carrier', async ({ expect }) => {
  await shell('n2', 'ip link set nic0 down; ip link set port1 down');
  const [remedy] = await reported(expect, 'hardware.bond', [
    'n2: nic0 in bond0 is down (1 of 3 links working)',
    'n2: nic1 in bond0 is down (1 of 3 links working)',
  ]);
  await follow(remedy);
  await reported(expect, 'hardware.bond', ['n2: nic1 in bond0 is down (2 of 3 links working)']);
  await shell('n2', 'ip link set port1 up');
  await reported(expect, 'hardware.bond', []);
});

test.concurrent('the DRBD Secondary loses its disk, so the failover is not ready', async ({ expect }) => {
  const ready = () => bothWhen('failover readiness', ({ readiness }) => readiness?.state === 'ready');
  await ready();
  await drbd.drbdadm('n2', 'detach', 'r0');
  const [[remedy], statuses] = await Promise.all([
    reported(expect, 'drbd.copy-unusable', ['n2: DRBD r0 is Diskless']),
    bothWhen('that the failover is not ready', ({ readiness }) => readiness?.state === 'not-ready'),
  ]);
  for (const { readiness } of statuses)
    expect.soft(readiness?.nodes.find(({ node }) => node === 'n1')).toMatchObject({
      state: 'not-ready',
      down: ['service:data'],
      causes: [{ kind: 'data', node: 'n2' }],
    });
  for (const node of lab.nodes) {
    const { stdout } = await lab.exec(node, ['picket', 'status']);
    console.log(stdout);
    expect.soft(stdout).toContain('drbdadm adjust r0');
  }

  // The Secondary misses this write, so the fix must also start a resync.
  await shell('n1', 'dd if=/dev/urandom of=/dev/drbd0 bs=1M count=1 oflag=direct');
  await follow(remedy);
  await Promise.all([reported(expect, 'drbd.copy-unusable', []), ready()]);
  await drbd.when('n2', 'a completed resync', /cs:Connected ro:Secondary\/Primary ds:UpToDate\/UpToDate/);
});
