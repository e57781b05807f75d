/** The plans of the storage commands on the kernel's DRBD, without a daemon. Each test continues from the previous one. */
import { cp, readFile, writeFile } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { basename } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { planDiskCreate } from '#src/admin/storage/disk-create.ts';
import { planDiskGrow } from '#src/admin/storage/disk-grow.ts';
import { type Cluster, fail } from '#src/admin/storage/node.ts';
import { execute, type Plan } from '#src/admin/storage/plan.ts';
import { physicalDisksOf } from '#src/admin/storage/tools/block-devices.ts';
import { readLvm } from '#src/admin/storage/tools/lvm.ts';
import { planExtension } from '#src/admin/storage/zeroed-extents.ts';
import { must } from '#test/lab/run.ts';
import { shell } from './bare-hosts.ts';
import { boot } from './cluster.ts';
import { moduleFiles, obtainKernel } from './image/debian.ts';
import { createVmLab, type VmLab } from './lab.ts';
import { cable } from './network.ts';
import { COMMON, clusterOf, inSync } from './storage-hosts.ts';

const MIB = 2 ** 20;
const LINK_MBITS = 200;
const DISK_MIB = 400;
const BENCHMARK_MIB = 320;
const CONTENT = Buffer.alloc(4 * MIB, 'data of the guest\n');

let lab: VmLab;
let cluster: Cluster;
const both = (script: string): Promise<string[]> =>
  Promise.all(lab.nodes.map((node) => shell(lab, node, script)));
const log = (line: string): void => void process.stderr.write(`${new Date().toISOString()} ${line}\n`);
const grow = (name: string, mib: number): Promise<Plan> =>
  planDiskGrow(cluster, name, { bytes: mib * MIB, isRelative: true });

/** Executes the plan, or its steps before the one that matches. */
async function apply(planning: Promise<Plan>, interruptAt?: RegExp): Promise<void> {
  const plan = await planning;
  const end = plan.steps.findIndex(({ text }) => interruptAt?.test(text));
  expect(end >= 0).toBe(interruptAt !== undefined);
  await execute({ ...plan, steps: end < 0 ? plan.steps : plan.steps.slice(0, end) }, log);
}

beforeAll(async () => {
  lab = await createVmLab({
    password: 'unused',
    memory: 1_024,
    disks: [DISK_MIB],
    sparseDisk: 2 ** 22 + 2_048,
    linkSpeed: LINK_MBITS,
    files: () => ({ 'lvmlocal.conf': '', 'drbd.d/global_common.conf': COMMON }),
  });
  for (const node of lab.nodes)
    await writeFile(
      `${lab.directory}/nodes/${node}/drbd0`,
      Buffer.alloc(DISK_MIB * MIB, `OLD-GUEST of ${node}\n`),
    );
  await writeFile(`${lab.shared}/content`, CONTENT);
  await boot(lab);
  cluster = clusterOf(lab);
  await both('vgcreate vg0 /dev/vdc');
});
afterAll(() => lab?.destroy());

/** Reads both copies from the hosts' disks, where the volume `data` begins after 1 MiB, and returns the added space. */
async function identicalCopies(leastMiB: number): Promise<Buffer> {
  const states = await both('cat /sys/block/drbd0/size; drbdsetup dstate 0; ls /dev/vg0');
  expect(states).toEqual([expect.stringMatching(/^\d+\nUpToDate\/UpToDate\ndata\n$/), states[0]]);
  const size = 512 * Number.parseInt(states[0] ?? '', 10);
  expect(size).toBeGreaterThanOrEqual(leastMiB * MIB);
  const copyOn = async (node: string): Promise<Buffer> =>
    (await readFile(`${lab.directory}/nodes/${node}/drbd0`)).subarray(MIB, MIB + size);
  const copy = await copyOn('n1');
  expect(copy.equals(await copyOn('n2'))).toBe(true);
  expect(copy.subarray(0, CONTENT.length).equals(CONTENT)).toBe(true);
  return copy.subarray(CONTENT.length);
}

const isZero = (data: Buffer): boolean => data.equals(Buffer.alloc(data.length));

/** The kernel logs each change of a disk's or a connection's state. */
async function expectRedundantThroughout(): Promise<void> {
  for (const text of await both('dmesg')) {
    expect(text).toContain('Writing the whole bitmap');
    expect(text).not.toMatch(/(disk|pdsk|conn)\(/);
  }
}

test('a disk grows while it is written, stays redundant, and exposes no old data', async () => {
  await apply(planDiskCreate(cluster, 'data', { size: 8 * MIB, pool: 'vg0' }));
  await shell(
    lab,
    'n1',
    `drbdadm primary data; dd if=/shared/content of=/dev/drbd0 bs=1M oflag=direct; touch /run/write
    while [ -e /run/write ]; do
      dd if=/shared/content of=/dev/drbd0 bs=64k count=1 oflag=direct || touch /run/failed; sleep 1
    done &>/dev/null &`,
  );
  await both('dmesg --clear');
  await apply(grow('data', BENCHMARK_MIB));
  await shell(lab, 'n1', 'rm /run/write; test ! -e /run/failed');
  await expectRedundantThroughout();
  expect(isZero(await identicalCopies(BENCHMARK_MIB))).toBe(true);
});

test('a growth finishes after the Primary has crashed with the previous metadata still in place', async () => {
  await apply(grow('data', 16), /^Zero the unused/);
  const bootId = await lab.reach('n1');
  await lab.reset('n1');
  await lab.reach('n1', bootId);
  await shell(
    lab,
    'n1',
    `vgchange --activate y vg0; drbdadm adjust data; ${inSync('data')}; drbdadm primary data`,
  );
  await apply(grow('data', 16));
  expect(isZero(await identicalCopies(BENCHMARK_MIB + 24))).toBe(true);
});

/** Writes one connection's data to the volume, and prints the seconds that this took. */
const RECEIVER = `import socket, subprocess, time
listener = socket.create_server(("", 7000)); open("/shared/listening", "w").close()
connection = listener.accept()[0]; began = time.monotonic()
subprocess.run("dd of=/dev/vg0/data bs=1M iflag=fullblock conv=fsync".split(), stdin=connection, check=True)
print(time.monotonic() - began)`;

test('benchmark: a resync and a plain copy over the same limited link', async () => {
  const limit = `root tbf rate ${LINK_MBITS}mbit burst 256k latency 50ms`.split(' ');
  await must(['tc', '-n', `${lab.prefix}sw`, 'qdisc', 'add', 'dev', cable('lan1', 'n2'), ...limit]);
  const text = await shell(
    lab,
    'n2',
    `dmesg --clear; drbdadm invalidate data; until dmesg | grep -q 'Resync done'; do sleep 3; done; dmesg; drbdadm down data`,
  );
  const timeOf = (event: string): number => Number(new RegExp(`([\\d.]+)\\].*${event}`).exec(text)?.[1]);
  const kib = Number(/will sync (\d+) KB/.exec(text)?.[1]);
  expect(kib).toBeGreaterThanOrEqual(BENCHMARK_MIB * 1024);
  const [seconds] = await Promise.all([
    lab.must('n2', ['python3', '-c', RECEIVER]),
    shell(
      lab,
      'n1',
      `until [ -e /shared/listening ]; do sleep 1; done
      dd if=/dev/vg0/data bs=1M iflag=direct,count_bytes count=${kib}k >/dev/tcp/${lab.address('n2', 'lan1')}/7000`,
    ),
  ]);
  const resyncMiBps = kib / 1024 / (timeOf('Resync done') - timeOf('Began resync'));
  const copyMiBps = kib / 1024 / Number(seconds);
  log(JSON.stringify({ resyncMiBps, copyMiBps, ratio: resyncMiBps / copyMiBps, load: loadavg()[0] }));
  await shell(lab, 'n2', 'drbdadm adjust data');
});

test('a disk of 4 TiB is created and grown', async () => {
  await both('vgcreate big /dev/vdd');
  await apply(planDiskCreate(cluster, 'huge', { size: 2 ** 42, pool: 'big' }));
  const size = async (): Promise<number> => 512 * Number(await shell(lab, 'n2', 'cat /sys/block/drbd1/size'));
  const last = (await size()) / 4096 - 1;
  await shell(
    lab,
    'n1',
    `drbdadm primary huge; dd if=/shared/content of=/dev/drbd1 bs=4k seek=${last} count=1 oflag=direct`,
  );
  await both('dmesg --clear');
  // The metadata takes 128 MiB, so its previous and new places overlap.
  await apply(grow('huge', 64));
  await expectRedundantThroughout();
  const added = (await size()) - (last + 1) * 4096;
  expect(added).toBeGreaterThanOrEqual(63 * MIB);
  await both(`dd if=/dev/big/huge of=/run/copy bs=1M iflag=direct,skip_bytes,count_bytes skip=${last * 4096} count=${added + 4096}
    cmp -n 4k /run/copy /shared/content; cmp -i 4k:0 -n ${added} /run/copy /dev/zero`);
  // Damage to the metadata on the disk would now cause a resync or a failure.
  const text = await shell(lab, 'n2', `drbdadm down huge; drbdadm adjust huge; ${inSync('huge')}; dmesg`);
  expect(text).not.toMatch(/will sync [1-9]/);
});

test('a copy that is detached between the extension and the resize returns without old data', async () => {
  await apply(grow('data', 16), /^Move the metadata/);
  await shell(
    lab,
    'n2',
    `drbdadm down data; drbdadm check-resize data; drbdadm adjust data; ${inSync('data')}`,
  );
  await apply(planDiskGrow(cluster, 'data', { bytes: (BENCHMARK_MIB + 52) * MIB, isRelative: false }));
  expect((await identicalCopies(BENCHMARK_MIB + 52)).includes('OLD-GUEST')).toBe(false);
});

test('the speed of the link and the serial number of the disk are detected', async () => {
  expect(await shell(lab, 'n2', 'drbdsetup show data')).toMatch(/c-max-rate\s+24576k/);
  expect(await physicalDisksOf(cluster.local, '/dev/big/huge')).toEqual(['serial number sparse']);
});

describe('the extension of a volume reads as zeros', () => {
  beforeAll(async () => {
    const files = await moduleFiles(await obtainKernel(), [
      'dm-raid',
      'raid0',
      'raid1',
      'raid10',
      'dm-cache-smq',
      'dm-integrity',
    ]);
    for (const [index, file] of files.entries())
      await cp(file, `${lab.shared}/dm/${100 + index}-${basename(file)}`);
    await shell(
      lab,
      'n1',
      `for module in /shared/dm/*; do insmod $module || true; done; mkdir /run/disks; mount -t tmpfs none /run/disks
      for i in 1 2 3 4; do truncate -s 40M /run/disks/$i; losetup /dev/loop$i /run/disks/$i; done`,
    );
  });

  test.each([
    '--stripes 3',
    '--type raid1',
    '--type raid1 --raidintegrity y',
    '--type raid5 --stripes 2',
    '--type raid10 --stripes 2',
    '--type cache --cachedevice /dev/loop4 --cachesize 16M',
  ])('%s', async (layout) => {
    await shell(
      lab,
      'n1',
      `vgremove --yes --force mixed || true; yes OLD-GUEST | head -c 40M | tee /dev/loop[1-4] >/dev/null; sync
      vgcreate --yes -s 1M mixed /dev/loop[1-4]; lvcreate --yes --name data --size 6M ${layout} mixed
      while lvs --noheadings -o raid_sync_action mixed/data | grep -qE 'resync|recover'; do sleep 1; done`,
    );
    const node = {
      ...cluster.local,
      ...(await readLvm(cluster.local)),
      drbdVersion: undefined,
      definitions: [],
      resources: [],
    };
    const volume = node.volumes.find(({ id }) => id === 'mixed/data') ?? fail('the volume is missing');
    const { zero, extend } = await planExtension(cluster.clock, node, volume, volume.size + 7 * MIB);
    await zero?.(log);
    await extend();
    const added = await shell(
      lab,
      'n1',
      `dd if=/dev/mixed/data of=/run/added bs=1M iflag=direct,skip_bytes skip=${volume.size}; stat -c %s /run/added`,
    );
    expect(Number(added)).toBeGreaterThanOrEqual(7 * MIB);
    await shell(lab, 'n1', `cmp -n ${Number(added)} /run/added /dev/zero`);
  });
});
