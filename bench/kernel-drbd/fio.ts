/** The cost of DRBD's settings for a writer on n1. */
import { cp } from 'node:fs/promises';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { resyncOptions } from '#src/drbd/resync-rate.ts';
import { must } from '#test/lab/run.ts';
import type { VmLab } from '#test/vm/lab.ts';
import { cable } from '#test/vm/network.ts';
import { configure, createResources, forAll, logged, onBoth, shell, waitFor } from './hosts.ts';

const LINK_MBITS = 200;
const RELEASED_CONTROLLER = '--c-fill-target=1M --c-plan-ahead=20';
/** DRBD's resync controller plans 2 s ahead, and needs several such periods to settle. */
const SETTLE_MS = 8_000;

interface Writes {
  readonly iops: number;
  readonly lat_ns: { readonly mean: number; readonly max: number };
}

/** The image has no fio, so the host gets this machine's, with its libraries. */
async function installFio(lab: VmLab): Promise<void> {
  const libraries = (await must(['ldd', '/usr/bin/fio'])).match(/\/\S+/g) ?? [];
  for (const path of ['/usr/bin/fio', ...libraries])
    await cp(path, `${lab.shared}/fio/${basename(path)}`, { dereference: true });
  await shell(lab, 'n1', '[ -d /opt/fio ] || cp -r /shared/fio /opt/');
}

async function fio(lab: VmLab, job: string, device = 'drbd0'): Promise<Writes> {
  const program = '/opt/fio/ld-linux* --library-path /opt/fio /opt/fio/fio --output-format=json';
  const common =
    '--name=job --thread --clocksource=clock_gettime --direct=1 --ioengine=libaio --randrepeat=0';
  const output = await shell(lab, 'n1', `${program} ${common} --filename=/dev/${device} ${job}`);
  return (JSON.parse(output.slice(output.indexOf('{'))) as { jobs: [{ write: Writes }] }).jobs[0].write;
}

/** The sum of a counter in /proc/drbd over all devices. */
async function counter(lab: VmLab, node: string, name: string): Promise<number> {
  const values = (await lab.must(node, ['cat', '/proc/drbd'])).matchAll(new RegExp(` ${name}:(\\d+)`, 'g'));
  return [...values].reduce((sum, [, value]) => sum + Number(value), 0);
}

function settingsFor(mbits: number): string {
  const { disk, net } = resyncOptions(mbits);
  return `disk { ${disk.join(' ')} } net { ${net.join(' ')} }`;
}

export async function measureWrites(lab: VmLab): Promise<object> {
  async function measure(device?: string): Promise<object> {
    // One write to each extent fills the activity log.
    await fio(lab, '--rw=write:4092k --size=16g --io_size=16m --iodepth=32', device);
    const before = await counter(lab, 'n1', 'al');
    const random = await fio(lab, '--rw=randwrite --size=16g --io_size=8m', device);
    const metadataWrites = (await counter(lab, 'n1', 'al')) - before;
    const sequential = await fio(lab, '--rw=write --bs=1m --size=64m --loops=4 --iodepth=16', device);
    return { metadataWrites, iops: Math.round(random.iops), sequentialMiBs: Math.round(sequential.iops) };
  }

  async function adopt(mbits: number): Promise<object> {
    const extents = /al-extents \d+;/;
    const settings = settingsFor(mbits);
    const applied = extents.exec(await shell(lab, 'n1', 'cat /etc/drbd.d/global_common.conf'))?.[0] ?? '';
    await configure(lab, settings.replace(extents, applied));
    const [{ lat_ns }] = await Promise.all([
      fio(lab, '--rw=randwrite --size=16g --runtime=8 --rate_iops=100'),
      onBoth(
        lab,
        'idle=$(cat /proc/drbd); while [ "$idle" = "$(cat /proc/drbd)" ]; do sleep 0.5; done; drbdadm adjust all',
      ),
    ]);
    // As in docs/disks.md, the activity log is resized only on a Secondary.
    await configure(lab, settings);
    await onBoth(lab, 'drbdsetup secondary 0; drbdadm adjust all');
    await shell(lab, 'n1', 'drbdsetup primary 0');
    return { longestWriteDuringAdjustMs: Math.round(lat_ns.max / 1e6), ...(await measure()) };
  }

  await installFio(lab);
  await createResources(lab, 1, 17, '');
  await shell(lab, 'n1', 'drbdsetup primary 0');
  return {
    bare: logged('bare volume', await measure('dm-1')),
    defaults: logged("DRBD's defaults", await measure()),
    gigabit: logged('settings for 1 Gbit/s', await adopt(1_000)),
    tenGigabit: logged('settings for 10 Gbit/s', await adopt(10_000)),
  };
}

export async function measureResync(lab: VmLab, count: number): Promise<object> {
  async function rateDuring(work: () => Promise<unknown>): Promise<number> {
    const before = await counter(lab, 'n2', 'nr');
    const began = performance.now();
    await work();
    const mib = ((await counter(lab, 'n2', 'nr')) - before) / 1_024;
    return Number(((1_000 * mib) / (performance.now() - began)).toFixed(1));
  }

  async function measure(script: string): Promise<object> {
    await shell(lab, 'n2', script);
    await sleep(SETTLE_MS);
    const idleMiBs = await rateDuring(() => sleep(4_000));
    // The resync locks the extents that it copies, and does not reach this offset.
    const writes = fio(
      lab,
      '--rw=randwrite --offset=3g --size=4m --thinktime=10ms --time_based --runtime=12',
    );
    const busyMiBs = await rateDuring(() => writes);
    return { writeMs: Math.round((await writes).lat_ns.mean / 1e6), idleMiBs, busyMiBs };
  }

  const qdisc = (action: string, args = ''): Promise<string> =>
    must(`tc -n ${lab.prefix}sw qdisc ${action} dev ${cable('lan1', 'n2')} root ${args}`.trim().split(' '));

  await installFio(lab);
  await createResources(lab, count, 4, settingsFor(LINK_MBITS));
  await shell(lab, 'n1', 'drbdsetup primary 0');
  await qdisc('replace', `tbf rate ${LINK_MBITS}mbit burst 256k latency 50ms`);
  const released = forAll(count, `disk-options {} ${RELEASED_CONTROLLER}`);
  const invalidateRest = `${forAll(count, 'invalidate {}', 1)}; ${waitFor(count, 'cs:SyncTarget')}`;
  const result = {
    one: logged('one disk', await measure('drbdsetup invalidate 0')),
    oneReleased: logged('one disk, 0.2.0', await measure(released)),
    all: logged('all disks', await measure(`drbdadm adjust all; ${invalidateRest}`)),
    allReleased: logged('all disks, 0.2.0', await measure(released)),
  };
  await qdisc('del');
  return result;
}
