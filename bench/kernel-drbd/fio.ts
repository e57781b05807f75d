/** The cost of DRBD's settings for a writer on n1. */
import { cp } from 'node:fs/promises';
import { basename } from 'node:path';
import { resyncOptions } from '#src/drbd/resync-rate.ts';
import { must } from '#test/lab/run.ts';
import type { VmLab } from '#test/vm/lab.ts';
import { configure, createResources, logged, onBoth, shell } from './hosts.ts';

export const FIO =
  '/opt/fio/ld-linux* --library-path /opt/fio /opt/fio/fio --output-format=json --name=job --thread --clocksource=clock_gettime --direct=1 --ioengine=libaio --randrepeat=0';

interface Writes {
  readonly iops: number;
  readonly lat_ns: { readonly max: number };
}

/** The image has no fio, so the host gets this machine's, with its libraries. */
export async function installFio(lab: VmLab): Promise<void> {
  const libraries = (await must(['ldd', '/usr/bin/fio'])).match(/\/\S+/g) ?? [];
  for (const path of ['/usr/bin/fio', ...libraries])
    await cp(path, `${lab.shared}/fio/${basename(path)}`, { dereference: true });
  await shell(lab, 'n1', '[ -d /opt/fio ] || cp -r /shared/fio /opt/');
}

async function fio(lab: VmLab, job: string, device = 'drbd0'): Promise<Writes> {
  const output = await shell(lab, 'n1', `${FIO} --filename=/dev/${device} ${job}`);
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
